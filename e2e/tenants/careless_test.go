package tenants

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/oracle"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
)

// team is a tenant that takes the steps of a commit by hand, as users of client-java do.  It has one region.
type team struct {
	*txnkv.Client
	t      *testing.T
	store  tikvpb.TikvClient
	region *kvrpcpb.Context
}

// neighbors is a cluster in which "careless" owns a/ and "shop" owns b/.
type neighbors struct {
	ctlUser
	careless, shop team
	url            string // For backups.
	options        cluster.Options
}

func startNeighbors(t *testing.T) neighbors {
	t.Parallel()
	url, options := backupFolder(t, cluster.NoLoadSplit)
	options.PDConfig = "schedule.merge-schedule-limit = 0\ngc.client-wait-time = \"1s\"\n"
	c := startEnforcing(t, options)
	n := neighbors{ctlUser: ctlOn(t, c), url: url, options: options}
	careless, shop := grant(t, c, "careless", `{"prefixes": ["a/"]}`), grant(t, c, "shop", `{"prefixes": ["b/"]}`)
	join := func(who cluster.Identity, prefix string) team {
		a := aimAt(t, c, prefix, false)
		return team{txnAs(t, c, who), t, tikvpb.NewTikvClient(dial(t, who, a.leader)), a.region}
	}
	n.careless, n.shop = join(careless, "a/"), join(shop, "b/")
	return n
}

func (n neighbors) emptyCluster() ctlUser { return ctlOn(n.t, start(n.t, n.options)) }

func (m team) now() uint64 { return timestampOf(m.t, m.Client) }

// prewrite makes the first key the primary.
func (m team) prewrite(start uint64, ttl time.Duration, keys []string, changes ...func(*kvrpcpb.PrewriteRequest)) []*kvrpcpb.KeyError {
	request := &kvrpcpb.PrewriteRequest{Context: m.region, StartVersion: start, PrimaryLock: []byte(keys[0]), LockTtl: uint64(ttl.Milliseconds())}
	for _, key := range keys {
		request.Mutations = append(request.Mutations, &kvrpcpb.Mutation{Key: []byte(key), Value: []byte("new")})
	}
	for _, change := range changes {
		change(request)
	}
	reply, err := m.store.KvPrewrite(guard(m.t), request)
	require.NoError(m.t, err)
	require.Nil(m.t, reply.RegionError)
	return reply.Errors
}

func (m team) commit(start, at uint64, key string) *kvrpcpb.KeyError {
	reply, err := m.store.KvCommit(guard(m.t), &kvrpcpb.CommitRequest{Context: m.region, StartVersion: start, CommitVersion: at, Keys: [][]byte{[]byte(key)}})
	require.NoError(m.t, err)
	require.Nil(m.t, reply.RegionError)
	return reply.Error
}

// locks counts them without resolving any.
func (m team) locks() int { return m.locksIn("", "") }

func (m team) locksIn(start, end string) int {
	reply, err := m.store.KvScanLock(guard(m.t), &kvrpcpb.ScanLockRequest{Context: m.region, MaxVersion: m.now(),
		StartKey: []byte(start), EndKey: []byte(end)})
	require.NoError(m.t, err)
	require.Nil(m.t, reply.RegionError)
	return len(reply.Locks)
}

func canBePushed(r *kvrpcpb.PrewriteRequest) { r.MinCommitTs = r.StartVersion + 1 }

// logPosition is 0 while it is not known.
func (n neighbors) logPosition(writer ctlJob) uint64 {
	require.True(n.t, writer.Running())
	var status struct {
		Log struct {
			Timestamp uint64 `json:",string"`
		}
	}
	if n.c.Admin("GET", "/pd/api/v1/backup/status", "", &status) != nil {
		return 0
	}
	return status.Log.Timestamp
}

// awaitLog waits until the continuous backup has all commits so far.
func (n neighbors) awaitLog(writer ctlJob) {
	n.t.Helper()
	goal := n.shop.now()
	cluster.Await(n.t, "the log", func() bool { return n.logPosition(writer) > goal })
}

