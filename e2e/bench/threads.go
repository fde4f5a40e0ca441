package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"e2e/process/cluster"
)

// sixteenCores are the thread counts that a store chooses on 16 cores (server/config/thread_counts.h).
const sixteenCores = `server.grpc-concurrency = 8
server.background-thread-count = 4
readpool.unified.max-thread-count = 12
raftstore.store-pool-size = 4
raftstore.apply-pool-size = 4
rocksdb.max-background-jobs = 8
`

// threadUsage is the CPU time of one thread.
type threadUsage struct {
	id     uint64
	name   string
	micros float64
}

// threadsOf gives each thread's CPU time since `before`, the busiest first.
func threadsOf(pid int, before []threadUsage) (threads []threadUsage) {
	dirs, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	for _, dir := range dirs {
		id, _ := strconv.ParseUint(filepath.Base(dir), 10, 64)
		name, _ := os.ReadFile(dir + "/comm")
		thread := threadUsage{id, strings.TrimSpace(string(name)), cpuMicros(dir)}
		if i := slices.IndexFunc(before, func(t threadUsage) bool { return t.id == id }); i >= 0 {
			thread.micros -= before[i].micros
		}
		threads = append(threads, thread)
	}
	slices.SortStableFunc(threads, func(a, b threadUsage) int { return cmp.Compare(b.micros, a.micros) })
	return threads
}

// spreadOverThreads shows what would limit a store on a large machine: its busiest thread, and its
// most widely shared mutexes.
func spreadOverThreads(ctx context.Context, e *env) (Values, error) {
	const regions, clients = 256, 256
	library := e.bin("libtikv_lock_counts.so")
	if _, err := os.Stat(library); err != nil {
		return nil, fmt.Errorf("%w; make bench builds it (target tikv_lock_counts)", err)
	}
	counts, err := newLockCounts(e.tmp)
	if err != nil {
		return nil, err
	}
	err = e.startWith(ctx, 1, 1, sixteenCores, withoutMerges, func(o *cluster.Options) {
		o.Prepare = storeEnvironment("LD_PRELOAD="+library, "TIKV_LOCK_COUNTS="+string(counts))
	})
	if err != nil {
		return nil, err
	}
	puts, closeClients, err := spreadRawPuts(ctx, e, regions)
	if err != nil {
		return nil, err
	}
	defer closeClients()
	pid := e.cluster.Stores[0].Pid()
	before := threadsOf(pid, nil)
	if err := counts.count(true); err != nil {
		return nil, err
	}
	v, err := loadedWithPD(ctx, e, clients, puts)
	if err := errors.Join(err, counts.count(false)); err != nil {
		return nil, err
	}
	busy, note := addThreadShares(v, threadsOf(pid, before))
	e.notes = append(e.notes, note)
	table, err := counts.read()
	if err != nil {
		return nil, err
	}
	name, err := functionNames(pid)
	if err != nil {
		return nil, err
	}
	e.notes = append(e.notes, addLockShares(v, table, busy, name)...)
	return v, nil
}

// addThreadShares returns the ids of the busy threads, which did at least 1 % of the work, and a
// list of them.
func addThreadShares(v Values, threads []threadUsage) (busy map[uint64]bool, note string) {
	total := 0.0
	for _, t := range threads {
		total += t.micros
	}
	busy = map[uint64]bool{}
	var shares []string
	for _, t := range threads {
		if percent := 100 * t.micros / total; percent >= 1 {
			busy[t.id] = true
			shares = append(shares, fmt.Sprintf("%s %.0f %%", t.name, percent))
		}
	}
	if len(busy) > 0 {
		v["busy_threads"] = float64(len(busy))
		v["busiest_thread_percent"] = 100 * threads[0].micros / total
		v["ceiling_ops_per_second"] = v["operations"] / threads[0].micros * 1e6
	}
	return busy, strings.Join(shares, ", ")
}

// addLockShares returns a line for each of the five mutexes that the most busy threads took.  One
// that is taken less than once in a hundred operations cannot limit the store, and is left out.
func addLockShares(v Values, table *lockTable, busy map[uint64]bool, name func(uint64) string) (notes []string) {
	operations := v["operations"]
	var frequent []lockEntry
	for _, lock := range table.Locks[:] {
		v["locks_per_op"] += float64(lock.Acquisitions) / operations
		v["lock_waits_per_op"] += float64(lock.Waits) / operations
		if float64(lock.Acquisitions) >= operations/100 {
			frequent = append(frequent, lock)
		}
	}
	slices.SortFunc(frequent, func(a, b lockEntry) int {
		return cmp.Or(table.takers(b, busy)-table.takers(a, busy), cmp.Compare(b.Acquisitions, a.Acquisitions))
	})
	if len(frequent) > 0 && len(busy) > 0 {
		v["widest_lock_percent"] = 100 * float64(table.takers(frequent[0], busy)) / float64(len(busy))
	}
	for _, lock := range frequent[:min(len(frequent), 5)] {
		notes = append(notes, fmt.Sprintf("%d of %d busy threads, %.2f locks and %.4f waits an operation: %s",
			table.takers(lock, busy), len(busy), float64(lock.Acquisitions)/operations, float64(lock.Waits)/operations, name(lock.Caller)))
	}
	if table.Missed > 0 {
		notes = append(notes, fmt.Sprintf("%d acquisitions were not counted: too many mutexes or threads", table.Missed))
	}
	return notes
}
