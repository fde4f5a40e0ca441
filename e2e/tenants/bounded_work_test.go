package tenants

// No request of one tenant holds up PD, or the tenant itself, for long.

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/meta_storagepb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

type usage struct {
	Bytes, Regions int
	DebtMs         int  `json:"debt_ms"`
	OverQuota      bool `json:"over_quota"`
}

func awaitUsage(t *testing.T, c *cluster.Cluster, name, what string, wanted func(usage) bool) usage {
	t.Helper()
	var entry struct{ Usage usage }
	cluster.Await(t, what, func() bool {
		return c.Admin("GET", accessRoute+"/grants/"+name, "", &entry) == nil && wanted(entry.Usage)
	})
	return entry.Usage
}

// fillEtcd puts so many keys below the prefix, and returns the revision after them.
func fillEtcd(t *testing.T, client *clientv3.Client, prefix string, keys int, options ...clientv3.OpOption) int64 {
	const writers, perTxn = 4, 100
	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			for first := w * perTxn; first < keys; first += writers * perTxn {
				var puts []clientv3.Op
				for i := range perTxn {
					puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%06d", prefix, first+i), "v", options...))
				}
				_, err := client.Txn(guard(t)).Then(puts...).Commit()
				assert.NoError(t, err)
			}
		})
	}
	group.Wait()
	all, err := client.Get(guard(t), prefix, clientv3.WithPrefix())
	require.NoError(t, err)
	require.Equal(t, keys, len(all.Kvs))
	return all.Header.Revision
}

func TestLargeEtcdDeletionsGoInSteps(t *testing.T) {
	t.Parallel()
	const keys, mostInAStep = 30_000, 10_000
	c := startEnforcing(t, cluster.Options{PDs: 3, PDConfig: `election-interval = "3s"`})
	who := grant(t, c, "app", `{"etcd_prefixes": ["a/"]}`)
	_, follower := leaderAndFollower(t, c)
	app := etcdAs(t, who, follower)
	deletesInSteps := func(prefix string, after int64, start func()) {
		ctx := guard(t)
		changes := app.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(after+1))
		start()
		steps := map[int64]int{}
		for seen := 0; seen < keys; {
			batch := <-changes
			require.NoError(t, ctx.Err())
			for _, event := range batch.Events {
				steps[event.Kv.ModRevision]++
				seen++
			}
		}
		for _, deleted := range steps {
			require.LessOrEqual(t, deleted, mostInAStep, prefix)
		}
	}

	lease, err := app.Grant(guard(t), 3600)
	require.NoError(t, err)
	deletesInSteps("a/revoked/", fillEtcd(t, app, "a/revoked/", keys, clientv3.WithLease(lease.ID)), func() {
		_, err := app.Revoke(guard(t), lease.ID)
		require.NoError(t, err)
	})

	lease, err = app.Grant(guard(t), 10)
	require.NoError(t, err)
	alive, abandon := context.WithCancel(t.Context())
	defer abandon()
	_, err = app.KeepAlive(alive, lease.ID)
	require.NoError(t, err)
	deletesInSteps("a/expired/", fillEtcd(t, app, "a/expired/", keys, clientv3.WithLease(lease.ID)), abandon)

	deletesInSteps("a/range/", fillEtcd(t, app, "a/range/", keys), func() {
		_, err := app.Txn(guard(t)).Then(clientv3.OpDelete("a/range/", clientv3.WithPrefix())).Commit()
		require.ErrorContains(t, err, "too many keys for one change")
		done, err := app.Delete(guard(t), "a/range/", clientv3.WithPrefix())
		require.NoError(t, err)
		require.EqualValues(t, keys, done.Deleted)
	})
}

func TestATenantsMetaStorageWatchesAreLimited(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, cluster.Options{})
	watcher := func(name string) func() error {
		who := grant(t, c, name, fmt.Sprintf(`{"etcd_prefixes": ["%s/"]}`, name))
		put, err := etcdAs(t, who, c.PDs[0]).Put(guard(t), name+"/k", "v")
		require.NoError(t, err)
		var storage meta_storagepb.MetaStorageClient
		opened := 0
		return func() error {
			if opened++; opened%50 == 1 { // One connection may have only so many young calls.
				storage = meta_storagepb.NewMetaStorageClient(dial(t, who, c.PDAddrs()))
			}
			stream, err := storage.Watch(guard(t), &meta_storagepb.WatchRequest{Key: []byte(name + "/k"), StartRevision: put.Header.Revision})
			require.NoError(t, err)
			_, err = stream.Recv()
			return err
		}
	}
	greedy, modest := watcher("greedy"), watcher("modest")
	for range 1000 {
		require.NoError(t, greedy())
	}
	require.ErrorContains(t, greedy(), "too many watches")
	require.NoError(t, modest())
}