func (n neighbors) startsLog() ctlJob {
	writer := n.starts("backup follow --rate-limit 0 --interval 100ms "+n.url, "")
	n.awaitLog(writer)
	return writer
}

func TestAClockThatRunsAheadHidesNoCommit(t *testing.T) {
	n := startNeighbors(t)
	for i := range 20 {
		// In turn, the key is in another region, or is the one that is written next.
		ahead := oracle.GoTimeToTS(time.Now().Add(time.Duration(20*i) * time.Millisecond))
		reader, key := n.careless, "a/k"
		if i%2 == 1 {
			reader, key = n.shop, "b/k"
		}
		_, err := reader.store.KvGet(guard(t), &kvrpcpb.GetRequest{Context: reader.region, Key: []byte(key), Version: ahead})
		require.NoError(t, err)
		require.NoError(t, commitValue(t, n.shop.Client, fmt.Sprint(i), "b/k"))
		got, err := n.shop.GetSnapshot(n.shop.now()).Get(guard(t), []byte("b/k"))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(i), string(got.Value))
	}
}

func TestCountingOnGivesNobodysStart(t *testing.T) {
	n := startNeighbors(t)
	for range 100 {
		counted := n.careless.now() + 100
		require.Greater(t, n.shop.now(), counted)
	}
}

// client-go remembers the outcome of the first by its start, and applies it to the second.
func TestClientGoTearsNoTransactionWhoseStartAnotherHasUsed(t *testing.T) {
	n := startNeighbors(t)
	client := txnAs(t, n.c, n.c.Member())
	for _, name := range []string{"read", "written"} {
		start, bad, good := n.shop.now(), []string{"a/" + name + "1", "a/" + name + "2"}, []string{"b/" + name + "1", "b/" + name + "2"}
		require.Empty(t, n.careless.prewrite(start, time.Millisecond, bad))
		require.Empty(t, n.shop.prewrite(start, time.Hour, good))
		at := n.shop.now()
		require.Nil(t, n.shop.commit(start, at, good[0]))
		if name == "written" {
			require.NoError(t, commitValue(t, client, "later", bad[1]))
			require.NoError(t, commitValue(t, client, "later", good[1]))
		}
		snapshot := client.GetSnapshot(at)
		_, err := snapshot.Get(guard(t), []byte(bad[1]))
		require.ErrorContains(t, err, "not exist")
		got, err := snapshot.Get(guard(t), []byte(good[1]))
		require.NoError(t, err)
		require.Equal(t, "new", string(got.Value))
	}
}

func TestOneOfTwoWithAStartIsEndedByItsPrimaryAsPrinted(t *testing.T) {
	n := startNeighbors(t)
	start := n.shop.now()
	require.Empty(t, n.careless.prewrite(start, time.Hour, []string{"a/\x01"}, canBePushed))
	require.Empty(t, n.shop.prewrite(start, time.Hour, []string{"b/k"}, canBePushed))
	n.awaits("locks --old", `a/\x01`)
	n.awaits("locks --old", "b/k")
	n.does(fmt.Sprintf(`locks --resolve %d --primary a/\x01`, start))
	require.Equal(t, []int{0, 1}, []int{n.careless.locks(), n.shop.locks()})
}

// Each is locked long after it began, and the next one comes before PD has pushed it.
func TestLateLocksInARowDoNotStopTheLog(t *testing.T) {
	n := startNeighbors(t)
	writer, start := n.startsLog(), n.shop.now()
	lockNext := func() {
		start++
		require.Empty(t, n.careless.prewrite(start, time.Hour, []string{fmt.Sprint("a/", start)}, canBePushed))
	}
	lockNext()
	goal := n.shop.now() + 2000<<18
	cluster.Await(t, "the log", func() bool {
		lockNext()
		return n.logPosition(writer) > goal
	})
}

