package process

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

type watchRow struct {
	Key      string
	Value    *string
	OldValue string `json:"old_value"`
}

// watchLine is one line of tikv-ctl watch.
type watchLine struct {
	watchRow
	Type, Start, End string
	Position         uint64 `json:",string"`
	CommitTS         uint64 `json:"commit_ts,string"`
	StartTS          uint64 `json:"start_ts,string"`
	More             bool
	Rows             []watchRow
}

// ctlWatch is a running tikv-ctl watch.
type ctlWatch struct {
	t      *testing.T
	cmd    *exec.Cmd
	pipe   io.ReadCloser
	lines  *bufio.Reader
	stderr bytes.Buffer
}

func startCtlWatch(t *testing.T, c *cluster.Cluster, args string) *ctlWatch {
	w := &ctlWatch{t: t, cmd: exec.CommandContext(testContext(t), ctlPath(),
		strings.Fields("watch --pd "+c.PDAddrs()+" "+args)...)}
	w.cmd.Stderr = &w.stderr
	var err error
	w.pipe, err = w.cmd.StdoutPipe()
	require.NoError(t, err)
	w.lines = bufio.NewReader(w.pipe)
	require.NoError(t, w.cmd.Start())
	t.Cleanup(func() { _ = w.stop(syscall.SIGKILL) })
	return w
}

func (w *ctlWatch) stop(signal syscall.Signal) error {
	_ = w.cmd.Process.Signal(signal)
	return w.cmd.Wait()
}

func (w *ctlWatch) next() (line watchLine) {
	w.t.Helper()
	text, err := w.lines.ReadBytes('\n')
	if err != nil {
		w.t.Fatalf("the watch has ended: %v: %s", w.cmd.Wait(), &w.stderr)
	}
	require.NoError(w.t, json.Unmarshal(text, &line), "%s", text)
	return line
}

func (w *ctlWatch) nextChange() watchLine {
	w.t.Helper()
	for {
		if line := w.next(); line.Type != "progress" {
			return line
		}
	}
}

// failure waits for the watch to fail, and returns its message.
func (w *ctlWatch) failure() string {
	w.t.Helper()
	_, _ = io.Copy(io.Discard, w.lines)
	require.EqualError(w.t, w.cmd.Wait(), "exit status 1", "%s", &w.stderr)
	return w.stderr.String()
}

const watchedAccounts = 20

func watchedAccount(i int) string { return fmt.Sprintf("bank/%02d", i) }

// moveMoney moves 1 between two accounts, in one of the three commit modes.
func moveMoney(ctx context.Context, client *txnkv.Client) {
	txn, err := client.Begin()
	if err != nil {
		return
	}
	mode := rand.IntN(3)
	txn.SetEnableAsyncCommit(mode > 0)
	txn.SetEnable1PC(mode > 1)
	for i, account := range rand.Perm(watchedAccounts)[:2] {
		key := []byte(watchedAccount(account))
		old, err := txn.Get(ctx, key)
		balance, _ := strconv.Atoi(string(old.Value))
		if err != nil || txn.Set(key, []byte(strconv.Itoa(balance+2*i-1))) != nil {
			return
		}
	}
	_ = txn.Commit(ctx) // The watch tells what became of it.
}

// watchedBank replays a watch. Each old value must be the last value seen, which shows both a
// missing and a repeated change.
type watchedBank struct {
	*gcCluster
	balances map[string]string
	last     watchLine
	position uint64
}

// follow reads up to a position that is after the present and after a transaction, and compares.
func (b *watchedBank) follow(w *ctlWatch) {
	moveMoney(b.t.Context(), b.client)
	for now := b.now(); b.position < now; {
		switch line := w.next(); line.Type {
		case "snapshot":
			b.Zero(b.position)
			b.balances[line.Key] = *line.Value
		case "progress":
			b.GreaterOrEqual(line.Position, max(b.position, b.last.CommitTS))
			b.position = line.Position
		default:
			b.Len(line.Rows, 2, "%+v", line)
			b.Greater(line.CommitTS, b.position)
			b.True(line.CommitTS > b.last.CommitTS || line.CommitTS == b.last.CommitTS && line.StartTS > b.last.StartTS)
			b.last = line
			for _, row := range line.Rows {
				b.Equal(b.balances[row.Key], row.OldValue)
				b.balances[row.Key] = *row.Value
			}
		}
	}
	b.Equal(b.balancesAt(b.position), b.balances)
}

