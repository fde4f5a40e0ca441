package process

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util/codec"

	"e2e/process/cluster"
)

// The thresholds suit a load that a busy test machine can keep up.
const hotSpotConfig = `
raftstore.pd-store-heartbeat-tick-interval = "1s"
split.qps-threshold = 25
split.detect-times = 1
split.sample-num = 100
split.sample-threshold = 40
`

// skewedKey is the key of the nth request. A tenth of the keys get a third of the requests.
func skewedKey(n int64) []byte {
	_, share := math.Modf(float64(n) * math.Phi)
	return fmt.Appendf(nil, "key%04d", int(share*share*2000))
}

// sendPaced makes up to 500 requests a second until the test ends, and counts those that are done.
func sendPaced(t *testing.T, request func(ctx context.Context, n int64) error) *atomic.Int64 {
	var next, done atomic.Int64
	var workers sync.WaitGroup
	ctx, pace := t.Context(), time.NewTicker(2*time.Millisecond)
	for range 16 {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for ctx.Err() == nil {
				<-pace.C
				if err := request(ctx, next.Add(1)); err != nil && ctx.Err() == nil {
					t.Errorf("a request failed: %v", err)
				}
				done.Add(1)
			}
		}()
	}
	t.Cleanup(func() {
		workers.Wait()
		pace.Stop()
	})
	return &done
}

func busiestOverMean(loads []float64) float64 {
	sum := 0.0
	for _, load := range loads {
		sum += load
	}
	return slices.Max(loads) * float64(len(loads)) / max(sum, 1)
}

// served counts a command by the stores' own metrics, which do not depend on sampling.
func served(t *testing.T, c *cluster.Cluster, command string) (counts []float64) {
	for _, store := range c.Stores {
		count, err := c.Metric(store, `tikv_storage_command_total{type="`+command+`"}`)
		require.NoError(t, err)
		counts = append(counts, count)
	}
	return counts
}

// replicatedWrites says how many of a thousand writes each store applies, by where the replicas are.
func replicatedWrites(t *testing.T, c *cluster.Cluster) (counts []float64) {
	regions, err := c.Regions()
	require.NoError(t, err)
	byStore := map[uint64]float64{}
	for n := range int64(1000) {
		key := fmt.Sprintf("%X", skewedKey(n))
		for _, region := range regions {
			if region.StartKey <= key && (region.EndKey == "" || key < region.EndKey) {
				for _, peer := range region.Peers {
					byStore[peer.StoreID]++
				}
			}
		}
	}
	for _, store := range c.Stores {
		id, err := c.StoreID(store)
		require.NoError(t, err)
		counts = append(counts, byStore[id])
	}
	return counts
}

func TestHotSpotSpreadsOverAllStores(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 5, StoreConfig: hotSpotConfig})
	pauseBalancing := func(seconds int) {
		for _, name := range []string{"balance-leader-scheduler", "balance-region-scheduler"} {
			pdAnswer[string](t, c, "POST", "v1/schedulers/"+name, fmt.Sprintf(`{"delay": %d}`, seconds))
		}
	}
	pauseBalancing(3600) // Spreading regions by their number would do a part of the work.

	client, value := rawClient(t, c), make([]byte, 500)
	done := sendPaced(t, func(ctx context.Context, n int64) error {
		if n%4 == 0 {
			return client.Put(ctx, skewedKey(n/4), value)
		}
		_, err := client.Get(ctx, skewedKey(n))
		return err
	})

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	even := func() error {
		gets, puts, goal := served(t, c, "raw_get"), served(t, c, "raw_put"), done.Load()+1000
		await(t, "a thousand requests", func() bool { return done.Load() >= goal })
		laterGets, laterPuts := served(t, c, "raw_get"), served(t, c, "raw_put")
		for i := range c.Stores {
			gets[i], puts[i] = laterGets[i]-gets[i], laterPuts[i]-puts[i]
		}
		applied := replicatedWrites(t, c)
		worst := max(busiestOverMean(gets), busiestOverMean(puts), busiestOverMean(applied))
		state := fmt.Errorf("%.2f times the mean: gets %v, puts %v, applied %v", worst, gets, puts, applied)
		t.Log(state)
		if worst > 1.3 {
			return state
		}
		return nil
	}
	require.NoError(t, cluster.Poll(ctx, "an even load", even))
	pauseBalancing(0)
	require.NoError(t, cluster.Poll(ctx, "an even load with all schedulers", even))

	type hotStores map[string]struct {
		Regions int `json:"regions_count"`
	}
	require.NoError(t, cluster.Poll(ctx, "hot peers on every store", func() error {
		listed := pdAnswer[map[string]hotStores](t, c, "GET", "v1/hotspot/regions/write", "")["as_peer"]
		require.Len(t, listed, len(c.Stores))
		for id, store := range listed {
			if store.Regions == 0 {
				return fmt.Errorf("none on store %s", id)
			}
		}
		return nil
	}))
}

// client-go refuses a region whose boundaries it cannot decode.
func TestHotSpotOfTransactionsSplitsAtAKey(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: hotSpotConfig})
	client, err := txnkv.NewClient(strings.Split(c.PDAddrs(), ","))
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	sendPaced(t, func(ctx context.Context, n int64) error {
		_, err := client.GetSnapshot(math.MaxUint64).BatchGet(ctx, [][]byte{skewedKey(n)})
		return err
	})

	var regions []cluster.Region
	await(t, "two splits", func() bool {
		regions, err = c.Regions()
		return err == nil && len(regions) > 2
	})
	for _, region := range regions {
		if region.StartKey == "" {
			continue
		}
		var encoded []byte
		_, err := fmt.Sscanf(region.StartKey, "%X", &encoded)
		require.NoError(t, err)
		rest, key, err := codec.DecodeBytes(encoded, nil)
		require.NoError(t, err)
		require.Empty(t, rest)
		require.Regexp(t, `^key\d{4}$`, string(key))
	}
}
