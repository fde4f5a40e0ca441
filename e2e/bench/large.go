package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"e2e/process/cluster"
)

// largeStep measures a fixed amount of work on the env's table.
type largeStep func(context.Context, *env) (Values, error)

var largeGets = largeReads(64, 60_000, (*largeTable).get)

// largeLines work on data beyond the cache.  The inserts come last, because they fill the absent keys.
func largeLines() []group {
	return []group{
		largeGroup("large/txn/", func(ctx context.Context, e *env) (Values, error) { return e.loadLarge(ctx, e.rows, false) },
			line{"get", largeGets},
			line{"absent", largeReads(64, 80_000, (*largeTable).getAbsent)},
			line{"batch-get", largeReads(16, 5_000, (*largeTable).batchGet)},
			line{"scan", largeReads(16, 6_000, (*largeTable).scan)},
			line{"insert", largeInserts}),
		largeGroup("large/raw/", func(ctx context.Context, e *env) (Values, error) { return e.loadLarge(ctx, e.rows/4, true) },
			line{"get", largeGets}),
		jsonGroup(700), jsonGroup(3500), coldGroup(700), coldGroup(3500),
	}
}

// largeGroup has one load serve all steps, also when its own line is not selected.
func largeGroup(prefix string, load largeStep, steps ...line) group {
	g := group{lines: []line{{prefix + "load", load}}}
	for _, step := range steps {
		g.lines = append(g.lines, line{prefix + step.name, func(ctx context.Context, e *env) (Values, error) {
			if e.table == nil {
				profiles := e.profiles
				e.profiles = ""
				_, err := load(ctx, e)
				if e.profiles = profiles; err != nil {
					return nil, err
				}
			}
			return step.measure(ctx, e)
		}})
	}
	return g
}

// loadLarge starts a store and measures the load of a table.  After a failure the env has no table.
func (e *env) loadLarge(ctx context.Context, rows int, raw bool) (Values, error) {
	t, err := e.startLargeTable(ctx, rows, raw, "", "")
	if err != nil {
		return nil, err
	}
	return e.measureShuffledLoad(ctx, t)
}

func (e *env) measureShuffledLoad(ctx context.Context, t *largeTable) (Values, error) {
	v, err := e.measureLoad(ctx, t, shuffled(t.rows))
	if err != nil {
		t.close()
		e.table = nil
	}
	return v, err
}

func (e *env) measureLoad(ctx context.Context, t *largeTable, order []int) (Values, error) {
	// A store looks for regions to split or compact every ten seconds.
	v, err := e.measureWrites(ctx, 11*time.Second, func() (Values, error) { return t.load(ctx, order) })
	if err != nil {
		return nil, err
	}
	v["data_mb"] = float64(t.rows*t.valueBytes) / 1e6
	v["space_percent"] = 100 * v["tables_mb"] / v["data_mb"]
	return v, t.get(ctx)
}

func largeReads(clients, count int, read func(*largeTable, context.Context) error) largeStep {
	return func(ctx context.Context, e *env) (Values, error) {
		one := func(ctx context.Context, _ int) error { return read(e.table, ctx) }
		warmPageCache(e.cluster.Stores[0].EngineDir())
		if _, err := fixedWork(ctx, clients, e.amount(count)/5, one); err != nil {
			return nil, err
		}
		return withPD(loaded(e, func() (Values, error) { return fixedWork(ctx, clients, e.amount(count), one) }))
	}
}

// warmPageCache reads a folder's files, because some virtual machines drop idle pages within a minute.
func warmPageCache(dir string) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, path := range paths {
		if file, err := os.Open(path); err == nil { // The store may have deleted it.
			_, _ = io.Copy(io.Discard, file)
			file.Close()
		}
	}
}

