// Package large tests a cluster that holds far more data than its caches; see README.md.
package large

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

var (
	bin       = flag.String("bin", "../../build/release/bin", "folder of pd-server and tikv-server")
	sizeMiB   = flag.Int64("size", 4096, "MiB of data in each store, at least 128")
	memoryMiB = flag.Int64("memory", 1024, "memory-usage-limit of each store in MiB")
	parent    = flag.String("dir", "", "where to put the data; default: the temporary folder")
	seed      = flag.Uint64("seed", 1, "chooses the rows that are read and overwritten")
)

func TestMain(m *testing.M) {
	flag.Parse()
	dataset.SilenceClientLogs()
	os.Exit(m.Run())
}

// TestLarge reads every store's copy at least once, each time after another kind of disruption.
func TestLarge(t *testing.T) {
	w := newWorld(t)
	w.phase("load", w.load)
	w.phase("wait for size splits", w.awaitSplits)
	w.phase("check store-1 after splits", w.checkOn(0))

	w.phase("restart cleanly", w.restart)
	w.phase("verify the size", w.verifySize)
	w.phase("check store-2 after a clean restart", w.checkOn(1))

	w.phase("overwrite while stores are killed", w.overwriteAndKill)
	w.phase("check store-3 after kill -9", w.checkOn(2))

	w.phase("replace store-1 with a new store", w.replaceFirstStore)
	w.phase("check store-4, filled by snapshots", w.checkOn(2))

	w.phase("delete half of the rows", w.deleteHalf)
	w.phase("check store-2 after mass deletes", w.checkOn(0))
	w.phase("wait for the space to come back", w.awaitSpace)
	w.phase("kill -9 and restart", w.killAndRestart)
	w.phase("check store-4 after compaction and kill -9", w.checkOn(2))
	w.phase("stop", func(context.Context) error { return w.stop() })
}

