package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
)

type operation = func(context.Context, *rand.Rand) error

// scaleLines have many threads, many regions or much data.  Each group starts its own cluster.
func scaleLines() []group {
	return []group{
		{lines: []line{{"threads", spreadOverThreads}}},
		{lines: []line{{"3stores/10000-regions/1pc/64", spreadOverRegions}}},
		{lines: []line{fillLine(25)}},
		{lines: []line{fillLine(100)}},
		{lines: []line{
			{"1store/beyond-cache/get/64", func(ctx context.Context, e *env) (Values, error) { return beyondCache(ctx, e, false) }},
			{"1store/beyond-cache/put/64", func(ctx context.Context, e *env) (Values, error) { return beyondCache(ctx, e, true) }},
		}},
	}
}

// withoutMerges keeps small regions apart.
func withoutMerges(o *cluster.Options) { o.PDConfig = "schedule.merge-schedule-limit = 0\n" }

// awaitRegions waits until PD knows at least so many regions, all with a leader and all replicas.
func awaitRegions(ctx context.Context, c *cluster.Cluster, count int) error {
	err := cluster.Poll(ctx, fmt.Sprintf("%d regions", count), func() error {
		regions, err := c.Regions()
		if err == nil && len(regions) < count {
			err = fmt.Errorf("PD knows %d", len(regions))
		}
		return err
	})
	if err != nil {
		return err
	}
	return c.WaitReplicated(ctx, c.Stores)
}

// spreadRawPuts splits the raw keys into equal regions, and returns puts to any of them.  Four
// clients make 16 connections, so that every event loop of a large store has some.
func spreadRawPuts(ctx context.Context, e *env, regions int) (put operation, closeClients func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r, err := newRouter(ctx, e.cluster.PDAddrs())
	if err != nil {
		return nil, nil, err
	}
	defer r.close()
	var keys [][]byte
	for i := 1; i < regions; i++ {
		keys = append(keys, []byte(benchKey(i*e.keys/regions)))
	}
	err = cluster.Poll(ctx, "the split", func() error {
		return r.call(ctx, string(keys[0]), func(ctx context.Context, c tikvpb.TikvClient, kc *kvrpcpb.Context) (reply, error) {
			return c.SplitRegion(ctx, &kvrpcpb.SplitRegionRequest{Context: kc, SplitKeys: keys, IsRawKv: true})
		})
	})
	if err == nil {
		err = awaitRegions(ctx, e.cluster, regions)
	}
	if err != nil {
		return nil, nil, err
	}
	var clients []*rawkv.Client
	closeClients = func() {
		for _, client := range clients {
			client.Close()
		}
	}
	for range 4 {
		// Not with `ctx`: a client stops working when its context ends.
		client, err := rawkv.NewClientWithOpts(context.WithoutCancel(ctx), strings.Split(e.cluster.PDAddrs(), ","))
		if err != nil {
			closeClients()
			return nil, nil, err
		}
		clients = append(clients, client)
	}
	return func(ctx context.Context, random *rand.Rand) error {
		client := clients[random.IntN(len(clients))]
		return client.Put(ctx, []byte(benchKey(random.IntN(e.keys))), randomValue(random.Uint64()))
	}, closeClients, nil
}

// spreadOverRegions commits single keys in one phase, to regions that start empty.
func spreadOverRegions(ctx context.Context, e *env) (Values, error) {
	regions := 10_000
	if e.quick {
		regions = 200
	}
	if err := e.startWith(ctx, 1, 3, "", withoutMerges); err != nil {
		return nil, err
	}
	client, err := txnkv.NewClient(strings.Split(e.cluster.PDAddrs(), ","))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	t := &txnTables{client, tableRows}
	if err := t.split(ctx, e.cluster, regions); err != nil {
		return nil, err
	}
	e.settle()
	v, err := loadedWithPD(ctx, e, 64, func(ctx context.Context, random *rand.Rand) error {
		return retryConflicts(func() error { return t.putInOnePhase(ctx, random) })
	})
	if err == nil {
		v["regions"] = float64(regions)
	}
	return v, err
}

// split cuts the first table into equal regions and loads them into the client's cache.
func (t *txnTables) split(ctx context.Context, c *cluster.Cluster, regions int) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	const step = 500
	for first := 1; first < regions; first += step {
		var keys [][]byte
		for i := first; i < min(first+step, regions); i++ {
			keys = append(keys, rowKey(0, i*t.rows/regions))
		}
		if _, err := t.client.SplitRegions(ctx, keys, false, nil); err != nil {
			return err
		}
	}
	if err := awaitRegions(ctx, c, regions); err != nil {
		return err
	}
	_, err := t.client.GetRegionCache().LoadRegionsInKeyRange(tikv.NewBackofferWithVars(ctx, 20_000, nil), rowKey(0, 0), rowKey(1, 0))
	return err
}

// beyondCache reads or overwrites 600 MB of values through a cache of 64 MB.
func beyondCache(ctx context.Context, e *env, put bool) (Values, error) {
	rows := 6 * e.keys
	if e.cluster == nil {
		if err := e.fillBeyondCache(ctx, rows); err != nil {
			e.stop()
			return nil, err
		}
	}
	client, err := rawkv.NewClientWithOpts(ctx, strings.Split(e.cluster.PDAddrs(), ","))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	v, err := loadedWithPD(ctx, e, 64, rawPoint(client, rows, put))
	if err == nil {
		v["data_mb"] = float64(rows) * valueBytes / 1e6
	}
	return v, err
}

func (e *env) fillBeyondCache(ctx context.Context, rows int) error {
	err := e.startWith(ctx, 1, 1, "", func(o *cluster.Options) {
		o.StoreConfig = cluster.NoLoadSplit + fmt.Sprintf("storage.block-cache.capacity = \"%dKiB\"\n", rows*(64<<10)/600_000)
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	r, err := newRouter(ctx, e.cluster.PDAddrs())
	if err != nil {
		return err
	}
	defer r.close()
	if err := r.fill(ctx, rows, func(n int) []byte { return randomValue(uint64(n)) }); err != nil {
		return err
	}
	// A split check scans the region, which is the price of the loading.
	time.Sleep(e.pause(11*time.Second, 0))
	e.settle()
	return nil
}
