package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

func agingLines() []group {
	return []group{{lines: []line{{"aging/raw-queue", agedQueue}, {"aging/versions", versionsUnderGC}}}}
}

// readCost returns the CPU for one read, of as many as fit into a quarter of a second.
func (e *env) readCost(read func() error) (float64, error) {
	before, reads := e.readerMicros(), 0.0
	for begin := time.Now(); time.Since(begin) < 250*time.Millisecond; reads++ {
		if err := read(); err != nil {
			return 0, err
		}
	}
	return (e.readerMicros() - before) / reads, nil
}

// readerMicros is the CPU time of the threads that serve reads.  GC and compactions do their own work on others.
func (e *env) readerMicros() (micros float64) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", e.cluster.Stores[0].Pid()))
	for _, thread := range threads {
		name, _ := os.ReadFile(thread + "/comm") // It may have ended.
		stat, _ := os.ReadFile(thread + "/schedstat")
		var nanos float64
		reads := bytes.HasPrefix(name, []byte("grpc-server")) || bytes.HasPrefix(name, []byte("unified-read"))
		if _, err := fmt.Sscan(string(stat), &nanos); err == nil && reads {
			micros += nanos / 1e3
		}
	}
	return micros
}

// followCost measures a read each second, on a store that is never idle.  It ends once the read has cost at most
// three times `usual` for 15 s.
func (e *env) followCost(ctx context.Context, usual float64, read func() error) (Values, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, 5*time.Minute, errors.New("reads are still slow after five minutes"))
	defer cancel()
	begin, lastSlow, peak := time.Now(), time.Now(), 0.0
	for time.Since(lastSlow) < e.pause(15*time.Second, time.Second) {
		cost, err := e.readCost(read)
		if peak = max(peak, cost); cost > 3*usual && !e.quick {
			lastSlow = time.Now()
		}
		if err := errors.Join(err, e.table.write(ctx, []int{2 * e.table.rows}, 0), sleep(ctx, 750*time.Millisecond)); err != nil {
			return nil, err
		}
	}
	return Values{"cpu_us_per_op": usual, "peak_times_the_cpu": peak / usual, "recovery_seconds": lastSlow.Sub(begin).Seconds()}, nil
}

// agedQueue looks for the head of a queue behind 300,000 deleted keys.
func agedQueue(ctx context.Context, e *env) (Values, error) {
	t, err := e.startLargeTable(ctx, e.amount(300_000), true, "", "")
	if err != nil {
		return nil, err
	}
	t.valueBytes = 16
	head := func() error {
		keys, _, err := t.raw.Scan(ctx, largeKey(0), nil, 1)
		if err == nil && (len(keys) != 1 || !bytes.Equal(keys[0], largeKey(2*t.rows))) {
			return fmt.Errorf("the head of the queue is %q", keys)
		}
		return err
	}
	if err := t.write(ctx, []int{2 * t.rows}, 0); err != nil {
		return nil, err
	}
	usual, err := e.readCost(head)
	for first := 0; first < t.rows && err == nil; first += 1000 {
		ids, keys := make([]int, 1000), make([][]byte, 1000)
		for i := range ids {
			ids[i], keys[i] = first+i, largeKey(first+i)
		}
		err = errors.Join(t.write(ctx, ids, 0), t.raw.BatchDelete(ctx, keys))
	}
	if err != nil {
		return nil, err
	}
	return e.followCost(ctx, usual, head)
}

// versionsUnderGC scans ten keys while GC removes 20,000 versions of each.
func versionsUnderGC(ctx context.Context, e *env) (Values, error) {
	t, err := e.startLargeTable(ctx, 10, false, "", "gc.client-wait-time = '1s'\n")
	if err != nil {
		return nil, err
	}
	t.valueBytes = 16
	for range e.amount(20_000) {
		if err := t.write(ctx, []int{0, 2, 4, 6, 8, 10, 12, 14, 16, 18}, 0); err != nil {
			return nil, err
		}
	}
	e.settle()
	scan := func() error { return t.scanRows(ctx, 0, t.rows) }
	usual, err := e.readCost(scan)
	if err := errors.Join(err, sleep(ctx, time.Second), e.ctl(ctx, "gc", "run", "--to", "1s", "--force")); err != nil {
		return nil, err
	}
	return e.followCost(ctx, usual, scan)
}
