package tenants

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util/codec"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const keyspacesRoute = "/pd/api/v2/keyspaces"

// Stores soon measure, compact and report what has changed.
const promptSizes = `raftstore.region-compact-check-interval = "1s"
raftstore.split-region-check-tick-interval = "500ms"
raftstore.pd-heartbeat-tick-interval = "1s"
`

func incompressible(size int) []byte {
	value := make([]byte, size)
	rand.Read(value)
	return value
}

func rawClientOfKeyspace(t *testing.T, c *cluster.Cluster, who cluster.Identity, keyspace string) *rawkv.Client {
	t.Helper()
	client, err := rawkv.NewClientWithOpts(t.Context(), strings.Split(c.PDAddrs(), ","), rawkv.WithAPIVersion(kvrpcpb.APIVersion_V2),
		rawkv.WithKeyspace(keyspace), rawkv.WithSecurity(config.NewSecurity(who.CA, who.Cert, who.Key, nil)))
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func plainEtcdClient(t *testing.T, c *cluster.Cluster) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(c.PDAddrs(), ","), Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// usedKeyspace is a keyspace with clients of both kinds, in a cluster without TLS.
type usedKeyspace struct {
	*require.Assertions
	t    *testing.T
	c    *cluster.Cluster
	name string
	id   byte
	raw  *rawkv.Client
	txn  *txnkv.Client
}

func useKeyspace(t *testing.T, c *cluster.Cluster, name string) *usedKeyspace {
	t.Helper()
	var created struct{ ID byte }
	body := fmt.Sprintf(`{"name": %q, "config": {"gc_management_type": "keyspace_level", "delete_after": "1"}}`, name)
	require.NoError(t, c.Admin("POST", keyspacesRoute, body, &created))
	txn, err := txnkv.NewClient(strings.Split(c.PDAddrs(), ","), txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace(name))
	require.NoError(t, err)
	t.Cleanup(func() { txn.Close() })
	return &usedKeyspace{require.New(t), t, c, name, created.ID, rawClientOfKeyspace(t, c, cluster.Identity{}, name), txn}
}

func (k *usedKeyspace) call(method, path, body string) error {
	return k.c.Admin(method, keyspacesRoute+"/"+k.name+path, body, nil)
}

// fill writes this many raw and transactional values of 16 KiB.
func (k *usedKeyspace) fill(count int) {
	txn, err := k.txn.Begin()
	k.NoError(err)
	for i := range count {
		k.NoError(k.raw.Put(guard(k.t), fmt.Append(nil, i), incompressible(16<<10)))
		k.NoError(txn.Set(fmt.Append(nil, i), incompressible(16<<10)))
	}
	k.NoError(txn.Commit(guard(k.t)))
}

func (k *usedKeyspace) expectKeys(count int) {
	raw, _, err := k.raw.Scan(guard(k.t), nil, nil, count+1, rawkv.ScanKeyOnly())
	k.NoError(err)
	k.Len(raw, count)
	txn, err := k.txn.Begin()
	k.NoError(err)
	values, err := txn.BatchGet(guard(k.t), append(raw, fmt.Append(nil, count)))
	k.NoError(err)
	k.Equal(count, len(values))
}

func (k *usedKeyspace) expectClosed() {
	awaitAccessReady(k.t, k.c)
	k.ErrorContains(k.raw.Put(guard(k.t), []byte("k"), []byte("v")), fmt.Sprintf("keyspace %d is not enabled", k.id))
}

func (k *usedKeyspace) awaitPurged() {
	cluster.Await(k.t, "the purge", func() bool { return strings.Contains(fmt.Sprint(k.call("GET", "", "")), ": 404") })
}

// send asks the region of the transactional key "lock".
func (k *usedKeyspace) send(kind tikvrpc.CmdType, request any) (response any) {
	cluster.Await(k.t, "the region's answer", func() bool {
		backoff := tikv.NewBackofferWithVars(guard(k.t), 20000, nil)
		place, err := k.txn.GetRegionCache().LocateKey(backoff, []byte("lock"))
		k.NoError(err)
		reply, err := k.txn.SendReq(backoff, tikvrpc.NewRequest(kind, request), place.Region, cluster.HangGuard)
		k.NoError(err)
		response = reply.Resp
		moved, _ := reply.GetRegionError()
		return moved == nil
	})
	return response
}

func (k *usedKeyspace) now() uint64 {
	ts, err := k.txn.GetTimestamp(guard(k.t))
	k.NoError(err)
	return ts
}

func (k *usedKeyspace) locks() int {
	reply := k.send(tikvrpc.CmdScanLock, &kvrpcpb.ScanLockRequest{MaxVersion: k.now()}).(*kvrpcpb.ScanLockResponse)
	k.Nil(reply.Error)
	return len(reply.Locks)
}

func (k *usedKeyspace) bound(mode byte, key string) string {
	return string(codec.EncodeBytes(nil, append([]byte{mode, 0, 0, k.id}, key...)))
}

// addRecords gives it one of each kind that PD keeps, all with "of-NAME" in their keys.
func (k *usedKeyspace) addRecords() {
	keys := fmt.Sprintf(`"start_key": "%x", "end_key": "%x"`, k.bound('x', "3"), k.bound('x', "6"))
	fill := strings.NewReplacer("NAME", k.name, "KEYS", keys, "ID", fmt.Sprint(k.id)).Replace
	for path, body := range map[string]string{
		"config/placement-rule/of-NAME": `{"group_id": "of-NAME", "group_index": 9, "group_override": true, "rules": [{"id": "r", "role": "voter", "count": 3, KEYS}]}`,
		"config/region-label/rule":      `{"id": "of-NAME", "labels": [{"key": "k", "value": "v"}], "rule_type": "key-range", "data": [{KEYS}]}`,
		"gc/barriers":                   `{"id": "of-NAME", "ttl": "1h", "keyspace": "NAME"}`,
		"access/grants":                 `{"of-NAME": {"keyspaces": ["NAME"]}}`,
	} {
		k.NoError(k.c.Admin("POST", "/pd/api/v1/"+fill(path), fill(body), nil))
	}
	k.NoError(k.c.Admin("POST", "/resource-manager/api/v1/config/group",
		fill(`{"name": "of-NAME", "mode": 1, "keyspace_id": {"value": ID}, "r_u_settings": {"r_u": {"settings": {"fill_rate": 10}}}}`), nil))
	_, err := plainEtcdClient(k.t, k.c).Put(guard(k.t), fill("/keyspaces/tidb/ID/of-NAME"), "v")
	k.NoError(err)
}

func (k *usedKeyspace) records() (keys []string) {
	all, err := plainEtcdClient(k.t, k.c).Get(guard(k.t), "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	k.NoError(err)
	for _, record := range all.Kvs {
		if strings.Contains(string(record.Key), "of-"+k.name) {
			keys = append(keys, string(record.Key))
		}
	}
	return keys
}

func TestKeyspacePurgeSurvivesAFailoverAndReturnsTheSpace(t *testing.T) {
	c := start(t, cluster.Options{PDs: 3, Stores: 3, StoreConfig: apiV2 + promptSizes})
	left, shop, right := useKeyspace(t, c, "left"), useKeyspace(t, c, "shop"), useKeyspace(t, c, "right")
	for k, count := range map[*usedKeyspace]int{left: 3, shop: 400, right: 3} {
		k.fill(count)
		k.addRecords()
		k.send(tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{StartVersion: k.now(), PrimaryLock: []byte("lock"), LockTtl: 3_600_000,
			Mutations: []*kvrpcpb.Mutation{{Key: []byte("lock"), Value: []byte("v")}}})
	}
	require.NoError(t, c.Admin("POST", "/pd/api/v1/regions/split", fmt.Sprintf(`{"split_keys": ["%x"]}`, shop.bound('r', "2")), nil))
	require.NoError(t, c.ChangeAccess(guard(t), "PUT", "/grants/both", `{"keyspaces": ["shop", "left"]}`))
	require.NoError(t, c.WaitReplicated(guard(t), c.Stores))
	for _, store := range c.Stores {
		require.NoError(t, store.Compact(guard(t), "default"))
		require.Greater(t, store.TableBytes(), int64(12<<20))
	}

	// Without a quorum the purge begins, but cannot end.
	require.NoError(t, shop.call("DELETE", "", ""))
	shop.expectClosed()
	c.Stores[1].Kill()
	c.Stores[2].Kill()
	require.NoError(t, shop.call("DELETE", "?grace_seconds=0", ""))
	cluster.Await(t, "the purge to begin", func() bool {
		var shown struct{ Deletion struct{ Purging bool } }
		return c.Admin("GET", keyspacesRoute+"/shop", "", &shown) == nil && shown.Deletion.Purging
	})
	require.Regexp(t, "409.*cannot be undone", shop.call("POST", "/undelete", ""))
	leader, _ := leaderAndFollower(t, c)
	leader.Kill()
	awaitAccessReport(t, c, func(accessReport) bool { return true })
	require.NoError(t, c.StartStopped(guard(t)))
	shop.awaitPurged()

	shop.expectClosed()
	require.Zero(t, shop.locks())
	require.Empty(t, shop.records())
	require.Equal(t, []string{"left"}, awaitAccessReady(t, c).Grants[0].Grant.Keyspaces)
	for _, store := range c.Stores {
		cluster.Await(t, "the space to return", func() bool { return store.TableBytes() < 1<<20 })
	}
	for _, k := range []*usedKeyspace{left, right} {
		k.expectKeys(3)
		require.Equal(t, 1, k.locks())
		require.Len(t, k.records(), 7)
	}
}

func TestKeyspaceIsUndeletedAndItsNameReused(t *testing.T) {
	c := start(t, cluster.Options{StoreConfig: apiV2 + promptSizes + "raftstore.pd-store-heartbeat-tick-interval = '1s'\n",
		PDConfig: "schedule.split-merge-interval = '1s'\nreplication.max-replicas = 1\n"})
	archive := useKeyspace(t, c, "archive")
	archive.fill(3)
	for _, state := range []string{"disabled", "archived"} {
		require.NoError(t, archive.call("PUT", "/state", fmt.Sprintf(`{"state": %q}`, state)))
		archive.expectClosed()
	}
	for path, status := range map[string]string{"/DEFAULT": "409", "/none": "404", "/archive?grace=9": "400",
		"/archive?grace_seconds=": "400", "/archive?grace_seconds=-1": "400", "/archive?grace_seconds=9223372036854775807": "400"} {
		require.ErrorContains(t, c.Admin("DELETE", keyspacesRoute+path, "", nil), ": "+status)
	}
	regions, err := c.Regions()
	require.NoError(t, err)

	var shop *usedKeyspace
	for _, id := range []byte{2, 3} {
		shop = useKeyspace(t, c, "shop")
		require.Equal(t, id, shop.id)
		shop.expectKeys(0)
		shop.fill(5)
		require.NoError(t, shop.call("DELETE", "", ""))
		shop.expectClosed()
		require.NoError(t, shop.call("POST", "/undelete", ""))
		awaitAccessReady(t, c)
		shop.expectKeys(5)
		require.NoError(t, shop.call("DELETE", "?grace_seconds=1", ""))
		shop.awaitPurged()
	}
	cluster.Await(t, "their regions to merge", func() bool {
		now, err := c.Regions()
		return err == nil && len(now) == len(regions)
	})
	shop.expectClosed()

	// TiDB's keys now share a region with those of the purged keyspaces.
	tidb, err := txnkv.NewClient([]string{c.PDAddrs()})
	require.NoError(t, err)
	defer tidb.Close()
	txn, err := tidb.Begin()
	require.NoError(t, err)
	require.NoError(t, txn.Set([]byte("t1"), []byte("v")))
	require.NoError(t, txn.Commit(guard(t)))

	require.NoError(t, archive.call("POST", "/undelete", ""))
	awaitAccessReady(t, c)
	archive.expectKeys(3)
}
