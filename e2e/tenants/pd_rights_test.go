package tenants

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/keyspacepb"
	"github.com/pingcap/kvproto/pkg/meta_storagepb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	rmpb "github.com/pingcap/kvproto/pkg/resource_manager"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

func TestRightsInPD(t *testing.T) {
	s := startSharedPD(t)
	t.Run("forwarding keeps the name", s.forwarding)
	t.Run("etcd keys", s.etcdKeys)
	t.Run("leases", s.leases)
	t.Run("range changes", s.rangeChanges)
	t.Run("safe points", s.safePoints)
	t.Run("resource groups", s.resourceGroups)
	t.Run("borders are visible", s.borders)
	t.Run("audit", s.audit)
	t.Run("revocation ends watches", s.revocation)
	t.Run("log mode", s.logMode)
	t.Run("a member that missed a revocation", s.staleMember)
}

// Only the leader can judge a region, so the refusal shows which name it was given.
func (s *sharedPD) forwarding(t *testing.T) {
	passes, refused := outcomes(t, s.a)
	ctx := s.forwarded(metadata.AppendToOutgoingContext(guard(t), "tikv-caller", "<team-b>"))
	pd := s.pd(t, s.a, s.follower)
	refused(pd.GetOperator(ctx, &pdpb.GetOperatorRequest{Header: s.header(), RegionId: s.region["b"]}))
	passes(pd.ScatterRegion(ctx, &pdpb.ScatterRegionRequest{Header: s.header(), RegionsId: []uint64{s.region["a"]}}))
	tso, err := pd.Tso(ctx)
	require.NoError(t, err)
	require.NoError(t, tso.Send(&pdpb.TsoRequest{Header: s.header(), Count: 1}))
	passes(tso.Recv())
	require.NoError(t, s.a.Call("GET", s.follower.Addrs[0], "/pd/api/v1/access/grants/team-a", "", nil))
	refused(nil, s.a.Call("GET", s.follower.Addrs[0], "/pd/api/v1/access/grants/team-b", "", nil))
}

func (s *sharedPD) etcdKeys(t *testing.T) {
	passes, refused := outcomes(t, s.a)
	ctx, a := guard(t), etcdAs(t, s.a, s.follower)
	own := a.Watch(ctx, "a/", clientv3.WithPrefix())
	foreign := <-a.Watch(ctx, "b/", clientv3.WithPrefix(), clientv3.WithRev(1))
	refused(nil, foreign.Err())
	passes(a.Put(ctx, "a/key", "v"))
	require.Len(t, (<-own).Events, 1, "the stream's other watches go on")

	passes(a.Put(ctx, fmt.Sprintf("/keyspaces/tidb/%d/x", s.keyspace["a"]), "v"))
	passes(a.Get(ctx, "/tidb/store/gcworker/saved_safe_point"))
	refused(a.Get(ctx, "a/", clientv3.WithFromKey(), clientv3.WithCountOnly()))
	refused(a.Get(ctx, "/pd/", clientv3.WithPrefix()))
	refused(a.Put(ctx, fmt.Sprintf("/pd/%d/config", s.id), "{}"))
	guess := clientv3.Compare(clientv3.Value("b/key"), ">", "a")
	refused(a.Txn(ctx).If(guess).Then(clientv3.OpGet("a/key")).Commit())
	refused(a.Txn(ctx).Else(clientv3.OpTxn([]clientv3.Cmp{guess}, nil, nil)).Commit())
	refused(a.Compact(ctx, 2))
	require.NoError(t, s.a.Call("POST", s.follower.Addrs[0], "/v3/kv/range", `{"key": "YS9rZXk="}`, nil))
	refused(s.pd(t, s.a, s.leader).StoreGlobalConfig(ctx, &pdpb.StoreGlobalConfigRequest{
		ConfigPath: "/global/config/a", Changes: []*pdpb.GlobalConfigItem{{Name: "x", Value: "y"}}}))
}

func (s *sharedPD) leases(t *testing.T) {
	passes, refused := outcomes(t, s.a)
	ctx, a := guard(t), etcdAs(t, s.a, s.follower)
	session, err := concurrency.NewSession(a)
	require.NoError(t, err)
	require.NoError(t, concurrency.NewMutex(session, "a/lock").Lock(ctx))
	passes(a.KeepAliveOnce(ctx, session.Lease()))
	passes(a.TimeToLive(ctx, session.Lease(), clientv3.WithAttachedKeys()))
	listed, err := a.Leases(ctx)
	require.NoError(t, err)
	require.Equal(t, []clientv3.LeaseStatus{{ID: session.Lease()}}, listed.Leases)
	require.NoError(t, session.Close())

	refused(a.Put(ctx, "a/key", "v", clientv3.WithLease(s.leaseOfB)))
	refused(a.KeepAliveOnce(ctx, s.leaseOfB))
	refused(a.TimeToLive(ctx, s.leaseOfB, clientv3.WithAttachedKeys()))
	refused(a.Revoke(ctx, s.leaseOfB))
}

