package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"e2e/process/cluster"

	"github.com/tikv/client-go/v2/rawkv"
)

const elasticRegions = 90

// growAndShrink goes from three stores to nine and then to four, under a steady load and with the default limits.
func growAndShrink(ctx context.Context, e *env) (Values, error) {
	ctx, cancel := context.WithTimeout(ctx, 28*time.Minute)
	defer cancel()
	defer func(keys int) { e.keys = keys }(e.keys)
	e.keys = e.rows * 3 / 4
	if err := e.startWith(ctx, 1, 3, "raftstore.capacity = '50GB'\n", withoutMerges); err != nil {
		return nil, err
	}
	if err := e.loadForMoves(ctx, elasticRegions); err != nil {
		return nil, err
	}
	e.settle()
	syscall.Sync()
	client, err := rawkv.NewClientWithOpts(ctx, strings.Split(e.cluster.PDAddrs(), ","))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	loadCtx, stop := context.WithCancel(ctx)
	gets, puts := e.startGetsAndPuts(loadCtx, client)
	v := Values{"data_mb": float64(e.keys) * valueBytes / 1e6}
	before := e.calmPeriod()
	grown, err := e.measureMoves(ctx, v, "grow", 9, func() error { return e.addStores(ctx, 6) })
	between := period{grown.end.Add(time.Second), time.Now()}
	var shrunk period
	if err == nil {
		shrunk, err = e.measureMoves(ctx, v, "shrink", 4, func() error { return e.removeStores(5) })
	}
	stop()
	if err := errors.Join(err, gets.wait(), puts.wait()); err != nil {
		return nil, err
	}
	e.compareP99(v, "grow_get", gets, before, grown)
	e.compareP99(v, "grow_put", puts, before, grown)
	e.compareP99(v, "shrink_get", gets, between, shrunk)
	e.compareP99(v, "shrink_put", puts, between, shrunk)
	return v, nil
}

func (e *env) addStores(ctx context.Context, count int) error {
	for range count {
		if _, err := e.cluster.AddStore(len(e.cluster.Stores) + 1); err != nil {
			return err
		}
	}
	return errors.Join(e.cluster.WaitReady(ctx), e.pinServers())
}

func (e *env) removeStores(count int) error {
	for _, store := range e.cluster.Stores[:count] {
		id, err := e.cluster.StoreID(store)
		if err == nil {
			err = e.cluster.Admin("DELETE", fmt.Sprint("/pd/api/v1/store/", id), "", nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// measureMoves makes a change, and waits until so many stores have all replicas and none has moved for 20 s.  The
// least number of moves is what the stores have gained in the end.
func (e *env) measureMoves(ctx context.Context, v Values, name string, stores int, change func() error) (period, error) {
	first, err := replicasByStore(e.cluster)
	installed := installedSnapshots(e.cluster)
	during, last := period{time.Now(), time.Now()}, first
	err = errors.Join(err, change())
	for err == nil && (len(last) != stores || time.Since(during.end) < 20*time.Second) {
		time.Sleep(time.Second) // Asking more often would be a load of its own.
		before := fmt.Sprint(last)
		if last, err = replicasByStore(e.cluster); fmt.Sprint(last) != before {
			during.end = time.Now()
		}
		err = errors.Join(err, ctx.Err())
	}
	if err != nil {
		return during, err
	}
	moves, least := installedSnapshots(e.cluster)-installed, 0
	var held []int
	for store, count := range last {
		least += max(0, count-first[store])
		held = append(held, count)
	}
	v[name+"_seconds"], v[name+"_times_the_least_moves"] = during.end.Sub(during.begin).Seconds(), float64(moves)/float64(least)
	e.notes = append(e.notes, fmt.Sprintf("%s: %d moves for a least of %d in %.0f s, to between %d and %d replicas a store",
		name, moves, least, v[name+"_seconds"], slices.Min(held), slices.Max(held)))
	return during, nil
}

func replicasByStore(c *cluster.Cluster) (map[uint64]int, error) {
	regions, err := c.Regions()
	held := map[uint64]int{}
	for _, region := range regions {
		for _, peer := range region.Peers {
			held[peer.StoreID]++
		}
	}
	return held, err
}

func installedSnapshots(c *cluster.Cluster) (count int) {
	for _, store := range c.Stores {
		count += strings.Count(store.Read("tikv.log"), "installed a snapshot")
	}
	return count
}
