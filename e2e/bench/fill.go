package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"e2e/process/cluster"

	"github.com/tikv/client-go/v2/rawkv"
)

const (
	fillRegions    = 48
	fillStoreLimit = 6000 // Peers a minute: more than the byte rate allows, so that it is what binds.
	fillRequests   = 500  // Gets a second, and as many puts.

	snapshotBytes = "tikv_snapshot_size_sum"
)

// fillLine adds a fourth store to three, and lets PD's balancing fill it under a steady load.
func fillLine(mibPerSecond int) line {
	return line{fmt.Sprintf("fill/%d", mibPerSecond), func(ctx context.Context, e *env) (Values, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
		defer cancel()
		defer func(keys int) { e.keys = keys }(e.keys)
		e.keys *= 8
		if err := e.prepareFill(ctx, mibPerSecond); err != nil {
			return nil, err
		}
		return e.measureFill(ctx, float64(mibPerSecond))
	}}
}

// prepareFill leaves three stores with data and an empty one, to which PD may not move regions yet.
func (e *env) prepareFill(ctx context.Context, mibPerSecond int) error {
	config := fmt.Sprintf("server.snap-io-max-bytes-per-sec = '%dMiB'\n", mibPerSecond) +
		"raftstore.pd-heartbeat-tick-interval = '2s'\nraftstore.split-region-check-tick-interval = '2s'\n"
	err := e.startWith(ctx, 1, 3, config, withoutMerges, func(o *cluster.Options) {
		o.PDConfig += "schedule.region-schedule-limit = 0\nschedule.hot-region-schedule-limit = 0\nschedule.tolerant-size-ratio = 1.0\n"
	})
	if err != nil {
		return err
	}
	if err := e.loadForMoves(ctx, fillRegions); err != nil {
		return err
	}
	if err := e.addStores(ctx, 1); err != nil {
		return err
	}
	e.settle()
	syscall.Sync()
	return e.cluster.Admin("POST", "/pd/api/v1/stores/limit", fmt.Sprintf(`{"rate": %d}`, fillStoreLimit), nil)
}

// loadForMoves writes every key to so many regions, and leaves no background work due.
func (e *env) loadForMoves(ctx context.Context, regions int) error {
	put, closeClients, err := spreadRawPuts(ctx, e, regions)
	if err != nil {
		return err
	}
	defer closeClients()
	r, err := newRouter(ctx, e.cluster.PDAddrs())
	if err != nil {
		return err
	}
	defer r.close()
	if err := r.fill(ctx, e.keys, func(n int) []byte { return randomValue(uint64(n)) }); err != nil {
		return err
	}
	if err := e.shedRaftLogs(ctx, put); err != nil {
		return err
	}
	// Or the compactions that loading has left due would fall into one of the two periods.
	for _, store := range e.cluster.Stores {
		if err := store.Compact(ctx, "default"); err != nil {
			return err
		}
	}
	return nil
}

// shedRaftLogs writes until the stores have deleted the Raft log of the loading. They do so when they
// begin a new segment, which delays the next writes.
func (e *env) shedRaftLogs(ctx context.Context, put operation) error {
	const fewFiles = 9
	ctx, cancel := context.WithTimeout(ctx, 40*time.Second)
	defer cancel()
	return cluster.Poll(ctx, "short Raft logs", func() error {
		for _, store := range e.cluster.Stores {
			if files, err := filepath.Glob(filepath.Join(store.DataDir(), "raft-engine", "*.raftlog")); err != nil || len(files) > fewFiles {
				_, loadErr := closedLoop(ctx, 16, 1, put)
				return errors.Join(fmt.Errorf("%s has %d files", store.Name, len(files)), err, loadErr)
			}
		}
		return nil
	})
}

func (e *env) measureFill(ctx context.Context, limit float64) (Values, error) {
	client, err := rawkv.NewClientWithOpts(ctx, strings.Split(e.cluster.PDAddrs(), ","))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	loadCtx, stop := context.WithCancel(ctx)
	gets, puts := e.startGetsAndPuts(loadCtx, client)
	before := e.calmPeriod()
	during, bytes, err := e.awaitFill(ctx)
	stop()
	if err := errors.Join(err, gets.wait(), puts.wait()); err != nil {
		return nil, err
	}

	seconds := during.end.Sub(during.begin).Seconds()
	rate := bytes / (1 << 20) / seconds
	v := Values{"seconds": seconds, "data_mb": bytes / 1e6, "fill_mib_per_second": rate,
		"off_the_rate_percent": math.Abs(rate/limit-1) * 100}
	flushed, err := e.cluster.Metric(e.cluster.Stores[3], `tikv_engine_flow_bytes{db="kv",type="flush_write_bytes"}`)
	if err != nil {
		return nil, err
	}
	v["flushed_bytes"] = flushed
	e.compareP99(v, "get", gets, before, during)
	e.compareP99(v, "put", puts, before, during)
	e.notes = append(e.notes, fmt.Sprintf("limits: %.0f MiB/s, %d peers a minute", limit, fillStoreLimit))
	return v, nil
}

