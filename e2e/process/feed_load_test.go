package process

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/cdcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/tikv/client-go/v2/tikv"

	"e2e/process/cluster"
	"e2e/process/feed"
)

var feedTxnKeys = flag.Int("feed-txn-keys", 100_000, "keys in TestFeedOfALargeTransaction")

const feedMemoryMiB = 512

// startSmallFeedRig starts one store, which must stay within its memory limit until the test ends.
func startSmallFeedRig(t *testing.T, config string) *feedRig {
	r := startFeedRig(t, cluster.Options{Stores: 1, PDConfig: "schedule.merge-schedule-limit = 0",
		StoreConfig: fmt.Sprintf("memory-usage-limit = '%dMiB'\n", feedMemoryMiB) + cluster.NoLoadSplit + config})
	t.Cleanup(func() { r.Less(r.peakMiB("the store", r.c.Stores[0].Pid()), feedMemoryMiB) })
	return r
}

func (r *feedRig) peakMiB(name string, pid int) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	r.NoError(err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var peakKiB int
	_, err = fmt.Sscan(rest, &peakKiB)
	r.NoError(err)
	r.t.Logf("the peak memory of %s is %d MiB", name, peakKiB>>10)
	return peakKiB >> 10
}

func (r *feedRig) regions() (regions []*metapb.Region) {
	all, err := r.c.Regions()
	r.NoError(err)
	for _, region := range all {
		found, err := r.client.GetPDClient().(*tikv.CodecPDClient).Client.GetRegionByID(r.ctx, region.ID)
		r.NoError(err)
		regions = append(regions, found.Meta)
	}
	return regions
}

// openCalls opens that many streams to the store, 100 on a connection.
func (r *feedRig) openCalls(n int) (calls []feed.Call) {
	for len(calls) < n {
		conn, err := feed.Dial(r.c.Stores[0].Addrs[0])
		r.NoError(err)
		r.t.Cleanup(func() { conn.Close() })
		for range min(100, n-len(calls)) {
			call, err := feed.Open(r.ctx, conn, feed.Multiplexing)
			r.NoError(err)
			calls = append(calls, call)
		}
	}
	return calls
}

// As in tikv/tikv 8168 and etcd-io/etcd 16839.
func TestFeedToAConsumerThatStopsReading(t *testing.T) {
	r := startSmallFeedRig(t, "cdc.sink-memory-quota = '16MiB'")
	const rows = 200
	resume, seen := make(chan struct{}), map[string]bool{}
	goOn := sync.OnceFunc(func() { close(resume) })
	defer goOn()
	from := r.now()
	stopped := r.follow(feed.Options{From: from, OnRow: func(row *feed.Row) {
		<-resume
		seen[string(row.Key)] = true
	}})
	reading := r.follow(feed.Options{From: from})
	r.NoError(stopped.Await(r.ctx, from+1))
	for i := range rows {
		r.NoError(r.write(feedMode{onePhase: true}, 0, map[string][]byte{fmt.Sprint("k", i): bytes.Repeat([]byte("v"), 100<<10)}))
	}
	end := r.now()
	r.NoError(reading.Await(r.ctx, end))
	r.GreaterOrEqual(reading.Counts().Rows, rows)
	goOn()
	r.NoError(stopped.Await(r.ctx, end))
	r.NoError(stopped.Close())
	r.Len(seen, rows)
	r.Positive(stopped.Counts().Retried["congested"])
}

// Each stream is sent its own copy of a row.
func TestFeedToAThousandStreamsThatStopReading(t *testing.T) {
	r := startSmallFeedRig(t, "")
	request := feed.Request(r.client.GetClusterID(), r.regions()[0], r.now())
	calls := r.openCalls(1000)
	for _, call := range calls {
		r.NoError(call.Send(request))
	}
	for _, call := range calls {
		message, err := call.Recv()
		r.NoError(err)
		r.Contains(message.String(), "INITIALIZED")
	}
	checker := r.check(feed.Options{From: r.now()})
	r.awaitNow(checker)
	r.NoError(r.write(feedMode{}, 0, map[string][]byte{"k": bytes.Repeat([]byte("v"), 1<<20)}))
	r.NoError(r.write(feedMode{}, 0, map[string][]byte{"k2": []byte("v")}))
	// The checker may have been congested too.  It catches up when the others have gone.
	await(t, "streams to be congested", func() bool {
		ended, _ := r.c.Metric(r.c.Stores[0], `tikv_cdc_subscription_errors_total{type="congested"}`)
		return ended > 0
	})
	var readers sync.WaitGroup
	for _, call := range calls {
		readers.Go(func() {
			for message, err := call.Recv(); err == nil && len(message.Events) == 0; message, err = call.Recv() {
			}
		})
	}
	readers.Wait()
	r.awaitNow(checker)
}

