package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/cdcpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"e2e/process/cluster"
	"e2e/process/dataset"
	"e2e/process/feed"
)

// feedRig is a cluster and a client, whose feeds follow the keys that begin with "k".
type feedRig struct {
	*require.Assertions
	t      *testing.T
	ctx    context.Context
	c      *cluster.Cluster
	client *txnkv.Client
}

func startFeedRig(t *testing.T, o cluster.Options) *feedRig {
	t.Parallel()
	o.PDs = 1
	return connectFeedRig(t, startWith(t, o))
}

func connectFeedRig(t *testing.T, c *cluster.Cluster, options ...txnkv.ClientOpt) *feedRig {
	client, err := txnkv.NewClient(strings.Split(c.PDAddrs(), ","), options...)
	require.NoError(t, err)
	t.Cleanup(func() { go client.Close() }) // Waits for seconds after a pipelined transaction.
	// Not the test's context, whose end would abandon the load's transactions before the load has stopped.
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	t.Cleanup(cancel)
	return &feedRig{require.New(t), t, ctx, c, client}
}

func (r *feedRig) now() uint64 {
	ts, err := r.client.GetTimestamp(r.ctx)
	r.NoError(err)
	return ts
}

func (r *feedRig) check(o feed.Options) *feed.Checker {
	o.Start, o.End = []byte("k"), []byte("l")
	checker := feed.Check(r.client, o, 10*time.Millisecond)
	r.t.Cleanup(func() {
		r.t.Log(checker)
		r.NoError(checker.Close())
	})
	return checker
}

func (r *feedRig) follow(o feed.Options) *feed.Consumer {
	o.Start, o.End = []byte("k"), []byte("l")
	consumer := feed.Start(r.client, o)
	r.t.Cleanup(func() { consumer.Close() })
	return consumer
}

// record returns a function that waits for all that has been committed, and lists it as "KEY/TXN_SOURCE".
func (r *feedRig) record(o feed.Options) func() []string {
	var rows []string
	o.ResolveLocks = true
	o.OnRow = func(row *feed.Row) { rows = append(rows, fmt.Sprintf("%s/%d", row.Key, row.TxnSource)) }
	consumer := r.follow(o)
	r.NoError(consumer.Await(r.ctx, o.From+1))
	return func() []string {
		r.NoError(consumer.Await(r.ctx, r.now()))
		r.NoError(consumer.Close())
		return rows
	}
}

func (r *feedRig) awaitNow(checkers ...*feed.Checker) {
	r.t.Helper()
	now := r.now()
	for _, checker := range checkers {
		r.NoError(checker.Await(r.ctx, now))
	}
}

func (r *feedRig) split(keys ...string) {
	var at [][]byte
	for _, key := range keys {
		at = append(at, []byte(key))
	}
	_, err := r.client.SplitRegions(r.ctx, at, false, nil)
	r.NoError(err)
}

// feedMode is a way to end a transaction.
type feedMode struct{ async, onePhase, pessimistic, pipelined, rollback bool }

var feedModes = []feedMode{{}, {async: true}, {onePhase: true}, {pipelined: true}, {pipelined: true, rollback: true},
	{pessimistic: true}, {pessimistic: true, async: true}, {pessimistic: true, onePhase: true}, {pessimistic: true, rollback: true}}

// write deletes the keys whose value is nil.
func (r *feedRig) write(m feedMode, source uint64, values map[string][]byte) error {
	var options []tikv.TxnOption
	if m.pipelined {
		options = append(options, tikv.WithDefaultPipelinedTxn())
	}
	txn, err := r.client.Begin(options...)
	if err != nil {
		return err
	}
	defer txn.Rollback() // Does nothing after Commit.
	txn.SetEnableAsyncCommit(m.async)
	txn.SetEnable1PC(m.onePhase)
	txn.SetTxnSource(source)
	if m.pessimistic {
		txn.SetPessimistic(true)
	}
	for key, value := range values {
		if m.pessimistic {
			err = errors.Join(err, txn.LockKeys(r.ctx, kv.NewLockCtx(txn.StartTS(), kv.LockNoWait, time.Now()), []byte(key)))
		}
		if value == nil {
			err = errors.Join(err, txn.Delete([]byte(key)))
		} else {
			err = errors.Join(err, txn.Set([]byte(key), value))
		}
	}
	if err == nil && m.pipelined {
		// client-go may leave the lock of the last key behind, so that lies beyond the feeds.
		err = txn.Delete(fmt.Append(nil, "l", txn.StartTS()))
		_, flushErr := txn.GetMemBuffer().Flush(true)
		err = errors.Join(err, flushErr, txn.GetMemBuffer().FlushWait())
	}
	if err != nil || m.rollback {
		return err
	}
	return txn.Commit(r.ctx)
}

