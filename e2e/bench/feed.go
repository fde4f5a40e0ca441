package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"e2e/process/cluster"
	"e2e/process/feed"

	"github.com/tikv/client-go/v2/txnkv"
)

func feedLines() []group {
	writes := func(name string, tables int, write func(*txnTables, context.Context, *rand.Rand) error) group {
		return group{pds: 1, stores: 1, lines: []line{{name, func(ctx context.Context, e *env) (Values, error) {
			return feedWriteCost(ctx, e, tables, write)
		}}}}
	}
	return []group{
		{pds: 1, stores: 3, lines: []line{{"feed/latency", feedLatency}}},
		writes("feed/1pc/64", 1, (*txnTables).putInOnePhase),
		writes("feed/2pc/64", 2, (*txnTables).updateInTwoPhases),
		{lines: []line{{"feed/catch-up", feedCatchUp}}},
		{lines: []line{{"feed/idle-regions", feedOverIdleRegions}}},
	}
}

// timedWatch is a tikv-ctl watch of all keys, which notes when the rows of each transaction arrive.
type timedWatch struct {
	*feed.Watch
	client  *txnkv.Client
	arrived map[uint64]time.Time // By start timestamp.  May be read once it is closed.
}

// startTimedWatch returns when the watch has caught up.
func startTimedWatch(ctx context.Context, e *env, client *txnkv.Client, flags ...string) (*timedWatch, error) {
	from, err := client.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	w := &timedWatch{client: client, arrived: map[uint64]time.Time{}}
	w.Watch, err = feed.StartWatch(e.bin("tikv-ctl"), e.cluster.PDAddrs(), func(row *feed.Row) error {
		w.arrived[row.StartTs] = time.Now()
		return nil
	}, append(flags, "--from", fmt.Sprint(from))...)
	if err != nil {
		return nil, err
	}
	if err := w.awaitNow(ctx); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// awaitNow waits until all that has been committed has arrived.
func (w *timedWatch) awaitNow(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	now, err := w.client.GetTimestamp(ctx)
	if err != nil {
		return err
	}
	return w.Await(ctx, now)
}

// finish closes the watch, and returns the milliseconds from each call of Commit to its row.
func (w *timedWatch) finish(ctx context.Context, called map[uint64]time.Time) (delays []float64, err error) {
	if err := errors.Join(w.awaitNow(ctx), w.Close()); err != nil {
		return nil, err
	}
	for startTS, begin := range called {
		at, ok := w.arrived[startTS]
		if !ok {
			return nil, fmt.Errorf("the row of transaction %d has not arrived", startTS)
		}
		delays = append(delays, at.Sub(begin).Seconds()*1e3)
	}
	return delays, nil
}

// feedLatency times each row from the call of Commit, in an immediate and an ordered watch.
func feedLatency(ctx context.Context, e *env) (Values, error) {
	t, err := loadTxnTables(ctx, e, 1)
	if err != nil {
		return nil, err
	}
	defer t.client.Close()
	immediate, err := startTimedWatch(ctx, e, t.client, "--immediate")
	if err != nil {
		return nil, err
	}
	defer immediate.Close()
	ordered, err := startTimedWatch(ctx, e, t.client)
	if err != nil {
		return nil, err
	}
	defer ordered.Close()
	called := map[uint64]time.Time{} // By start timestamp.
	var toReply []float64
	_, err = closedLoop(ctx, 1, e.seconds, func(ctx context.Context, random *rand.Rand) error {
		time.Sleep(5 * time.Millisecond)
		txn, err := t.client.Begin()
		if err != nil {
			return err
		}
		txn.SetEnable1PC(true)
		begin := time.Now()
		err = errors.Join(txn.Set(t.anyKey(0, random), rowValue(random)), txn.Commit(ctx))
		called[txn.StartTS()], toReply = begin, append(toReply, time.Since(begin).Seconds()*1e3)
		return err
	})
	toImmediate, immediateErr := immediate.finish(ctx, called)
	toOrdered, orderedErr := ordered.finish(ctx, called)
	if err := errors.Join(err, immediateErr, orderedErr); err != nil {
		return nil, err
	}
	return Values{"commit_p50_ms": quantileOf(toReply, .5), "immediate_p50_ms": quantileOf(toImmediate, .5),
		"ordered_p99_ms": quantileOf(toOrdered, .99)}, nil
}

func quantileOf(values []float64, f float64) float64 {
	return quantile(slices.Sorted(slices.Values(values)), f)
}

// feedWriteCost takes short turns on one store without a feed, with one, and with one that has old values.  The cost
// drifts with the machine and as versions pile up, so a turn is compared only with its own round's.
func feedWriteCost(ctx context.Context, e *env, tables int, write func(*txnTables, context.Context, *rand.Rand) error) (Values, error) {
	t, err := loadTxnTables(ctx, e, tables)
	if err != nil {
		return nil, err
	}
	defer t.client.Close()
	profiler, err := e.profile(e.cluster.Stores)
	if err != nil {
		return nil, err
	}
	feeds := [3]*feed.Options{nil, {}, {OldValues: true}}
	var more, onThread [3][]float64 // Per cent, for each feed and round.
	rounds := max(1, int(10*e.seconds))
	if e.quick {
		rounds = 2
	}
	for range rounds {
		var cpu [3]feedCPU
		for _, turn := range rand.Perm(len(feeds)) {
			cpu[turn], err = t.writeBeside(ctx, e, feeds[turn], tables, write)
			if err != nil {
				return nil, errors.Join(err, profiler.stop())
			}
		}
		for turn, c := range cpu {
			more[turn] = append(more[turn], 100*(c.all/cpu[0].all-1))
			onThread[turn] = append(onThread[turn], 100*c.feed/c.all)
		}
	}
	margin := min(.5, 1/math.Sqrt(float64(rounds))) // Twice the standard deviation of the median's rank.
	for i, name := range []string{"with a feed", "with old values"} {
		e.notes = append(e.notes, fmt.Sprintf("%s: %+.1f to %+.1f %% at 95 %% confidence; the feed's threads have %.1f %% of the CPU",
			name, quantileOf(more[i+1], .5-margin), quantileOf(more[i+1], .5+margin), quantileOf(onThread[i+1], .5)))
	}
	return Values{"more_cpu_percent": quantileOf(more[1], .5), "old_values_more_cpu_percent": quantileOf(more[2], .5)}, profiler.stop()
}

// feedCPU is a store's CPU time in nanoseconds: of all threads, and of the feed's own.
type feedCPU struct{ all, feed float64 }

// feedCPUSince is exact, whereas the 10 ms steps of usageOf would be a tenth of a turn.
func feedCPUSince(store *cluster.Process, before feedCPU) feedCPU {
	cpu := feedCPU{-before.all, -before.feed}
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", store.Pid()))
	for _, thread := range threads {
		nanos := field(thread+"/schedstat", "")
		cpu.all += nanos
		if name, _ := os.ReadFile(thread + "/comm"); strings.HasPrefix(string(name), "cdc") {
			cpu.feed += nanos
		}
	}
	return cpu
}

// writeBeside returns the store's CPU for a fixed number of transactions, beside a feed unless options is nil.  Each
// writes one row to each table.
func (t *txnTables) writeBeside(ctx context.Context, e *env, options *feed.Options, tables int,
	write func(*txnTables, context.Context, *rand.Rand) error) (_ feedCPU, err error) {
	const rows, regions = 2_000, 2
	var consumer *feed.Consumer
	if options != nil {
		options.End = []byte{0xFF}
		if options.From, err = t.client.GetTimestamp(ctx); err != nil {
			return feedCPU{}, err
		}
		consumer = feed.Start(t.client, *options)
		defer consumer.Close()
		if err := awaitCounts(ctx, consumer, regions, 0); err != nil {
			return feedCPU{}, err
		}
	}
	before := feedCPUSince(e.cluster.Stores[0], feedCPU{})
	_, err = fixedWork(ctx, 64, rows/tables, func(ctx context.Context, _ int) error {
		random := rand.New(rand.NewPCG(rand.Uint64(), 1))
		return retryConflicts(func() error { return write(t, ctx, random) })
	})
	time.Sleep(20 * time.Millisecond) // The last secondary keys commit in the background.
	if err == nil && consumer != nil {
		err = awaitCounts(ctx, consumer, regions, rows)
	}
	return feedCPUSince(e.cluster.Stores[0], before), err
}

// awaitCounts waits until that many subscriptions have caught up, and that many rows have arrived.
func awaitCounts(ctx context.Context, consumer *feed.Consumer, subscriptions, rows int) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	err := cluster.Poll(ctx, "the feed", func() error {
		if counts := consumer.Counts(); (counts.Rows < rows || counts.Initialized < subscriptions) && consumer.Err() == nil {
			return fmt.Errorf("%d of %d rows have arrived", counts.Rows, rows)
		}
		return nil
	})
	return errors.Join(err, consumer.Err())
}