func (b *watchedBank) balancesAt(ts uint64) map[string]string {
	balances := map[string]string{}
	for i := range watchedAccounts {
		value, err := b.client.GetSnapshot(ts).Get(b.t.Context(), []byte(watchedAccount(i)))
		b.NoError(err)
		balances[watchedAccount(i)] = string(value.Value)
	}
	return balances
}

func TestWatchOfABank(t *testing.T) {
	t.Parallel()
	b := watchedBank{gcCluster: startGC(t, cluster.Options{PDs: 1, Stores: 3}), balances: map[string]string{}}
	c, ctx := txnTarget{Cluster: b.c}, testContext(t)
	for i := range watchedAccounts {
		b.put("100", watchedAccount(i), "outside")
	}
	loadCtx, stopLoad := context.WithCancel(ctx)
	var load sync.WaitGroup
	defer load.Wait()
	defer stopLoad()
	for range 2 {
		load.Add(1)
		go func() {
			defer load.Done()
			for loadCtx.Err() == nil {
				moveMoney(ctx, b.client)
			}
		}()
	}
	const args = "--prefix bank/ --old-values --hold bank"
	w := startCtlWatch(t, b.c, args+" --snapshot")
	b.follow(w)
	first := b.position
	immediate := startCtlWatch(t, b.c, fmt.Sprint("--prefix bank/ --immediate --from ", first))

	for _, account := range []int{5, 10, 15} {
		c.splitAt(t, watchedAccount(account))
	}
	b.follow(w)
	succeed(t, b.c.Merge(ctx, watchedAccount(6), watchedAccount(11)))
	succeed(t, b.c.LeadAll(ctx, b.c.Stores[0]))
	b.follow(w)

	b.Error(w.stop(syscall.SIGKILL))
	w = startCtlWatch(t, b.c, fmt.Sprint(args, " --from ", b.position))
	b.follow(w)
	b.c.Stores[0].Kill()
	abandonWithGo(t, b.client, "prewritten", []string{"bank/abandoned", "outside"})
	b.follow(w)
	stopLoad()
	load.Wait()
	b.follow(w)

	balances, newest := b.balancesAt(first), map[string]uint64{}
	for line := immediate.next(); line.Position < b.position; line = immediate.next() {
		if line.Type == "row" {
			b.Greater(line.CommitTS, newest[line.Key])
			balances[line.Key], newest[line.Key] = *line.Value, line.CommitTS
		}
	}
	b.Equal(b.balances, balances)
	b.NoError(immediate.pipe.Close())
	b.NoError(immediate.cmd.Wait(), "a closed pipe is no error")

	_, err := b.client.DeleteRange(ctx, []byte("a"), []byte(watchedAccount(3)), 1)
	b.NoError(err)
	b.put("after", watchedAccount(1))
	for _, w := range []*ctlWatch{w, startCtlWatch(t, b.c, fmt.Sprint("--prefix bank/ --from ", b.position))} {
		b.Equal(watchLine{Type: "range_deleted", Start: "bank/", End: watchedAccount(3)}, w.nextChange())
		b.Equal("after", *w.nextChange().Rows[0].Value)
		b.NoError(w.stop(syscall.SIGTERM))
	}
}

