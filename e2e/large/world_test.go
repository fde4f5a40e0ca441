package large

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
)

const (
	maxOpenFiles = 64
	// rowBytes is a little less than the average of dataset.Mixed, so the data exceeds -size by 2 %.
	rowBytes = 4040
	// phaseLimit ends a phase that is stuck with an error that says what it waited for.
	phaseLimit = 10 * time.Minute
)

func regionMaxBytes(size int64) int64 { return size / 32 * 3 / 2 }

// storeConfig scales the engine with the data, so that a small run has as many files, levels and
// regions as a full one.  At 4 GiB the memtables, files and levels have their default sizes, and
// the block cache has 64 MiB.  API V2 lets raw and transactional data share a cluster that splits.
func storeConfig(size int64) string {
	scale := min(size, 4<<30)
	family := fmt.Sprintf(`{write-buffer-size = "%dKiB", target-file-size-base = "%dKiB", max-bytes-for-level-base = "%dKiB"}`,
		scale/128>>10, scale/512>>10, scale/8>>10)
	return fmt.Sprintf(`memory-usage-limit = "%dMiB"
[storage]
api-version = 2
enable-ttl = true
reserve-space = "1GiB"
block-cache.capacity = "%dKiB"
[rocksdb]
max-open-files = %d
defaultcf = %s
writecf = %[4]s
[coprocessor]
region-split-size = "%dKiB"
region-max-size = "%dKiB"
[raftstore]
split-region-check-tick-interval = "1s"
pd-heartbeat-tick-interval = "5s"
pd-store-heartbeat-tick-interval = "2s"
`, *memoryMiB, scale/64>>10, maxOpenFiles, family, size/32>>10, regionMaxBytes(size)>>10)
}

// Leaders stay where the test puts them, and a disk that is mostly full of other files takes replicas.
const pdConfig = `[schedule]
leader-schedule-limit = 0
hot-region-schedule-limit = 0
high-space-ratio = 0.98
low-space-ratio = 0.99
`

// diskNeeded covers four stores, each with its Raft log, write-ahead log and compactions under way.
func diskNeeded(size int64) int64 { return 4*2*size + 2<<30 }

// world is the cluster under test, and the record of what it must hold.
type world struct {
	t      *testing.T
	size   int64 // Bytes per store.
	c      *cluster.Cluster
	txn    *dataset.Txn
	tables []*dataset.Table // Raw, then transactional.
	random *rand.Rand
	begin  time.Time

	checks     int
	peakMemory int64 // Of any server so far.
}

func newWorld(t *testing.T) *world {
	require.GreaterOrEqual(t, *sizeMiB, int64(128), "-size")
	w := &world{t: t, size: *sizeMiB << 20, random: rand.New(rand.NewPCG(*seed, 0)), begin: time.Now()}
	programs, err := filepath.Abs(*bin)
	require.NoError(t, err)
	dir, err := os.MkdirTemp(*parent, "large-")
	require.NoError(t, err)
	t.Cleanup(func() { w.cleanUp(dir) })

	var disk syscall.Statfs_t
	require.NoError(t, syscall.Statfs(dir, &disk))
	free, needed := int64(disk.Bavail)*disk.Bsize, diskNeeded(w.size)
	if free < needed {
		t.Fatalf("%s has %d GiB free and this test needs %d GiB; choose another -dir or a smaller -size",
			filepath.Dir(dir), free>>30, needed>>30)
	}
	fmt.Printf("%d MiB in each of three stores, in %s (%d GiB free)\n", *sizeMiB, dir, free>>30)

	ctx, cancel := context.WithTimeout(t.Context(), phaseLimit)
	defer cancel()
	w.c, err = cluster.Start(ctx, cluster.Options{Bin: programs, Dir: dir, PDs: 1, Stores: 3,
		StoreConfig: storeConfig(w.size), PDConfig: pdConfig})
	require.NoError(t, err)
	for _, name := range []string{"raw", "txn"} {
		w.tables = append(w.tables, dataset.NewTable(name, nil, int(w.size/2/rowBytes), dataset.Mixed))
	}
	require.NoError(t, w.connect())
	return w
}

// cleanUp keeps the folder of a failed run.
func (w *world) cleanUp(dir string) {
	w.disconnect()
	if w.c != nil {
		w.c.Kill()
	}
	if w.c != nil && w.t.Failed() {
		w.t.Logf("data and logs are in %s", dir)
	} else {
		os.RemoveAll(dir)
	}
}

