package power

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
)

// Small files, short logs and early splits: whatever a cut can interrupt happens all the time.
// The largest values, which are half of all bytes, go to blob files.
var storeConfig = strings.NewReplacer(
	`defaultcf = {`, `defaultcf = {titan.min-blob-size = "32KiB", `,
	`max-total-wal-size = "1MiB"`, `max-total-wal-size = "4MiB"`,
).Replace(cluster.SmallFiles) + `
log.level = "warn"
[raftstore]
raft-base-tick-interval = "20ms"
raft-store-max-leader-lease = "150ms"
raft-log-gc-tick-interval = "200ms"
raft-log-gc-threshold = 20
raft-log-gc-count-limit = 200
split-region-check-tick-interval = "200ms"
pd-heartbeat-tick-interval = "300ms"
pd-store-heartbeat-tick-interval = "500ms"
[coprocessor]
region-max-size = "400KB"
region-split-size = "250KB"
region-max-keys = 300
region-split-keys = 200
[raft-engine]
# A quarter of max-total-wal-size, so that the write-ahead log refers to these files.
target-file-size = "1MiB"
`

const pdConfig = `
tick-interval = "20ms"
election-interval = "200ms"
lease = 1
[log]
level = "warn"
`

// rig is a cluster whose servers all lose their power at once, again and again.
type rig struct {
	t       *testing.T
	dir     string
	c       *cluster.Cluster
	random  *rand.Rand
	servers []*server
	runs    int
	seen    map[string]int      // What was at stake, by kind of file.
	tables  *cluster.TableCount // Files created in recordings, and the most that a store restarted with.
	deaf    *regexp.Regexp      // Files whose syncs do not count; nil: all count.
}

type server struct {
	p       *cluster.Process
	journal string
}

// state is the disks after a cut, in the order of the servers, and what must be on them.
type state struct {
	disks  []*Disk
	expect Expect
}

// recording is a run that began on some disks: what everybody did from then on.
type recording struct {
	from     state
	journals [][]record
	ledger   *ledger
	start    int64
	end      int64
}

func newRig(t *testing.T, bin, dir string, pds, stores int, seed int64) *rig {
	r := &rig{t: t, dir: dir, random: rand.New(rand.NewSource(seed)), seen: map[string]int{}, tables: &cluster.TableCount{}}
	r.c = &cluster.Cluster{Opts: cluster.Options{Bin: bin, Dir: dir, StoreConfig: storeConfig, PDConfig: pdConfig,
		PDs: pds, Stores: stores, Prepare: r.prepare}}
	return r
}

// prepare makes a server keep a journal.
func (r *rig) prepare(p *cluster.Process) {
	p.Preload()
	s := &server{p: p}
	r.servers = append(r.servers, s)
	r.record(s)
}

// record gives the next run of a server a journal of its own.
func (r *rig) record(s *server) {
	s.journal = filepath.Join(s.p.Dir(), fmt.Sprintf("journal-%d", r.runs))
	delay := []string{"", "delay sync * 1", "delay sync * 4"}[r.random.Intn(3)]
	s.p.SetEnv("TIKV_FAULT_ROOT="+s.p.DataDir(), "TIKV_FAULT_JOURNAL="+s.journal, "TIKV_FAULT_INIT="+delay)
}

// boot is the first run, on empty disks.
func (r *rig) boot(ctx context.Context, body func(*recording) error) (*recording, error) {
	run := &recording{ledger: newLedger(Expect{}), start: now()}
	c, err := cluster.Start(ctx, r.c.Opts)
	*r.c = *c
	if err == nil {
		err = body(run)
	}
	for _, s := range r.servers {
		run.from.disks = append(run.from.disks, NewDisk(s.p.Dir()))
	}
	return r.finish(run, err)
}

// run starts the servers on the disks and calls body.  Then everything dies.
func (r *rig) run(from state, body func(*recording) error) (*recording, error) {
	run := &recording{from: from, ledger: newLedger(from.expect)}
	r.runs++
	for i, s := range r.servers {
		if err := from.disks[i].Write(); err != nil {
			return nil, err
		}
		r.tables.Peak = max(r.tables.Peak, len(s.p.TableFiles()))
		r.record(s)
	}
	run.start = now()
	for _, s := range r.servers {
		if err := s.p.Start(); err != nil {
			return nil, err
		}
	}
	return r.finish(run, body(run))
}

