package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"e2e/process/cluster"

	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/txnkv"
)

var idleRegionCount = flag.Int("regions", 100_000, "of the lines idle/regions and feed/idle-regions; each store has a replica of all")

const (
	idleStores = 3
	// idleSample is the number of regions whose writes are timed.
	idleSample = 100
	// The bounds of --regions: enough for the sample, and no more than idleName can tell apart.
	minIdleRegions, maxIdleRegions = 1_000, 3_000_000
)

// idleCluster is three stores with many empty regions, of which each store leads a third.
type idleCluster struct {
	*cluster.Cluster
	e       *env
	splits  *txnkv.Client
	client  *rawkv.Client
	regions int
	baseRSS map[*cluster.Process]float64 // with three regions
	values  Values
}

// idleRegions measures what regions cost that nobody uses, and how soon they serve when somebody does.
func idleRegions(ctx context.Context, e *env) (Values, error) {
	return withIdleCluster(ctx, e, func(ctx context.Context, c *idleCluster) error {
		for _, step := range []func(context.Context) error{
			c.spreadLeaders,
			c.timeSplits,
			func(ctx context.Context) error { return c.watch(ctx, "") },
			c.timeSleepingWrites,
			c.timeFailover,
			func(ctx context.Context) error { return c.watch(ctx, "down_") },
			c.timeRestart,
			c.timeLockResolution,
		} {
			if err := step(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// withIdleCluster starts the stores, with one region, and returns the figures that measure has noted.
func withIdleCluster(ctx context.Context, e *env, measure func(context.Context, *idleCluster) error) (Values, error) {
	regions := *idleRegionCount
	if regions < minIdleRegions || regions > maxIdleRegions {
		return nil, fmt.Errorf("--regions %d: from %d to %d", regions, minIdleRegions, maxIdleRegions)
	}
	if e.quick {
		regions = minIdleRegions
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute+time.Duration(regions)*10*time.Millisecond)
	defer cancel()
	defer e.stop()
	noWait := func(o *cluster.Options) { o.PDConfig = "gc.client-wait-time = '100ms'\n" }
	if err := e.startWith(ctx, 1, idleStores, "", noWait); err != nil {
		return nil, err
	}
	c := &idleCluster{Cluster: e.cluster, e: e, regions: regions, baseRSS: map[*cluster.Process]float64{}, values: Values{}}
	var err error
	pds := strings.Split(c.PDAddrs(), ",")
	if c.splits, err = txnkv.NewClient(pds); err != nil {
		return nil, err
	}
	defer c.splits.Close()
	if c.client, err = rawkv.NewClientWithOpts(ctx, pds); err != nil {
		return nil, err
	}
	defer c.client.Close()

	c.note("regions", float64(regions))
	return c.values, measure(ctx, c)
}

// note prints a figure at once, because the whole line takes minutes.
func (c *idleCluster) note(name string, value float64) {
	c.values[name] = value
	fmt.Printf("%-24s   %s %.6g\n", c.e.line, name, value)
}

// idleName is the split key of region n. Its first digit is the store that leads the region. It is
// shorter than a group of the key encoding, so that idleKey lies in the region without being encoded.
func idleName(n int) string { return fmt.Sprintf("%d%06d", n%idleStores, n/idleStores) }

func idleKey(n int) string { return idleName(n) + "k" }

func (c *idleCluster) put(ctx context.Context, region int) error {
	return c.client.Put(ctx, []byte(idleKey(region)), []byte("value"))
}

// spreadLeaders gives each store one region to split, so that PD has no leaders to balance afterwards.
func (c *idleCluster) spreadLeaders(ctx context.Context) error {
	if err := c.split(ctx, 1, idleStores); err != nil {
		return err
	}
	for n, store := range c.Stores {
		if err := c.TransferLeader(ctx, idleKey(n), store); err != nil {
			return err
		}
		if err := c.put(ctx, n); err != nil {
			return err
		}
	}
	for _, p := range slices.Concat(c.Stores, c.PDs) {
		c.baseRSS[p] = usageOf([]*cluster.Process{p}).rssBytes
	}
	return nil
}

// split makes regions [from, to), and returns when PD knows the leaders of all.
func (c *idleCluster) split(ctx context.Context, from, to int) error {
	const batch = 512 * idleStores
	for first := from; first < to; first += batch {
		var keys [][]byte
		for n := first; n < min(first+batch, to); n++ {
			keys = append(keys, []byte(idleName(n)))
		}
		if _, err := c.splits.SplitRegions(ctx, keys, false, nil); err != nil {
			return fmt.Errorf("splitting after %d regions: %w", first, err)
		}
	}
	return c.awaitLeaders(ctx, to)
}

// awaitLeaders waits until PD counts that many leaders on the stores that run.
func (c *idleCluster) awaitLeaders(ctx context.Context, regions int) error {
	return cluster.Poll(ctx, fmt.Sprint(regions, " leaders"), func() error {
		states, err := c.StoreStates()
		leaders := 0
		for _, store := range c.running() {
			leaders += states[store.Addrs[0]].Leaders
		}
		if err == nil && leaders < regions {
			err = fmt.Errorf("PD knows %d", leaders)
		}
		return err
	})
}

func (c *idleCluster) running() []*cluster.Process {
	return slices.DeleteFunc(slices.Clone(c.Stores), func(p *cluster.Process) bool { return !p.Running() })
}

func (c *idleCluster) timeSplits(ctx context.Context) error {
	begin := time.Now()
	if err := c.split(ctx, idleStores, c.regions/10); err != nil {
		return err
	}
	tenth := time.Since(begin).Seconds()
	c.note("split_tenth_seconds", tenth)
	if err := c.split(ctx, c.regions/10, c.regions); err != nil {
		return err
	}
	all := time.Since(begin).Seconds()
	c.note("split_seconds", all)
	c.note("split_times_the_tenth", all/tenth)
	return nil
}

// settle gives the regions time to fall asleep. Those that do not are measured awake.
func (c *idleCluster) settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.e.pause(20*time.Second, 5*time.Second)+time.Duration(c.regions)*time.Millisecond/2)
	defer cancel()
	if err := c.WaitAsleep(ctx, c.regions); err != nil {
		fmt.Printf("%-24s   (%v)\n", c.e.line, err)
	}
}

// watch notes the CPU and memory of PD and of the store that needs the most.
func (c *idleCluster) watch(ctx context.Context, prefix string) error {
	c.settle(ctx)
	before, begin := map[*cluster.Process]usage{}, time.Now()
	for p := range c.baseRSS {
		before[p] = usageOf([]*cluster.Process{p})
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(c.e.pause(30*time.Second, 2*time.Second)):
	}
	took := time.Since(begin).Seconds()
	worst := func(kind string, processes []*cluster.Process) {
		var cpu, grown float64
		for _, p := range processes {
			spent := usageOf([]*cluster.Process{p}).minus(before[p])
			cpu, grown = max(cpu, spent.cpuMicros), max(grown, spent.rssBytes-c.baseRSS[p])
		}
		c.note(prefix+kind+"_cpu_percent", cpu/1e4/took)
		c.note(prefix+kind+"_bytes_per_region", grown/float64(c.regions))
	}
	worst("store", c.running())
	worst("pd", c.PDs)
	return nil
}

// sample returns regions from all over the key space that the first store leads, with their routes cached.
func (c *idleCluster) sample(ctx context.Context) ([]int, error) {
	store, err := c.StoreID(c.Stores[0])
	if err != nil {
		return nil, err
	}
	var regions []int
	for i := range idleSample {
		n := i * (c.regions / idleStores) / idleSample * idleStores
		region, err := c.RegionAt(idleKey(n))
		if err != nil {
			return nil, err
		}
		if region.Leader.StoreID != store {
			continue
		}
		if err := c.put(ctx, n); err != nil {
			return nil, err
		}
		regions = append(regions, n)
	}
	if len(regions) == 0 {
		return nil, fmt.Errorf("%s has lost the leaders of all sampled regions", c.Stores[0].Name)
	}
	c.settle(ctx)
	return regions, nil
}

// timeSleepingWrites writes to each sampled region twice: the first write wakes it.
func (c *idleCluster) timeSleepingWrites(ctx context.Context) error {
	regions, err := c.sample(ctx)
	if err != nil {
		return err
	}
	var micros [2][]float64
	for _, region := range regions {
		for i := range micros {
			time.Sleep(20 * time.Millisecond) // The slower follower finishes the last write.
			begin := time.Now()
			if err := c.put(ctx, region); err != nil {
				return err
			}
			micros[i] = append(micros[i], float64(time.Since(begin).Microseconds()))
		}
	}
	for i, state := range []string{"asleep", "awake"} {
		slices.Sort(micros[i])
		c.note("put_"+state+"_p50_us", quantile(micros[i], .5))
	}
	return nil
}

// timeFailover kills the first store, and at once writes to sampled regions that it led.
func (c *idleCluster) timeFailover(ctx context.Context) error {
	regions, err := c.sample(ctx)
	if err != nil {
		return err
	}
	begin := time.Now()
	c.Stores[0].Kill()
	errs := make([]error, len(regions))
	var writers sync.WaitGroup
	for i, region := range regions {
		writers.Go(func() {
			errs[i] = cluster.Poll(ctx, "a write", func() error { return c.put(ctx, region) })
		})
	}
	writers.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	c.note("gap_seconds", time.Since(begin).Seconds())
	if err := c.awaitLeaders(ctx, c.regions); err != nil {
		return err
	}
	c.note("all_led_seconds", time.Since(begin).Seconds())
	return nil
}

// timeRestart starts the killed store. It serves when it has taken over a region that is in use, and a write to it.
func (c *idleCluster) timeRestart(ctx context.Context) error {
	store, region := c.Stores[0], c.regions/2
	begin := time.Now()
	if err := errors.Join(store.Start(), c.e.pinServers()); err != nil {
		return err
	}
	err := cluster.Poll(ctx, store.Name+" to be ready", func() error {
		return cluster.Call("GET", store.Addrs[1], "/ready", "", nil)
	})
	if err != nil {
		return err
	}
	c.note("restart_ready_seconds", time.Since(begin).Seconds())
	if err := c.put(ctx, region); err != nil {
		return err
	}
	if err := c.TransferLeader(ctx, idleKey(region), store); err != nil {
		return err
	}
	if err := c.put(ctx, region); err != nil {
		return err
	}
	c.note("restart_serves_seconds", time.Since(begin).Seconds())
	return nil
}

// timeLockResolution has PD advance the GC safe point, to a time as old as its wait for clients would make it.
func (c *idleCluster) timeLockResolution(ctx context.Context) error {
	c.settle(ctx)
	begin := time.Now()
	run := exec.CommandContext(ctx, c.e.bin("tikv-ctl"), "--pd", c.PDAddrs(), "gc", "run", "--to", "100s", "--force")
	if out, err := run.CombinedOutput(); err != nil {
		return fmt.Errorf("gc run: %w: %s", err, out)
	}
	c.note("gc_seconds", time.Since(begin).Seconds())
	var scans float64
	for _, store := range c.Stores {
		n, err := c.Metric(store, cluster.LockScans)
		if err != nil {
			return err
		}
		scans += n
	}
	c.note("gc_regions_scanned", scans)
	return nil
}
