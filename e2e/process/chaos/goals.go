package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"e2e/process/cluster"
	"e2e/process/strict"
)

// The goals of the project for each fault, one scenario each.

func (r *run) storeLeaderKilled(rounds int) error {
	var gaps []time.Duration
	err := r.each(rounds, "store leader killed", func() error {
		store, err := r.busiest()
		if err != nil {
			return err
		}
		begin := r.record.now()
		store.Kill()
		time.Sleep(4 * time.Second)
		if _, err := r.awaitWrites(begin, time.Minute); err != nil {
			return err
		}
		for _, gap := range r.record.gapsSince(begin) {
			if gap > 300*time.Millisecond { // The others did not lose their leader.
				gaps = append(gaps, gap)
			}
		}
		return store.Start()
	})
	r.figure("store leader killed: write gap per region", gaps, 3*time.Second, 2*time.Second)
	return err
}

// timestampGap does something and tells how long PD then gave no timestamp.
func (r *run) timestampGap(do func() error) (time.Duration, error) {
	begin := r.record.now()
	if err := do(); err != nil {
		return 0, err
	}
	time.Sleep(time.Second)
	if !r.record.stampedSince(r.record.now(), time.Minute) {
		return 0, errors.New("no timestamps for a minute")
	}
	_, gap := r.record.longest(begin, r.record.now())
	return gap, nil
}

func (r *run) pdLeaderKilled(rounds int) error {
	var gaps []time.Duration
	err := r.each(rounds, "PD leader killed", func() error {
		pd := r.leadingPD()
		if pd == nil {
			return errors.New("no PD leader")
		}
		gap, err := r.timestampGap(func() error { pd.Kill(); return nil })
		gaps = append(gaps, gap)
		return errors.Join(err, pd.Start())
	})
	r.figure("PD leader killed: no timestamps for", gaps, 3500*time.Millisecond, 0)
	return err
}

func (r *run) pdLeaderResigns(rounds int) error {
	var gaps []time.Duration
	err := r.each(rounds, "PD leader resigns", func() error {
		gap, err := r.timestampGap(r.resign)
		gaps = append(gaps, gap)
		return err
	})
	r.figure("PD leader resigns: no timestamps for", gaps, 300*time.Millisecond, 0)
	return err
}

// planned runs rounds of something that nobody should notice, under the load of an unmodified client
// too, whose requests wait for a second at most.
func (r *run) planned(rounds int, name string, do func() error) error {
	var prefixes []string
	for group := range groups {
		prefixes = append(prefixes, groupKey(group)+"strict/")
	}
	load, err := strict.Start(r.cluster.PDAddrs(), prefixes, 5*time.Millisecond, strict.Deadline)
	if err != nil {
		return err
	}
	defer load.Stop()
	var gaps []time.Duration
	err = r.each(rounds, name, func() error {
		begin := r.record.now()
		if err := do(); err != nil {
			return err
		}
		time.Sleep(500 * time.Millisecond)
		found, err := r.awaitWrites(begin, time.Minute)
		gaps = append(gaps, found...)
		return err
	})
	failures, served := load.Stop()
	r.figure(name+": write gap per region", gaps, 150*time.Millisecond, 0)
	for _, failure := range failures {
		r.record.violate("%s: a request with a deadline of 1 s failed: %s", name, failure)
	}
	fmt.Printf("  %d requests with a deadline of 1 s, %d failed\n", served, len(failures))
	return err
}

func (r *run) storesStop(rounds int) error {
	return r.planned(rounds, "SIGTERM", func() error {
		store, err := r.busiest()
		if err != nil {
			return err
		}
		if err := store.Stop(30 * time.Second); err != nil {
			return err
		}
		return store.Start()
	})
}

func (r *run) leadersMove(rounds int) error {
	return r.planned(rounds, "planned transfer", func() error {
		ctx, cancel := minute()
		defer cancel()
		key := groupKey(r.random.Intn(groups))
		stores, err := r.cluster.StoreStates()
		if err != nil {
			return err
		}
		region, err := r.cluster.RegionAt(key)
		if err != nil {
			return err
		}
		to := r.cluster.Stores[r.random.Intn(len(r.cluster.Stores))]
		for stores[to.Addrs[0]].ID == region.Leader.StoreID {
			to = r.cluster.Stores[r.random.Intn(len(r.cluster.Stores))]
		}
		return r.cluster.TransferLeader(ctx, key, to)
	})
}