func TestWatchOptions(t *testing.T) {
	t.Parallel()
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1})
	start := g.put("1", "a")

	// Larger than the memory limit, and than one line.
	keys := make([]string, 20_000)
	for i := range keys {
		keys[i] = fmt.Sprintf("large/%05d", i)
	}
	g.put(strings.Repeat("v", 100), keys...)
	w := startCtlWatch(t, g.c, fmt.Sprint("--hold test --memory 1 --spill-dir ", t.TempDir(), " --from ", start))
	var seen []string
	for line := w.nextChange(); ; line = w.next() {
		g.Less(len(line.Rows), len(keys))
		for _, row := range line.Rows {
			seen = append(seen, row.Key)
		}
		if !line.More {
			break
		}
	}
	g.Equal(keys, seen)
	g.put("\"\\\xff", "\x00key")
	row := w.nextChange().Rows[0]
	g.Equal([]string{`\x00key`, `"\x5c\xff`}, []string{row.Key, *row.Value})
	g.NoError(w.stop(syscall.SIGINT))

	checkCtl(t, g.c, []ctlCase{{fmt.Sprint("watch --memory 1 --spill-limit 1 --from ", start), 1, "spill limit of 1 MiB"}})

	g.Contains(g.refused("run", "--to", "0s", "--force"), "watch-test")
	checkCtl(t, g.c, []ctlCase{
		{"watch --release-hold test", 0, "="},
		{"gc run --to 0s --force", 0, ""},
		{fmt.Sprint("watch --from ", start), 1, "below the GC safe point"},
		{fmt.Sprint("watch --hold late --from ", start), 1, "garbage collection has passed"},
		{"watch --from 9000000000000000000", 1, "in the future"},
		{"watch --start b --end a", 1, "range is empty"},
		{"watch --hex --prefix zz", 1, "not hex"},
		{"watch --api-version v2", 1, "API version"},
		{"watch --raw --api-version v2", 1, "does not match"},
		{"watch --hold a --hold-ttl 0", 1, "TTL"},
		{"watch --raw --from 1", 2, "excludes"},
		{"watch --spill-dir /absent", 2, "--spill-dir"},
	})
}

// Continuous backup needs every version.
func TestWatchGetsEveryVersion(t *testing.T) {
	t.Parallel()
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1})
	r := connectFeedRig(t, g.c)
	r.split("k", "l")
	args := fmt.Sprint("--all-keyspaces --from ", r.now())
	live := startCtlWatch(t, g.c, args)
	live.next()

	empty, long := "", strings.Repeat("v", 300)
	g.send("k1", tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{Mutations: []*kvrpcpb.Mutation{{Key: []byte("k1")}},
		PrimaryLock: []byte("k1"), StartVersion: r.now(), TryOnePc: true}) // client-go refuses an empty value.
	r.NoError(r.write(feedMode{}, 1<<8, map[string][]byte{"k2": []byte(long)})) // A column change.
	back := &dataset.Flashback{From: []byte("k"), To: []byte("l"), Version: r.now()}
	r.NoError(r.write(feedMode{onePhase: true}, 1<<16, map[string][]byte{"k1": nil, "k2": nil, "k3": []byte(long)})) // Lightning.
	txns := &dataset.Txn{KV: r.client}
	r.NoError(txns.PrepareFlashback(r.ctx, back))
	r.NoError(txns.FinishFlashback(r.ctx, back))

	for _, w := range []*ctlWatch{live, startCtlWatch(t, g.c, args)} {
		r.Equal([]watchRow{{Key: "k1", Value: &empty}}, w.nextChange().Rows)
		r.Equal([]watchRow{{Key: "k2", Value: &long}}, w.nextChange().Rows)
		r.Equal([]watchRow{{Key: "k1"}, {Key: "k2"}, {Key: "k3", Value: &long}}, w.nextChange().Rows)
		r.Equal([]watchRow{{Key: "k1", Value: &empty}, {Key: "k2", Value: &long}, {Key: "k3"}}, w.nextChange().Rows)
	}
	r.Equal(watchRow{Key: "k1", Value: &empty}, startCtlWatch(t, g.c, "--snapshot").next().watchRow)
}

// TiKV's log backup misses imports.
func TestWatchOfAnImport(t *testing.T) {
	t.Parallel()
	c := startImportCluster(t)
	r := connectFeedRig(t, c.Cluster)
	old := r.now()
	args := fmt.Sprint("--prefix k --from ", old)
	ordered, immediate := startCtlWatch(t, c.Cluster, args), startCtlWatch(t, c.Cluster, args+" --immediate")
	ordered.next()
	immediate.next()
	r.NoError(r.write(feedMode{}, 0, map[string][]byte{"k-before": []byte("1")}))
	r.Nil(c.ingest(t, 0, c.stage(t, old, importPairs("outside", "1", 10))).Error)
	r.Nil(c.ingest(t, 0, c.stage(t, old, importPairs("k", "1", 2000))).Error)
	imported := watchLine{Type: "range_imported", Start: "k00000", End: `k01999\x00`}
	r.Equal("k-before", immediate.nextChange().Key)
	r.Equal(imported, immediate.nextChange())
	r.NoError(r.write(feedMode{}, 0, map[string][]byte{"k-after": []byte("1")}))
	for _, w := range []*ctlWatch{ordered, startCtlWatch(t, c.Cluster, args)} {
		r.Equal("k-before", w.nextChange().Rows[0].Key)
		r.Equal(imported, w.nextChange())
		r.Equal("k-after", w.nextChange().Rows[0].Key)
	}
}

