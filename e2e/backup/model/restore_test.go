package model

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"syscall"
)

// point is a time that the list offers.
type point struct {
	ts   uint64
	from catalog  // Any of these may serve it.
	args []string // The command that restores it.
}

func (s *sequence) pointIn(b *backup, ts uint64) point {
	own := s.backups.of(b.Cluster)
	p := point{ts, own.covering(ts), []string{"--cluster-id", b.Cluster, "--time", fmt.Sprint(ts)}}
	if ts == b.TS && s.oneIn(2) {
		p.from, p.args = catalog{b}, []string{"--name", b.Name}
		if b == own.last() && s.oneIn(2) {
			p.args = []string{"--cluster-id", b.Cluster}
		}
	}
	p.args = append(withKey(p.from[0].keyFile, "restore", s.url), p.args...)
	return p
}

// offered has the ends of all backups and both sides of each change between them, in random order.
func (s *sequence) offered() (points []point) {
	for _, b := range s.backups.usable() {
		for _, ts := range b.times() {
			points = append(points, s.pointIn(b, ts))
		}
	}
	s.random.Shuffle(len(points), func(i, j int) { points[i], points[j] = points[j], points[i] })
	return points
}

// restoreReply is what `restore` prints.
type restoreReply struct {
	TS      uint64     `json:"timestamp,string"`
	Already bool       `json:"already_restored"`
	Inexact []hexRange `json:"inexact_ranges"`
}

type hexRange struct{ Start, End string }

// loosestReply stands for the reply of a run that was interrupted just before it printed one.
func (p point) loosestReply() restoreReply {
	reply := restoreReply{TS: p.ts}
	for _, wiped := range slices.Concat(p.from[0].history.wipedAfter(p.ts), p.from[0].halfRestored()) {
		reply.Inexact = append(reply.Inexact, hexRange{fmt.Sprintf("%x", wiped.start), fmt.Sprintf("%x", wiped.end)})
	}
	return reply
}

func (s *sequence) inexactOf(reply restoreReply) (inexact spans) {
	for _, r := range reply.Inexact {
		start, startErr := hex.DecodeString(r.Start)
		end, endErr := hex.DecodeString(r.End)
		if startErr != nil || endErr != nil || len(end) == 0 {
			s.t.Fatalf("no deleted range was like %v", r)
		}
		inexact = append(inexact, span{string(start), string(end)})
	}
	return inexact
}

// checkRestored compares what a restore has loaded of these ranges with the model.
func (s *sequence) checkRestored(p point, reply restoreReply, ranges spans, found pairs) {
	inexact := s.inexactOf(reply)
	if len(inexact) > 0 {
		s.seen[sawInexact]++
	}
	if reply.TS != p.ts {
		s.t.Fatalf("restored %d in place of %d", reply.TS, p.ts)
	}
	var errs []error
	for _, b := range p.from {
		err := s.backups.checkRestore(b, p.ts, ranges, inexact, found)
		if err == nil {
			return
		}
		errs = append(errs, fmt.Errorf("restore to %d from %s, inexact in %v: %w", p.ts, b.Name, inexact, err))
	}
	s.t.Fatal(errors.Join(errs...))
}

// interruption is what a first run of a restore has left.
type interruption struct {
	visible pairs    // what clients could read afterwards
	fenced  bool     // they could read none of it
	stalled *command // the run, if it is only stopped
}

// interruptRestore makes a run fail at a damaged file, or kills or stops it once it has fenced its destination.
func (s *sequence) interruptRestore(c *site, p point, destination func() spans) (left interruption) {
	if s.oneIn(3) {
		damaged := pick(s, s.backups.where(p.from[0].needs))
		s.flipBits(damaged)
		if run := s.ctl(c, p.args...); run.wait() != 0 {
			run.fails(damageFound)
		}
		s.flipBits(damaged)
	} else {
		run, ts := s.ctl(c, p.args...), c.now()
		run.runUntil(func() bool {
			_, err := c.scan(ts, destination()...)
			return err != nil
		})
		if s.oneIn(2) {
			run.kill()
		} else if run.Process.Signal(syscall.SIGSTOP) == nil {
			s.note("  stopped")
			left.stalled = run
		}
	}
	var err error
	left.visible, err = c.scan(c.now(), destination()...)
	if left.fenced = errors.Is(err, errFenced); left.fenced {
		s.seen[sawFence]++
	} else {
		must(s.t, err)
	}
	s.note("  fenced: %v; visible:%v", left.fenced, left.visible)
	return left
}

// checkAtomic requires that clients saw either nothing of an interrupted restore, or all of it.
func (s *sequence) checkAtomic(left interruption, final pairs) {
	if err := exactly(final).check(left.visible); len(left.visible) > 0 && err != nil {
		s.t.Fatalf("clients saw a part of the restore: %v", err)
	}
}

