package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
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

// followFromNow returns a consumer of all keys that has caught up.
func followFromNow(ctx context.Context, client *txnkv.Client, options feed.Options) (_ *feed.Consumer, err error) {
	options.End = []byte{0xFF}
	if options.From, err = client.GetTimestamp(ctx); err != nil {
		return nil, err
	}
	consumer := feed.Start(client, options)
	if err := awaitFeed(ctx, client, consumer); err != nil {
		return nil, errors.Join(err, consumer.Close())
	}
	return consumer, nil
}

// awaitFeed waits until all that has been committed has arrived.
func awaitFeed(ctx context.Context, client *txnkv.Client, consumer *feed.Consumer) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	now, err := client.GetTimestamp(ctx)
	if err != nil {
		return err
	}
	return consumer.Await(ctx, now)
}

// feedLatency times each row, and the resolved timestamp that covers it, from the call of Commit.
func feedLatency(ctx context.Context, e *env) (Values, error) {
	t, err := loadTxnTables(ctx, e, 1)
	if err != nil {
		return nil, err
	}
	defer t.client.Close()
	type arrival struct {
		startTS, ts uint64
		at          time.Time
	}
	var rows, resolved []arrival
	consumer, err := followFromNow(ctx, t.client, feed.Options{
		OnRow:      func(row *feed.Row) { rows = append(rows, arrival{row.StartTs, row.CommitTs, time.Now()}) },
		OnResolved: func(ts uint64) { resolved = append(resolved, arrival{0, ts, time.Now()}) },
	})
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	called := map[uint64]time.Time{} // By start timestamp.
	var toReply, toRow, toResolved []float64
	milliseconds := func(d time.Duration) float64 { return d.Seconds() * 1e3 }
	_, err = closedLoop(ctx, 1, e.seconds, func(ctx context.Context, random *rand.Rand) error {
		time.Sleep(5 * time.Millisecond)
		txn, err := t.client.Begin()
		if err != nil {
			return err
		}
		txn.SetEnable1PC(true)
		begin := time.Now()
		err = errors.Join(txn.Set(t.anyKey(0, random), rowValue(random)), txn.Commit(ctx))
		called[txn.StartTS()], toReply = begin, append(toReply, milliseconds(time.Since(begin)))
		return err
	})
	if err := errors.Join(err, awaitFeed(ctx, t.client, consumer), consumer.Close()); err != nil {
		return nil, err
	}
	if len(rows) != len(called) {
		return nil, fmt.Errorf("%d rows arrived for %d commits", len(rows), len(called))
	}
	for _, row := range rows {
		covering := resolved[slices.IndexFunc(resolved, func(r arrival) bool { return r.ts >= row.ts })]
		toRow = append(toRow, milliseconds(row.at.Sub(called[row.startTS])))
		toResolved = append(toResolved, milliseconds(covering.at.Sub(called[row.startTS])))
	}
	return Values{"commit_p50_ms": quantileOf(toReply, .5), "row_p50_ms": quantileOf(toRow, .5),
		"resolved_p99_ms": quantileOf(toResolved, .99)}, nil
}

func quantileOf(values []float64, f float64) float64 {
	return quantile(slices.Sorted(slices.Values(values)), f)
}

// feedWriteCost takes turns on one store without a feed, with one, and with one that has old values.
func feedWriteCost(ctx context.Context, e *env, tables int, write func(*txnTables, context.Context, *rand.Rand) error) (Values, error) {
	t, err := loadTxnTables(ctx, e, tables)
	if err != nil {
		return nil, err
	}
	defer t.client.Close()
	feeds := []*feed.Options{nil, {}, {OldValues: true}}
	cpu := make([][]float64, len(feeds))
	for round := range 3 {
		for i := range feeds {
			turn := (round + i) % len(feeds) // The cost drifts as versions pile up.
			micros, err := t.writeBeside(ctx, e, feeds[turn], write)
			if err != nil {
				return nil, err
			}
			cpu[turn] = append(cpu[turn], micros)
		}
	}
	e.notes = append(e.notes, fmt.Sprintf("us of CPU: %.1f without a feed, %.1f with one, %.1f with old values", cpu[0], cpu[1], cpu[2]))
	more := func(turn int) float64 { return 100 * (quantileOf(cpu[turn], .5)/quantileOf(cpu[0], .5) - 1) }
	return Values{"more_cpu_percent": more(1), "old_values_more_cpu_percent": more(2)}, nil
}

// writeBeside returns the store's CPU for each transaction, beside a feed unless options is nil.
func (t *txnTables) writeBeside(ctx context.Context, e *env, options *feed.Options, write func(*txnTables, context.Context, *rand.Rand) error) (float64, error) {
	check := func() error { return nil }
	if options != nil {
		consumer, err := followFromNow(ctx, t.client, *options)
		if err != nil {
			return 0, err
		}
		defer consumer.Close()
		check = func() error { return awaitFeed(ctx, t.client, consumer) }
	}
	v, err := loaded(e, func() (Values, error) {
		v, err := closedLoop(ctx, 64, e.seconds/4, func(ctx context.Context, random *rand.Rand) error {
			return retryConflicts(func() error { return write(t, ctx, random) })
		})
		return v, errors.Join(err, check())
	})
	return v["cpu_us_per_op"], err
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
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	e.settle()
	before := usageOf(e.cluster.Stores)
	for range repeats {
		consumer := feed.Start(client, feed.Options{End: []byte{0xFF}, From: from, OldValues: true})
		err := cluster.Poll(ctx, "a catch-up", func() error {
			if counts := consumer.Counts(); (counts.Rows < rows || counts.Initialized == 0) && consumer.Err() == nil {
				return fmt.Errorf("%d of %d rows have arrived", counts.Rows, rows)
			}
			return nil
		})
		if err := errors.Join(err, consumer.Close()); err != nil {
			return 0, err
		}
	}
	return usageOf(e.cluster.Stores).minus(before).cpuMicros / 1e3 / float64(repeats), nil
}

// feedOverIdleRegions fails if the feed wakes a region.
func feedOverIdleRegions(ctx context.Context, e *env) (Values, error) {
	return withIdleCluster(ctx, e, func(ctx context.Context, c *idleCluster) error {
		if err := errors.Join(c.spreadLeaders(ctx), c.split(ctx, idleStores, c.regions), c.WaitAsleep(ctx, c.regions)); err != nil {
			return err
		}
		begin := time.Now()
		consumer, err := followFromNow(ctx, c.splits, feed.Options{OldValues: true})
		if err != nil {
			return err
		}
		defer consumer.Close()
		c.note("subscribe_seconds", time.Since(begin).Seconds())
		if err := c.checkAsleep(); err != nil {
			return err
		}
		return errors.Join(c.watch(ctx, ""), awaitFeed(ctx, c.splits, consumer), c.checkAsleep())
	})
}

func (c *idleCluster) checkAsleep() error {
	for _, store := range c.Stores {
		if awake, err := c.Metric(store, cluster.RegionsAwake); err != nil || awake > 0 {
			return errors.Join(err, fmt.Errorf("%.0f regions are awake on %s", awake, store.Name))
		}
	}
	return nil
}
