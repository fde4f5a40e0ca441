package badinput

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A busy machine makes a neighbour's figures bad now and then, an attack that harms it does so each time:
// one good round of so many is enough.
const rounds = 8

// attack sends all variants of a row and checks what must hold afterwards.
func attack(t *testing.T, r *rig, row row) figures {
	t.Helper()
	if row.before != nil {
		row.before(r)
	}
	if row.target == "" {
		start := time.Now()
		send(t, r, row, 0, variants)
		return figures{variants: variants, took: time.Since(start)}
	}
	n := max(variants, row.least)
	if row.most > 0 {
		n = min(n, row.most)
	}
	target := r.process(row.target)
	cold := r.settled(target)
	send(t, r, row, n, n+max(20, n/10, row.least))
	if row.least > 0 {
		must(t, row.after(r))
	}
	// What the first of their kind leave for good (buffers of threads, tables) is no growth.
	cold.inUse = r.settled(target).inUse
	f := figures{before: r.back(target, cold, settleFor)}
	before, err := r.fingerprint()
	must(t, err)
	r.strike(t, row, n, &f)
	must(t, r.alive())
	if row.after != nil {
		if err := row.after(r); err != nil {
			t.Errorf("SEED=%d: %v", seed, err)
		}
	}
	if after, err := r.fingerprint(); err != nil || after != before {
		t.Errorf("SEED=%d: data changed from %s to %s (%v)", seed, before, after, err)
	}
	f.after = r.back(target, f.before, latencyGoal(settleFor))
	if text := f.after.grown(f.before); text != "" {
		t.Errorf("SEED=%d: %s", seed, text)
	}
	return f
}

// strike sends n variants, and on for a second, beside two neighbours; again when the near one fared
// worse than the far one.
func (r *rig) strike(t *testing.T, row row, n int, f *figures) {
	t.Helper()
	here, elsewhere := r.neighbours(t, row.target)
	stop := make(chan struct{})
	peak := watchPeak(r.process(row.target).Pid(), stop)
	defer func() { close(stop); f.peak = <-peak }()
	for round := 1; ; round++ {
		here.start()
		elsewhere.start()
		begin := time.Now()
		for first := true; first || time.Since(begin) < time.Second && row.least == 0 && !t.Failed(); first = false {
			send(t, r, row, f.variants, f.variants+n)
			f.variants += n
		}
		f.took += time.Since(begin)
		f.here, f.elsewhere = here.p99(), elsewhere.p99()
		if here.failed != nil || elsewhere.failed != nil {
			t.Errorf("neighbours: %v, elsewhere %v", here.failed, elsewhere.failed)
		}
		if !measuring() || f.here <= 2*max(f.elsewhere, quietP99()) || t.Failed() {
			return
		}
		t.Logf("round %d: the neighbour's p99 is %v, elsewhere %v", round, f.here, f.elsewhere)
		if round == rounds {
			t.Errorf("SEED=%d: the neighbour fared worse in all of %d rounds", seed, rounds)
			return
		}
		if row.least > 0 {
			must(t, row.after(r))
		}
	}
}

// quietP99 is what a neighbour may see for no other reason than the machine; QUIET_US=500 is for an
// idle one.
func quietP99() time.Duration { return time.Duration(fromEnv("QUIET_US", 0)) * time.Microsecond }

// measuring tells whether latency goals are checked, which setting QUIET_US asks for.
func measuring() bool { return quietP99() > 0 }

// latencyGoal is goal when measuring, and otherwise only a guard against hangs.
func latencyGoal(goal time.Duration) time.Duration {
	if measuring() {
		return goal
	}
	return goal + time.Minute
}

// send sends variants [from, to) from a few workers.
func send(t *testing.T, r *rig, row row, from, to int) {
	t.Helper()
	var wrong atomic.Int32
	var next atomic.Int64
	next.Store(int64(from))
	var all sync.WaitGroup
	for range 4 {
		all.Add(1)
		go func() {
			defer all.Done()
			for n := int(next.Add(1)) - 1; n < to; n = int(next.Add(1)) - 1 {
				ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				v := &variant{rig: r, Rand: dice(row.number, n), row: row, n: n, ctx: ctx}
				err := row.variant(v)
				cancel()
				if err != nil && wrong.Add(1) <= 5 {
					t.Errorf("SEED=%d variant %d: %s", seed, n, brief(err))
				}
			}
		}()
	}
	all.Wait()
	if n := wrong.Load(); n > 0 {
		t.Errorf("SEED=%d: %d of %d variants had another answer", seed, n, to-from)
	}
}

// brief is an error without the middle of long texts.
func brief(err error) string {
	text := err.Error()
	if len(text) > 600 {
		text = text[:300] + " ... " + text[len(text)-200:]
	}
	return text
}

// report is the table printed at the end.
type report struct{ lines []string }

func (p *report) add(row row, f figures) {
	if row.target == "" {
		p.lines = append(p.lines, fmt.Sprintf("| %d | %s | | %d in %.1f s | | | | |", row.number, row.name,
			f.variants, f.took.Seconds()))
		return
	}
	p.lines = append(p.lines, fmt.Sprintf("| %d | %s | %s | %d in %.1f s | %.1f / %.1f / %.1f | %.1f / %.1f | %.1f | %.1f |",
		row.number, row.name, row.target, f.variants, f.took.Seconds(), mib(f.before.anonymous), mib(f.peak),
		mib(f.after.anonymous), mib(f.before.inUse), mib(f.after.inUse), ms(f.elsewhere), ms(f.here)))
}

func (p *report) String() string {
	return "| row | what | target | variants | MiB before / peak / after | in use before / after | p99 ms elsewhere | here |\n|---|---|---|---|---|---|---|---|\n" +
		strings.Join(p.lines, "\n")
}

func mib(kib int64) float64      { return float64(kib) / 1024 }
func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// stableJSON is an answer of PD's without what changes by itself.
func stableJSON(addr, path string) (string, error) {
	reply, err := http.Get("http://" + addr + path)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(reply.Body)
	var value any
	if err := json.Unmarshal(text, &value); err != nil {
		return "", fmt.Errorf("%s: %s", path, text)
	}
	if path == "/pd/api/v1/stores" {
		for _, s := range value.(map[string]any)["stores"].([]any) {
			delete(s.(map[string]any), "status")
			delete(s.(map[string]any)["store"].(map[string]any), "last_heartbeat")
		}
	}
	out, err := json.Marshal(value)
	return string(out), err
}

// counter reads a metric's sum over its labels from a process's HTTP port.
func counter(addr, name string) float64 {
	reply, err := http.Get("http://" + addr + "/metrics")
	if err != nil {
		return 0
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(reply.Body)
	sum := 0.0
	for _, line := range strings.Split(string(text), "\n") {
		if !strings.HasPrefix(line, name) {
			continue
		}
		var value float64
		if at := strings.LastIndexByte(line, ' '); at > 0 {
			_, _ = fmt.Sscan(line[at+1:], &value)
			sum += value
		}
	}
	return sum
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