// storeCutOff measures the others' throughput without it; -hold says for how long.  Each group has to keep
// its own: one that is dead would hardly show in the sum.
func (r *run) storeCutOff(rounds int) error {
	const least = 0.6
	var gaps []time.Duration
	err := r.each(rounds, "store cut off", func() error {
		time.Sleep(15 * time.Second)
		before := r.record.rates(r.record.now()-15*time.Second, r.record.now())
		store, err := r.busiest()
		if err != nil {
			return err
		}
		begin := r.record.now()
		r.isolate(store, r.everybody(), true, true)
		time.Sleep(r.hold)
		after := r.record.rates(begin+5*time.Second, r.record.now())
		found, err := r.heal(begin)
		gaps = append(gaps, found...)
		var shares [groups]float64
		for group := range groups {
			shares[group] = after[group] / max(before[group], 1)
		}
		kept := slices.Min(shares[:])
		worst := slices.Index(shares[:], kept)
		all := sum(after) / sum(before)
		fmt.Printf("  %s cut off: %.0f operations a second before, %.0f %% of them from 5 s after the cut on; of group %d %.0f %%\n",
			store.Name, sum(before), 100*all, worst, 100*kept)
		if kept < least {
			r.results = append(r.results, result{Name: fmt.Sprintf("throughput without it: %.0f %% of group %d", 100*kept, worst),
				Rounds: 1, Mark: ">= 60 %", Missed: true})
		}
		return err
	})
	r.figure("store cut off: longest stall", gaps, 5*time.Second, 0)
	return err
}

// heal ends all cuts and returns the longest gap of each group since begin, until the cluster is whole: who
// returns may hold the others up.
func (r *run) heal(begin time.Duration) ([]time.Duration, error) {
	r.network.Heal()
	_, served := r.awaitWrites(r.record.now(), time.Minute)
	whole := r.awaitHealth(r.patience)
	return r.record.gapsSince(begin), errors.Join(served, whole)
}

func sum(rates [groups]float64) (all float64) {
	for _, rate := range rates {
		all += rate
	}
	return all
}

// ringCut: whoever leads is heard by a majority, through which the others must stay quiet.
func (r *run) ringCut(rounds int) error { return r.partCut("ring", rounds, r.ring) }

// halfDeaf: servers that lead can only speak, or only hear.
func (r *run) halfDeaf(rounds int) error {
	return r.partCut("one-way cuts", rounds, func() {
		store, pd := r.leaders()
		out := r.random.Intn(2) == 0
		for _, p := range []*cluster.Process{store, pd} {
			if p != nil {
				r.isolate(p, r.servers(), out, !out)
				out = r.random.Intn(2) == 0
			}
		}
	})
}

// partCut measures how long a cut that leaves majorities is felt.
func (r *run) partCut(name string, rounds int, cut func()) error {
	var gaps, stamps []time.Duration
	err := r.each(rounds, name, func() error {
		begin := r.record.now()
		cut()
		time.Sleep(10 * time.Second)
		_, served := r.awaitWrites(begin, time.Minute)
		found, whole := r.heal(begin)
		gaps = append(gaps, found...)
		_, stamp := r.record.longest(begin, r.record.now())
		stamps = append(stamps, stamp)
		return errors.Join(served, whole)
	})
	r.figure(name+": longest stall", gaps, 5*time.Second, 0)
	r.figure(name+": no timestamps for", stamps, 5*time.Second, 0)
	return err
}

func (r *run) diskHangs(rounds int) error {
	var gaps, left []time.Duration
	err := r.each(rounds, "disk hangs", func() error {
		store, err := r.busiest()
		if err != nil {
			return err
		}
		begin := r.record.now()
		if _, err := store.Fault("hang sync,write */data/*"); err != nil {
			return err
		}
		gone, err := r.awaitLeaderless(store, 30*time.Second)
		if err != nil {
			return err
		}
		left = append(left, gone)
		found, err := r.awaitWrites(begin, time.Minute)
		gaps = append(gaps, found...)
		if !store.Running() {
			return errors.Join(err, store.Start())
		}
		_, clear := store.Fault("clear")
		return errors.Join(err, clear)
	})
	r.figure("disk hangs: PD counts leaders there for", left, 5*time.Second, 0)
	r.figure("disk hangs: write gap per region", gaps, 5*time.Second, 0)
	return err
}