func (r *rig) finish(run *recording, err error) (*recording, error) {
	if run.end == 0 {
		run.end = now()
	}
	r.c.Kill()
	for _, s := range r.servers {
		records, bad := readJournal(s.journal)
		if bad != nil {
			return nil, bad
		}
		if found := gap(records); found != "" && err == nil {
			err = errors.New(found)
		}
		if r.deaf != nil {
			records = deafen(records, r.deaf)
		}
		r.tables.Seen += tablesCreated(records)
		run.journals = append(run.journals, records)
		os.Remove(s.journal)
	}
	return run, err
}

// tablesCreated counts the table files in a recording, which has only files that were opened for writing.
func tablesCreated(records []record) int {
	paths := map[string]bool{}
	for _, r := range records {
		if r.kind != kOpen {
			continue
		}
		if path, _, _ := strings.Cut(string(r.payload), "\x00"); strings.HasSuffix(path, ".sst") {
			paths[path] = true
		}
	}
	return len(paths)
}

// addStore lets one more store join within a run.
func (r *rig) addStore(run *recording) error {
	p, err := r.c.AddStore(len(r.c.Stores) + 1)
	if err == nil {
		run.from.disks = append(run.from.disks, NewDisk(p.Dir()))
	}
	return err
}

// cutter replays a recording up to one moment after another.
type replay struct {
	run  *recording
	rest [][]record
}

func (run *recording) replay() *replay {
	out := &replay{run: run}
	for i := range run.journals {
		run.from.disks[i].restart()
		out.rest = append(out.rest, run.journals[i])
	}
	return out
}

// cut draws what the disks hold if the power goes at time t; t never goes back.
func (p *replay) cut(t int64, random *rand.Rand, note func(string)) (state, error) {
	out := state{expect: p.run.ledger.at(t)}
	for i, disk := range p.run.from.disks {
		for len(p.rest[i]) > 0 && p.rest[i][0].time <= t {
			if err := disk.Play(p.rest[i][0]); err != nil {
				return out, err
			}
			p.rest[i] = p.rest[i][1:]
		}
		out.disks = append(out.disks, disk.Cut(random, note))
	}
	return out, nil
}

// moment draws a time worth a cut: any, or just before or after an operation of some kind on some kind
// of file.  Kinds are drawn evenly, so the rare ones get their share.
func (run *recording) moment(random *rand.Rand) int64 {
	if random.Intn(4) == 0 {
		return run.start + random.Int63n(run.end-run.start)
	}
	times := run.times()
	if len(times) == 0 {
		return run.end
	}
	what := slices.Sorted(maps.Keys(times))
	picked := times[what[random.Intn(len(what))]]
	return picked[random.Intn(len(picked))] - int64(random.Intn(2))
}

// syncs are the moments around each sync.
func (run *recording) syncs() []int64 {
	var out []int64
	for _, journal := range run.journals {
		for _, r := range journal {
			switch {
			case r.time > run.end:
			case r.kind == kSyncBegin:
				out = append(out, r.time)
			case r.kind == kSyncEnd:
				out = append(out, r.time-1, r.time)
			}
		}
	}
	slices.Sort(out)
	return out
}

// times of all operations of a recording, by what was done to which kind of file.
func (run *recording) times() map[string][]int64 {
	out := map[string][]int64{}
	for _, journal := range run.journals {
		paths := map[int32]string{}
		for _, r := range journal {
			path := paths[r.fd]
			if r.fd < 0 || r.kind == kOpen {
				path, _, _ = strings.Cut(string(r.payload), "\x00")
			}
			if r.kind == kOpen {
				paths[r.fd] = path
			}
			if r.time <= run.end && r.kind != kClose {
				what := fmt.Sprint(r.kind, fileKind(filepath.Base(path)))
				out[what] = append(out[what], r.time)
			}
		}
	}
	return out
}