func largeInserts(ctx context.Context, e *env) (Values, error) {
	t := e.table
	rows := shuffled(t.rows)[:min(t.rows, e.amount(50_000))]
	v, err := e.measureWrites(ctx, time.Second, func() (Values, error) {
		return fixedWork(ctx, 64, len(rows), func(ctx context.Context, n int) error { return t.write(ctx, []int{2*rows[n] + 1}, 0) })
	})
	for n := 0; n < len(rows) && err == nil; n += 100 {
		err = t.verify(ctx, 2*rows[n]+1)
	}
	return v, err
}

// amount reduces a number of operations for a quick run.
func (e *env) amount(count int) int {
	switch {
	case e.training:
		return count / 4
	case e.quick:
		return count / 50
	}
	return count
}

// measureWrites charges writes of one row an operation with all that the store does until it has been idle for `quiet`.
func (e *env) measureWrites(ctx context.Context, quiet time.Duration, writes func() (Values, error)) (Values, error) {
	store, before := e.cluster.Stores[0], writtenByKind(e.cluster)
	v, err := withPD(loaded(e, func() (Values, error) {
		v, err := writes()
		if err != nil {
			return nil, err
		}
		return v, e.awaitIdle(ctx, e.pause(quiet, 0))
	}))
	if err != nil {
		return nil, err
	}
	valueBytes := float64(e.table.valueBytes)
	v["times_written"] = v["written_bytes_per_op"] / valueBytes
	for kind, bytes := range writtenByKind(e.cluster) {
		v[kind] = (bytes - before[kind]) / v["operations"] / valueBytes
	}
	v["peak_rss_mib"] = field(fmt.Sprintf("/proc/%d/status", store.Pid()), "VmHWM:") / 1024
	disk := diskUsageOf(store)
	v["table_files"], v["tables_mb"], v["folder_mb"] = disk.tableFiles, disk.tableBytes/1e6, disk.folderBytes/1e6
	return v, nil
}

// awaitIdle waits until the stores have used next to no CPU and disk for `quiet`.
func (e *env) awaitIdle(ctx context.Context, quiet time.Duration) error {
	const interval, maxMicros, maxBytes = time.Second, 50_000, 4 << 20
	ctx, cancel := context.WithTimeoutCause(ctx, 10*time.Minute, errors.New("the store is still busy after ten minutes"))
	defer cancel()
	for lastBusy := time.Now(); time.Since(lastBusy) < quiet; {
		before := usageOf(e.cluster.Stores)
		if err := sleep(ctx, interval); err != nil {
			return err
		}
		if spent := usageOf(e.cluster.Stores).minus(before); spent.cpuMicros > maxMicros || spent.written > maxBytes {
			lastBusy = time.Now()
		}
	}
	return nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

// writtenByKind returns the first store's own counts of written bytes, without those that it does not report.
func writtenByKind(c *cluster.Cluster) Values {
	v := Values{}
	for kind, series := range map[string]string{
		"raft_log_times":   `tikv_engine_flow_bytes{db="raft",type="wal_file_bytes"}`,
		"wal_times":        `tikv_engine_flow_bytes{db="kv",type="wal_file_bytes"}`,
		"flush_times":      `tikv_engine_flow_bytes{db="kv",type="flush_write_bytes"}`,
		"compaction_times": `tikv_engine_compaction_flow_bytes{db="kv",type="bytes_written"}`,
	} {
		if bytes, err := c.Metric(c.Stores[0], series); err == nil {
			v[kind] = bytes
		}
	}
	return v
}

// diskUsage counts blob files as table files.
type diskUsage struct{ tableFiles, tableBytes, folderBytes float64 }

// diskUsageOf skips the files that the store deletes meanwhile.
func diskUsageOf(store *cluster.Process) (u diskUsage) {
	_ = filepath.Walk(store.DataDir(), func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return nil
		}
		u.folderBytes += float64(info.Size())
		if ending := filepath.Ext(path); ending == ".sst" || ending == ".blob" {
			u.tableFiles++
			u.tableBytes += float64(info.Size())
		}
		return nil
	})
	return u
}
