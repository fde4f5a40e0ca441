package tenants

import (
	"context"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"e2e/process/cluster"

	backup "github.com/pingcap/kvproto/pkg/brpb"
	"github.com/pingcap/kvproto/pkg/cdcpb"
	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/kvproto/pkg/deadlock"
	"github.com/pingcap/kvproto/pkg/debugpb"
	"github.com/pingcap/kvproto/pkg/diagnosticspb"
	"github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// callEverything returns the reply to each method of each of a store's services, and to each batched command.
func (a aim) callEverything(ctx context.Context, t *testing.T, conn *grpc.ClientConn, forwarded bool) map[string]string {
	clients := []any{tikvpb.NewTikvClient(conn), cdcpb.NewChangeDataClient(conn), debugpb.NewDebugClient(conn),
		import_sstpb.NewImportSSTClient(conn), backup.NewBackupClient(conn), deadlock.NewDeadlockClient(conn),
		diagnosticspb.NewDiagnosticsClient(conn)}
	if forwarded {
		clients, ctx = clients[:1], metadata.AppendToOutgoingContext(ctx, "tikv-forwarded-host", a.leader)
	}
	replies := a.callBatched(ctx, t, conn)
	for _, client := range clients {
		for method, call := range reflect.ValueOf(client).Methods() {
			if method.Name != "BatchCommands" {
				replies[fmt.Sprintf("%T.%s", client, method.Name)] = a.call(ctx, call)
			}
		}
	}
	return replies
}

// The calls include those that reach beyond one region, and each claims to be forwarded for a member.
func TestNoStoreMethodReachesAnotherTenant(t *testing.T) {
	t.Parallel()
	c := startMixed(t, steadyRegions(2))
	owner := grant(t, c, "owner", `{"prefixes": ["b/"], "raw_prefixes": ["y/"]}`)
	other := grant(t, c, "other", `{"prefixes": ["a/"], "raw_prefixes": ["x/"]}`)
	stranger, err := c.NewIdentity("stranger")
	require.NoError(t, err)
	callers := []cluster.Identity{other, stranger, grant(t, c, "monitor", `{"role": "monitor"}`)}
	require.NoError(t, commitValue(t, txnAs(t, c, owner), "secret", "b/k"))
	require.NoError(t, rawAs(t, c, owner).Put(guard(t), []byte("y/k"), []byte("secret")))
	txn, raw := aimAt(t, c, "b/k", false), aimAt(t, c, "y/k", true)
	asOwner := func(a aim, method string) string {
		return a.call(guard(t), reflect.ValueOf(tikvpb.NewTikvClient(dial(t, owner, a.leader))).MethodByName(method))
	}
	asOwner(txn, "KvPrewrite") // A lock, which nobody else may resolve.
	state := func() string { return asOwner(txn, "MvccGetByKey") + asOwner(raw, "RawScan") }
	before := state()
	require.Regexp(t, "lock:.*secret.*secret", before)

	withoutData := regexp.MustCompile(`(Empty|GetHealthFeedback|BroadcastTxnStatus|GetStoreSafeTS)$`)
	sweep := func(who cluster.Identity, a aim, check func(name, reply string)) {
		ctx := metadata.AppendToOutgoingContext(guard(t), "tikv-caller", "<"+cluster.MemberName+">")
		for _, store := range c.Stores {
			for name, reply := range a.callEverything(ctx, t, dial(t, who, store.Addrs[0]), store.Addrs[0] != a.leader) {
				assert.NotRegexp(t, `"secret"|"written"|total_kvs|\bdata:"\\010[^\\]`, reply, "%s of %s", name, who.Name)
				check(name, reply)
			}
		}
	}
	for _, who := range callers {
		for _, a := range []aim{txn, raw} {
			sweep(who, a, func(name, reply string) {
				if !withoutData.MatchString(name) && (who.Name != "monitor" || !forMonitors.MatchString(name)) {
					assert.Regexp(t, "permission denied|PermissionDenied|Unimplemented|not supported", reply, "%s of %s", name, who.Name)
				}
			})
		}
	}
	// The caller's own region, with the owner's keys, and with a range that begins at its own.
	for own, foreign := range map[string]aim{"a/k": txn, "x/k": raw} {
		a := aimAt(t, c, own, own == "x/k")
		a.key, a.end, a.ts = foreign.key, foreign.end, foreign.ts
		sweep(other, a, func(string, string) {})
		a.key = []byte(own)
		for name, reply := range a.callEverything(guard(t), t, dial(t, other, a.leader), false) {
			assert.NotContains(t, reply, "secret", name)
		}
	}
	require.Equal(t, before, state())
	require.Regexp(t, `access denied.*name=other`, c.Stores[0].Read("tikv.log"))
}

var forMonitors = regexp.MustCompile(`(GetMetrics|GetMode|GetRegionProperties|GetStoreInfo|GetClusterInfo|GetAllRegionsInStore|RegionInfo|RegionSize|ServerInfo)$`)

func TestATenantsRequestsCannotLeadOthersOutOfItsGrant(t *testing.T) {
	t.Parallel()
	c := startMixed(t, steadyRegions(1))
	app := grant(t, c, "app", `{"prefixes": ["a/", "c/"], "raw_prefixes": ["x/"]}`)
	own, foreign, ctx := aimAt(t, c, "a/k", false), aimAt(t, c, "b/k", false), guard(t)
	store := tikvpb.NewTikvClient(dial(t, app, own.leader))
	prewrite := func(primary, secondary string) string {
		return fmt.Sprint(store.KvPrewrite(ctx, &kvrpcpb.PrewriteRequest{Context: own.region, StartVersion: own.ts, UseAsyncCommit: true,
			Mutations: []*kvrpcpb.Mutation{{Key: own.key, Value: own.key}}, PrimaryLock: []byte(primary), Secondaries: [][]byte{[]byte(secondary)}}))
	}
	require.Contains(t, prewrite("b/k", "a/k"), "permission denied")
	require.Contains(t, prewrite("a/k", "b/k"), "permission denied")
	require.Contains(t, prewrite("a/k", "c/k"), "min_commit_ts")

	// client-go ignores the `error` of these two replies.
	require.Contains(t, foreign.call(ctx, reflect.ValueOf(store.KvCheckSecondaryLocks)), "raft_entry_too_large")
	_, err := rawAs(t, c, app).Checksum(ctx, []byte("y"), []byte("z"))
	require.ErrorContains(t, err, "permission denied")

	query := own.request(reflect.TypeFor[*coprocessor.Request]()).Interface().(*coprocessor.Request)
	require.NotContains(t, fmt.Sprint(store.Coprocessor(ctx, query)), "permission denied")
	query.Tasks = []*coprocessor.StoreBatchTask{{RegionId: foreign.region.RegionId, RegionEpoch: foreign.region.RegionEpoch, Peer: foreign.region.Peer}}
	require.Contains(t, fmt.Sprint(store.Coprocessor(ctx, query)), "permission denied")

	require.ErrorContains(t, rawAs(t, c, app).Put(ctx, []byte("x/k"), own.key, rawkv.SetColumnFamily("lock")), "default column family")
}

func TestScansWithoutAnEnd(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, steadyRegions(1))
	require.NoError(t, commitValue(t, txnAs(t, c, c.Member()), "v", "a", "b/1", "b/2", "c"))
	app := grant(t, c, "app", `{"prefixes": ["b/"]}`)
	client := txnAs(t, c, app)
	scan := func() (keys []string, err error) {
		it, err := client.GetSnapshot(timestampOf(t, client)).Iter([]byte("b/"), nil)
		for ; err == nil && it.Valid(); err = it.Next() {
			keys = append(keys, string(it.Key()))
		}
		return keys, err
	}
	_, err := scan()
	require.ErrorContains(t, err, "open scans")

	grant(t, c, "app", `{"prefixes": ["b/"], "open_scans": true}`)
	keys, err := scan()
	require.NoError(t, err)
	require.Equal(t, []string{"b/1", "b/2"}, keys)
	next := aimAt(t, c, "b0", false)
	scanLock := reflect.ValueOf(tikvpb.NewTikvClient(dial(t, app, next.leader)).KvScanLock)
	require.Contains(t, next.call(guard(t), scanLock), "permission denied")
}