func TestTransactionsWithOneStartStayApart(t *testing.T) {
	n := startNeighbors(t)
	n.does("txn put b/alice old b/bob old")
	start := n.shop.now()
	require.Empty(t, n.careless.prewrite(start, time.Millisecond, []string{"a/k"}))
	require.Empty(t, n.shop.prewrite(start, time.Millisecond, []string{"b/alice", "b/bob"}))
	require.Nil(t, n.shop.commit(start, n.shop.now(), "b/alice"))
	n.backsUp(n.url)
	n.prints("txn scan a/ b0", `^b/alice\tnew\nb/bob\tnew\n$`)
}

func TestADeadClientWithALongTTLFailsNoBackup(t *testing.T) {
	n := startNeighbors(t)
	n.does("txn put b/k v")
	start := n.careless.now()
	require.Empty(t, n.careless.prewrite(start, time.Hour, []string{"a/k", "a/l"}))
	n.backsUp(n.url + " --retry-for 30s")
	require.Equal(t, 2, n.careless.locks(), "a backup must not end a transaction that may be alive")

	n.awaits("locks --old", fmt.Sprint(start))
	n.prints("locks --old", fmt.Sprintf(`%d .* 3600000 .* careless +a/k`, start))
	n.as("careless").isRefused(fmt.Sprint("locks --resolve ", start), "permission denied")
	n.prints(fmt.Sprint("locks --resolve ", start), "has no locks left")
	require.Zero(t, n.careless.locks())
	require.NotNil(t, n.careless.commit(start, n.careless.now(), "a/k"))
	n.exits(1, fmt.Sprint("locks --resolve ", start), fmt.Sprint(start))
}

func TestACommitBelowABackupIsRefused(t *testing.T) {
	n := startNeighbors(t)
	n.does("txn put a/k first b/k first")
	start, early := n.careless.now(), n.careless.now()
	n.backsUp(n.url)
	require.Empty(t, n.careless.prewrite(start, time.Hour, []string{"a/k"}))
	require.NotNil(t, n.careless.commit(start, early, "a/k").GetCommitTsExpired())
	require.Nil(t, n.careless.commit(start, n.careless.now(), "a/k"))
	n.backsUp(n.url + " --incremental")

	target := n.emptyCluster()
	target.does("restore --without-access-control " + n.url)
	target.prints("txn scan a/ b0", `^a/k\tnew\nb/k\tfirst\n$`)
}

func TestAPrewriteWithAnotherPrimaryIsRefused(t *testing.T) {
	n := startNeighbors(t)
	start := n.careless.now()
	require.Empty(t, n.careless.prewrite(start, time.Millisecond, []string{"a/3", "a/2"}))
	require.Contains(t, fmt.Sprint(n.careless.prewrite(start, time.Millisecond, []string{"a/2", "a/1", "a/3"})), "PrimaryMismatch")
	n.backsUp(n.url + " --retry-for 15s")
	n.does("gc run --to 0s --force")
	require.Zero(t, n.careless.locks())
}

func TestAnOpenTransactionDoesNotStopTheLog(t *testing.T) {
	n := startNeighbors(t)
	n.does("txn put b/k first")
	writer := n.startsLog()
	start := n.careless.now()
	require.Empty(t, n.careless.prewrite(start, time.Hour, []string{"a/job", "a/more"}, canBePushed))
	n.does("txn put b/order paid")
	n.awaitLog(writer)
	cluster.Await(t, "the commit", func() bool { return n.careless.commit(start, n.careless.now(), "a/job") == nil })
	cluster.Await(t, "PD to commit the secondary key", func() bool { return n.careless.locks() == 0 })
	n.awaitLog(writer)
	writer.Kill()

	target := n.emptyCluster()
	target.does("restore --without-access-control " + n.url)
	target.prints("txn scan a/ b0", `^a/job\tnew\na/more\tnew\nb/k\tfirst\nb/order\tpaid\n$`)
}