// wake lets a stalled run go on, after another has finished its work and clients have changed the data.
func (s *sequence) wake(left interruption) {
	if left.stalled == nil {
		return
	}
	s.note("waking the stalled run")
	left.stalled.Process.Signal(syscall.SIGCONT)
	if left.stalled.wait() != 0 {
		left.stalled.fails("taken (the range )?over")
		s.seen[sawTakeover]++
	}
}

// restore fills a new cluster and checks it.
func (s *sequence) restore(p point) *site {
	c := s.startSite(1)
	var left interruption
	var reply restoreReply
	watched, once := rangesOf(p.from[0].keyspaces), slices.Concat(p.args, []string{"--once"})
	if s.oneIn(3) {
		left = s.interruptRestore(c, p, func() spans { return watched })
		if s.ctl(c, once...).succeeds(&reply); reply.Already {
			reply.Inexact = p.loosestReply().Inexact
		}
	} else {
		s.ctl(c, p.args...).succeeds(&reply)
	}
	c.keyspaces, c.restoredFrom = c.listKeyspaces(), p.from[0].Cluster
	if slices.ContainsFunc(p.from[0].keyspaces, func(k keyspace) bool { return !slices.Contains(c.keyspaces, k) }) {
		s.t.Fatalf("keyspaces %v were restored as %v", p.from[0].keyspaces, c.keyspaces)
	}
	found := c.read(rangesOf(c.keyspaces)...)
	s.checkRestored(p, reply, keyspace{}.ranges(), found)
	s.checkAtomic(left, found.within(watched...))
	s.checkOldReads(c, p)
	s.seen[sawRestore]++

	now := c.now()
	c.history = history{{ts: now, commitTS: now, writes: found}}
	s.overwrite(c, found)
	s.wake(left)
	if len(found) > 0 && s.oneIn(3) {
		s.ctl(c, p.args...).fails("the cluster has data")
		if s.ctl(c, once...).succeeds(&reply); !reply.Already {
			s.t.Fatal("the repeated restore does not say that it has done nothing")
		}
		if other := s.offered()[0]; other.ts != p.ts {
			s.ctl(c, append(other.args, "--once")...).fails("the cluster has data from another restore")
		}
	}
	must(s.t, exactly(c.history.read(c.now())).check(c.read(rangesOf(c.keyspaces)...)))
	return c
}

// overwrite changes the first and the last of the restored keys, which are of both kinds if there are both.
func (s *sequence) overwrite(c *site, restored pairs) {
	keys := restored.keys()
	if len(keys) == 0 {
		return
	}
	for _, key := range []string{keys[0], keys[len(keys)-1]} {
		if writes := (pairs{key: s.drawValue()}); isRaw(key) {
			s.putRaw(c, writes)
		} else {
			s.transact(c, writes)
		}
	}
}

// checkOldReads requires a restored cluster to refuse a read from before the point, or to answer it as the source would.
func (s *sequence) checkOldReads(c *site, p point) {
	b := p.from[0]
	before, _ := b.history.around(p.ts)
	if len(before) == 0 {
		return
	}
	for _, k := range b.keyspaces {
		ts, keys := pick(s, before).ts, k.ranges()[0]
		found, err := c.scan(ts, keys)
		if errors.Is(err, errRefused) {
			continue
		}
		must(s.t, err)
		// A range deletion takes the old versions with it.
		unknown := func(key string) bool {
			return !keys.has(key) || b.history.wipedAfter(ts).has(key) || b.halfRestored().has(key)
		}
		if err := b.expectTxn(ts, nil).checkExcept(found, unknown); err != nil {
			s.t.Fatalf("a read at %d after the restore to %d: %v", ts, p.ts, err)
		}
	}
}

func (s *sequence) restoreFrom(b *backup) { s.restore(s.pointIn(b, pick(s, b.times()))).discard() }

func (s *sequence) restoreAside() bool {
	points := s.offered()
	if len(points) > 0 {
		s.restore(points[0]).discard()
	}
	return len(points) > 0
}

// moveToRestored gives up the source for a restored cluster, which backs up to the same location.
func (s *sequence) moveToRestored() bool {
	points := s.offered()
	if len(points) == 0 {
		return false
	}
	end := s.source.now()
	s.source.discard()
	s.source = s.restore(points[0])
	s.source.passTimestamp(end)
	return true
}

func (s *sequence) restoreOffered() {
	s.source.discard()
	latest := s.backups.last()
	points := append([]point{s.pointIn(latest, latest.TS)}, s.offered()...)
	for _, p := range points[:min(*times, len(points))] {
		s.restore(p).discard()
	}
}
