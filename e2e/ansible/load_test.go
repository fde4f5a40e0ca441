package ansible

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
)

// startLoad writes and verifies rows through client-go's transactional client, which needs both PD and the
// stores for every request.  The function that it returns stops the load and requires that no request failed.
func startLoad(t *testing.T, pdAddrs string) (finish func()) {
	dataset.SilenceClientLogs()
	client, err := dataset.NewTxn(pdAddrs, kvrpcpb.APIVersion_V1)
	require.NoError(t, err)
	table := dataset.NewTable("load", client, 200, dataset.Fixed(100))
	var splits [][]byte
	for row := 40; row < table.Len(); row += 40 {
		splits = append(splits, table.Key(row))
	}
	_, err = client.KV.SplitRegions(t.Context(), splits, false, nil)
	require.NoError(t, err)

	var stop atomic.Bool
	var load sync.WaitGroup
	var failure error
	load.Go(func() {
		for ctx := context.Background(); failure == nil && !stop.Load(); time.Sleep(50 * time.Millisecond) {
			rows := rand.Perm(table.Len())
			failure = errors.Join(table.Put(ctx, rows[:4]), table.CheckGets(ctx, rows[2:6]))
		}
	})
	t.Cleanup(func() { stop.Store(true) })
	return func() {
		stop.Store(true)
		load.Wait()
		require.NoError(t, failure)
		require.Zero(t, table.Retries.Load(), "failed writes")
		require.Positive(t, table.Written.Load())
		require.NoError(t, table.CheckScans(t.Context(), false))
		require.NoError(t, client.Close())
		t.Logf("client-go wrote %d rows without a failed request", table.Written.Load())
	}
}