// No region can end between these prefixes, so the stores tell them apart by the keys.
func TestRawTenantsShareARegionBesideTransactions(t *testing.T) {
	t.Parallel()
	c, ctx := startEnforcing(t, steadyRegions(1)), guard(t)
	first := rawAs(t, c, grant(t, c, "first", `{"raw_prefixes": ["tenants/a/", "tenants/c/"], "open_scans": true}`))
	second := rawAs(t, c, grant(t, c, "second", `{"raw_prefixes": ["tenants/b/", "b/"]}`))
	for key, client := range map[string]*rawkv.Client{"tenants/a/1": first, "tenants/c/1": first, "tenants/b/1": second, "b/": second, "b/1": second} {
		require.NoError(t, client.Put(ctx, []byte(key), []byte("v")))
	}
	require.NoError(t, commitValue(t, txnAs(t, c, c.Member()), "v", "alice", "zoe"))
	cluster.Await(t, "the repair of all boundaries", func() bool {
		var kinds struct {
			Txn           bool
			RawBoundaries int `json:"raw_boundaries"`
		}
		return c.Admin("GET", "/pd/api/v1/cluster/key-kinds", "", &kinds) == nil && kinds.Txn && kinds.RawBoundaries == 0
	})

	listed := func(keys, _ [][]byte, err error) string { return fmt.Sprintf("%s %v", keys, err) }
	require.Equal(t, "[tenants/a/1 tenants/c/1] <nil>", listed(first.Scan(ctx, nil, nil, 10)))
	require.Equal(t, "[tenants/a/1] <nil>", listed(first.Scan(ctx, []byte("tenants/a/"), nil, 1)))
	require.Equal(t, "[tenants/c/1 tenants/a/1] <nil>", listed(first.ReverseScan(ctx, []byte("tenants/c0"), nil, 10)))
	require.Equal(t, "[b/ b/1] <nil>", listed(second.Scan(ctx, []byte("b/"), []byte("b0"), 10)))
	require.Equal(t, "[b/ b/1] <nil>", listed(second.Scan(ctx, []byte("b/"), nil, 2)))
	require.Contains(t, listed(second.Scan(ctx, []byte("b/"), nil, 3)), "permission denied")
	require.Contains(t, listed(second.Scan(ctx, []byte("tenants/b/"), []byte("tenants/d"), 10)), "permission denied")
	_, err := second.Get(ctx, []byte("tenants/a/1"))
	require.ErrorContains(t, err, "permission denied")
	_, err = second.Checksum(ctx, []byte("tenants/b/"), []byte("tenants/d"))
	require.ErrorContains(t, err, "permission denied")
	require.ErrorContains(t, second.DeleteRange(ctx, []byte("tenants/b/"), []byte("tenants/d")), "permission denied")
	require.NoError(t, second.DeleteRange(ctx, []byte("tenants/b/"), []byte("tenants/b0")))
	require.Equal(t, "[tenants/a/1 tenants/c/1] <nil>", listed(first.Scan(ctx, nil, nil, 10)))
}

