package overload

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
)

var (
	bin     = flag.String("bin", "../../build/release/bin", "folder of pd-server and tikv-server")
	minutes = flag.Float64("minutes", 0.25, "how long each overload lasts")
	factor  = flag.Float64("factor", 4, "how many times the peak is offered")
	ci      = flag.Bool("ci", false, "like -measure, on a shared machine: half of the promised goodput will do")
	measure = flag.Bool("measure", false, "also check the goals for goodput and recovery time; needs an idle machine")
	known   = flag.Float64("peak", 0, "the peak, requests per second; 0: it is looked for")
	cores   = flag.Float64("cores", 0.5, "what the servers get of the machine")
)

const (
	storeMemory = 512 << 20 // The limit of each store.
	pdMemory    = 256 << 20 // What PD gets along with; it has no limit of its own.
)

const storeConfig = `memory-usage-limit = "512MiB"
`

func measuring() bool { return *measure || *ci }

// misses tells whether a goodput is too low: below its goal when measuring, and otherwise zero.
func misses(goodput, goal float64) bool { return goodput == 0 || measuring() && goodput < goal }

func start(t *testing.T, stores int) *cluster.Cluster {
	t.Helper()
	path, err := filepath.Abs(*bin)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Options{Bin: path, Dir: t.TempDir(), PDs: 1, Stores: stores,
		StoreConfig: cluster.NoLoadSplit + storeConfig})
	t.Cleanup(func() {
		if t.Failed() {
			for _, p := range append(c.PDs, c.Stores...) {
				t.Logf("%s:\n%s", p.Name, p.Tail())
			}
		}
		c.Kill()
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// world is a cluster under load.
type world struct {
	t       *testing.T
	c       *cluster.Cluster
	route   *route
	streams []*stream
	watched []*cluster.Process // Whose memory must stay below limit and 5 %.
	limit   int64
	// Asks a little for something else during the overload, and must be served; may be nil.
	neighbour loader
}

func newWorld(t *testing.T, stores, connections int) *world {
	c := start(t, stores)
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	r, err := findRoute(ctx, c.PDAddrs())
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, c: c, route: r, watched: c.Stores, limit: storeMemory}
	for range connections {
		s, err := openStream(ctx, r.address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.conn.Close() })
		w.streams = append(w.streams, s)
	}
	return w
}

func (w *world) loaders(d *deck) []loader {
	var out []loader
	for _, s := range w.streams {
		s.deck = d
		out = append(out, s)
	}
	return out
}

// fill writes every card of a deck once; what is not there would answer faster than what is.
func (w *world) fill(d *deck) {
	w.t.Helper()
	t := newTally()
	now := time.Now()
	s := w.streams[0]
	s.deck = d
	for n := 0; n < len(d.cards); n += 32 {
		now = time.Now()
		s.send(t, now, min(32, len(d.cards)-n))
		for s.waits() && time.Since(now) < 20*time.Second {
			time.Sleep(time.Millisecond)
		}
	}
	s.expire()
	delete(t.failed, "answered too late")
	if len(t.failed) > 0 {
		w.t.Fatalf("filling: %s", t.failures())
	}
}