func (s *sharedPD) rangeChanges(t *testing.T) {
	const path = "/global/config/tikv-backup/changes/"
	record := func(start, end string) string {
		return "D" + strings.Repeat("\x7f", 16) + string(binary.BigEndian.AppendUint64(nil, uint64(len(start)))) + start + end
	}
	a, b := s.prefix("a"), s.prefix("b")
	passes, _ := outcomes(t, s.b)
	passes(etcdAs(t, s.Member(), s.leader).Txn(guard(t)).Then(
		clientv3.OpPut(path+"1", record(a+"k", a+"l")), clientv3.OpPut(path+"2", record("m", b+"z"))).Commit())
	read, err := etcdAs(t, s.b, s.follower).Txn(guard(t)).Then(clientv3.OpGet(path, clientv3.WithPrefix())).Commit()
	require.NoError(t, err)
	found := read.Responses[0].GetResponseRange().Kvs
	require.Len(t, found, 1)
	require.Equal(t, record(b, b+"z"), string(found[0].Value))
}

func (s *sharedPD) safePoints(t *testing.T) {
	passes, refused := outcomes(t, s.a)
	ctx, pd, etcd := guard(t), s.pd(t, s.a, s.leader), etcdAs(t, s.a, s.leader)
	for id, expect := range map[uint32]func(any, error){
		s.keyspace["a"]: passes, s.keyspace["unified"]: refused, s.keyspace["b"]: refused, 0xFFFFFFFF: refused,
	} {
		scope := &pdpb.KeyspaceScope{KeyspaceId: id}
		expect(pd.SetGCBarrier(ctx, &pdpb.SetGCBarrierRequest{Header: s.header(), KeyspaceScope: scope, BarrierId: "x", BarrierTs: 9, TtlSeconds: 600}))
		expect(pd.AdvanceTxnSafePoint(ctx, &pdpb.AdvanceTxnSafePointRequest{Header: s.header(), KeyspaceScope: scope, Target: 5}))
		expect(etcd.Put(ctx, fmt.Sprintf("/keyspaces/tidb/%d/tidb/ddl/global_schema_version", id), "1"))
		state, err := pd.GetGCState(ctx, &pdpb.GetGCStateRequest{Header: s.header(), KeyspaceScope: scope})
		passes(state, err)
		require.Equal(t, id == s.keyspace["a"], state.GcState.TxnSafePoint == 5)
	}
	refused(pd.UpdateGCSafePointV2(ctx, &pdpb.UpdateGCSafePointV2Request{Header: s.header(), KeyspaceId: s.keyspace["a"], SafePoint: 1 << 62}))
	refused(pd.UpdateGCSafePoint(ctx, &pdpb.UpdateGCSafePointRequest{Header: s.header(), SafePoint: 5}))
	refused(etcd.Put(ctx, "/tidb/server/minstartts/x", "1"))
}

func (s *sharedPD) resourceGroups(t *testing.T) {
	passes, _ := outcomes(t, s.a)
	conn, id := dial(t, s.a, s.leader.Addrs[0]), s.keyspace["a"]
	passes(rmpb.NewResourceManagerClient(conn).AddResourceGroup(guard(t), &rmpb.PutResourceGroupRequest{Group: &rmpb.ResourceGroup{
		Name: "app", Mode: rmpb.GroupMode_RUMode, KeyspaceId: &rmpb.KeyspaceIDValue{Value: id},
		RUSettings: &rmpb.GroupRequestUnitSettings{RU: &rmpb.TokenBucket{Settings: &rmpb.TokenLimitSettings{FillRate: 10}}}}}))
	prefix := fmt.Sprint("resource_group/keyspace/settings/", id)
	passes(etcdAs(t, s.Member(), s.leader).Put(guard(t), prefix+"0/foreign", ""))
	groups, err := meta_storagepb.NewMetaStorageClient(conn).Get(guard(t),
		&meta_storagepb.GetRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))})
	require.NoError(t, err)
	require.Contains(t, groups.String(), "/app")
	require.NotContains(t, groups.String(), "foreign")
}

