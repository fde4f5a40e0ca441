package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"e2e/process/cluster"

	tikverr "github.com/tikv/client-go/v2/error"
)

const (
	listRegions = 4
	// A key set has two slots in each region, and a slot holds one key at a time.
	slotsPerSet = 2 * listRegions
	// The locks of a dead client block their keys for seconds, so clients die only outside the first set.
	keySets         = 3
	firstSetWorkers = 4
	appendsPerKey   = 100 // Attempts, after which the slot gets a new key.
	finalReadKeys   = 100 // In one transaction.
)

func listRegionKey(region int) string { return fmt.Sprintf("lists/%d/", region) }

func listSlotKey(slot int) string {
	return fmt.Sprintf("%s%02d/", listRegionKey(slot%slotsPerSet/2), slot)
}

// listKey is a key that holds a list.
type listKey struct {
	number      int // In the history.
	name        []byte
	lastElement atomic.Uint64
}

// listLoad runs list-append transactions of unmodified clients and records their history.
type listLoad struct {
	pdAddrs string
	client  *mortalClient // Never dies.
	record  *recorder
	history *listHistory
	think   time.Duration
	clock   atomic.Int64 // Orders calls and completions.
	cancel  context.CancelFunc
	workers sync.WaitGroup

	mu    sync.Mutex // Guards the keys below.
	slots [keySets * slotsPerSet]*listKey
	all   []*listKey
}

func startListLoad(pdAddrs string, history *listHistory, record *recorder, seed int64, think time.Duration) (*listLoad, error) {
	client, err := newMortalClient(pdAddrs, record)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &listLoad{pdAddrs: pdAddrs, client: client, record: record, history: history, think: think, cancel: cancel}
	seeds := rand.New(rand.NewSource(seed))
	start := func(worker func(context.Context, *rand.Rand, int), set int) {
		random := rand.New(rand.NewSource(seeds.Int63()))
		l.workers.Go(func() { worker(ctx, random, set) })
	}
	for range firstSetWorkers {
		start(l.work, 0)
	}
	for set := 1; set < keySets; set++ {
		start(l.work, set)
		start(l.workAndDie, set)
	}
	return l, nil
}

func (l *listLoad) work(ctx context.Context, random *rand.Rand, set int) {
	for ; ctx.Err() == nil; rest(random, l.think) {
		l.transactAtRandom(l.client, random, set, false)
	}
}

// workAndDie starts one client after another.  Each runs a few transactions and dies in a commit.
func (l *listLoad) workAndDie(ctx context.Context, random *rand.Rand, set int) {
	for ; ctx.Err() == nil; rest(random, time.Second/2) {
		client, err := newMortalClient(l.pdAddrs, l.record)
		if err != nil {
			continue // There may be a fault.
		}
		for left := random.Intn(10); ctx.Err() == nil && !client.life.dead.Load(); left-- {
			l.transactAtRandom(client, random, set, left <= 0)
		}
		go client.Close() // Waits for seconds after a pipelined transaction.
	}
}

// currentKeys replaces the keys of a set that have had their appends, and returns the set.
func (l *listLoad) currentKeys(set int) []*listKey {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := l.slots[set*slotsPerSet:][:slotsPerSet]
	for i, key := range keys {
		if key == nil || key.lastElement.Load() >= appendsPerKey {
			keys[i] = &listKey{number: len(l.all), name: fmt.Appendf(nil, "%s%07d", listSlotKey(set*slotsPerSet+i), len(l.all))}
			l.all = append(l.all, keys[i])
		}
	}
	return slices.Clone(keys)
}

func (l *listLoad) transactAtRandom(client *mortalClient, random *rand.Rand, set int, dies bool) {
	t := &listTxn{client: client, mode: listModes[random.Intn(len(listModes))], random: random, keys: l.currentKeys(set), dies: dies}
	if t.mode.onePhase { // It needs all its keys in one region.
		t.keys = t.keys[2*random.Intn(listRegions):][:2]
	}
	err := l.transact(t, t.randomSteps)
	if err != nil && !isConflict(err) && !client.life.dead.Load() {
		l.record.met("list-append: " + numbers.ReplaceAllString(shorten(err), "N"))
	}
}

func isConflict(err error) bool {
	return tikverr.IsErrWriteConflict(err) || errors.Is(err, errTooManyConflicts) || errors.As(err, new(*tikverr.ErrDeadlock))
}

// transact runs a transaction and adds it to the history.
func (l *listLoad) transact(t *listTxn, steps func(context.Context) error) error {
	call := l.clock.Add(1)
	err := t.run(steps)
	if t.kv == nil { // It never began.
		return err
	}
	if line, err := t.line(t.kv.StartTS(), call, l.clock.Add(1)); err != nil {
		l.record.violate("list-append: %v", err)
	} else {
		l.history.add(t, line)
	}
	return err
}

// stop ends the clients, reads every key a last time and checks the history.  There are no faults any more.
func (l *listLoad) stop() {
	l.cancel()
	l.workers.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), lastChance)
	defer cancel()
	for keys := range slices.Chunk(l.all, finalReadKeys) {
		if err := cluster.Poll(ctx, "a last read of the lists", func() error {
			t := &listTxn{client: l.client, mode: snapshot, keys: keys}
			return l.transact(t, t.readAll)
		}); err != nil {
			l.record.violate("after all faults: %v", err)
			break
		}
	}
	go l.client.Close()
	for _, violation := range l.history.check(l.record.now()) {
		l.record.violate("list-append: %s", violation)
	}
	l.record.judged(false)
}
