package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/oracle"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
)

const (
	regionCount = 16
	// The other regions are idle, and hibernate.
	writtenRegions = 8
	staleness      = 3 * time.Second
	samples        = 100
)

func keyIn(region int, name string) []byte { return fmt.Appendf(nil, "%02d/%s", region, name) }

func report(result any) { check(json.NewEncoder(os.Stdout).Encode(result)) }

func splitRegions() {
	client := must(txnkv.NewClient(pdAddrs()))
	defer client.Close()
	var keys [][]byte
	for region := 1; region < regionCount; region++ {
		keys = append(keys, keyIn(region, ""))
	}
	must(client.SplitRegions(context.Background(), keys, false, nil))
}

// put writes a key as its own value, in a one-phase transaction.
func put(client *txnkv.Client, key []byte) error {
	txn, err := client.Begin()
	if err != nil {
		return err
	}
	txn.SetEnable1PC(true)
	check(txn.Set(key, key))
	return txn.Commit(context.Background())
}

type latency struct{ Median, P99 time.Duration }

func (l latency) String() string {
	return fmt.Sprintf("%.1f / %.1f", l.Median.Seconds()*1000, l.P99.Seconds()*1000)
}

func measure(f func()) latency {
	const warmUp = 5
	var times []time.Duration
	for range warmUp + samples {
		begin := time.Now()
		f()
		times = append(times, time.Since(begin))
	}
	times = slices.Sorted(slices.Values(times[warmUp:]))
	return latency{times[samples/2], times[samples*99/100-1]}
}

type latencyResult struct{ RoundTrip, Write, FollowerRead, StaleRead latency }

// measureLatencies is the role "latency".  A write includes its timestamps.  A follower read is given
// one, and a stale read computes its own from the client's clock.
func measureLatencies(zone string) {
	ctx, client, key := context.Background(), must(txnkv.NewClient(pdAddrs())), keyIn(0, zone)
	check(put(client, key))
	written := time.Now()
	read := func(ts uint64, stale bool) {
		snapshot := client.GetSnapshot(ts)
		snapshot.SetReplicaRead(kv.ReplicaReadMixed)
		snapshot.SetMatchStoreLabels([]*metapb.StoreLabel{{Key: "zone", Value: zone}})
		snapshot.SetIsStalenessReadOnly(stale)
		if got := must(snapshot.Get(ctx, key)).Value; !bytes.Equal(got, key) {
			check(fmt.Errorf("%s has the value %q", key, got))
		}
	}
	other := zoneA
	if zone == zoneA.String() {
		other = zoneB
	}
	var result latencyResult
	result.RoundTrip = measure(func() { must(net.Dial("tcp", other.addr(statusPort))).Close() })
	result.Write = measure(func() { check(put(client, key)) })
	time.Sleep(time.Until(written.Add(staleness + time.Second)))
	result.StaleRead = measure(func() { read(oracle.GoTimeToTS(time.Now().Add(-staleness)), true) })
	now := must(client.GetTimestamp(ctx))
	result.FollowerRead = measure(func() { read(now, false) })
	report(result)
}

type writeResult struct {
	Acknowledged, Failed, Lost int
	LongestGap                 time.Duration // Between two acknowledged writes to one region.
}

// shortenTimeouts makes client-go give up sooner on servers whose packets are dropped.
func shortenTimeouts() {
	config.UpdateGlobal(func(c *config.Config) {
		c.PDClient.PDServerTimeout = 1
		c.TiKVClient.GrpcKeepAliveTimeout = 0.5
	})
	tikv.SetStoreLivenessTimeout(500 * time.Millisecond)
}

// writeUntilStopped is the role "write".  It reports once it has written to each region.  After the end
// of its input it writes to each once more, and reads back all that was acknowledged.
func writeUntilStopped() {
	client := must(txnkv.NewClient(pdAddrs()))
	var (
		writers sync.WaitGroup
		stop    atomic.Bool
		mu      sync.Mutex
		result  writeResult
		keys    [][]byte
	)
	for region := range writtenRegions {
		check(put(client, keyIn(region, "first")))
		last := time.Now()
		writers.Go(func() {
			for done := false; !done; time.Sleep(20 * time.Millisecond) {
				stopping, key := stop.Load(), keyIn(region, fmt.Sprint(time.Now().UnixNano()))
				err := put(client, key)
				mu.Lock()
				if err == nil {
					result.LongestGap = max(result.LongestGap, time.Since(last))
					keys, last, done = append(keys, key), time.Now(), stopping
				} else {
					result.Failed++
				}
				mu.Unlock()
				if time.Since(last) > 2*time.Minute {
					check(fmt.Errorf("region %d takes no writes: %w", region, err))
				}
			}
		})
	}
	report("writing")
	must(io.Copy(io.Discard, os.Stdin))
	stop.Store(true)
	writers.Wait()
	found := must(must(client.Begin()).BatchGet(context.Background(), keys))
	for _, key := range keys {
		if !bytes.Equal(found[string(key)].Value, key) {
			result.Lost++
		}
	}
	result.Acknowledged = len(keys)
	report(result)
}
