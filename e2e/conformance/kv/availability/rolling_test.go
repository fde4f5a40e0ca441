package availability

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
)

var (
	oldBin   = flag.String("old-bin", "", "TestRollingRestart begins with an upgrade from these programs")
	dataMB   = flag.Int("data-mb", 64, "its data in each store")
	rateMB   = flag.Float64("rate-mb", 2, "its writes per second")
	awayTime = flag.Duration("away", 5*time.Second, "how long each of its stores is away")
)

const rowBytes, rowWriters, rowRegions = 16 << 10, 16, 32

// rows are spread over all regions.  Each belongs to one writer, which knows its version.
type rows struct {
	t        *testing.T
	client   *rawkv.Client
	versions []uint64
	written  atomic.Int64 // Bytes.
	mutex    sync.Mutex
	slowest  time.Duration
}

func (w *rows) pair(row int) (key, value []byte) {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], w.versions[row]<<32|uint64(row))
	value = make([]byte, rowBytes)
	_, _ = rand.NewChaCha8(seed).Read(value)
	return fmt.Appendf(nil, "k%04d-%08d", row*rowRegions/len(w.versions), row), value
}

func (w *rows) write(row int) {
	w.versions[row]++
	key, value := w.pair(row)
	start := time.Now()
	assert.NoError(w.t, w.client.Put(background, key, value))
	w.written.Add(rowBytes)
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.slowest = max(w.slowest, time.Since(start))
}

func (w *rows) check(row int) {
	key, want := w.pair(row)
	got, err := w.client.Get(background, key)
	assert.True(w.t, bytes.Equal(got, want), "%s is wrong (%v)", key, err)
}

func (w *rows) takeSlowest() (slowest time.Duration) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	slowest, w.slowest = w.slowest, 0
	return slowest
}

func (w *rows) forEach(do func(row int)) {
	var workers sync.WaitGroup
	for first := range rowWriters {
		workers.Go(func() {
			for row := first; row < len(w.versions) && !w.t.Failed(); row += rowWriters {
				do(row)
			}
		})
	}
	workers.Wait()
}

// startLoad checks and overwrites random rows at a fixed rate.
func (w *rows) startLoad() (stop func()) {
	var workers sync.WaitGroup
	var stopped atomic.Bool
	pause := time.Duration(rowBytes * rowWriters * 1000 / *rateMB)
	for first := range rowWriters {
		workers.Go(func() {
			for next := time.Now(); !stopped.Load(); next = next.Add(pause) {
				time.Sleep(time.Until(next))
				row := first + rowWriters*rand.N(len(w.versions)/rowWriters)
				w.check(row)
				w.write(row)
			}
		})
	}
	return func() { stopped.Store(true); workers.Wait() }
}

// Each store is away in turn under checked writes, by the steps of docs/upgrading.md.
func TestRollingRestart(t *testing.T) {
	r := newRig(t, rigOptions{bin: *oldBin, stores: times(3, "memory-usage-limit = '1GiB'\n")})
	r.splitInto(rowRegions)
	client, err := rawkv.NewClientWithOpts(background, []string{r.pd.addr})
	require.NoError(t, err)
	defer client.Close()
	w := &rows{t: t, client: client, versions: make([]uint64, *dataMB*1e6/rowBytes)}
	w.forEach(w.write)
	newBin, err := filepath.Abs(*binDir)
	require.NoError(t, err)
	r.pd.UseBinaries(newBin)
	r.pd.end(syscall.SIGTERM)
	r.pd.start()
	stop := w.startLoad()
	defer stop()
	if *oldBin != "" {
		for _, n := range r.nodes[:2] { // After these, only new code leads while a store is away.
			n.UseBinaries(newBin)
			r.restartUnderLoad(n, w)
		}
		r.nodes[2].UseBinaries(newBin)
	}
	for _, n := range []*node{r.nodes[2], r.nodes[0], r.nodes[1]} {
		sent, slowest := r.restartUnderLoad(n, w)
		assert.Less(t, slowest, latencyGoal(3*time.Second))
		if *measure { // On a loaded machine, what is written during the catch-up adds to it.
			assert.Less(t, sent, 1.5)
		}
		for _, other := range r.nodes {
			assert.Less(t, other.figure("status", "VmHWM:"), 1<<20, "KiB of memory of %s", other.Name)
		}
	}
	stop()
	w.forEach(w.check)
	r.awaitCtl(true, "All replicas are equal", "check")
}

// restartUnderLoad returns what the store was sent, as a multiple of what it had missed.
func (r *rig) restartUnderLoad(n *node, w *rows) (sent float64, slowest time.Duration) {
	sentByOthers := func() (sum float64) {
		for _, other := range r.nodes {
			if other != n {
				sum += other.metric("tikv_raftstore_catch_up_bytes_total") + other.metric("tikv_snapshot_limit_generate_bytes")
			}
		}
		return sum
	}
	out, err := r.ctl("store ok-to-stop --wait 600", n.id)
	require.NoError(r.t, err, out)
	w.takeSlowest()
	n.end(syscall.SIGTERM)
	written, before := w.written.Load(), sentByOthers()
	time.Sleep(*awayTime)
	missed, start := float64(w.written.Load()-written), time.Now()
	n.start()
	require.True(r.t, until(10*time.Minute, n.isReady))
	sent, slowest = (sentByOthers()-before)/missed, w.takeSlowest()
	r.t.Logf("%s missed %.0f MB, was sent %.2f times that, and was ready after %.1f s with %d MiB of memory; slowest write %.2f s",
		n.Name, missed/1e6, sent, time.Since(start).Seconds(), n.figure("status", "VmHWM:")>>10, slowest.Seconds())
	return sent, slowest
}
