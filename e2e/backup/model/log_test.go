package model

import (
	"errors"
	"fmt"
	"slices"

	"e2e/process/cluster"
)

// logState is a cluster's continuous backup and its standby.  Both commands run beside the other operations.
type logState struct {
	writer, applier *command
	since           uint64 // the log has the present history from here on; 0 if that is not known
	standby         *site
	forked          bool // the standby may be of another history
}

func (l *logState) fork() { l.since, l.forked = 0, true }

func (l *logState) discard() {
	l.writer.stop()
	l.discardStandby()
}

func (l *logState) discardStandby() {
	if l.applier.stop(); l.standby != nil {
		l.standby.discard()
	}
	l.standby, l.applier = nil, nil
}

func (c *command) running() bool {
	if c == nil {
		return false
	}
	select {
	case <-c.ended:
		return false
	default:
		return true
	}
}

func (c *command) stop() {
	if c.running() {
		c.Process.Kill()
		c.report()
	}
}

// The log has a location of its own, so that its increments stay out of the model's catalog.
func (s *sequence) logURL() string { return s.url + "/continuous" }

func (c *site) position(of string) uint64 {
	var status map[string]struct {
		Timestamp uint64 `json:",string"`
	}
	c.Admin("GET", "/pd/api/v1/backup/status", "", &status)
	return status[of].Timestamp
}

func (c *site) await(what string, happened func() bool) {
	c.t.Helper()
	must(c.t, cluster.Poll(c.guard(), what, func() error {
		if !happened() {
			return errors.New("not yet")
		}
		return nil
	}))
}

// catchUp starts the writer if need be, as a supervisor would, and returns a recent timestamp that the log has.
func (s *sequence) catchUp() uint64 {
	c := s.source
	pass := func(ts uint64) uint64 {
		c.await("the log", func() bool {
			if w := c.log.writer; !w.running() {
				if w != nil && w.wait() > 0 {
					w.fails("PD has lost its record")
				}
				c.log.writer = s.ctl(c, "backup", "follow", s.logURL(), "--rate-limit=0", "--interval=100ms")
			}
			return c.position("log") > ts
		})
		return ts
	}
	if c.log.since == 0 {
		pass(c.now())
		c.log.since = c.now()
	}
	return pass(c.now())
}

func (s *sequence) follow() bool { return !s.source.log.writer.running() && s.catchUp() != 0 }

func (s *sequence) killFollowers() bool {
	victim := pick(s, []*command{s.source.log.writer, s.source.log.applier})
	defer victim.stop()
	return victim.running()
}

// stopFollowing is what the manual asks for before the stores' volumes are put back.
func (s *sequence) stopFollowing() {
	s.source.log.writer.stop()
	s.ctl(s.source, "backup", "follow", "--stop").succeeds(nil)
}

func txnRangesOf(keyspaces []keyspace) spans {
	return slices.DeleteFunc(rangesOf(keyspaces), func(s span) bool { return isRaw(s.start) })
}

func (s *sequence) restoreLog() bool {
	c := s.source
	if c.log.writer == nil {
		return false
	}
	times := []uint64{s.catchUp()}
	for _, e := range c.history {
		if e.began > c.log.since {
			times = append(times, e.began, e.ts)
		}
	}
	ts, target, keys := pick(s, times), s.startSite(1), txnRangesOf(c.keyspaces)
	defer target.discard()
	args := []string{"restore", s.logURL(), "--cluster-id", c.id(), "--time", fmt.Sprint(ts)}
	if table := pick(s, tables); s.oneIn(3) {
		args, keys = append(args, "--prefix", table), spans{withPrefix(c.keyspaces[0].txn(table))}
	}
	var reply restoreReply
	s.ctl(target, args...).succeeds(&reply)
	inexact, wiped := s.inexactOf(reply), c.history.wipedAfter(ts)
	must(s.t, (&backup{history: c.history}).expectTxn(ts, nil).checkExcept(target.read(keys...), func(key string) bool {
		return !keys.has(key) || inexact.has(key) && wiped.has(key)
	}))
	return true
}

func (s *sequence) checkStandby() bool {
	c, l := s.source, &s.source.log
	ts := s.catchUp()
	if l.standby == nil {
		l.standby, l.forked = s.startSite(1), false
	}
	failed := func() bool { return l.applier != nil && !l.applier.running() && l.applier.wait() >= 0 }
	l.standby.await("the standby", func() bool {
		if !l.applier.running() && !failed() {
			l.applier = s.ctl(l.standby, "standby", "follow", s.logURL(), "--cluster-id", c.id())
		}
		now := l.standby.now()
		return failed() || ts < now && now < l.standby.position("standby")
	})
	if failed() {
		if l.applier.fails("has a gap"); !l.forked {
			s.t.Fatal("nothing has broken the log")
		}
		s.seen[sawStrandedStandby]++
		l.discardStandby()
		return s.checkStandby()
	}
	keys := txnRangesOf(c.keyspaces)
	must(s.t, exactly(c.history.read(ts).within(keys...)).check(l.standby.read(keys...)))
	if found := l.standby.listKeyspaces(); slices.ContainsFunc(c.keyspaces, func(k keyspace) bool { return !slices.Contains(found, k) }) {
		s.t.Fatalf("the standby has keyspaces %v in place of %v", found, c.keyspaces)
	}
	return true
}

// promote makes the standby the source, while the old one is alive.
func (s *sequence) promote() bool {
	old := s.source
	if old.log.standby == nil {
		return false
	}
	s.checkStandby()
	s.write()
	s.catchUp()
	c := old.log.standby
	if s.oneIn(2) {
		run := s.ctl(c, "standby", "promote", s.logURL())
		run.runUntil(func() bool { return s.hasFile("../continuous/"+old.id(), ".promoted.json") })
		run.kill()
	}
	s.ctl(c, "standby", "promote", s.logURL()).succeeds(nil)
	s.ctl(old, "backup", "create", s.logURL()).fails("was promoted")
	end, keys := old.now(), txnRangesOf(old.keyspaces)
	must(s.t, exactly(old.history.read(end).within(keys...)).check(c.read(keys...)))
	old.log.standby = nil
	old.discard()
	c.passTimestamp(end)
	c.keyspaces, c.restoredFrom = c.listKeyspaces(), old.id()
	now := c.now()
	c.history = history{{ts: now, commitTS: now, writes: c.read(rangesOf(c.keyspaces)...)}}
	s.source = c
	return true
}