func TestRevokingEndsAccessOnOpenConnections(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, steadyRegions(1))
	app := grant(t, c, "app", `{"prefixes": ["a/"]}`)
	client, own := txnAs(t, c, app), aimAt(t, c, "a/k", false)
	require.NoError(t, commitValue(t, client, "v", "a/k"))
	feed, err := cdcpb.NewChangeDataClient(dial(t, app, own.leader)).EventFeed(guard(t))
	require.NoError(t, err)
	require.NoError(t, feed.Send(&cdcpb.ChangeDataRequest{RegionId: own.region.RegionId, RegionEpoch: own.region.RegionEpoch}))
	require.Contains(t, fmt.Sprint(feed.Recv()), "a/k")

	require.NoError(t, c.ChangeAccess(guard(t), "DELETE", "/grants/app", ""))
	require.ErrorContains(t, commitValue(t, client, "w", "a/k"), "has no grant")
	for err == nil {
		_, err = feed.Recv()
	}
	require.ErrorContains(t, err, "rights of this certificate have changed")

	c.Kill()
	require.NoError(t, c.StartStopped(guard(t)))
	client = txnAs(t, c, app)
	require.ErrorContains(t, commitValue(t, client, "w", "a/k"), "has no grant")
	require.NoError(t, c.SetAccessMode(guard(t), "log"))
	require.NoError(t, commitValue(t, client, "w", "a/k"))
	cluster.Await(t, "the line in the log", func() bool { return strings.Contains(c.Stores[0].Read("tikv.log"), "access would be denied") })
}