func (s *sharedPD) borders(t *testing.T) {
	stranger, err := s.NewIdentity("stranger")
	require.NoError(t, err)
	for _, who := range []cluster.Identity{s.a, s.b, stranger} {
		found, err := s.pd(t, who, s.leader).GetRegionByID(guard(t), &pdpb.GetRegionByIDRequest{Header: s.header(), RegionId: s.region["b"]})
		require.NoError(t, err)
		require.Equal(t, s.border("b"), found.Region.StartKey)
		loaded, err := keyspacepb.NewKeyspaceClient(dial(t, who, s.follower.Addrs[0])).LoadKeyspace(s.forwarded(guard(t)),
			&keyspacepb.LoadKeyspaceRequest{Header: s.header(), Name: "b"})
		require.NoError(t, err)
		require.Equal(t, who == s.b, len(loaded.Keyspace.Config) > 0, "only its owner sees a keyspace's configuration")
	}
}

func (s *sharedPD) audit(t *testing.T) {
	admin := grant(t, s.Cluster, "alice", `{"role": "admin"}`)
	s.records(t)
	passes, _ := outcomes(t, admin)
	require.NoError(t, admin.Call("POST", s.follower.Addrs[0], "/pd/api/v1/config", `{"leader-schedule-limit": 5}`, nil))
	awaitPDLog(t, s.leader, `administrative request.*alice.*POST /pd/api/v1/config`)
	pd := s.pd(t, admin, s.follower)
	for range 100 {
		passes(pd.UpdateGCSafePoint(s.forwarded(guard(t)), &pdpb.UpdateGCSafePointRequest{Header: s.header()}))
	}
	passes(etcdAs(t, admin, s.leader).Put(guard(t), "/pd/note", "v"))
	awaitPDLog(t, s.leader, `administrative request.*alice.*KV/Put.*key=/pd/note`)
	require.Less(t, len(awaitPDLog(t, s.leader, `administrative request.*alice.*UpdateGCSafePoint`)), 50)

	_, refused := outcomes(t, s.b)
	refused(etcdAs(t, s.b, s.leader).Get(guard(t), "a/private"))
	require.NotContains(t, awaitPDLog(t, s.leader, `access denied.*team-b.*KV/Range.*`)[0], "private")
}

func (s *sharedPD) revocation(t *testing.T) {
	who := grant(t, s.Cluster, "team-c", `{"etcd_prefixes": ["c/"]}`)
	s.records(t)
	passes, refused := outcomes(t, who)
	watch := etcdAs(t, who, s.follower).Watch(guard(t), "c/key")
	relayed, err := meta_storagepb.NewMetaStorageClient(dial(t, who, s.follower.Addrs[0])).Watch(s.forwarded(guard(t)),
		&meta_storagepb.WatchRequest{Key: []byte("c/key"), StartRevision: 1})
	require.NoError(t, err)
	member := etcdAs(t, s.Member(), s.leader)
	passes(member.Put(guard(t), "c/key", "before"))
	require.Len(t, (<-watch).Events, 1)
	passes(relayed.Recv())

	require.NoError(t, s.Admin("DELETE", "/pd/api/v1/access/grants/team-c", "", nil))
	passes(member.Put(guard(t), "c/key", "after"))
	last := <-watch
	refused(nil, last.Err())
	_, err = relayed.Recv()
	require.ErrorContains(t, err, "rights of this certificate have changed")
}

func (s *sharedPD) logMode(t *testing.T) {
	passes, refused := outcomes(t, s.a)
	a := etcdAs(t, s.a, s.leader)
	require.NoError(t, s.SetAccessMode(guard(t), "off"))
	lease, err := a.Grant(guard(t), 600)
	require.NoError(t, err)
	require.NoError(t, s.SetAccessMode(guard(t), "log"))
	passes(a.Get(guard(t), "b/key"))
	require.NoError(t, s.a.Call("GET", s.leader.Addrs[0], "/pd/api/v1/stores", "", nil))
	awaitPDLog(t, s.leader, `access would be denied.*team-a.*KV/Range`)
	watch := a.Watch(guard(t), "b/key")

	require.NoError(t, s.SetAccessMode(guard(t), "enforce"))
	last := <-watch
	refused(nil, last.Err())
	passes(a.Revoke(guard(t), lease.ID))
}

// localRead asks a member for its own copy of a key, as soon as it listens.
func localRead(t *testing.T, conn *grpc.ClientConn, key string) codes.Code {
	_, err := etcdserverpb.NewKVClient(conn).Range(guard(t), &etcdserverpb.RangeRequest{Key: []byte(key), Serializable: true}, grpc.WaitForReady(true))
	return status.Code(err)
}

func requireNeverReads(t *testing.T, who cluster.Identity, at *cluster.Process, key string) {
	conn := dial(t, who, at.Addrs[0])
	require.NoError(t, cluster.Poll(guard(t), "a refusal", func() error {
		code := localRead(t, conn, key)
		if code == codes.PermissionDenied {
			return nil
		}
		require.Equal(t, codes.Unavailable, code)
		return fmt.Errorf("%v", code)
	}))
}

