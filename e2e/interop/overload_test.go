package interop

import (
	"fmt"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
)

// The Python client takes the region error ServerIsBusy for the end of a scan.
func TestRawScanOfABusyStore(t *testing.T) {
	c := start(t, 1, "readpool.unified.max-thread-count = 1\nreadpool.unified.max-tasks-per-worker = 2\n"+cluster.NoLoadSplit)
	require.NoError(t, c.Split(limited(t), "z"))
	client, err := rawkv.NewClientWithOpts(limited(t), []string{c.PDAddrs()})
	require.NoError(t, err)
	defer client.Close()
	keys := make([][]byte, 5000)
	for i := range keys {
		keys[i] = fmt.Append(nil, "a", i)
	}
	require.NoError(t, client.BatchPut(limited(t), keys, keys))

	program, scanners := python(t), make([]*dialogue, 12)
	for i := range scanners {
		scanners[i] = program.open(t, "raw-calls", c.PDAddrs(), "v1")
	}
	cluster.Await(t, "the store to refuse scans", func() bool {
		for _, d := range scanners {
			fmt.Fprintln(d.calls, "scan a b")
		}
		for _, d := range scanners {
			require.True(t, d.answers.Scan(), d.log())
			require.Regexp(t, "^ok 5000$|^error .*the store is busy", d.answers.Text())
		}
		refused, err := c.Metric(c.Stores[0], `tikv_admission_rejected_total{reason="read_queue"}`)
		require.NoError(t, err)
		return refused >= 5
	})
}