// load writes short and long values and deletes, in every mode, until the test ends.  The function that it returns waits
// until each mode has succeeded a few more times.
func (r *feedRig) load(modes []feedMode) (awaitAllModes func()) {
	ctx, cancel := context.WithCancel(r.ctx)
	var writers sync.WaitGroup
	r.t.Cleanup(func() { cancel(); writers.Wait() })
	done := make([]atomic.Int64, len(modes))
	for i, mode := range modes {
		writers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				values := map[string][]byte{}
				for range 1 + rand.IntN(3) {
					var value []byte
					if rand.IntN(4) > 0 {
						value = bytes.Repeat(fmt.Appendf(nil, "%08x", rand.Uint32()), 1+rand.IntN(64))
					}
					values[fmt.Sprintf("k%03d", rand.IntN(400))] = value
				}
				if r.write(mode, 0, values) == nil { // Conflicts and faults add rollbacks.
					done[i].Add(1)
				}
			}
		})
	}
	return func() {
		for i := range modes {
			done[i].Store(0)
		}
		for i, mode := range modes {
			await(r.t, fmt.Sprintf("transactions of %+v", mode), func() bool { return done[i].Load() >= 2 })
		}
	}
}

func TestFeedOfEveryCommitMode(t *testing.T) {
	r := startFeedRig(t, cluster.Options{Stores: 1})
	r.split("k200")
	from := r.now()
	live := r.check(feed.Options{From: from})
	awaitAllModes := r.load(feedModes)
	awaitAllModes()
	catchingUp := r.check(feed.Options{From: from, Version1: true})
	awaitAllModes()
	r.awaitNow(live, catchingUp)
	r.Positive(live.Counts().Rows)
}

func TestFeedFollowsRegions(t *testing.T) {
	r := startFeedRig(t, cluster.Options{Stores: 3, PDConfig: "schedule.leader-schedule-limit = 0\nschedule.region-schedule-limit = 0"})
	c := r.c
	r.NoError(c.TransferLeader(r.ctx, "k1", c.Stores[0]))
	checkers := []*feed.Checker{r.check(feed.Options{From: r.now()}), r.check(feed.Options{From: r.now(), Version1: true})}
	awaitAllModes := r.load(feedModes)
	// step expects one of the errors, if there are any, to end a subscription.
	step := func(name string, change func(), expected ...string) {
		t.Log(time.Now().Format(time.TimeOnly), name)
		before := checkers[0].Counts().Retried
		change()
		awaitAllModes()
		r.awaitNow(checkers...)
		after := checkers[0].Counts().Retried
		occurred := func(kind string) bool { return after[kind] > before[kind] }
		r.True(len(expected) == 0 || slices.ContainsFunc(expected, occurred), "%s: errors went from %v to %v", name, before, after)
	}
	step("start", func() {})
	step("splits", func() { r.split("k100", "k200", "k300") }, "epoch_not_match")
	step("a merge", func() { r.NoError(c.Merge(r.ctx, "k15", "k25")) }, "epoch_not_match")
	step("leader transfers", func() { r.NoError(c.LeadAll(r.ctx, c.Stores[1])) })
	step("a killed store", func() {
		c.Stores[0].Kill() // It no longer leads, but serves the subscriptions.
		awaitAllModes()
		r.NoError(c.StartStopped(r.ctx))
	}, "disconnected")
	step("a replica's move", func() { r.moveReplica("k05", c.Stores[1]) }, "region_not_found", "not_leader")
	step("a killed leader", func() {
		r.NoError(c.TransferLeader(r.ctx, "k35", c.Stores[1]))
		c.Stores[1].Kill()
	}, "disconnected")
	step("GC", func() {
		_, err := r.client.GC(r.ctx, min(checkers[0].Checked(), checkers[1].Checked()))
		r.NoError(err)
		await(t, "GC to delete versions", func() bool {
			deleted := 0.0
			for _, store := range c.Stores {
				bytes, _ := c.Metric(store, "tikv_gcworker_written_bytes_total")
				deleted += bytes
			}
			return deleted > 0
		})
	})
}

