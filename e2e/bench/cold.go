package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const coldLatency = time.Millisecond

// coldGroup reads orders that are not in the page cache, from a disk that is slowed by disk/slow_disk.cc.
func coldGroup(valueBytes int) group {
	load := func(ctx context.Context, e *env) (Values, error) {
		if _, err := os.Stat(e.slowDiskLibrary); err != nil {
			return nil, fmt.Errorf("%w; make bench builds it (target tikv_slow_disk)", err)
		}
		if err := e.resetDisk(0); err != nil {
			return nil, err
		}
		// With a seventh of the JSON lines' data, little must stay in memory.
		return e.loadJSON(ctx, e.rows*jsonBytesPerRow/7, valueBytes,
			"rocksdb.defaultcf.write-buffer-size = '16MiB'\nrocksdb.writecf.write-buffer-size = '1MiB'\n"+
				fmt.Sprintf("backup.allowed-locations = [%q]\n", e.tmp),
			"LD_PRELOAD="+e.slowDiskLibrary, "TIKV_SLOW_DISK="+e.diskCounts())
	}
	return largeGroup(fmt.Sprintf("cold/json-%d/", valueBytes), load,
		line{"batch-get", coldBatchGets},
		line{"scan", coldBulkRead(func(ctx context.Context, e *env) error { return e.table.scanRows(ctx, 0, e.table.rows) })},
		line{"check", coldBulkRead(func(ctx context.Context, e *env) error { return e.ctl(ctx, "check") })},
		line{"backup", coldBulkRead(func(ctx context.Context, e *env) error {
			return e.ctl(ctx, "backup", "create", filepath.Join(e.cluster.Opts.Dir, "backup"))
		})},
		line{"beside-scans", hotBesideColdScans},
		line{"compact", coldBulkRead(func(ctx context.Context, e *env) error { return e.ctl(ctx, "compact") })})
}

func (e *env) diskCounts() string { return filepath.Join(e.tmp, "disk-counts") }

// resetDisk sets the latency and clears the count.  The store has mapped the file, so it must not be truncated.
func (e *env) resetDisk(latency time.Duration) error {
	file, err := os.OpenFile(e.diskCounts(), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	return binary.Write(file, binary.NativeEndian, []int64{latency.Microseconds(), 0})
}

func (e *env) evictFiles() {
	paths, _ := filepath.Glob(filepath.Join(e.cluster.Stores[0].EngineDir(), "*.[sb][sl][to]*")) // .sst and .blob
	for _, path := range paths {
		if file, err := os.Open(path); err == nil { // The store may have deleted it.
			_ = unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)
			file.Close()
		}
	}
}

// coldRead returns how often the store waited for the disk during a read of evicted files, and the time.
func (e *env) coldRead(read func() error) (waits, seconds float64, err error) {
	e.evictFiles()
	if err := e.resetDisk(coldLatency); err != nil {
		return 0, 0, err
	}
	begin := time.Now()
	if err := read(); err != nil {
		return 0, 0, err
	}
	seconds = time.Since(begin).Seconds()
	counts, err := os.ReadFile(e.diskCounts())
	if err != nil {
		return 0, 0, err
	}
	if waits = float64(binary.NativeEndian.Uint64(counts[8:])); waits == 0 && !e.quick {
		return 0, 0, errors.New("no read went to the disk; is --dir in memory?")
	}
	return waits, seconds, nil
}

func coldBulkRead(readAll func(context.Context, *env) error) largeStep {
	return func(ctx context.Context, e *env) (Values, error) {
		waits, seconds, err := e.coldRead(func() error { return readAll(ctx, e) })
		return Values{"waits_per_mib": waits / float64(e.table.rows*e.table.valueBytes) * (1 << 20), "seconds": seconds}, err
	}
}

func coldBatchGets(ctx context.Context, e *env) (Values, error) {
	const rounds = 7 // More would fill the block cache.
	waits, seconds := make([]float64, rounds), make([]float64, rounds)
	for i := range rounds {
		var err error
		if waits[i], seconds[i], err = e.coldRead(func() error { return e.table.getMany(ctx, 128, e.table.anyID) }); err != nil {
			return nil, err
		}
	}
	slices.Sort(waits)
	slices.Sort(seconds)
	return Values{"waits": waits[rounds/2], "p50_us": seconds[rounds/2] * 1e6}, nil
}

// hotBesideColdScans times requests that are too large for an event loop, alone and beside eight scans.
func hotBesideColdScans(ctx context.Context, e *env) (Values, error) {
	const scanners, hotRows = 8, 300
	t, ids := e.table, make([]int, hotRows)
	for i := range ids {
		ids[i] = 2 * (t.rows + i)
	}
	hot := func() (commit, get float64, err error) {
		commits, err := fixedWork(ctx, 1, 11, func(ctx context.Context, _ int) error { return t.write(ctx, ids, 0) })
		next := 0
		gets, getErr := fixedWork(ctx, 1, 31, func(ctx context.Context, _ int) error {
			return t.getMany(ctx, hotRows, func() int { next++; return ids[next%hotRows] })
		})
		return commits["p50_us"], gets["p50_us"], errors.Join(err, getErr)
	}
	commitAlone, getAlone, err := hot()
	if err != nil {
		return nil, err
	}
	beside := func(between func()) (commit, get float64, err error) {
		ctx, stop := context.WithCancel(ctx)
		ended := make(chan error)
		for range scanners {
			go func() { ended <- e.scanRepeatedly(ctx, between) }()
		}
		commit, get, err = hot()
		stop()
		for range scanners {
			err = errors.Join(err, <-ended)
		}
		return commit, get, err
	}
	// The control: on few cores, scans that never wait for the disk slow others too.
	if err := t.scanRows(ctx, 0, t.rows); err != nil {
		return nil, err
	}
	commitCached, getCached, err := beside(func() {})
	if err != nil {
		return nil, err
	}
	var commit, get float64
	_, _, err = e.coldRead(func() (err error) { commit, get, err = beside(e.evictFiles); return err })
	return Values{"commit_times_alone": commit / commitAlone, "get_times_alone": get / getAlone,
		"commit_times_cached": commit / commitCached, "get_times_cached": get / getCached}, err
}

// scanRepeatedly goes on until the context ends.
func (e *env) scanRepeatedly(ctx context.Context, between func()) error {
	for rows := e.table.rows; ctx.Err() == nil; between() {
		if err := e.table.scanRows(ctx, rand.IntN(rows-rows/8), rows/8); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}
