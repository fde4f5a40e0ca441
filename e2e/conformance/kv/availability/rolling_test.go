package availability

import (
	"flag"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

var (
	oldBin   = flag.String("old-bin", "", "TestRollingRestart begins with an upgrade from these programs")
	dataMB   = flag.Int("data-mb", 64, "its data in each store")
	rateMB   = flag.Float64("rate-mb", 2, "its writes per second")
	awayTime = flag.Duration("away", 5*time.Second, "how long each of its stores is away")
)

// Each store is away in turn under checked writes, by the steps of docs/operate/upgrading.md.
func TestRollingRestart(t *testing.T) {
	// The stores share one disk, which their compactions would saturate.
	const config = "memory-usage-limit = '1GiB'\nrocksdb.rate-bytes-per-sec = '64MiB'\n"
	r := newRig(t, rigOptions{bin: *oldBin, stores: times(3, config)})
	r.splitInto(dataset.PacedRanges)
	client, err := rawkv.NewClientWithOpts(background, []string{r.pd.addr})
	require.NoError(t, err)
	defer client.Close()
	w, err := dataset.FillPaced(t.Context(), client, *dataMB)
	require.NoError(t, err)
	newBin, err := filepath.Abs(*binDir)
	require.NoError(t, err)
	r.pd.UseBinaries(newBin)
	r.pd.end(syscall.SIGTERM)
	r.pd.start()
	filled, begin := w.Written(), time.Now()
	stop := w.Start(*rateMB)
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
		if *measure { // On a loaded machine, messages time out and are sent again.
			assert.InDelta(t, 1, sent, 0.5)
		}
		for _, other := range r.nodes {
			assert.Less(t, other.figure("status", "VmHWM:"), 1<<20, "KiB of memory of %s", other.Name)
		}
	}
	stop()
	if *measure {
		assert.Greater(t, float64(w.Written()-filled)/1e6/time.Since(begin).Seconds(), *rateMB*0.98, "the load's megabytes per second")
	}
	require.NoError(t, w.CheckAll())
	r.awaitCtl(true, "All replicas are equal", "check")
}

// restartUnderLoad returns what the store was sent besides new writes, as a multiple of what it had missed.
func (r *rig) restartUnderLoad(n *node, w *dataset.Paced) (sent float64, slowest time.Duration) {
	out, err := r.ctl("store ok-to-stop --wait 600", n.id)
	require.NoError(r.t, err, out)
	w.TakeSlowest()
	n.end(syscall.SIGTERM)
	atStop := w.Written()
	time.Sleep(*awayTime)
	atStart, start := w.Written(), time.Now()
	missed := float64(atStart - atStop)
	n.start()
	require.True(r.t, until(10*time.Minute, n.isReady))
	sent, slowest = (n.metric(cluster.BytesReceived)-float64(w.Written()-atStart))/missed, w.TakeSlowest()
	r.t.Logf("%s missed %.0f MB, was sent %.2f times that, and was ready after %.1f s with %d MiB of memory; slowest request %.2f s",
		n.Name, missed/1e6, sent, time.Since(start).Seconds(), n.figure("status", "VmHWM:")>>10, slowest.Seconds())
	return sent, slowest
}
