package process

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"

	"e2e/process/cluster"
)

const (
	smallDisk     = 300 << 20
	smallReserve  = smallDisk / 5
	refusedWrites = "tikv_raftstore_disk_full_rejected_total"
	level0Files   = `tikv_engine_num_files_at_level{db="kv",cf="default",level="0"}`
)

func mountSmallDisk(t *testing.T, dir string) {
	require.NoError(t, os.MkdirAll(dir, 0o755))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", smallDisk)); err != nil {
		t.Skipf("cannot mount a small disk: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// fullCluster is three stores on small disks, with the default sizes for everything.
type fullCluster struct {
	*gcCluster
	backups string
}

func startOnSmallDisks(t *testing.T) fullCluster {
	programs, err := filepath.Abs(*bin)
	require.NoError(t, err)
	dir, backups := t.TempDir(), t.TempDir()
	for i := range 3 {
		mountSmallDisk(t, filepath.Join(dir, fmt.Sprint("store-", i+1)))
	}
	c, err := cluster.Start(testContext(t), cluster.Options{Bin: programs, Dir: dir, PDs: 1, Stores: 3, PDConfig: quickGC,
		StoreConfig: fmt.Sprintf("backup.allowed-locations = [%q]\nraftstore.region-compact-check-interval = '1s'\n", backups)})
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	t.Cleanup(func() {
		for _, store := range c.Stores {
			if !store.Running() || t.Failed() {
				t.Errorf("%s (running: %v, tables: %d bytes): %s", store.Name, store.Running(), store.TableBytes(), store.Tail())
				usage, _ := exec.Command("du", "--all", "--threshold=2M", "-m", store.Dir()).CombinedOutput()
				log := store.Read("tikv.log")
				t.Logf("%s%s", usage, log[max(0, len(log)-2000):])
			}
		}
	})
	g := gcCluster{Assertions: require.New(t), t: t, c: c, flags: []string{"--pd", c.PDAddrs()}}
	return fullCluster{g.connect(), backups}
}

func (f fullCluster) total(series string) (sum float64) {
	for _, store := range f.c.Stores {
		value, err := f.c.Metric(store, series)
		f.NoError(err)
		sum += value
	}
	return sum
}

// writeUntilRefused writes random keys and values until a batch is refused for all its retries.
func (f fullCluster) writeUntilRefused(put func(ctx context.Context, keys, values [][]byte) error) (written [][]byte) {
	const valueBytes = 16 << 10
	for {
		var keys, values [][]byte
		for range 32 {
			value := make([]byte, valueBytes)
			_, _ = rand.Read(value) // It never fails.
			keys, values = append(keys, []byte("k"+rand.Text())), append(values, value)
		}
		ctx, cancel := context.WithTimeout(f.t.Context(), 3*time.Second)
		err := put(ctx, keys, values)
		cancel()
		written = append(written, keys...)
		// At first the Raft log takes a part of the disk, which it gives back under pressure.
		if err != nil && f.total(`tikv_store_disk_state{disk="data"}`) >= 2 && len(written)*valueBytes > smallDisk/4 {
			f.Positive(f.total(refusedWrites))
			f.t.Logf("writes stopped after %d MiB", len(written)*valueBytes>>20)
			return written
		}
	}
}

// squeeze adds other programs' files until every store is in the state, also one that had a little more room.
// A disk that the writes have filled beyond that stays as it is. A store whose replicas PD has removed must get
// them back first: filled up while it is empty, it would have nothing to free.
func (f fullCluster) squeeze(state float64, left int64) {
	await(f.t, "all disks to be full", func() bool {
		all := true
		for _, store := range f.c.Stores {
			now, err := f.c.Metric(store, `tikv_store_disk_state{disk="data"}`)
			f.NoError(err)
			var space syscall.Statfs_t
			f.NoError(syscall.Statfs(store.Dir(), &space))
			excess := int64(space.Bavail)*space.Bsize - left
			if now < state && excess > 0 && store.TableBytes() > smallReserve {
				f.NoError(os.WriteFile(filepath.Join(store.Dir(), "filler"+rand.Text()), make([]byte, excess), 0o644))
			}
			all = all && now >= state
		}
		return all
	})
}

func (f fullCluster) almostFull()  { f.squeeze(1, smallReserve*9/10) }
func (f fullCluster) alreadyFull() { f.squeeze(2, smallReserve*9/20) }

func (f fullCluster) backUp(kind string) {
	for _, args := range [][]string{{"create", f.backups, "--only", kind}, {"verify", f.backups}} {
		out, err := ctl(f.t, slices.Concat(f.flags, []string{"backup"}, args)...)
		f.NoError(err, out)
	}
}

// awaitRoom waits until the stores have freed their data by themselves.
func (f fullCluster) awaitRoom() {
	for _, store := range f.c.Stores {
		await(f.t, store.Name+" to free its data", func() bool { return store.TableBytes() < smallDisk/20 })
	}
	await(f.t, "normal disks", func() bool { return f.total(`tikv_store_disk_state{disk="data"}`) == 0 })
	fillers, _ := filepath.Glob(filepath.Join(f.c.Opts.Dir, "*", "filler*"))
	for _, filler := range fillers {
		f.NoError(os.Remove(filler))
	}
}

func TestFullClusterOfRawData(t *testing.T) {
	f := startOnSmallDisks(t)
	client, err := rawkv.NewClientWithOpts(t.Context(), strings.Split(f.c.PDAddrs(), ","))
	f.NoError(err)
	defer client.Close()
	put := func(ctx context.Context, keys, values [][]byte) error { return client.BatchPut(ctx, keys, values) }

	keys := f.writeUntilRefused(put)
	f.almostFull()
	f.backUp("raw")
	f.almostFull()
	f.NoError(client.BatchDelete(testContext(t), keys))
	f.awaitRoom()

	f.writeUntilRefused(put)
	f.alreadyFull()
	f.backUp("raw")
	f.alreadyFull()
	f.NoError(client.DeleteRange(testContext(t), []byte("k"), []byte("l")))
	f.awaitRoom()
	f.NoError(client.Put(testContext(t), []byte("again"), []byte("v")))
}

// Level 0 is about twice the free space, and has to be compacted before deletes can free anything.
func TestFullClusterWithCompactionBacklog(t *testing.T) {
	f := startOnSmallDisks(t)
	client, err := rawkv.NewClientWithOpts(t.Context(), strings.Split(f.c.PDAddrs(), ","))
	f.NoError(err)
	defer client.Close()
	disableCompactions := func(disable bool) {
		for _, store := range f.c.Stores {
			f.Regexp("^200", changeStoreConfig(t, store, fmt.Sprintf(`{"rocksdb.defaultcf.disable-auto-compactions": "%v"}`, disable)))
		}
	}

	disableCompactions(true)
	sample := map[string][]byte{}
	keys := f.writeUntilRefused(func(ctx context.Context, keys, values [][]byte) error {
		err := client.BatchPut(ctx, keys, values)
		if err == nil {
			sample[string(keys[0])] = values[0]
		}
		return err
	})
	f.almostFull()
	const usualFiles = 3 * 4.0
	f.Greater(f.total(level0Files), 5*usualFiles)
	disableCompactions(false)
	for left := f.total(level0Files); left > usualFiles; left = f.total(level0Files) {
		await(t, "level 0 to shrink", func() bool { return f.total(level0Files) < left })
	}
	for key, written := range sample {
		value, err := client.Get(testContext(t), []byte(key))
		f.NoError(err)
		f.Equal(written, value)
	}
	f.almostFull()
	f.NoError(client.BatchDelete(testContext(t), keys))
	f.awaitRoom()
}

// PD may empty a store that has filled up before the others. It then gets its data back from full stores.
func TestFullClusterRefillsAStore(t *testing.T) {
	f := startOnSmallDisks(t)
	client, err := rawkv.NewClientWithOpts(t.Context(), strings.Split(f.c.PDAddrs(), ","))
	f.NoError(err)
	defer client.Close()
	keys := f.writeUntilRefused(func(ctx context.Context, keys, values [][]byte) error { return client.BatchPut(ctx, keys, values) })
	f.almostFull()

	f.NoError(f.c.Admin("POST", "/pd/api/v1/checker/rule", `{"delay": 600}`, nil))
	chosen := 0
	await(t, "an empty store", func() bool {
		store := f.c.Stores[chosen]
		id, err := f.c.StoreID(store)
		f.NoError(err)
		regions, err := f.c.Regions()
		f.NoError(err)
		f.Len(regions, 1)
		region := regions[0]
		// Only a follower can be removed, since full stores take over no leaders.
		if region.Leader.StoreID == id {
			_ = f.c.Admin("DELETE", fmt.Sprint("/pd/api/v1/operators/", region.ID), "", nil) // There may be none.
			chosen = (chosen + 1) % len(f.c.Stores)
			return false
		}
		// PD refuses while the region has an operator, and once the replica is gone.
		_ = f.c.Admin("POST", "/pd/api/v1/operators", fmt.Sprintf(`{"name":"remove-peer","region_id":%d,"store_id":%d}`, region.ID, id), nil)
		return store.TableBytes() < smallDisk/20 && metricIs(f.c, store, `tikv_store_disk_state{disk="data"}`, 0)
	})
	f.NoError(f.c.Admin("POST", "/pd/api/v1/checker/rule", `{"delay": 0}`, nil))

	f.almostFull()
	f.NoError(client.BatchDelete(testContext(t), keys))
	f.awaitRoom()
	f.NoError(f.c.WaitReplicated(testContext(t), f.c.Stores))
}

func TestFullClusterOfTransactions(t *testing.T) {
	f := startOnSmallDisks(t)
	commit := func(ctx context.Context, keys, values [][]byte) error {
		txn, err := f.client.Begin()
		f.NoError(err)
		for i, key := range keys {
			if values == nil {
				f.NoError(txn.Delete(key))
			} else {
				f.NoError(txn.Set(key, values[i]))
			}
		}
		return txn.Commit(ctx)
	}

	// Deletes take space until GC, which must work even if they have taken all that they may.
	for _, beforeGC := range []func(){f.almostFull, f.alreadyFull} {
		keys := f.writeUntilRefused(commit)
		f.almostFull()
		f.backUp("txn")
		f.almostFull()
		f.NoError(commit(testContext(t), keys, nil))
		beforeGC()
		f.gc("run", "--to", "0s", "--force")
		f.awaitRoom()
	}

	f.writeUntilRefused(commit)
	f.alreadyFull()
	_, err := f.client.DeleteRange(testContext(t), []byte("k"), []byte("l"), 1)
	f.NoError(err)
	f.awaitRoom()
	f.put("v", "again")
}