// feedCatchUp compares catching up on one row in a thousand with catching up on all.
func feedCatchUp(ctx context.Context, e *env) (Values, error) {
	rows := 1_000_000
	if e.quick {
		rows = 20_000
	}
	defer e.stop()
	t, err := e.startLargeTable(ctx, rows, false, "", "")
	if err != nil {
		return nil, err
	}
	beforeAll, err := t.txn.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	order, changes := shuffled(rows), rows/1000
	if _, err := t.load(ctx, order); err != nil {
		return nil, err
	}
	if err := e.cluster.Stores[0].Compact(ctx, "write"); err != nil {
		return nil, err
	}
	beforeFew, err := t.txn.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := t.load(ctx, order[:changes]); err != nil {
		return nil, err
	}
	few, fewErr := catchUpMillis(ctx, e, t.txn, beforeFew, changes, 20)
	all, allErr := catchUpMillis(ctx, e, t.txn, beforeAll, rows+changes, 1)
	return Values{"few_cpu_ms": few, "all_cpu_ms": all, "percent_of_all": 100 * few / all}, errors.Join(fewErr, allErr)
}

// catchUpMillis is the store's mean CPU time until that many rows have arrived.
func catchUpMillis(ctx context.Context, e *env, client *txnkv.Client, from uint64, rows, repeats int) (float64, error) {
	e.settle()
	before := feedCPUSince(e.cluster.Stores[0], feedCPU{})
	for range repeats {
		consumer := feed.Start(client, feed.Options{End: []byte{0xFF}, From: from, OldValues: true})
		if err := errors.Join(awaitCounts(ctx, consumer, 1, rows), consumer.Close()); err != nil {
			return 0, err
		}
	}
	return feedCPUSince(e.cluster.Stores[0], before).all / 1e6 / float64(repeats), nil
}

