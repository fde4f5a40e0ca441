package main

import (
	"math/rand"
	"slices"
	"time"

	"e2e/process/cluster"
	"e2e/process/network"
)

// chaos draws faults until the time is over, in rounds: some begin together, last, and end; then the
// cluster must become whole again.  The schedule depends on the seed, its effects on the machine.
func (r *run) chaos(length time.Duration) {
	nextStore := len(r.cluster.Stores) + 1
	faults := newDeck(r.random, ofServers, func(f fault) int { return f.weight })
	type round struct {
		weight int
		run    func()
	}
	rounds := newDeck(r.random, []round{
		{1, func() { r.single("everything killed", r.killAll) }},
		{1, func() { r.single("store replaced", func() error { nextStore++; return r.replace(nextStore - 1) }) }},
		{1, r.half},
		{1, r.rings},
		{18, func() { r.mixed(faults) }},
	}, func(r round) int { return r.weight })
	for r.record.now() < length && !r.failed() {
		if r.extras != nil && r.extras.memory == nil && r.record.now() > length/5 {
			r.extras.watchMemory(r.watcher)
		}
		rounds.draw().run()
		if err := r.awaitHealth(r.patience); err != nil {
			r.record.violate("%v", err)
		}
		time.Sleep(time.Duration(500+r.random.Intn(2000)) * time.Millisecond)
	}
}

// mixed hurts one store, one PD member, or both, steps a clock and moves things.
func (r *run) mixed(faults *deck[fault]) {
	store, pd := r.leaders()
	var running []*underWay
	if r.random.Intn(100) < 75 {
		running = append(running, r.begin(faults.draw(), r.pick(r.cluster.Stores, store)))
	}
	if r.random.Intn(100) < 45 {
		running = append(running, r.begin(faults.draw(), r.pick(r.cluster.PDs, pd)))
	}
	if r.random.Intn(100) < 25 {
		all := r.all()
		target := all[r.random.Intn(len(all))]
		if !r.busy(running, target) {
			running = append(running, r.begin(ofClocks[r.random.Intn(len(ofClocks))], target))
		}
	}
	end := time.Now().Add(time.Duration(1500+r.random.Intn(9000)) * time.Millisecond)
	for time.Now().Before(end) {
		r.move()
		time.Sleep(time.Duration(300+r.random.Intn(1500)) * time.Millisecond)
	}
	r.random.Shuffle(len(running), func(i, j int) { running[i], running[j] = running[j], running[i] })
	for _, u := range running {
		u.finish(r)
	}
}

// half cuts the cluster in two; the smaller half is one store and one member of PD.
func (r *run) half() {
	store, pd := r.leaders()
	store, pd = r.pick(r.cluster.Stores, store), r.pick(r.cluster.PDs, pd)
	event := r.record.begin("cut in two", store.Name+" "+pd.Name)
	var rest []string
	for _, name := range r.servers() {
		if name != store.Name && name != pd.Name {
			rest = append(rest, name)
		}
	}
	r.isolate(store, rest, true, true)
	r.isolate(pd, rest, true, true)
	time.Sleep(time.Duration(2000+r.random.Intn(10_000)) * time.Millisecond)
	r.network.Heal()
	r.record.end(event, nil)
}

// rings hold for some seconds.
func (r *run) rings() {
	event := r.record.begin("ring", "")
	r.ring()
	time.Sleep(time.Duration(2000+r.random.Intn(10_000)) * time.Millisecond)
	r.network.Heal()
	r.record.end(event, nil)
}

// ring leaves the members of each kind, in an order by chance, only their two neighbours; of three, who
// are all neighbours, the first and the last part.  Everybody sees a majority, and not all the same.
func (r *run) ring() {
	for _, kind := range [][]string{names(r.cluster.PDs), names(r.cluster.Stores)} {
		r.random.Shuffle(len(kind), func(i, j int) { kind[i], kind[j] = kind[j], kind[i] })
		last := len(kind) - 1
		rule := network.Rule{Cut: true, Lossy: r.random.Intn(2) == 0}
		for i, one := range kind {
			for j := i + 2; j <= last; j++ {
				if i == 0 && j == last && last > 2 {
					continue // Here the ring closes.
				}
				r.network.Set(one, kind[j], rule)
				r.network.Set(kind[j], one, rule)
			}
		}
	}
}

// move does one harmless thing by chance; while faults last it may fail.
func (r *run) move() {
	var err error
	switch r.random.Intn(6) {
	case 0, 1:
		err = r.transfer()
	case 2:
		err = r.split()
	case 3:
		if r.random.Intn(4) == 0 {
			r.single("PD leader resigns", r.resign)
		}
	case 4:
		err = r.merge()
	}
	if err != nil {
		r.record.met("admin: " + shorten(err))
	}
}

// single records one event around f.
func (r *run) single(name string, f func() error) {
	event := r.record.begin(name, "")
	r.record.end(event, f())
}

// underWay is a fault that has begun.
type underWay struct {
	event  *event
	target *cluster.Process
	end    func() error
}

func (r *run) begin(f fault, target *cluster.Process) *underWay {
	if f.endsProcess() && r.extras.spares(target) {
		target = r.pick(others(r.kin(target), target), nil)
	}
	u := &underWay{r.record.begin(f.name, target.Name), target, nil}
	end, err := f.begin(r, target)
	if err != nil {
		u.event.Error = err.Error()
	}
	if end == nil {
		end = nothing
	}
	u.end = end
	return u
}

func (u *underWay) finish(r *run) {
	if err := u.end(); err != nil {
		r.record.met("fault: " + shorten(err))
	}
	if !u.target.Running() {
		r.record.violate("%s ended during %q: %v: %s", u.target.Name, u.event.Kind, u.target.Exit(), u.target.Tail())
		if err := u.target.Start(); err != nil {
			r.record.violate("%v", err)
		}
	}
	r.record.end(u.event, nil)
}

func (r *run) busy(running []*underWay, target *cluster.Process) bool {
	for _, u := range running {
		if u.target == target {
			return true
		}
	}
	return false
}

// pick prefers the leader: hurting it tells most.
func (r *run) pick(from []*cluster.Process, leader *cluster.Process) *cluster.Process {
	if leader != nil && r.random.Intn(2) == 0 {
		return leader
	}
	return from[r.random.Intn(len(from))]
}

// deck deals cards in an order by chance, and each as often as its weight says before it begins anew: ten
// minutes leave out none.
type deck[T any] struct {
	random    *rand.Rand
	all, left []T
}

func newDeck[T any](random *rand.Rand, cards []T, weight func(T) int) *deck[T] {
	d := &deck[T]{random: random}
	for _, card := range cards {
		for range weight(card) {
			d.all = append(d.all, card)
		}
	}
	return d
}

func (d *deck[T]) draw() T {
	if len(d.left) == 0 {
		d.left = slices.Clone(d.all)
		d.random.Shuffle(len(d.left), func(i, j int) { d.left[i], d.left[j] = d.left[j], d.left[i] })
	}
	top := len(d.left) - 1
	card := d.left[top]
	d.left = d.left[:top]
	return card
}

func shorten(err error) string {
	text := err.Error()
	return text[:min(len(text), 60)]
}