// connect replaces the clients with new ones, which know nothing of earlier failures.
func (w *world) connect() error {
	w.disconnect()
	raw, err := dataset.NewRaw(w.c.PDAddrs(), kvrpcpb.APIVersion_V2)
	if err != nil {
		return err
	}
	w.tables[0].Client = raw
	if w.txn, err = dataset.NewTxn(w.c.PDAddrs(), kvrpcpb.APIVersion_V2); err == nil {
		w.tables[1].Client = w.txn
	}
	return err
}

func (w *world) disconnect() {
	for _, table := range w.tables {
		if table.Client != nil {
			table.Client.Close()
			table.Client = nil
		}
	}
}

func (w *world) servers() []*cluster.Process { return slices.Concat(w.c.Stores, w.c.PDs) }

// written counts the rows that have been acknowledged.
func (w *world) written() int64 { return w.tables[0].Written.Load() + w.tables[1].Written.Load() }

// start starts the servers that are down, and waits until all replicas have caught up.
func (w *world) start(ctx context.Context) error {
	if err := w.c.StartStopped(ctx); err != nil {
		return err
	}
	return w.c.WaitReplicated(ctx, w.c.Stores)
}

func (w *world) stop() (err error) {
	w.disconnect()
	for _, p := range w.servers() {
		w.noteMemory(p)
		err = errors.Join(err, p.Stop(2*time.Minute))
	}
	return err
}

func (w *world) kill(victims ...*cluster.Process) {
	for _, p := range victims {
		w.noteMemory(p)
		p.Signal(syscall.SIGKILL)
	}
	for _, p := range victims {
		p.Kill() // Waits for its end.
	}
}

// noteMemory records the highest resident memory of a running server, as the kernel reports it.
func (w *world) noteMemory(p *cluster.Process) {
	if !p.Running() {
		return
	}
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid()))
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	var kib int64
	if _, err := fmt.Sscan(line, &kib); err != nil && !p.Wait(time.Second) { // Unless it is just ending.
		w.t.Errorf("cannot read the memory of %s: %v", p.Name, err)
	}
	w.peakMemory = max(w.peakMemory, kib<<10)
}

// phase runs one step, prints its time and the state of the stores, and ends the test if it failed.
func (w *world) phase(name string, run func(context.Context) error) {
	w.t.Helper()
	fmt.Printf("%s ...\n", name)
	begin := time.Now()
	ctx, cancel := context.WithTimeout(w.t.Context(), phaseLimit)
	defer cancel()
	stopProgress := w.showProgress()
	err := run(ctx)
	stopProgress()
	for _, p := range w.servers() {
		w.noteMemory(p)
		if p.Exit() != nil {
			err = errors.Join(err, fmt.Errorf("%s ended with %w: %s", p.Name, p.Exit(), p.Tail()))
		}
	}
	if w.peakMemory > *memoryMiB<<20 {
		err = errors.Join(err, fmt.Errorf("a store used %d MiB of memory, above its limit of %d", w.peakMemory>>20, *memoryMiB))
	}
	regions, _ := w.c.Regions()
	fmt.Printf("  %s (total %s): %s; %d regions; peak memory so far %d MiB\n", time.Since(begin).Round(100*time.Millisecond),
		time.Since(w.begin).Round(time.Second), describe(w.c.Stores), len(regions), w.peakMemory>>20)
	if err != nil {
		w.t.Fatalf("%s: %v", name, err)
	}
}

// showProgress prints a line every 20 seconds until stop is called.
func (w *world) showProgress() (stop func()) {
	stores, done := slices.Clone(w.c.Stores), make(chan struct{})
	var printer sync.WaitGroup
	printer.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(20 * time.Second):
				fmt.Printf("    %d rows written, %d writes repeated; %s\n", w.written(),
					w.tables[0].Retries.Load()+w.tables[1].Retries.Load(), describe(stores))
			}
		}
	})
	return func() { close(done); printer.Wait() }
}

func describe(stores []*cluster.Process) string {
	var sizes, files []string
	for _, p := range stores {
		sizes, files = append(sizes, fmt.Sprint(p.TableBytes()>>20)), append(files, fmt.Sprint(len(p.DataFiles())))
	}
	return fmt.Sprintf("%s MiB in %s table and blob files", strings.Join(sizes, "/"), strings.Join(files, "/"))
}