func TestWatchEndsWhenItsClusterIsReplacedOrRestored(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: fmt.Sprintf("backup.allowed-locations = [%q]", folder)})
	checkCtl(t, c, []ctlCase{{"txn put k v", 0, "ok"}, {"backup create " + folder, 0, ""}})
	w := startCtlWatch(t, c, "")
	w.next()
	c.Kill()
	succeed(t, os.RemoveAll(c.PDs[0].DataDir()))
	succeed(t, os.RemoveAll(c.Stores[0].DataDir()))
	succeed(t, c.StartStopped(testContext(t)))
	require.Contains(t, w.failure(), "a store belongs to cluster")

	w = startCtlWatch(t, c, "")
	w.next()
	checkCtl(t, c, []ctlCase{{"restore " + folder, 0, ""}})
	require.Contains(t, w.failure(), "the cluster was restored")
}

func TestWatchOfKeyspaces(t *testing.T) {
	t.Parallel()
	betweenKeyspaces(t, func(c txnTarget) {
		shop := startCtlWatch(t, c.Cluster, "--keyspace shop --hold shop")
		all := startCtlWatch(t, c.Cluster, "--all-keyspaces --hex")
		shop.next()
		all.next()
		txnTarget{c.Cluster, "after"}.ctl(t, "txn", "put", "k", "after")
		c.ctl(t, "txn", "put", "a", "1")
		c.ctl(t, "txn", "delete", "a")
		require.Equal(t, "1", *shop.nextChange().Rows[0].Value)
		require.Equal(t, []watchRow{{Key: "a"}}, shop.nextChange().Rows)
		require.Regexp(t, "^78......6B$", all.nextChange().Rows[0].Key)
		require.Regexp(t, "^78......61$", all.nextChange().Rows[0].Key)
		all.nextChange()
		require.NoError(t, shop.stop(syscall.SIGTERM))

		// A client without a keyspace resolves a keyspace's lock.
		client, err := txnkv.NewClient([]string{c.PDAddrs()}, txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace("shop"))
		require.NoError(t, err)
		defer client.Close()
		abandonWithGo(t, client, "async", []string{"p", "q"})
		require.Len(t, all.nextChange().Rows, 2)

		raw := startCtlWatch(t, c.Cluster, "--raw --api-version v2 --prefix r")
		require.Equal(t, "live", raw.next().Type)
		checkCtl(t, c.Cluster, []ctlCase{
			{"raw put r1 v --api-version v2", 0, "ok"},
			{"watch --prefix a", 1, "a keyspace"},
		})
		require.Equal(t, "r1", raw.next().Key)
	})
}

func TestWatchOfRawKeys(t *testing.T) {
	t.Parallel()
	c, ctx := start(t, 1, 1), testContext(t)
	client, w := rawClient(t, c), startCtlWatch(t, c, "--raw --start b --end y")
	require.Equal(t, "live", w.next().Type)
	succeed(t, client.Put(ctx, []byte("a"), []byte("outside")))
	succeed(t, client.Put(ctx, []byte("b"), []byte("1")))
	succeed(t, client.Delete(ctx, []byte("b")))
	require.Equal(t, "1", *w.next().Value)
	require.Equal(t, watchLine{Type: "row", watchRow: watchRow{Key: "b"}}, w.next())
	succeed(t, client.DeleteRange(ctx, []byte("c"), []byte("d")))
	require.Equal(t, watchLine{Type: "gap", Start: "b", End: "y"}, w.next())
	succeed(t, client.Put(ctx, []byte("x"), []byte("2")))
	require.Equal(t, "x", w.next().Key)
}
