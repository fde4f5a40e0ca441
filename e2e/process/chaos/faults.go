package main

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"time"

	"e2e/process/cluster"
	"e2e/process/network"
)

// fault is one kind of harm.  begin does it to a process and returns what undoes it.
type fault struct {
	name string
	// weight is how often it is drawn beside the others of its list.
	weight int
	begin  func(r *run, p *cluster.Process) (end func() error, err error)
}

func (f fault) endsProcess() bool {
	kind, _, _ := strings.Cut(f.name, ",")
	return slices.Contains([]string{"kill -9", "SIGTERM", "failed fsync", "full disk"}, kind)
}

// ofServers hurt a store or a PD member alike; one member of each kind may be hurt at a time, since
// a majority of three must be left.
var ofServers = []fault{
	{"kill -9", 3, func(r *run, p *cluster.Process) (func() error, error) {
		p.Kill()
		return p.Start, nil
	}},
	{"kill -9, back at once", 2, func(r *run, p *cluster.Process) (func() error, error) {
		p.Kill()
		return nothing, p.Start()
	}},
	{"SIGTERM, back at once", 2, func(r *run, p *cluster.Process) (func() error, error) {
		if err := p.Stop(30 * time.Second); err != nil {
			r.record.violate("%v", err)
		}
		return nothing, p.Start()
	}},
	{"SIGTERM", 1, func(r *run, p *cluster.Process) (func() error, error) {
		if err := p.Stop(30 * time.Second); err != nil {
			r.record.violate("%v", err)
		}
		return p.Start, nil
	}},
	{"pause", 3, func(r *run, p *cluster.Process) (func() error, error) {
		p.Pause()
		return func() error { p.Resume(); return nil }, nil
	}},
	{"cut off", 2, cut(func(r *run, p *cluster.Process) { r.isolate(p, r.everybody(), true, true) })},
	{"cut off from servers", 3, cut(func(r *run, p *cluster.Process) { r.isolate(p, r.servers(), true, true) })},
	{"cut off from PD", 1, cut(func(r *run, p *cluster.Process) { r.isolate(p, names(r.cluster.PDs), true, true) })},
	{"cut off from stores", 2, cut(func(r *run, p *cluster.Process) { r.isolate(p, names(r.cluster.Stores), true, true) })},
	{"one-way cut, out", 2, cut(func(r *run, p *cluster.Process) { r.isolate(p, r.servers(), true, false) })},
	{"one-way cut, in", 2, cut(func(r *run, p *cluster.Process) { r.isolate(p, r.servers(), false, true) })},
	{"cut from one peer", 2, cut(func(r *run, p *cluster.Process) {
		peers := others(r.kin(p), p)
		r.isolate(p, []string{peers[r.random.Intn(len(peers))].Name}, true, true)
	})},
	{"half-open connections", 2, func(r *run, p *cluster.Process) (func() error, error) {
		for _, other := range r.everybody() {
			r.network.Silence(p.Name, other)
		}
		return nothing, nil
	}},
	{"connections reset", 1, func(r *run, p *cluster.Process) (func() error, error) {
		for _, other := range r.everybody() {
			r.network.Reset(p.Name, other)
		}
		return nothing, nil
	}},
	{"slow network", 2, cut(func(r *run, p *cluster.Process) {
		rule := network.Rule{Delay: time.Duration(r.random.Intn(80)) * time.Millisecond, Jitter: time.Duration(1+r.random.Intn(80)) * time.Millisecond}
		for _, other := range r.everybody() {
			r.network.Set(p.Name, other, rule)
			r.network.Set(other, p.Name, rule)
		}
	})},
	{"slow fsync", 2, shim(func(random *rand.Rand) []string {
		return []string{fmt.Sprintf("delay sync * %d", 20+random.Intn(400))}
	})},
	{"hung disk", 2, shim(func(*rand.Rand) []string { return []string{"hang sync,write *"} })},
	{"hung fsync", 2, shim(func(*rand.Rand) []string { return []string{"hang sync *"} })},
	{"failed fsync", 2, func(r *run, p *cluster.Process) (func() error, error) {
		before, err := p.Fault("report")
		if err != nil {
			return nil, err
		}
		// RocksDB probes each new file with a sync_file_range and ignores the result.  With small files
		// that call would often take the one failure, and the store would rightly go on.
		files := "*"
		if r.ballast != nil || r.extras != nil {
			files = "*.raftlog"
		}
		if _, err := p.Fault("fail sync %s EIO times=1", files); err != nil {
			return nil, err
		}
		return func() error {
			if p.Wait(10 * time.Second) {
				return p.Start() // It gave up, as it must.
			}
			left, err := p.Fault("report")
			if err == nil && hits(left) > hits(before) {
				r.record.violate("%s went on after a failed fsync", p.Name)
			}
			_, err = p.Fault("clear")
			return err
		}, nil
	}},
	{"full disk", 2, shim(func(*rand.Rand) []string { return []string{"space 1000000"} })},
}