func TestOneLargeSplitLeavesBoundedDebtAndNoRoomForMore(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, steadyRegions(1))
	app := grant(t, c, "app", `{"prefixes": ["a/"], "rate": 100}`)
	client := txnAs(t, c, app)
	var keys [][]byte
	for i := range 1100 {
		keys = append(keys, fmt.Appendf(nil, "a/%04d", i))
	}
	_, err := client.SplitRegions(guard(t), keys, false, nil)
	require.NoError(t, err)
	owed := awaitUsage(t, c, "app", "the debt to show", func(u usage) bool { return u.DebtMs > 0 })
	require.LessOrEqual(t, owed.DebtMs, 10_000)
	awaitUsage(t, c, "app", "the debt to be paid", func(u usage) bool { return u.DebtMs == 0 && u.Regions > 1100 })
	require.NoError(t, commitValue(t, client, "v", "a/k"))

	awaitAccessReady(t, c)
	a := aimAt(t, c, "a/k", false)
	reply, err := tikvpb.NewTikvClient(dial(t, app, a.leader)).SplitRegion(guard(t),
		&kvrpcpb.SplitRegionRequest{Context: a.region, SplitKeys: [][]byte{a.key}})
	require.Contains(t, fmt.Sprint(reply, err), "region limit reached")
}

func TestANewTenantIsNotChargedForTheRegionItCameFrom(t *testing.T) {
	t.Parallel()
	o := steadyRegions(1)
	o.StoreConfig += "raftstore.split-region-check-tick-interval = '4s'\nraftstore.pd-heartbeat-tick-interval = '1s'\n"
	c := startEnforcing(t, o)
	admin := txnAs(t, c, c.Member())
	for i := range 200 {
		require.NoError(t, commitValue(t, admin, string(incompressible(100_000)), fmt.Sprint("a", i), fmt.Sprint("c", i)))
	}
	ctlOn(t, c).does("compact")
	cluster.Await(t, "the region's size", func() bool {
		region, err := c.RegionAt("a")
		return err == nil && region.SizeMiB > 20
	})
	client := txnAs(t, c, grant(t, c, "new", `{"prefixes": ["b/"], "quota_bytes": 1000000}`))
	awaitUsage(t, c, "new", "its data to be measured", func(u usage) bool {
		require.False(t, u.OverQuota, "%d bytes", u.Bytes)
		require.NoError(t, commitValue(t, client, strings.Repeat("v", 2000), "b/k"))
		return u.Bytes > 0
	})
}

// As a file system does it: each deletion also puts a key, which is on another store.
func TestATenantOverItsQuotaDeletesAcrossStores(t *testing.T) {
	t.Parallel()
	o := steadyRegions(3)
	o.StoreConfig += "raftstore.split-region-check-tick-interval = '1s'\nraftstore.pd-heartbeat-tick-interval = '1s'\n"
	c := startEnforcing(t, o)
	client := txnAs(t, c, grant(t, c, "app", `{"prefixes": ["files/", "trash/"], "quota_bytes": 1}`))
	require.NoError(t, c.LeadAll(guard(t), c.Stores[0]))
	require.NoError(t, c.TransferLeader(guard(t), "trash/k", c.Stores[1]))
	require.NotEqual(t, aimAt(t, c, "files/k", false).leader, aimAt(t, c, "trash/k", false).leader)
	refused := func(bytes int, key string) bool {
		return strings.Contains(fmt.Sprint(commitValue(t, client, strings.Repeat("v", bytes), key)), "storage quota exceeded")
	}
	cluster.Await(t, "the quota to apply", func() bool { return refused(20_000, "files/k") && refused(20_000, "trash/k") })
	require.False(t, refused(500, "files/session"))

	// Time alone would allow less than one of these puts a second, and the first 16 KiB.
	for round := range 20 {
		cluster.Await(t, "a deletion", func() bool {
			txn, err := client.Begin()
			require.NoError(t, err)
			for i := range 20 {
				require.NoError(t, txn.Delete(fmt.Appendf(nil, "files/%d-%d", round, i)))
				require.NoError(t, txn.Set(fmt.Appendf(nil, "trash/%d-%d", round, i), make([]byte, 400)))
			}
			return txn.Commit(guard(t)) == nil
		})
	}
	cluster.Await(t, "small puts to use up their allowance", func() bool { return refused(4000, "trash/k") })
}