func (e *env) startGetsAndPuts(ctx context.Context, client *rawkv.Client) (gets, puts *steadyLoad) {
	gets = startSteadyLoad(ctx, func(ctx context.Context, random *rand.Rand) error {
		value, err := client.Get(ctx, []byte(benchKey(random.IntN(e.keys))))
		if err == nil && len(value) != valueBytes {
			err = errors.New("a value is missing")
		}
		return err
	})
	puts = startSteadyLoad(ctx, func(ctx context.Context, random *rand.Rand) error {
		return client.Put(ctx, []byte(benchKey(random.IntN(e.keys))), randomValue(random.Uint64()))
	})
	return gets, puts
}

// calmPeriod lets a load warm up and then run undisturbed.
func (e *env) calmPeriod() period {
	time.Sleep(e.pause(5*time.Second, 0))
	calm := period{begin: time.Now()}
	time.Sleep(time.Duration(e.seconds * float64(time.Second)))
	calm.end = time.Now()
	return calm
}

func (e *env) compareP99(v Values, name string, load *steadyLoad, before, during period) {
	calm, busy := load.usualP99(before), load.p99(during)
	v[name+"_p99_before_us"], v[name+"_p99_us"], v[name+"_p99_times"] = calm, busy, busy/calm
	e.notes = append(e.notes, fmt.Sprintf("p99 of %ss: %.0f us before, %.0f us during", name, calm, busy))
}

type period struct{ begin, end time.Time }

// awaitFill lets PD move regions until the new store has half of them. Closer to the balance, PD moves
// one region at a time, and the rate no longer binds. The period runs from the start of the first
// snapshot to the installation of the last.
func (e *env) awaitFill(ctx context.Context) (during period, bytes float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	c, store := e.cluster, e.cluster.Stores[3]
	installed := 0
	moveUntil := func(limit int, done func() bool) error {
		if err := c.Admin("POST", "/pd/api/v1/config", fmt.Sprintf(`{"region-schedule-limit": %d}`, limit), nil); err != nil {
			return err
		}
		return cluster.Poll(ctx, "the new store's regions", func() error {
			finished := done()
			// Asking for metrics this often would be a load of its own.
			log := store.Read("tikv.log")
			if during.begin.IsZero() || !strings.Contains(log, "receiving a snapshot") {
				during.begin = time.Now()
			}
			if n := strings.Count(log, "installed a snapshot"); n > installed {
				installed, during.end = n, time.Now()
			}
			if !finished {
				return fmt.Errorf("%d snapshots are installed", installed)
			}
			return nil
		})
	}
	noMoves := func() bool {
		var operators any
		err := c.Admin("GET", "/pd/api/v1/operators", "", &operators)
		return err == nil && !strings.Contains(fmt.Sprint(operators), "balance-region")
	}
	if err := errors.Join(moveUntil(2048, func() bool { return installed >= fillRegions/2 }), moveUntil(0, noMoves)); err != nil {
		return during, 0, err
	}
	bytes, err = c.Metric(store, snapshotBytes)
	return during, bytes, err
}

// steadyLoad starts requests on a schedule, without waiting for earlier ones, so that a stall counts
// for every request that falls into it.
type steadyLoad struct {
	running  sync.WaitGroup
	mu       sync.Mutex
	requests []period
	err      error
}

func startSteadyLoad(ctx context.Context, one operation) *steadyLoad {
	l := &steadyLoad{}
	request := func() {
		begin := time.Now()
		err := one(context.WithoutCancel(ctx), rand.New(rand.NewPCG(rand.Uint64(), 1)))
		end := time.Now()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.requests = append(l.requests, period{begin, end})
		if err != nil {
			l.err = err
		}
	}
	l.running.Go(func() {
		for next := time.Now(); ctx.Err() == nil; time.Sleep(time.Until(next)) {
			l.running.Go(request)
			next = next.Add(time.Duration(rand.ExpFloat64() * float64(time.Second) / fillRequests))
		}
	})
	return l
}

// wait returns once the load's context has ended and its requests are answered.
func (l *steadyLoad) wait() error {
	l.running.Wait()
	return l.err
}

// usualP99 is the median over the period's seconds. One stall does not raise it.
func (l *steadyLoad) usualP99(p period) float64 {
	var each []float64
	for end := p.begin.Add(time.Second); len(each) == 0 || !end.After(p.end); end = end.Add(time.Second) {
		each = append(each, l.p99(period{end.Add(-time.Second), end}))
	}
	slices.Sort(each)
	return quantile(each, .5)
}

// p99 is in microseconds, of the requests that began in the period.
func (l *steadyLoad) p99(p period) float64 {
	micros := []float64{0}
	for _, r := range l.requests {
		if r.begin.After(p.begin) && r.begin.Before(p.end) {
			micros = append(micros, float64(r.end.Sub(r.begin).Microseconds()))
		}
	}
	slices.Sort(micros)
	return quantile(micros, .99)
}
