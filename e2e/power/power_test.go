package power

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/log"
	"go.uber.org/zap"
)

var (
	bin   = flag.String("bin", "../../build/release/bin", "folder of the servers and of libtikv_fault.so")
	cuts  = flag.Int("cuts", 60, "power cuts of each kind of cluster")
	seed  = flag.Int64("seed", 0, "of all draws; 0 draws one")
	runs  = flag.Int("runs", 12, "recordings of one cluster; then the next begins with empty disks")
	deaf  = flag.String("deaf", "", "regular expression of files whose syncs do not count, for TestTeeth")
	table = flag.String("memtable", "64KiB", "rocksdb.defaultcf.write-buffer-size")
	kept  = flag.String("kept", "", "disks that a failed test has kept, for TestReplay")
	where = flag.String("dir", "", "folder for data, best in memory; default: /dev/shm if there is one")
)

func TestMain(m *testing.M) {
	flag.Parse()
	logger, props, _ := log.InitLogger(&log.Config{Level: "fatal"}, zap.AddStacktrace(zap.FatalLevel))
	log.ReplaceGlobals(logger, props)
	if *seed == 0 {
		*seed = time.Now().UnixNano()
	}
	os.Exit(m.Run())
}

// TestOneStore cuts a store and its PD.
func TestOneStore(t *testing.T) { storm(t, plan{pds: 1, stores: 1}) }

// TestThreeStores cuts three replicas and PD at the same moment.
func TestThreeStores(t *testing.T) { storm(t, plan{pds: 1, stores: 3}) }

// TestJoiningStores cuts while stores join: snapshots are sent, membership changes.
func TestJoiningStores(t *testing.T) { storm(t, plan{pds: 1, stores: 1, join: 2}) }

// TestOneEncryptedStore cuts a store and its PD with encryption at rest, whose data keys change every second.
func TestOneEncryptedStore(t *testing.T) { storm(t, plan{pds: 1, stores: 1, encrypted: true}) }

// TestPD cuts PD alone, which is fast.
func TestPD(t *testing.T) { storm(t, plan{pds: 1}) }

// TestThreePDs cuts three members at the same moment.
func TestThreePDs(t *testing.T) { storm(t, plan{pds: 3}) }

// TestEverySync cuts a recorded run of a store and its PD just before each sync begins, just before it ends
// and just after; another one when these are too few.
func TestEverySync(t *testing.T) { storm(t, plan{pds: 1, stores: 1, everySync: true}) }

// TestTeeth leaves out syncs that the servers do make: each must be missed.
func TestTeeth(t *testing.T) {
	for _, c := range []struct {
		test, files, finding string
		runs                 int
	}{
		{"TestOneStore", `raft-engine/.*\.raftlog|raft-engine/spare`, "is lost|does not serve", *runs},
		{"TestPD", `meta/log/`, "is lost|after|does not serve", *runs},
		{"TestOneStore", `data/db/CURRENT|MANIFEST`, "does not serve|is lost", *runs},
		// Only a first start makes these names: what survived its cuts is durable.
		{"TestPD", `data/meta/?$`, "does not serve|is lost|after", 1},
	} {
		out, err := exec.Command(os.Args[0], "-test.run=^"+c.test+"$", "-bin="+*bin, "-cuts=400",
			fmt.Sprintf("-runs=%d", c.runs), "-deaf="+c.files).CombinedOutput()
		if err == nil || !regexp.MustCompile(c.finding).Match(out) {
			t.Errorf("%s without the syncs of %s passes: %s", c.test, c.files, out)
		} else {
			t.Logf("%s without the syncs of %s: %s", c.test, c.files, regexp.MustCompile(`after cut.*`).Find(out))
		}
		for _, dir := range regexp.MustCompile(`data and logs are in (\S+)`).FindAllSubmatch(out, -1) {
			os.RemoveAll(string(dir[1]))
		}
	}
}

// TestReplay starts servers on the disks that a failed test has kept (-kept), and looks again.
func TestReplay(t *testing.T) {
	if *kept == "" {
		t.Skip("without -kept there is nothing to replay")
	}
	text, err := os.ReadFile(filepath.Join(*kept, "expect.json"))
	if err != nil {
		t.Fatal(err)
	}
	var from state
	if err := json.Unmarshal(text, &from.expect); err != nil {
		t.Fatal(err)
	}
	replayKept(t, from)
}

// plan of a storm of cuts.
type plan struct {
	pds, stores int
	join        int // Stores that join one by one, in the runs after the first.
	everySync   bool
	encrypted   bool
}

