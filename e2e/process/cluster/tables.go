package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// SmallFiles is a store configuration under which a few megabytes behave like many gigabytes: they
// fill hundreds of table files on several levels, and exceed both the block cache and the number of
// files that may be open.  It uses dotted keys, so other settings can be appended, except for a
// [storage] or [rocksdb] table header.
const SmallFiles = `storage.block-cache.capacity = "1MiB"
rocksdb.max-open-files = 32
rocksdb.max-total-wal-size = "1MiB"
rocksdb.defaultcf = ` + smallFamily + `
rocksdb.writecf = ` + smallFamily + `
rocksdb.lockcf = ` + smallFamily + `
rocksdb.raftcf = ` + smallFamily + `
`

const smallFamily = `{write-buffer-size = "64KiB", target-file-size-base = "16KiB", ` +
	`max-bytes-for-level-base = "128KiB", block-size = "4KiB"}`

// ManyTables is the number of table files that a suite with SmallFiles must find in a store at once.
const ManyTables = 200

// EngineDir is the folder of a store's RocksDB.
func (p *Process) EngineDir() string { return filepath.Join(p.DataDir(), "db") }

// TableFiles lists the paths of a store's table files.
func (p *Process) TableFiles() []string { return p.engineFiles(".sst") }

// BlobFiles lists the paths of the files with a store's large values.
func (p *Process) BlobFiles() []string { return p.engineFiles(".blob") }

// DataFiles lists the paths of a store's table and blob files.
func (p *Process) DataFiles() []string { return append(p.TableFiles(), p.BlobFiles()...) }

func (p *Process) engineFiles(suffix string) (paths []string) {
	entries, _ := os.ReadDir(p.EngineDir()) // A store that has not started has none.
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), suffix) {
			paths = append(paths, filepath.Join(p.EngineDir(), entry.Name()))
		}
	}
	return paths
}

// TableBytes is the total size of a store's table and blob files.
func (p *Process) TableBytes() (total int64) {
	for _, path := range p.DataFiles() {
		if info, err := os.Stat(path); err == nil { // A compaction may just have removed it.
			total += info.Size()
		}
	}
	return total
}

// TableCount says how many table files the stores had during a run.
type TableCount struct {
	Seen int // Different files in all stores; short-lived ones may have been missed.
	Peak int // The most in one store at once.
}

func (c TableCount) String() string {
	return fmt.Sprintf("table files: %d seen, up to %d in one store at once", c.Seen, c.Peak)
}

// Check returns an error unless a store had ManyTables at once.
func (c TableCount) Check() error {
	if c.Peak < ManyTables {
		return fmt.Errorf("too few %v; want at least %d at once", c, ManyTables)
	}
	return nil
}

// CountTables looks at the stores' folders until stop is called, which returns the result.
func CountTables(stores []*Process) (stop func() TableCount) {
	stores = append([]*Process{}, stores...)
	var count TableCount
	seen := map[string]bool{}
	look := func() {
		for _, p := range stores {
			paths := p.TableFiles()
			count.Peak = max(count.Peak, len(paths))
			for _, path := range paths {
				seen[path] = true
			}
		}
		count.Seen = len(seen)
	}
	done := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			look()
			select {
			case <-done:
				return
			case <-time.After(500 * time.Millisecond):
			}
		}
	})
	return sync.OnceValue(func() TableCount {
		close(done)
		watcher.Wait()
		look()
		return count
	})
}