const serveLimit = 30 * time.Second

// verify waits until the cluster serves and looks for everything that must be there.  What was found
// is what must be there from then on.
func (r *rig) verify(run *recording) (*clients, error) {
	ctx, cancel := context.WithTimeout(context.Background(), serveLimit)
	defer cancel()
	var c *clients
	var err error
	go func() { // A server that ended will not answer.
		for ctx.Err() == nil && r.dead() == "" {
			time.Sleep(20 * time.Millisecond)
		}
		cancel()
	}()
	for ctx.Err() == nil && !r.led() { // The client of PD would wait a whole second between its tries.
		time.Sleep(5 * time.Millisecond)
	}
	for {
		if c, err = connect(ctx, r.c.PDAddrs(), len(r.c.Stores) > 0); err == nil {
			break
		}
		c.close()
		if ctx.Err() != nil {
			return nil, fmt.Errorf("it does not serve: %w %s", err, r.dead())
		}
		time.Sleep(10 * time.Millisecond)
	}
	if err := r.check(ctx, c, run); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (r *rig) check(ctx context.Context, c *clients, run *recording) error {
	want, found := run.from.expect, Expect{}
	some := map[string]Expected{}
	for key, expected := range want.Raw { // In a random order.
		if some[key] = expected; len(some) == 100 {
			break
		}
	}
	got, err := c.getEach(ctx, slices.Collect(maps.Keys(some))) // Before the scan opens every table file.
	if err != nil {
		return fmt.Errorf("it does not serve: %w %s", err, r.dead())
	}
	_, wrong := compare("get of key", some, got)
	raw, etcd, err := c.readAll(ctx)
	if err != nil {
		return fmt.Errorf("it does not serve: %w %s", err, r.dead())
	}
	var more []string
	found.Raw, more = compare("key", want.Raw, raw)
	wrong = append(wrong, more...)
	found.Etcd, more = compare("PD's key", want.Etcd, etcd)
	wrong = append(wrong, more...)
	if found.Timestamp, err = c.timestamp(ctx); err != nil {
		return fmt.Errorf("no timestamp: %w %s", err, r.dead())
	}
	if found.ID, err = c.id(ctx); err != nil {
		return fmt.Errorf("no id: %w %s", err, r.dead())
	}
	if found.Timestamp <= want.Timestamp {
		wrong = append(wrong, fmt.Sprintf("timestamp %d after %d", found.Timestamp, want.Timestamp))
	}
	if found.ID <= want.ID {
		wrong = append(wrong, fmt.Sprintf("id %d after %d", found.ID, want.ID))
	}
	if c.raw != nil {
		if err := c.raw.Put(ctx, []byte("serving"), []byte("again")); err != nil {
			return fmt.Errorf("it does not take writes: %w %s", err, r.dead())
		}
	}
	if len(wrong) > 0 {
		return fmt.Errorf("%d findings:\n%s", len(wrong), strings.Join(wrong[:min(len(wrong), 20)], "\n"))
	}
	// At a cut before this moment the same must be there; what was read stays readable.
	run.ledger.settle(found)
	return nil
}

// led tells whether PD has a leader.
func (r *rig) led() bool {
	for _, p := range r.c.PDs {
		if cluster.Call("GET", p.Addrs[0], "/pd/api/v1/leader", "", nil) == nil {
			return true
		}
	}
	return false
}

// dead tells of a server that has ended by itself.
func (r *rig) dead() string {
	for _, s := range r.servers {
		if !s.p.Running() {
			return fmt.Sprintf("(%s has ended: %s)", s.p.Name, s.p.Tail())
		}
	}
	return ""
}

// keep saves a state that went wrong, for TestReplay.
func (r *rig) keep(s state, dir string) error {
	for i, disk := range s.disks {
		copied := *disk
		copied.base = filepath.Join(dir, r.servers[i].p.Name)
		if err := os.MkdirAll(copied.base, 0o755); err != nil {
			return err
		}
		if err := copied.Write(); err != nil {
			return err
		}
	}
	text, err := json.MarshalIndent(s.expect, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "expect.json"), text, 0o644)
}