// fills tells whether a first recording goes on until the store has hundreds of table files.  That
// would be too many syncs to cut at each, and TestTeeth does not need it.
func (p plan) fills() bool { return p.stores > 0 && !p.everySync && *deaf == "" }

const (
	cutsPerRun   = 8 // States drawn from one recorded run.
	againChance  = 0.3
	enoughForAll = 100 // Cuts, from which on each sync of the first recording gets its own.
)

// storm records a run under load, draws cuts from it, starts the servers after each and looks for what
// was acknowledged; goes on from one of them.
func storm(t *testing.T, p plan) {
	s := &stormer{t: t, plan: p, random: rand.New(rand.NewSource(*seed))}
	t.Logf("-seed=%d", *seed)
	begin := time.Now()
	for s.done < *cuts {
		s.rig()
	}
	t.Logf("%d cuts in %s (%d during recovery), at stake: %s", s.done, time.Since(begin).Round(time.Second), s.again, counted(s.seen))
	if p.stores > 0 {
		t.Log(s.tables)
	}
	if err := s.tables.Check(); err != nil && p.fills() {
		t.Error(err)
	}
}

// folders of the servers' programs, and a new one for their data.
func folders(t *testing.T) (programs, data string) {
	root := *where
	if root == "" {
		if _, err := os.Stat("/dev/shm"); err == nil {
			root = "/dev/shm"
		}
	}
	data, err := os.MkdirTemp(root, "power-")
	if err != nil {
		t.Fatal(err)
	}
	if programs, err = filepath.Abs(*bin); err != nil {
		t.Fatal(err)
	}
	return programs, data
}

type stormer struct {
	t           *testing.T
	plan        plan
	random      *rand.Rand
	done, again int
	seen        map[string]int
	tables      cluster.TableCount
}

// rig is one cluster from its first start.
func (s *stormer) rig() {
	path, dir := folders(s.t)
	r := newRig(s.t, path, dir, s.plan.pds, s.plan.stores, s.random.Int63())
	r.c.Opts.StoreConfig = strings.Replace(r.c.Opts.StoreConfig, `"64KiB"`, strconv.Quote(*table), 1)
	if s.plan.encrypted {
		key := filepath.Join(dir, "master.key")
		if err := cluster.NewKeyFile(key); err != nil {
			s.t.Fatal(err)
		}
		r.c.Opts.StoreConfig = cluster.Encryption(key) + r.c.Opts.StoreConfig
		r.c.Opts.PDConfig = cluster.Encryption(key) + r.c.Opts.PDConfig
	}
	if s.seen == nil {
		s.seen = map[string]int{}
	}
	r.seen, r.tables = s.seen, &s.tables
	if *deaf != "" {
		r.deaf = regexp.MustCompile(*deaf)
	}
	defer func() {
		r.c.Kill()
		if s.t.Failed() {
			s.t.Logf("data and logs are in %s", dir)
		} else {
			os.RemoveAll(dir)
		}
	}()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	run, err := r.boot(ctx, func(run *recording) error { return s.busy(r, run, false) })
	if err != nil {
		s.t.Fatalf("first start: %v", err)
	}
	for n := 1; ; n++ {
		next := s.draw(r, run)
		join := len(r.c.Stores) < s.plan.stores+s.plan.join
		// However few cuts are wanted, some fall into a run in which a store joins.
		if s.plan.everySync || n >= *runs || s.done >= *cuts && !(join && n == 1) {
			break
		}
		run = s.must(r, next, func(run *recording) error { return s.busy(r, run, join) })
	}
}

// busy is a run under load that is worth recording.
func (s *stormer) busy(r *rig, run *recording, join bool) error {
	c, err := r.verify(run)
	if err != nil {
		return err
	}
	defer c.close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if r.runs == 0 && s.plan.fills() {
		filling, stop := context.WithTimeout(ctx, 2*time.Minute)
		defer stop()
		enough := func() bool { return len(r.c.Stores[0].TableFiles()) >= cluster.ManyTables*5/4 }
		if err := c.fill(filling, run.ledger, enough); err != nil {
			return err
		}
	}
	filled := run.ledger.count()
	seed, length := s.random.Int63(), time.Duration(200+s.random.Intn(1300))*time.Millisecond
	if s.plan.everySync {
		length = 100 * time.Millisecond // Each sync takes three cuts.
	}
	done := make(chan struct{})
	go func() {
		c.load(ctx, run.ledger, 4, seed)
		close(done)
	}()
	begin := time.Now()
	if join {
		if err := r.addStore(run); err != nil {
			return err
		}
	}
	limited, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	err = cluster.Poll(limited, "a successful write", func() error {
		if run.ledger.count() == filled {
			return errors.New("none yet")
		}
		return nil
	})
	time.Sleep(length - time.Since(begin))
	// The power goes while all are at it: clients learn nothing more.
	run.end = now()
	r.c.Kill()
	cancel()
	<-done
	return err
}