// As in tikv/tikv 16035.  Each subscription has 50 KiB to catch up on, and none is read until all have been requested.
func TestFeedOfTenThousandSubscriptions(t *testing.T) {
	r := startSmallFeedRig(t, "")
	const regions, streams = 100, 100
	from := r.now()
	var keys []string
	for i := range regions {
		keys = append(keys, fmt.Sprintf("k%02d", i))
		r.NoError(r.write(feedMode{onePhase: true}, 0, map[string][]byte{keys[i]: bytes.Repeat([]byte("v"), 50<<10)}))
	}
	r.split(keys[1:]...)
	await(t, "PD to know the regions", func() bool { return len(r.regions()) == regions })
	calls, byID := r.openCalls(streams), map[uint64]*metapb.Region{}
	for _, region := range r.regions() {
		byID[region.Id] = region
		for _, call := range calls {
			r.NoError(call.Send(feed.Request(r.client.GetClusterID(), region, from)))
		}
	}
	for _, key := range keys {
		r.NoError(r.write(feedMode{}, 0, map[string][]byte{key + "-meanwhile": []byte("v")}))
	}
	errs := make(chan error, streams)
	for _, call := range calls {
		go func() {
			errs <- awaitFeedKeys(call, 2*regions, func(region uint64) error {
				time.Sleep(5 * time.Millisecond) // A back-off.
				return call.Send(feed.Request(r.client.GetClusterID(), byID[region], from))
			})
		}()
	}
	for range calls {
		r.NoError(<-errs)
	}
}

// awaitFeedKeys reads until that many different keys have come.
func awaitFeedKeys(call feed.Call, count int, subscribeAgain func(region uint64) error) error {
	for keys := map[string]bool{}; len(keys) < count; {
		message, err := call.Recv()
		for _, event := range message.GetEvents() {
			if failure := event.GetError(); failure.GetCongested() != nil || failure.GetServerIsBusy() != nil {
				err = subscribeAgain(event.RegionId)
			} else if failure != nil {
				return fmt.Errorf("region %d: %v", event.RegionId, failure)
			}
			for _, row := range event.GetEntries().GetEntries() {
				if row.Type == cdcpb.Event_COMMITTED {
					keys[string(row.Key)] = true
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// The quota is too small for the transaction's locks.
func TestFeedOfALargeTransaction(t *testing.T) {
	r := startSmallFeedRig(t, fmt.Sprintf("cdc.sink-memory-quota = '%dKiB'", *feedTxnKeys/8))
	ctx, cancel := context.WithTimeout(t.Context(), 9*time.Minute) // A million keys take minutes.
	defer cancel()
	r.ctx = ctx
	checker := r.check(feed.Options{From: r.now()})
	r.awaitNow(checker)
	watch, err := feed.CheckWatch(ctlPath(), r.c.PDAddrs(), []byte("k"), []byte("l"), r.now())
	r.NoError(err)
	defer watch.Close()
	values := map[string][]byte{}
	for i := range *feedTxnKeys {
		// A million pass 32 MiB, below which client-go lets its locks expire after 20 s.
		values[fmt.Sprintf("k%09d", i)] = fmt.Appendf(nil, "%024d", i)
	}
	committed := make(chan error, 1)
	go func() { committed <- r.write(feedMode{}, 0, values) }()
	var slowest time.Duration
	for i := 0; len(committed) == 0; i++ {
		begin := time.Now()
		r.NoError(r.write(feedMode{onePhase: true}, 0, map[string][]byte{"kz": fmt.Append(nil, i)}))
		slowest = max(slowest, time.Since(begin))
	}
	t.Log("the slowest write beside it took", slowest)
	r.NoError(<-committed)
	r.awaitNow(checker)
	r.Greater(checker.Counts().Rows, *feedTxnKeys)
	end := r.now()
	r.NoError(watch.Await(r.ctx, end))
	r.Less(r.peakMiB("the watch", watch.Pid), 160, "it keeps 64 MiB of rows")
	r.NoError(watch.Finish(r.ctx, r.client, end))
}