// feedOverIdleRegions fails if the watch wakes a region.
func feedOverIdleRegions(ctx context.Context, e *env) (Values, error) {
	return withIdleCluster(ctx, e, func(ctx context.Context, c *idleCluster) error {
		if err := errors.Join(c.spreadLeaders(ctx), c.split(ctx, idleStores, c.regions), c.WaitAsleep(ctx, c.regions)); err != nil {
			return err
		}
		begin := time.Now()
		watch, err := startTimedWatch(ctx, e, c.splits, "--old-values")
		if err != nil {
			return err
		}
		defer watch.Close()
		c.note("subscribe_seconds", time.Since(begin).Seconds())
		if err := c.checkAsleep(); err != nil {
			return err
		}
		return errors.Join(c.watch(ctx, ""), watch.awaitNow(ctx), c.checkAsleep())
	})
}

func (c *idleCluster) checkAsleep() error {
	for _, store := range c.Stores {
		if awake, err := c.Metric(store, cluster.RegionsAwake); err != nil || awake > 0 {
			return errors.Join(err, fmt.Errorf("%.0f regions are awake on %s", awake, store.Name))
		}
		// Regions that these woke may be asleep again.
		if scans, err := c.Metric(store, cluster.LockScans); err != nil || scans > 0 {
			return errors.Join(err, fmt.Errorf("%.0f regions were searched for locks on %s", scans, store.Name))
		}
	}
	return nil
}