// awaitLeaderless waits until no region of the groups is led by the store, as PD knows it.
func (r *run) awaitLeaderless(store *cluster.Process, limit time.Duration) (time.Duration, error) {
	begin := time.Now()
	states, err := r.cluster.StoreStates()
	if err != nil {
		return 0, err
	}
	id := states[store.Addrs[0]].ID
	for time.Since(begin) < limit {
		led := 0
		for group := range groups {
			if region, err := r.cluster.RegionAt(groupKey(group)); err != nil || region.Leader.StoreID == id {
				led++
			}
		}
		if led == 0 {
			return time.Since(begin), nil
		}
		time.Sleep(50 * time.Millisecond)
	}
	return 0, fmt.Errorf("%s still leads %s after its disk hung", store.Name, limit)
}

func (r *run) fsyncFails(rounds int) error {
	var gaps, ends []time.Duration
	err := r.each(rounds, "fsync fails", func() error {
		store, err := r.busiest()
		if err != nil {
			return err
		}
		begin := r.record.now()
		if _, err := store.Fault("fail sync */data/* EIO times=1"); err != nil {
			return err
		}
		if !store.Wait(10 * time.Second) {
			return fmt.Errorf("%s runs on after a failed fsync", store.Name)
		}
		ends = append(ends, r.record.now()-begin)
		if text := store.Tail(); !strings.Contains(text, "Input/output error") {
			return fmt.Errorf("%s says nothing of its disk: %s", store.Name, text)
		}
		found, err := r.awaitWrites(begin, time.Minute)
		gaps = append(gaps, found...)
		return errors.Join(err, store.Start())
	})
	r.figure("fsync fails: the store ends within", ends, 5*time.Second, 0)
	r.figure("fsync fails: write gap per region", gaps, 3*time.Second, 0)
	return err
}

// disksFull fills the disks of all stores: reads go on, writes are refused as DiskFull.
func (r *run) disksFull(rounds int) error {
	var back []time.Duration
	err := r.each(rounds, "disks full", func() error {
		key := []byte(groupKey(r.random.Intn(groups)) + "full")
		write := func(limit time.Duration) error {
			ctx, cancel := context.WithTimeout(context.Background(), limit)
			defer cancel()
			return r.load.client.Put(ctx, key, encode(1))
		}
		if err := write(operationTimeout); err != nil {
			return err
		}
		for _, store := range r.cluster.Stores {
			if _, err := store.Fault("space 1000000"); err != nil {
				return err
			}
		}
		var refused error
		isFull := func() bool { return refused != nil && strings.Contains(refused.Error(), "DiskFull") }
		for end := time.Now().Add(10 * time.Second); !isFull() && time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			refused = write(time.Second) // One may be under way, and wait for room, when stores notice.
		}
		if !isFull() {
			return fmt.Errorf("a write to a full disk: %v", refused)
		}
		for range 100 {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			_, err := r.load.client.Get(ctx, key, false)
			cancel()
			if err != nil {
				return fmt.Errorf("a read while disks are full: %w", err)
			}
			time.Sleep(20 * time.Millisecond)
		}
		begin := r.record.now()
		for _, store := range r.cluster.Stores {
			if _, err := store.Fault("space -1"); err != nil {
				return err
			}
		}
		if !r.record.servedSince(begin, time.Minute) {
			return errors.New("no writes a minute after there was room")
		}
		back = append(back, r.record.now()-begin)
		return nil
	})
	r.figure("disks full: normal after room within", back, 10*time.Second, 0)
	return err
}

func (r *run) everythingKilled(rounds int) error {
	var back []time.Duration
	err := r.each(rounds, "everything killed", func() error {
		begin := r.record.now()
		if err := r.killAll(); err != nil {
			return err
		}
		if !r.record.servedSince(begin, time.Minute) {
			return errors.New("no writes a minute after everything was killed")
		}
		back = append(back, r.record.now()-begin)
		return nil
	})
	r.figure("everything killed: serving within", back, 15*time.Second, 0)
	return err
}

// clocksStep moves one clock after another forth and back; what the load and the clocks see must not
// care, and nobody may stop serving.
func (r *run) clocksStep(rounds int) error {
	var gaps, stamps []time.Duration
	err := r.each(rounds, "clock steps", func() error {
		all := r.all()
		p := all[r.random.Intn(len(all))]
		begin := r.record.now()
		for _, seconds := range []int{3600, -3600, 5, -5, 0} {
			if _, err := p.Fault("clock %d", seconds); err != nil {
				return err
			}
			time.Sleep(2 * time.Second)
		}
		found, err := r.awaitWrites(begin, time.Minute)
		gaps = append(gaps, found...)
		_, stamp := r.record.longest(begin, r.record.now())
		stamps = append(stamps, stamp)
		return err
	})
	r.figure("clock steps: write gap per region", gaps, time.Second, 0)
	r.figure("clock steps: no timestamps for", stamps, time.Second, 0)
	return err
}