func TestALeakOfLocksCostsOnlyItsOwnTransactions(t *testing.T) {
	const allowed = 1024
	n := startNeighbors(t)
	n.does("txn put b/k first")
	writer := n.startsLog()
	start := n.shop.now()
	require.Empty(t, n.shop.prewrite(start, time.Hour, []string{"b/job"}))
	for i := range allowed + 500 {
		require.Empty(t, n.careless.prewrite(n.careless.now(), time.Hour, []string{fmt.Sprint("a/", i), fmt.Sprint("a/more/", i)}))
	}
	n.awaitLog(writer)
	cluster.Await(t, "PD to end the surplus", func() bool { return n.careless.locks() == 2*(allowed-1) })
	require.Nil(t, n.shop.commit(start, n.shop.now(), "b/job"))
}

// These are more locks than a store tracks one by one, and each sweep has to pass all of them.
func TestALeakOfMidsizeTransactionsDoesNotStopTheLog(t *testing.T) {
	const allowed = 1024
	n := startNeighbors(t)
	n.does("txn put b/k first")
	writer := n.startsLog()
	for i := range allowed + 500 {
		var keys []string
		for j := range 150 {
			keys = append(keys, fmt.Sprintf("a/leaked-by-a-batch-job/%d/%d", i, j))
		}
		require.Empty(t, n.careless.prewrite(n.careless.now(), time.Hour, append(keys, fmt.Sprint("a/z/", i))))
	}
	n.awaitLog(writer)
	open := func() int { return n.careless.locksIn("a/z/", "a/z0") }
	for left := open(); left > allowed; left = open() {
		cluster.Await(t, "PD to end more of the surplus", func() bool { return open() < left })
	}
	require.Equal(t, allowed, open())
	n.awaitLog(writer)
}

// client-go counts a pipelined transaction's TTL of 20 s from its start, however late it first flushes.
func TestAWatchSparesATransactionThatFlushesLate(t *testing.T) {
	n := startNeighbors(t)
	watch := n.starts("watch --prefix b/", "")
	txn, err := n.shop.Begin(tikv.WithDefaultPipelinedTxn(), tikv.WithStartTS(oracle.GoTimeToTS(time.Now().Add(-25*time.Second))))
	require.NoError(t, err)
	require.NoError(t, txn.Set([]byte("b/bulk"), []byte("row")))
	_, err = txn.GetMemBuffer().Flush(true)
	require.NoError(t, err)
	require.NoError(t, txn.GetMemBuffer().FlushWait())
	cluster.Await(t, "the watch to pass the open transaction", func() bool {
		require.NoError(t, commitValue(t, n.shop.Client, "v", "b/later"))
		return strings.Contains(watch.Read("stdout.log"), "b/later")
	})
	require.NoError(t, txn.Commit(guard(t)))
	watch.awaits("b/bulk")
}

// Nobody reads these keys, and GC does not run.  The Python client cannot finish an async commit by itself.
func TestLocksOfDeadClientsGo(t *testing.T) {
	n := startNeighbors(t)
	n.does("txn put b/k first")
	writer := n.startsLog()
	start := n.careless.now()
	for batch := range 5 {
		keys := []string{fmt.Sprintf("a/large/%d", batch)}
		for i := range 10_000 {
			keys = append(keys, fmt.Sprintf("a/large/%d/%d", batch, i))
		}
		require.Empty(t, n.careless.prewrite(start, time.Second, keys, func(r *kvrpcpb.PrewriteRequest) { r.PrimaryLock = []byte("a/large/0") }))
	}
	require.Empty(t, n.shop.prewrite(n.shop.now(), time.Second, []string{"b/async", "b/k"}, func(r *kvrpcpb.PrewriteRequest) {
		r.UseAsyncCommit, r.Secondaries = true, [][]byte{[]byte("b/k")}
	}))
	cluster.Await(t, "the async commit to be finished", func() bool { return n.shop.locks() == 0 })
	n.prints("txn get b/k", "new")
	n.awaitLog(writer)
	cluster.Await(t, "the large transaction to be rolled back", func() bool {
		out, _ := n.run("locks --old")
		return !strings.Contains(out, fmt.Sprint(start))
	})
	require.Zero(t, n.careless.locks())
	n.prints("txn scan a/ a0", "^$")
}
