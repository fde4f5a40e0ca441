package tenants

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAReadOnlyGrantReadsAndWatches(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, cluster.Options{})
	admin, keys := ctlOn(t, c), " --prefix a/ --etcd-prefix /a/"
	admin.does("access grant writer"+keys, "access grant reader --read-only"+keys)
	admin.prints("access limit reader --rate 9000", "Set the grant")
	admin.prints("access show reader", `txn:a/ etcd:/a/ \(read-only\)`)
	admin.isRefused("access grant boss --role admin --read-only", "must have the role tenant")
	reader, writer := admin.as("reader"), admin.as("writer")
	watch := reader.starts("watch --prefix a/", "progress")
	writer.does("txn put a/k apple")
	watch.awaits("apple")
	reader.prints("txn scan a/ a0", "apple")
	reader.isRefused("txn put a/k pear", "the grant is read-only")
	reader.isRefused("txn get b/k", "outside the grant")

	_, err := etcdAs(t, writer.who, c.PDs[0]).Put(guard(t), "/a/k", "v")
	require.NoError(t, err)
	etcd := etcdAs(t, reader.who, c.PDs[0])
	got, err := etcd.Get(guard(t), "/a/k")
	require.NoError(t, err)
	require.Len(t, got.Kvs, 1)
	_, err = etcd.Delete(guard(t), "/a/k")
	require.ErrorContains(t, err, "the grant is read-only")

	admin.does("access grant writer --read-only" + keys)
	writer.isRefused("txn put a/k pear", "the grant is read-only")
}

func TestNoStoreMethodLetsAReaderChangeData(t *testing.T) {
	t.Parallel()
	c := startMixed(t, steadyRegions(1))
	require.NoError(t, commitValue(t, txnAs(t, c, c.Member()), "old", "a/k"))
	cluster.Await(t, "PD to record transactional keys, which moves the bounds of raw grants", func() bool {
		var kinds struct{ Txn bool }
		return c.Admin("GET", "/pd/api/v1/cluster/key-kinds", "", &kinds) == nil && kinds.Txn
	})
	reader := grant(t, c, "reader", `{"prefixes": ["a/"], "raw_prefixes": ["x/"], "read_only": true}`)
	require.NoError(t, rawAs(t, c, c.Member()).Put(guard(t), []byte("x/k"), []byte("old")))
	txn, raw := aimAt(t, c, "a/k", false), aimAt(t, c, "x/k", true)
	admin := reflect.ValueOf(tikvpb.NewTikvClient(dial(t, c.Member(), txn.leader)))
	lock(t, c, txn, txn.ts, 3_600_000, "a/k", "a/k")
	state := func() string {
		return txn.call(guard(t), admin.MethodByName("MvccGetByKey")) + raw.call(guard(t), admin.MethodByName("RawScan"))
	}
	before := state()
	require.Regexp(t, "lock:.*old.*old", before)
	writes := regexp.MustCompile(`Put|Delete|Swap|Prewrite|Flush|Commit|BatchRollback|Cleanup|HeartBeat|PessimisticLock|Split`)
	for _, a := range []aim{txn, raw} {
		for name, reply := range a.callEverything(guard(t), t, dial(t, reader, a.leader), false) {
			if writes.MatchString(name) {
				assert.Regexp(t, "permission denied|Unimplemented|not supported", reply, name)
			}
		}
	}
	_, err := tikvpb.NewTikvClient(dial(t, reader, txn.leader)).KvCheckTxnStatus(guard(t),
		&kvrpcpb.CheckTxnStatusRequest{Context: txn.region, PrimaryKey: txn.key, LockTs: txn.ts, CurrentTs: math.MaxUint64})
	require.NoError(t, err)
	require.Equal(t, before, state())
}

// lock prewrites "new" at the keys, which must be in the aim's region, and leaves the transaction open.
func lock(t *testing.T, c *cluster.Cluster, a aim, start, ttl uint64, primary string, keys ...string) {
	request := &kvrpcpb.PrewriteRequest{Context: a.region, StartVersion: start, MinCommitTs: start + 1, LockTtl: ttl, PrimaryLock: []byte(primary)}
	for _, key := range keys {
		request.Mutations = append(request.Mutations, &kvrpcpb.Mutation{Key: []byte(key), Value: []byte("new")})
	}
	reply, err := tikvpb.NewTikvClient(dial(t, c.Member(), a.leader)).KvPrewrite(guard(t), request)
	require.NoError(t, err)
	require.Empty(t, reply.Errors)
	require.Nil(t, reply.RegionError)
}

func TestAReaderGetsPastOthersLocks(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, steadyRegions(1))
	who := grant(t, c, "reader", `{"prefixes": ["a/"], "read_only": true}`)
	admin, a := txnAs(t, c, c.Member()), aimAt(t, c, "a/", false)
	want := map[string]string{"a/committed": "new", "a/dead": "old", "a/alive": "old", "a/orphan": "old"}
	for key := range want {
		require.NoError(t, commitValue(t, admin, "old", key))
	}
	committed := timestampOf(t, admin)
	lock(t, c, a, committed, 1, "a/1", "a/1", "a/committed")
	commit, err := tikvpb.NewTikvClient(dial(t, c.Member(), a.leader)).KvCommit(guard(t),
		&kvrpcpb.CommitRequest{Context: a.region, StartVersion: committed, CommitVersion: timestampOf(t, admin), Keys: [][]byte{[]byte("a/1")}})
	require.NoError(t, err)
	require.Nil(t, commit.Error)
	lock(t, c, a, timestampOf(t, admin), 1, "a/2", "a/2", "a/dead")
	lock(t, c, a, timestampOf(t, admin), 3_600_000, "a/3", "a/3", "a/alive")
	lock(t, c, a, timestampOf(t, admin), 1, "a/4", "a/orphan")

	// Neither of these may tear the committed transaction.
	store := tikvpb.NewTikvClient(dial(t, who, a.leader))
	_, err = store.KvResolveLock(guard(t), &kvrpcpb.ResolveLockRequest{Context: a.region, StartVersion: committed})
	require.NoError(t, err)
	_, err = store.KvCheckTxnStatus(guard(t),
		&kvrpcpb.CheckTxnStatusRequest{Context: a.region, PrimaryKey: []byte("a/committed"), LockTs: committed, CurrentTs: timestampOf(t, admin)})
	require.NoError(t, err)

	client := txnAs(t, c, who)
	for key, value := range want {
		got, err := client.GetSnapshot(timestampOf(t, client)).Get(guard(t), []byte(key))
		require.NoError(t, err)
		require.Equal(t, value, string(got.Value), key)
		ctlUser{t, c, who}.prints("txn get "+key, value)
		ctlUser{t, c, who}.prints("txn scan a/ a0", fmt.Sprintf(`%s\s+%s`, key, value))
	}
}