// moveReplica moves a replica of the key's region to a new store.
func (r *feedRig) moveReplica(key string, from *cluster.Process) {
	to, err := r.c.AddStore(len(r.c.Stores) + 1)
	r.NoError(err)
	r.NoError(cluster.Poll(r.ctx, "the replica to move", func() error {
		fromID, _ := r.c.StoreID(from)
		toID, _ := r.c.StoreID(to)
		region, err := r.c.RegionAt(key)
		for _, peer := range region.Peers {
			if peer.StoreID == fromID {
				return fmt.Errorf("last order: %v", r.c.Admin("POST", "/pd/api/v1/operators", fmt.Sprintf(
					`{"name":"transfer-peer","region_id":%d,"from_store_id":%d,"to_store_id":%d}`, region.ID, fromID, toID), nil))
			}
		}
		return err
	}))
}

func TestFeedOfAKeyspace(t *testing.T) {
	t.Parallel()
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, PDConfig: `keyspace.pre-alloc = ["ours", "theirs"]`,
		StoreConfig: "storage.enable-ttl = true\nstorage.api-version = 2"})
	in := func(keyspace string) *feedRig {
		return connectFeedRig(t, c, txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace(keyspace))
	}
	// client-go does not add the keyspace to a pipelined transaction's keys.
	r, modes := in("ours"), slices.DeleteFunc(slices.Clone(feedModes), func(m feedMode) bool { return m.pipelined })
	checker := r.check(feed.Options{From: r.now()})
	for _, awaitAllModes := range []func(){in("theirs").load(modes), r.load(modes)} {
		awaitAllModes()
		r.split(fmt.Sprintf("k%03d", rand.IntN(400)))
	}
	r.awaitNow(checker)
	r.Positive(checker.Counts().Rows)
}

func TestFeedSources(t *testing.T) {
	r := startFeedRig(t, cluster.Options{Stores: 1})
	from := r.now()
	all, unlooped := r.record(feed.Options{From: from}), r.record(feed.Options{From: from, FilterLoop: true})
	var users, consumers []string
	for i, mode := range feedModes {
		for _, source := range []uint64{0, 3, 1 << 8, 1 << 16} { // A user, a consumer, a column change and Lightning.
			key := fmt.Sprintf("k%d-%d", i, source)
			r.NoError(r.write(mode, source, map[string][]byte{key: []byte("v")}))
			if !mode.rollback && source == 0 {
				users = append(users, key+"/0")
			} else if !mode.rollback && source == 3 {
				consumers = append(consumers, key+"/3")
			}
		}
	}
	r.ElementsMatch(append(consumers, users...), all())
	r.ElementsMatch(users, unlooped())
	r.ElementsMatch(users, r.record(feed.Options{From: from, FilterLoop: true})(), "in a catch-up")
}

func TestFeedRefusals(t *testing.T) {
	r := startFeedRig(t, cluster.Options{Stores: 1})
	conn, err := feed.Dial(r.c.Stores[0].Addrs[0])
	r.NoError(err)
	defer conn.Close()
	call, err := feed.Open(r.ctx, conn, feed.Multiplexing+",time-travel")
	r.NoError(err)
	_, err = call.Recv()
	r.Equal(codes.Unimplemented, status.Code(err), "%v", err)

	call, err = feed.Open(r.ctx, conn, feed.Multiplexing)
	r.NoError(err)
	region, err := r.client.GetPDClient().GetRegion(r.ctx, []byte("k"))
	r.NoError(err)
	type request = cdcpb.ChangeDataRequest
	send := func(edit func(*request)) {
		request := feed.Request(r.client.GetClusterID(), region.Meta, r.now())
		edit(request)
		r.NoError(call.Send(request))
	}
	expect := func(text string, edit func(*request)) {
		send(edit)
		for {
			message, err := call.Recv()
			r.NoError(err)
			if len(message.Events) > 0 {
				r.Contains(message.String(), text)
				return
			}
		}
	}
	expect("cluster_id_mismatch", func(q *request) { q.Header.ClusterId++ })
	expect("region_not_found", func(q *request) { q.RegionId += 1000 })
	expect("epoch_not_match", func(q *request) { q.RegionEpoch = nil })
	expect("compatibility", func(q *request) { q.KvApi = cdcpb.ChangeDataRequest_RawKV })
	expect("compatibility", func(q *request) { q.KvApi = 99 })
	expect("too long", func(q *request) { q.StartKey = make([]byte, 100<<10) })
	expect("INITIALIZED", func(*request) {})
	expect("duplicate_request", func(*request) {})
	send(func(q *request) {
		q.Request = &cdcpb.ChangeDataRequest_NotifyTxnStatus_{NotifyTxnStatus: &cdcpb.ChangeDataRequest_NotifyTxnStatus{}}
	})
	send(func(q *request) {
		q.Request = &cdcpb.ChangeDataRequest_Deregister_{Deregister: &cdcpb.ChangeDataRequest_Deregister{}}
	})
	expect("INITIALIZED", func(*request) {})
	send(func(q *request) { q.StartKey = make([]byte, 1<<20) })
	for err = nil; err == nil; {
		_, err = call.Recv()
	}
	r.Equal(codes.ResourceExhausted, status.Code(err), "%v", err)
}

