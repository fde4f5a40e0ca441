package main

import (
	"context"
	"fmt"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"

	"e2e/process/history"
	"e2e/process/raw"
)

const (
	groups            = 8
	registersPerGroup = 3
	workersPerGroup   = 3
	attemptTimeout    = time.Second
	operationTimeout  = 10 * time.Second
	lastChance        = time.Minute // For what must be readable.
	maxCold           = 5000
	probeName         = "probe"
	innerKeys         = 1000
)

func groupKey(group int) string { return fmt.Sprintf("chaos/%02d/", group) }

// innerKey is one of the places where a group may be split: above its registers, among the keys of transactions.
func innerKey(group, n int) string { return fmt.Sprintf("%sx%03d", groupKey(group), n) }

// load runs clients against registers and judges what they saw.
type load struct {
	client    *raw.Client
	record    *recorder
	think     time.Duration
	registers [groups][registersPerGroup]*register
	next      atomic.Int64
	cancel    context.CancelFunc
	workers   sync.WaitGroup
	judging   sync.WaitGroup
	slots     chan struct{} // Bounds the windows that are being judged.
	over      atomic.Bool   // All faults are: what was acknowledged has to be there.

	mu   sync.Mutex
	cold []cold
}

func startLoad(client *raw.Client, record *recorder, seed int64, think time.Duration) *load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{client: client, record: record, think: think, cancel: cancel, slots: make(chan struct{}, 64)}
	for g := range groups {
		for r := range registersPerGroup {
			l.registers[g][r] = newRegister(l, g, r)
		}
	}
	for g := range groups {
		for w := range workersPerGroup {
			id := g*workersPerGroup + w
			worker := &worker{load: l, id: id, group: g, random: rand.New(rand.NewSource(seed + int64(id)))}
			l.workers.Add(1)
			go worker.run(ctx)
		}
		l.workers.Go(func() { probe(ctx, record, g, client.Put) })
	}
	l.workers.Add(1)
	go l.remember(ctx, rand.New(rand.NewSource(seed-1)))
	return l
}

// stop ends the clients and judges what is left; everything is read a last time.  There are no faults any
// more.
func (l *load) stop() {
	l.cancel()
	l.workers.Wait()
	l.judging.Wait() // These may have begun while there were.
	l.over.Store(true)
	for _, group := range l.registers {
		for _, r := range group {
			w := r.enter()
			r.mu.Lock()
			w.retired = true
			r.mu.Unlock()
			w.leave(false)
		}
	}
	l.judging.Wait()
	l.recallAll()
}

// recallAll reads every key of an ended history.  What cannot be read within a minute is lost.
func (l *load) recallAll() {
	end := time.Now().Add(lastChance)
	var all sync.WaitGroup
	var lost atomic.Int64
	readers := make(chan struct{}, 32)
	for _, c := range l.cold {
		all.Add(1)
		readers <- struct{}{}
		go func() {
			defer func() { <-readers; all.Done() }()
			if err := l.recall(c, max(time.Until(end), attemptTimeout)); err != nil && lost.Add(1) == 1 {
				l.record.violate("key %q, last written %s ago, cannot be read after all faults: %v", c.key,
					time.Since(c.written).Round(time.Second), err)
			}
		}()
	}
	all.Wait()
	if n := lost.Load(); n > 1 {
		l.record.violate("%d of %d keys cannot be read after all faults", n, len(l.cold))
	}
}

// probe writes to one key of the group all the time: its successes tell the longest gap.
func probe(ctx context.Context, record *recorder, group int, put func(ctx context.Context, key, value []byte) error) {
	key := []byte(groupKey(group) + probeName)
	for n := 0; ctx.Err() == nil; n++ {
		op, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := put(op, key, encode(n))
		cancel()
		if err == nil {
			record.served(group)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// remember reads keys of ended histories again and again: what was acknowledged stays.
func (l *load) remember(ctx context.Context, random *rand.Rand) {
	defer l.workers.Done()
	for ctx.Err() == nil {
		time.Sleep(20 * time.Millisecond)
		l.mu.Lock()
		if len(l.cold) == 0 {
			l.mu.Unlock()
			continue
		}
		c := l.cold[random.Intn(len(l.cold))]
		l.mu.Unlock()
		_ = l.recall(c, operationTimeout) // There may be a fault.
	}
}

// recall tries for so long to read a key, and compares; an error says that nobody answered.
func (l *load) recall(c cold, limit time.Duration) error {
	op, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	got, err := l.client.Get(op, []byte(c.key), false)
	if err != nil {
		return err
	}
	value, err := decode(got)
	if err == nil && value != c.value {
		err = fmt.Errorf("it holds %d and not %d", value, c.value)
	}
	if err != nil {
		l.record.violate("key %q, last written %s ago: %v", c.key, time.Since(c.written).Round(time.Second), err)
	}
	l.record.operation(c.group, "recall", nil)
	return nil
}

// judge checks the history of a window in the background.
func (l *load) judge(w *window) {
	l.judging.Add(1)
	l.slots <- struct{}{}
	go func() {
		defer func() { <-l.slots; l.judging.Done() }()
		final, known := l.last(w)
		err := w.log.Check(time.Minute)
		l.record.judged(history.IsUndecided(err))
		if err != nil && !history.IsUndecided(err) {
			l.record.violate("%v", err)
		}
		if !known {
			return
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		c := cold{w.register.group, w.key, final, time.Now()}
		if len(l.cold) < maxCold {
			l.cold = append(l.cold, c)
		} else {
			l.cold[rand.Intn(maxCold)] = c
		}
	}()
}

// last reads a window's key after all its operations; known: nothing can change it any more.
func (l *load) last(w *window) (value int, known bool) {
	var err error
	for range lastChance / operationTimeout { // The cluster may be down.
		op, cancel := context.WithTimeout(context.Background(), operationTimeout)
		call := w.log.Now()
		var got []byte
		got, err = l.client.Get(op, []byte(w.key), false)
		cancel()
		if err != nil {
			continue
		}
		value, err := decode(got)
		if err != nil {
			l.record.violate("key %q: %v", w.key, err)
			return 0, false
		}
		w.log.Read(-1, w.key, value, call)
		return value, w.unknown == 0
	}
	if l.over.Load() {
		l.record.violate("key %q cannot be read after all faults: %v", w.key, err)
	}
	return 0, false
}