// overload finds the peak, offers a multiple of it, then half of it, and holds the outcome against
// what is promised.
func (w *world) overload(loaders []loader, from float64) {
	t := w.t
	t.Helper()
	length := time.Duration(*minutes * float64(time.Minute))
	// The search looks at moments, from which a store may leave work for later, such as compaction.
	sustained := func(rate float64) float64 { return offer(loaders, rate, min(length, time.Minute)).goodput() }
	best := *known
	if best == 0 {
		best = peak(loaders, from, t.Logf)
		best = min(best, sustained(best))
	}
	if best == 0 {
		t.Fatal("no answer came in time: the machine has too much else to do")
	}
	var memories []*memory
	for _, p := range w.watched {
		memories = append(memories, watchMemory(p))
	}
	var beside sync.WaitGroup
	if w.neighbour != nil {
		beside.Go(func() { w.askBeside(length) })
	}
	over := offer(loaders, *factor*best, length)
	beside.Wait()
	after := offer(loaders, best/2, 8*time.Second)
	reference := best
	if *known == 0 {
		// The machine's speed moves by a fifth within minutes.
		again := sustained(best)
		t.Logf("sustained before the overload %.0f/s, after it %.0f/s", best, again)
		reference = (best + again) / 2
	}
	ratio := over.goodput() / reference
	recovery := after.recovery()
	t.Logf("peak %.0f/s; offered %.0f/s for %v: %.0f/s good, %.0f %% of the peak, p50 %.0f ms, p99 %.0f ms", reference,
		*factor*best, length, over.goodput(), 100*ratio, over.quantile(.5), over.quantile(.99))
	t.Logf("failures: %s", over.failures())
	t.Logf("afterwards at %.0f/s: p99 %.0f ms, all well after %v; failures: %s", best/2, after.quantile(.99), recovery, after.failures())
	for _, m := range memories {
		close(m.stop)
		name, high := m.process.Name, m.highest.Load()
		share := 100 * float64(high) / float64(w.limit)
		t.Logf("%s: at most %d MiB of %d (%.0f %%)", name, high>>20, w.limit>>20, share)
		if share > 105 {
			t.Errorf("%s: more than its limit and 5 %%", name)
		}
		if !m.process.Running() {
			t.Errorf("%s has died", name)
		}
	}
	least := 0.8
	if *ci {
		least = 0.4
	}
	if misses(ratio, least) {
		t.Errorf("goodput fell to %.0f %%", 100*ratio)
	}
	if after.goodput() == 0 || measuring() && (recovery < 0 || recovery > 5*time.Second) {
		t.Errorf("not well after 5 s (%v)", recovery)
	}
	for _, tally := range []*tally{over, after} {
		if wrong := tally.wrong(); wrong != "" {
			t.Errorf("requests failed otherwise than busy or late: %s", wrong)
		}
	}
}

func TestStore(t *testing.T) {
	for _, stores := range []int{1, 3} {
		for _, kind := range []struct {
			name string
			from float64
			deck func(*kvrpcpb.Context) *deck
			fill func(*kvrpcpb.Context) *deck
		}{
			{"Puts", 4000, func(c *kvrpcpb.Context) *deck { return putDeck(c, "", keys, 1024) }, nil},
			{"Gets", 20000, func(c *kvrpcpb.Context) *deck { return getDeck(c, "", keys) },
				func(c *kvrpcpb.Context) *deck { return putDeck(c, "", keys, 1024) }},
			{"Mixed", 4000, mixedDeck, func(c *kvrpcpb.Context) *deck { return putDeck(c, "", keys, 1024) }},
			{"LargePuts", 30, func(c *kvrpcpb.Context) *deck { return putDeck(c, "large", 64, 1<<20) }, nil},
			{"LargeGets", 100, func(c *kvrpcpb.Context) *deck { return getDeck(c, "large", 64) },
				func(c *kvrpcpb.Context) *deck { return putDeck(c, "large", 64, 1<<20) }},
		} {
			t.Run(fmt.Sprintf("%dStores/%s", stores, kind.name), func(t *testing.T) {
				w := newWorld(t, stores, 16)
				if kind.fill != nil {
					w.fill(kind.fill(w.route.context))
				}
				how, undo := share(*cores, w.c.Stores...)
				defer undo()
				t.Log(how)
				w.overload(w.loaders(kind.deck(w.route.context)), kind.from)
			})
		}
	}
}

func (w *world) askBeside(length time.Duration) {
	const rate = 20
	asked := offer([]loader{w.neighbour}, rate, length)
	share := asked.goodput() / rate
	w.t.Logf("a neighbour: %.0f %% good, p99 %.0f ms; failures: %s", 100*share, asked.quantile(.99), asked.failures())
	if misses(share, 0.8) {
		w.t.Error("the neighbour was not served")
	}
}