// In etcd (18089, 19179) a compaction lost deletions, and in CockroachDB (43772) GC overtook the first scan.
func TestFeedAndGC(t *testing.T) {
	r := startFeedRig(t, cluster.Options{Stores: 1})
	early := r.now()
	for _, value := range []string{"1", "2"} {
		r.NoError(r.write(feedMode{}, 0, map[string][]byte{"kept": []byte(value), "kgone": []byte(value)}))
	}
	safePoint := r.now()
	r.NoError(r.write(feedMode{}, 0, map[string][]byte{"kgone": nil}))
	_, err := r.client.GC(r.ctx, safePoint)
	r.NoError(err)
	await(t, "GC", func() bool { return versions(t, r.client, []byte("kept")) == "2" })
	r.NoError(r.c.Stores[0].Compact(r.ctx, "write"))

	tooEarly := r.follow(feed.Options{From: early})
	r.ErrorContains(tooEarly.Await(r.ctx, safePoint), fmt.Sprint("below the GC safe point ", safePoint))
	r.Zero(tooEarly.Counts().Rows)
	checker := r.check(feed.Options{From: safePoint})
	r.awaitNow(checker)
	r.Equal(1, checker.Counts().Rows)
}

func TestFeedWaitsForAnAbandonedLock(t *testing.T) {
	r := startFeedRig(t, cluster.Options{Stores: 1})
	checker := r.check(feed.Options{From: r.now()})
	send := func(command tikvrpc.CmdType, request any) {
		backoff := tikv.NewBackofferWithVars(r.ctx, 5000, nil)
		place, err := r.client.GetRegionCache().LocateKey(backoff, []byte("k"))
		r.NoError(err)
		_, err = r.client.SendReq(backoff, tikvrpc.NewRequest(command, request), place.Region, time.Minute)
		r.NoError(err)
	}
	start := r.now()
	send(tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{Mutations: mutationsOf(kvrpcpb.Op_Put, "k1", "k2"),
		PrimaryLock: []byte("k1"), StartVersion: start, LockTtl: 60_000})
	send(tikvrpc.CmdCommit, &kvrpcpb.CommitRequest{Keys: [][]byte{[]byte("k1")}, StartVersion: start, CommitVersion: r.now()})
	r.awaitNow(checker)
	r.Equal(2, checker.Counts().Rows)
}

func TestFeedOfAFlashback(t *testing.T) {
	r := startFeedRig(t, cluster.Options{Stores: 1})
	r.split("k", "k2", "l")
	checker := r.check(feed.Options{From: r.now()})
	r.NoError(r.write(feedMode{}, 0, map[string][]byte{"k1": bytes.Repeat([]byte("long"), 100), "k2": []byte("short")}))
	back := &dataset.Flashback{From: []byte("k"), To: []byte("l"), Version: r.now()}
	r.NoError(r.write(feedMode{}, 0, map[string][]byte{"k1": []byte("new"), "k2": nil, "k3": []byte("new")}))
	r.awaitNow(checker)
	txns := &dataset.Txn{KV: r.client}
	r.NoError(txns.PrepareFlashback(r.ctx, back))
	r.NoError(txns.FinishFlashback(r.ctx, back))
	r.awaitNow(checker)
	r.GreaterOrEqual(checker.Counts().Rows, 8)
}

// A small import goes through Raft like a commit, with a timestamp that may have been resolved.
func TestFeedLeavesOutImports(t *testing.T) {
	t.Parallel()
	c := startImportCluster(t)
	r := connectFeedRig(t, c.Cluster)
	old := r.now()
	rows := r.record(feed.Options{From: r.now()})
	r.Nil(c.ingest(t, 0, c.stage(t, old, importPairs("ka", "1", 10))).Error)
	r.Nil(c.ingest(t, 0, c.stage(t, r.now(), importPairs("kb", "1", 10))).Error)
	r.NoError(r.write(feedMode{}, 0, map[string][]byte{"kc": []byte("1")}))
	r.Equal([]string{"kc/0"}, rows())
	r.Len(r.record(feed.Options{From: old})(), 11, "a catch-up finds imported rows above its start")
}
