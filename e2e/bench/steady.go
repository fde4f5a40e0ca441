package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tikv/client-go/v2/txnkv"
)

const (
	shareOfPeak = 0.7
	eagerGC     = "gc = {lifetime = '15s', min-lifetime = '1s', run-interval = '5s', client-wait-time = '100ms'}\n"
	// Until stores delete a version: the lifetime, PD's interval, and their own ten seconds.
	gcDelay = 30 * time.Second
)

// sustainedWrites overwrites a large table at a share of the peak rate, and ends with a crash at the peak.
func sustainedWrites(ctx context.Context, e *env) (Values, error) {
	t, err := e.startLargeTable(ctx, e.rows, false, "", eagerGC)
	if err != nil {
		return nil, err
	}
	if _, err := t.load(ctx, shuffled(t.rows)); err != nil {
		return nil, err
	}
	e.settle()
	loadedBytes := diskUsageOf(e.cluster.Stores[0]).tableBytes
	overwrite := t.overwrites()
	var peak Values
	for range 2 { // Only the second pays for GC.
		if peak, err = closedLoop(ctx, loadClients, e.pause(gcDelay, time.Second).Seconds(), overwrite); err != nil {
			return nil, err
		}
	}
	v, err := loaded(e, func() (Values, error) { return e.holdRate(ctx, shareOfPeak*peak["ops_per_second"], overwrite) })
	if err != nil {
		return nil, err
	}
	v["peak_rows_per_second"] = peak["ops_per_second"] * loadBatchRows
	liveBytes := float64(t.rows * (len(largeKey(0)) + t.valueBytes))
	v["tables_times_live"], v["folder_times_live"] = v["tables_mb"]*1e6/liveBytes, v["folder_mb"]*1e6/liveBytes
	if loadedBytes > 0 {
		v["tables_times_loaded"] = v["tables_mb"] * 1e6 / loadedBytes
	}
	if bytes, err := e.cluster.Metric(e.cluster.Stores[0], "tikv_gcworker_written_bytes_total"); err == nil {
		v["gc_mb"] = bytes / 1e6
	}
	v["restart_serves_seconds"], err = e.crashUnder(ctx, overwrite)
	return v, err
}

// overwrites returns transactions on random rows.  Successive ones use different stripes, so few conflict.
func (t *largeTable) overwrites() operation {
	const stripes = 64
	var versions atomic.Uint64
	return func(ctx context.Context, _ *rand.Rand) error {
		version, ids := versions.Add(1), make([]int, loadBatchRows)
		for i := range ids {
			ids[i] = 2 * (rand.IntN(t.rows/stripes)*stripes + int(version%stripes))
		}
		return retryConflicts(func() error { return t.write(ctx, ids, version) })
	}
}

// holdRate starts `rate` writes a second.  Clients that fall behind catch up, as a queue of requests would.
func (e *env) holdRate(ctx context.Context, rate float64, write operation) (Values, error) {
	seconds := make([]secondOfLoad, int(e.steadyTime.Seconds()))
	var started atomic.Int64
	var watcher sync.WaitGroup
	begin := time.Now()
	watcher.Go(func() {
		for i := 0; i < len(seconds) && sleep(ctx, time.Until(begin.Add(time.Duration(i+1)*time.Second))) == nil; i++ {
			seconds[i].rssBytes, seconds[i].disk = usageOf(e.cluster.Stores).rssBytes, diskUsageOf(e.cluster.Stores[0])
		}
	})
	paced, err := closedLoop(ctx, loadClients, float64(len(seconds)), func(ctx context.Context, random *rand.Rand) error {
		due := begin.Add(time.Duration(float64(started.Add(1)-1) / rate * float64(time.Second)))
		err := errors.Join(sleep(ctx, time.Until(due)), write(ctx, random))
		if i := int(time.Since(begin).Seconds()); err == nil && i < len(seconds) {
			seconds[i].commits.Add(1)
		}
		return err
	})
	watcher.Wait()
	if err := errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	v := steadiness(seconds)
	for _, key := range []string{"operations", "errors", "client_cpu_us_per_op"} { // Its latencies include the pacing.
		v[key] = paced[key]
	}
	v["behind_percent"] = max(0, 100-100*v["rows_per_second"]/loadBatchRows/rate)
	e.notes = append(e.notes, fmt.Sprintf("memory by thirds: %.0f, %.0f, %.0f MB; the worst second was number %.0f",
		v["third_1_rss_mb"], v["third_2_rss_mb"], v["third_3_rss_mb"], v["worst_second"]))
	return v, nil
}

type secondOfLoad struct {
	commits  atomic.Int64
	rssBytes float64
	disk     diskUsage
}

// steadiness sums up at least three seconds: rates, the median memory of each third, and the most disk space.
func steadiness(seconds []secondOfLoad) Values {
	v, mean := Values{"slow_seconds": 0}, 0.0
	var commits, rss []float64
	for i := range seconds {
		s := &seconds[i]
		commits, rss = append(commits, float64(s.commits.Load())), append(rss, s.rssBytes/1e6)
		mean += commits[i] / float64(len(seconds))
		v["tables_mb"], v["folder_mb"] = max(v["tables_mb"], s.disk.tableBytes/1e6), max(v["folder_mb"], s.disk.folderBytes/1e6)
	}
	for _, n := range commits {
		if n < mean/2 {
			v["slow_seconds"]++
		}
	}
	worst := slices.Min(commits)
	v["rows_per_second"], v["worst_second"] = mean*loadBatchRows, float64(slices.Index(commits, worst)+1)
	if mean > 0 {
		v["worst_of_mean"] = worst / mean
	}
	for i := range 3 {
		third := rss[i*len(rss)/3 : (i+1)*len(rss)/3]
		slices.Sort(third)
		v[fmt.Sprintf("third_%d_rss_mb", i+1)] = quantile(third, .5)
	}
	if middle := v["third_2_rss_mb"]; middle > 0 {
		v["rss_times_the_middle"] = v["third_3_rss_mb"] / middle
	}
	return v
}

// crashUnder kills the store under full load, and returns the seconds from its start until it serves.
func (e *env) crashUnder(ctx context.Context, write operation) (float64, error) {
	store, lead := e.cluster.Stores[0], e.pause(20*time.Second, time.Second)
	loading, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	clients.Go(func() { _, _ = closedLoop(loading, loadClients, 2*lead.Seconds(), write) })
	err := sleep(ctx, lead)
	store.Kill()
	stop()
	if err != nil {
		return 0, err
	}
	begin := time.Now()
	if err := errors.Join(store.Start(), e.pinServers()); err != nil {
		return 0, err
	}
	if _, err := firstAnswer(ctx, e.cluster.PDAddrs(), "t", begin); err != nil {
		return 0, err
	}
	// The old client is backing off, and its rows are locked: a new one inserts all over the table.
	t := *e.table
	if t.txn, err = txnkv.NewClient(strings.Split(e.cluster.PDAddrs(), ",")); err != nil {
		return 0, err
	}
	defer t.close()
	ids := make([]int, loadBatchRows)
	for i := range ids {
		ids[i] = 2*(i*t.rows/len(ids)) + 1
	}
	err = errors.Join(t.write(ctx, ids, 0), t.verify(ctx, ids[0]))
	return time.Since(begin).Seconds(), err
}