// load writes the rows in key order, so that the last region keeps splitting under the writes.
func (w *world) load(ctx context.Context) error {
	for _, table := range w.tables {
		if err := table.Put(ctx, dataset.Span(0, table.Len())); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) awaitSplits(ctx context.Context) error {
	want := int(w.size / regionMaxBytes(w.size))
	err := cluster.Poll(ctx, "size splits", func() error {
		regions, err := w.c.Regions()
		if err == nil && len(regions) < want {
			err = fmt.Errorf("%d regions, want at least %d", len(regions), want)
		}
		return err
	})
	if err != nil {
		return err
	}
	return w.c.WaitReplicated(ctx, w.c.Stores)
}

func (w *world) restart(ctx context.Context) error {
	if err := w.stop(); err != nil {
		return err
	}
	return w.start(ctx)
}

func (w *world) killAndRestart(ctx context.Context) error {
	w.kill(w.c.Stores...)
	w.kill(w.c.PDs...)
	return w.start(ctx)
}

// verifySize makes sure that the run tests what it claims.  A restart has just flushed the memtables.
func (w *world) verifySize(context.Context) error {
	for _, p := range w.c.Stores {
		if bytes, files := p.TableBytes(), len(p.DataFiles()); bytes < w.size || files < 2*maxOpenFiles {
			return fmt.Errorf("%s has %d MiB in %d table and blob files, want at least %d MiB in %d", p.Name,
				bytes>>20, files, w.size>>20, 2*maxOpenFiles)
		}
	}
	return nil
}

// checkOn makes one store lead all regions, and checks every kind of read.  Gets come first, while
// the files are still closed.
func (w *world) checkOn(store int) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := errors.Join(w.c.LeadAll(ctx, w.c.Stores[store]), w.connect()); err != nil {
			return err
		}
		w.checks++
		for _, table := range w.tables {
			swapped := w.sample(table, 500)
			for _, check := range []func() error{
				func() error { return table.CheckGets(ctx, w.sample(table, 50)) },
				func() error { return table.CheckSwaps(ctx, swapped) },
				func() error { return table.CheckBatchGets(ctx, append(w.sample(table, 50), swapped...)) },
				func() error { return table.CheckScans(ctx, w.checks%2 == 0) },
			} {
				if err := check(); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

// sample picks one row in n, in random order; of a small table at least 200.
func (w *world) sample(table *dataset.Table, n int) []int {
	return w.random.Perm(table.Len())[:max(200, table.Len()/n)]
}

// overwrite starts to rewrite one row in n of both tables, and returns how many rows that is.
func (w *world) overwrite(ctx context.Context, n int) (rows int64, wait func() error) {
	results := make(chan error, len(w.tables))
	for _, table := range w.tables {
		picked := w.sample(table, n)
		rows += int64(len(picked))
		go func() { results <- table.Put(ctx, picked) }()
	}
	return rows, func() (err error) {
		for range w.tables {
			err = errors.Join(err, <-results)
		}
		return err
	}
}

// overwriteAndKill kills the store that leads all regions in the middle of random writes, and then
// all servers at once.
func (w *world) overwriteAndKill(ctx context.Context) error {
	for _, victims := range [][]*cluster.Process{{w.c.Stores[1]}, w.servers()} {
		before := w.written()
		rows, wait := w.overwrite(ctx, 40)
		for w.written() < before+rows/3 && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
		w.kill(victims...)
		if len(victims) == 1 { // It stays down, so that it has to catch up.
			if err := wait(); err != nil {
				return err
			}
			wait = func() error { return nil }
		}
		if err := errors.Join(w.start(ctx), wait()); err != nil {
			return err
		}
	}
	return w.c.WaitReplicated(ctx, w.c.Stores)
}

// replaceFirstStore adds a store and removes the first one, while rows are overwritten.
func (w *world) replaceFirstStore(ctx context.Context) error {
	old := w.c.Stores[0]
	id, err := w.c.StoreID(old)
	if err != nil {
		return err
	}
	fresh, err := w.c.AddStore(len(w.c.Stores) + 1)
	if err != nil {
		return err
	}
	if err := w.c.WaitReady(ctx); err != nil {
		return err
	}
	// By default PD moves 15 replicas a minute per store.
	if err := errors.Join(w.c.Admin("POST", "/pd/api/v1/stores/limit", `{"rate":200}`, nil),
		w.c.Admin("DELETE", fmt.Sprintf("/pd/api/v1/store/%d", id), "", nil)); err != nil {
		return err
	}
	_, wait := w.overwrite(ctx, 100)
	if err := errors.Join(wait(), w.c.WaitReplicated(ctx, w.c.Stores[1:])); err != nil {
		return err
	}
	if bytes := fresh.TableBytes(); bytes < w.size*9/10 {
		return fmt.Errorf("%s has all regions but only %d MiB of table files", fresh.Name, bytes>>20)
	}
	snapshots, err := w.c.Metric(fresh, cluster.SnapshotsApplied)
	if err != nil {
		return err
	}
	if int64(snapshots) < w.size/regionMaxBytes(w.size)/2 { // Regions may have split since.
		return fmt.Errorf("%s applied only %v snapshots", fresh.Name, snapshots)
	}
	w.kill(old)
	w.c.Stores = w.c.Stores[1:]
	return os.RemoveAll(old.DataDir())
}

// deleteHalf removes a quarter of each table with a range delete, and a quarter key by key.
func (w *world) deleteHalf(ctx context.Context) error {
	for _, table := range w.tables {
		eighth := table.Len() / 8
		if err := table.DeleteRange(ctx, eighth, 3*eighth); err != nil {
			return err
		}
		if err := table.Delete(ctx, dataset.Span(5*eighth, 7*eighth)); err != nil {
			return err
		}
	}
	return w.txn.CollectGarbage(ctx)
}

// awaitSpace waits until every store has given back at least half of what was deleted.
func (w *world) awaitSpace(ctx context.Context) error {
	return cluster.Poll(ctx, "compactions", func() error {
		for _, p := range w.c.Stores {
			if bytes, most := p.TableBytes(), w.size*4/5; bytes > most {
				return fmt.Errorf("%s has %d MiB of table files, want at most %d", p.Name, bytes>>20, most>>20)
			}
		}
		return nil
	})
}