// draw tries cuts of a recording and returns the last state, cut once more.
func (s *stormer) draw(r *rig, run *recording) state {
	moments := s.moments(run)
	replay := run.replay()
	var last state
	for n, t := range moments {
		if n > 0 && n%25 == 0 {
			s.t.Logf("%d of %d moments", n, len(moments))
		}
		last = s.cut(replay, t, r)
		for !s.plan.everySync && s.random.Float64() < againChance { // Again, before it has recovered.
			pause := time.Duration(s.random.Intn(250)) * time.Millisecond
			again, err := r.run(last, func(*recording) error { time.Sleep(pause); return nil })
			if err != nil {
				s.t.Fatal(err)
			}
			last = s.cut(again.replay(), again.moment(s.random), r)
			s.again++
		}
		checked := s.must(r, last, func(run *recording) error {
			c, err := r.verify(run)
			if err == nil {
				c.close()
			}
			return err
		})
		last = s.cut(checked.replay(), checked.end, r)
		s.done-- // Counted when it is checked, by who goes on from it.
	}
	s.t.Logf("%d cuts", s.done)
	return last
}

// moments to cut a recording at, in order.
func (s *stormer) moments(run *recording) []int64 {
	var out []int64
	if s.plan.everySync {
		out = run.syncs()
		// Of a later recording, or where few cuts are wanted, a share, evenly spread.
		if left := *cuts - s.done; len(out) > left && (s.done > 0 || left < enoughForAll) {
			for i := range left {
				out[i] = out[i*len(out)/left]
			}
			out = out[:left]
		}
		return out
	}
	for range min(cutsPerRun, *cuts) {
		out = append(out, run.moment(s.random))
	}
	if s.done == 0 && s.plan.fills() { // All table files are there.
		out[0] = run.end
	}
	slices.Sort(out)
	return out
}

func (s *stormer) cut(replay *replay, t int64, r *rig) state {
	out, err := replay.cut(t, s.random, func(what string) { s.seen[what]++ })
	if err != nil {
		s.t.Fatal(err)
	}
	s.done++
	if os.Getenv("LINEAGE") != "" {
		s.t.Logf("cut at +%.3f s of %.3f s (%d records)", float64(t-replay.run.start)/1e9, float64(replay.run.end-replay.run.start)/1e9, len(replay.run.journals[0]))
		for _, d := range out.disks {
			s.t.Logf("  %s", strings.Join(d.Files(), "\n  "))
		}
	}
	return out
}

// must runs on a state; when that goes wrong it keeps the state.
func (s *stormer) must(r *rig, from state, body func(*recording) error) *recording {
	run, err := r.run(from, body)
	if err != nil {
		kept := filepath.Join(r.dir, "kept")
		if bad := r.keep(from, kept); bad != nil {
			s.t.Error(bad)
		}
		s.t.Fatalf("after cut %d (-seed=%d): %v\nthe disks are kept in %s", s.done, *seed, err, kept)
	}
	return run
}

// replayKept starts as many servers as were kept, on copies of their disks.
func replayKept(t *testing.T, from state) {
	programs, dir := folders(t)
	t.Logf("data and logs are in %s", dir)
	names, err := os.ReadDir(*kept)
	if err != nil {
		t.Fatal(err)
	}
	count := func(prefix string) (n int) {
		for _, name := range names {
			if strings.HasPrefix(name.Name(), prefix) {
				n++
			}
		}
		return n
	}
	r := newRig(t, programs, dir, count("pd-"), count("store-"), *seed)
	defer r.c.Kill()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	// The first start only makes the servers' command lines.
	if _, err := r.boot(ctx, func(*recording) error { return nil }); err != nil {
		t.Fatal(err)
	}
	for _, s := range r.servers {
		disk := NewDisk(s.p.Dir())
		if err := disk.Load(filepath.Join(*kept, s.p.Name)); err != nil {
			t.Fatal(err)
		}
		from.disks = append(from.disks, disk)
	}
	if _, err := r.run(from, func(run *recording) error {
		c, err := r.verify(run)
		if err == nil {
			c.close()
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

func counted(seen map[string]int) string {
	var out []string
	for _, what := range slices.Sorted(maps.Keys(seen)) {
		out = append(out, fmt.Sprintf("%s %d", what, seen[what]))
	}
	return strings.Join(out, ", ")
}