func (s *sharedPD) staleMember(t *testing.T) {
	who := grant(t, s.Cluster, "team-d", `{"etcd_prefixes": ["d/"]}`)
	s.records(t)
	s.follower.Kill()
	require.NoError(t, s.Admin("DELETE", "/pd/api/v1/access/grants/team-d", "", nil))
	for _, p := range s.PDs {
		p.Kill()
	}
	require.NoError(t, s.follower.Start())
	require.Equal(t, codes.OK, localRead(t, dial(t, s.Member(), s.follower.Addrs[0]), "d/key"))
	require.Equal(t, codes.Unavailable, localRead(t, dial(t, who, s.follower.Addrs[0]), "d/key"))
	require.NoError(t, s.StartStopped(guard(t)))
	requireNeverReads(t, who, s.follower, "d/key")

	passes, refused := outcomes(t, s.a)
	passes(etcdAs(t, s.b, s.follower).KeepAliveOnce(guard(t), s.leaseOfB))
	refused(etcdAs(t, s.a, s.follower).Revoke(guard(t), s.leaseOfB))
}

func TestNewPDMembersAreClosed(t *testing.T) {
	c := startEnforcing(t, cluster.Options{})
	stranger, err := c.NewIdentity("stranger")
	require.NoError(t, err)
	first := c.PDs[0]
	joined, err := c.NewPD("joined", "--join=https://"+first.Addrs[0], "--cacert="+c.Opts.TLS.CA, "--cert="+c.Opts.TLS.Cert, "--key="+c.Opts.TLS.Key)
	require.NoError(t, err)
	require.NoError(t, joined.Start())
	requireNeverReads(t, stranger, joined, "/pd/cluster_id")

	c.Kill()
	require.NoError(t, os.RemoveAll(first.DataDir()))
	probes, err := cluster.FreeAddr()
	require.NoError(t, err)
	first.AddFlags("--await-recovery", "--probe-addr="+probes)
	require.NoError(t, first.Start())
	_, err = etcdAs(t, c.Member(), first).Put(guard(t), "key", "v")
	require.NoError(t, err)
	require.Equal(t, codes.Unavailable, localRead(t, dial(t, stranger, first.Addrs[0]), "key"))
	require.ErrorContains(t, stranger.Call("GET", first.Addrs[0], "/metrics", "", nil), "status 503")
	live, err := http.Get("http://" + probes + "/pd/api/v2/livez")
	require.NoError(t, err)
	live.Body.Close()
	require.Equal(t, http.StatusOK, live.StatusCode)
}

func TestOneTenantCannotFillPD(t *testing.T) {
	c := startEnforcing(t, cluster.Options{PDConfig: `quota-backend-bytes = "128MiB"`})
	greedy := etcdAs(t, grant(t, c, "greedy", `{"etcd_prefixes": ["g/"]}`), c.PDs[0])
	who := grant(t, c, "modest", `{"etcd_prefixes": ["m/"]}`)
	passes, _ := outcomes(t, who)
	var lease *clientv3.LeaseGrantResponse
	var err error
	for range 1000 {
		lease, err = greedy.Grant(guard(t), 3600)
		require.NoError(t, err)
	}
	_, err = greedy.Grant(guard(t), 3600)
	require.ErrorContains(t, err, "at most 1000 leases")
	passes(greedy.Revoke(guard(t), lease.ID))
	lease, err = greedy.Grant(guard(t), 3600)
	require.NoError(t, err)

	value := make([]byte, 256<<10)
	for i := 0; i < 256 && err == nil; i++ {
		rand.Read(value)
		_, err = greedy.Put(guard(t), "g/key", string(value), clientv3.WithLease(lease.ID))
	}
	require.ErrorContains(t, err, "a tenant's etcd keys and their old versions")
	passes(greedy.Delete(guard(t), "g/key"))
	modest := etcdAs(t, who, c.PDs[0])
	passes(modest.Put(guard(t), "m/key", "v"))
	passes(modest.Grant(guard(t), 60))

	watch := func(client *clientv3.Client, prefix string) error { // Each KiB of its key counts as a watch.
		created := <-client.Watch(guard(t), prefix+strings.Repeat("k", 999<<10), clientv3.WithCreatedNotify())
		return created.Err()
	}
	for range 5 {
		require.NoError(t, watch(greedy, "g/"))
	}
	require.ErrorContains(t, watch(greedy, "g/"), "too many watches")
	require.NoError(t, watch(modest, "m/"))
}