// ofClocks step a process's wall clock; harmless to majorities, so any process may have it.
var ofClocks = []fault{
	{"clock forward", 1, step(1)},
	{"clock back", 1, step(-1)},
}

func step(sign int) func(r *run, p *cluster.Process) (func() error, error) {
	return func(r *run, p *cluster.Process) (func() error, error) {
		seconds := sign * []int{1, 30, 600, 3600}[r.random.Intn(4)]
		if r.extras != nil && slices.Contains(r.cluster.PDs, p) {
			seconds = min(seconds, 30) // After a step beyond GC's lifetime, it is right to end every watch.
		}
		r.clocks.stepped(time.Duration(seconds) * time.Second)
		return shim(func(*rand.Rand) []string { return []string{fmt.Sprintf("clock %d", seconds)} })(r, p)
	}
}

func nothing() error { return nil }

// cut puts network rules up, and takes them all down in the end.
func cut(rules func(r *run, p *cluster.Process)) func(r *run, p *cluster.Process) (func() error, error) {
	return func(r *run, p *cluster.Process) (func() error, error) {
		rules(r, p)
		return func() error {
			for _, other := range r.everybody() {
				r.network.Set(p.Name, other, network.Rule{})
				r.network.Set(other, p.Name, network.Rule{})
			}
			return nil
		}, nil
	}
}

// shim gives commands to the library preloaded into the process.
func shim(commands func(random *rand.Rand) []string) func(r *run, p *cluster.Process) (func() error, error) {
	return func(r *run, p *cluster.Process) (func() error, error) {
		var failed error // On a full disk PD may end before it has answered the command.
		for _, command := range commands(r.random) {
			if _, err := p.Fault("%s", command); err != nil {
				failed = err
			}
		}
		return func() error {
			if !p.Running() {
				return p.Start()
			}
			for _, command := range []string{"clear", "space -1", "clock 0"} {
				if _, err := p.Fault("%s", command); err != nil && p.Running() {
					return err
				}
			}
			return nil
		}, failed
	}
}

// isolate cuts p from others, in the directions asked for.
func (r *run) isolate(p *cluster.Process, from []string, out, in bool) {
	rule := network.Rule{Cut: true, Lossy: r.random.Intn(2) == 0}
	for _, other := range from {
		if other == p.Name {
			continue
		}
		if out {
			r.network.Set(p.Name, other, rule)
		}
		if in {
			r.network.Set(other, p.Name, rule)
		}
	}
}

func (r *run) servers() []string { return append(names(r.cluster.PDs), names(r.cluster.Stores)...) }

func (r *run) everybody() []string { return append(r.servers(), network.Client) }

// kin are the members of p's kind.
func (r *run) kin(p *cluster.Process) []*cluster.Process {
	for _, pd := range r.cluster.PDs {
		if pd == p {
			return r.cluster.PDs
		}
	}
	return r.cluster.Stores
}

func others(all []*cluster.Process, p *cluster.Process) (out []*cluster.Process) {
	for _, other := range all {
		if other != p {
			out = append(out, other)
		}
	}
	return out
}

func names(ps []*cluster.Process) (out []string) {
	for _, p := range ps {
		out = append(out, p.Name)
	}
	return out
}

func hits(report string) (n int) {
	fmt.Sscanf(report, "hits=%d", &n)
	return n
}

// killAll ends everything at once and starts it again.
func (r *run) killAll() error {
	victims := slices.DeleteFunc(r.all(), r.extras.spares)
	for _, p := range victims {
		p.Kill()
	}
	for _, p := range victims {
		if err := p.Start(); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) all() []*cluster.Process {
	return append(append([]*cluster.Process{}, r.cluster.PDs...), r.cluster.Stores...)
}

// minute is for steps of the cluster that must end.
func minute() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), time.Minute)
}
