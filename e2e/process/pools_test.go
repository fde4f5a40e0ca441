package process

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"e2e/process/cluster"
)

// poolSizes are a store's numbers of Raft shards and apply workers. Zero leaves both to the store.
type poolSizes struct{ shards, appliers int }

func (s poolSizes) config() string {
	if s.shards == 0 {
		return "# default pool sizes\n"
	}
	return fmt.Sprintf("raftstore.store-pool-size = %d\nraftstore.apply-pool-size = %d\n", s.shards, s.appliers)
}

// TestPoolSizesChange splits regions under load, kills all stores and starts them with other pool
// sizes, which assigns the regions to other threads. Nothing that was acknowledged may be lost.
func TestPoolSizesChange(t *testing.T) {
	t.Parallel()
	sizes := []poolSizes{{3, 2}, {2, 4}, {}, {5, 1}}
	r := startKeyedRegions(t, 6, cluster.Options{StoreConfig: sizes[0].config(), PDConfig: leadersStay})
	load := newLoad(t, r.PDAddrs(), len(sizes))
	defer load.stop()
	for round, size := range sizes {
		if round > 0 {
			for _, store := range r.Stores {
				store.Kill()
				succeed(t, store.EditConfig(sizes[round-1].config(), size.config()))
			}
			succeed(t, r.StartStopped(r.ctx))
		}
		if size.shards > 0 {
			await(t, fmt.Sprint(size.shards, " Raft threads"), func() bool { return raftThreads(t, r.Stores[0]) == size.shards })
		}
		r.checkAll()
		for register := range registers {
			succeed(t, r.Split(r.ctx, fmt.Sprintf("register/%d/%d", round, register)))
			load.progress(t, 50)
		}
		r.writeAll()
	}
	load.check(t)
	for _, store := range r.Stores {
		r.checkCopyOf(store)
	}
}

var raftThreadName = regexp.MustCompile(`^raftstore_\d+\n$`)

func raftThreads(t *testing.T, store *cluster.Process) (count int) {
	t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/comm", store.Pid()))
	succeed(t, err)
	for _, file := range files {
		if name, err := os.ReadFile(file); err == nil && raftThreadName.Match(name) { // Another thread may have ended.
			count++
		}
	}
	return count
}
