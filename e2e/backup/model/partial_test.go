package model

import (
	"fmt"
	"slices"
	"strings"
)

// part is what a partial restore copies, and where to.
type part struct {
	flags            []string
	keyspace         keyspace // in the backup
	toKeyspace       string
	keys             span // within the keyspace; empty for all of it
	prefix, toPrefix string
}

func (s *sequence) drawPart(from *backup) part {
	k := s.drawKeyspace(from.keyspaces)
	p := part{keyspace: k, toKeyspace: k.Name}
	if k.Name != "" {
		p.flags = []string{"--keyspace", k.Name}
		if !slices.Contains(s.source.keyspaces, k) || s.oneIn(3) {
			p.toKeyspace = fmt.Sprint("copy", s.step)
			p.flags = append(p.flags, "--to-keyspace", p.toKeyspace)
		}
		if s.oneIn(3) {
			return p
		}
	}
	if s.oneIn(3) {
		p.keys = s.drawRange()
		p.flags = append(p.flags, "--start", p.keys.start, "--end", p.keys.end)
		return p
	}
	p.prefix, p.toPrefix = pick(s, tables), pick(s, append([]string{fmt.Sprintf("old-%d/", s.step)}, tables...))
	p.keys, p.flags = withPrefix(p.prefix), append(p.flags, "--prefix", p.prefix)
	if p.toPrefix != p.prefix {
		p.flags = append(p.flags, "--to-prefix", p.toPrefix)
	}
	return p
}

func (p part) rangesIn(k keyspace, prefix string) spans {
	keys := p.keys
	if prefix != "" {
		keys = withPrefix(prefix)
	}
	switch {
	case keys == span{}:
		return k.ranges()
	case k.Name == "":
		return spans{keys}
	}
	return spans{k.txnRange(keys), {k.raw(keys.start), k.raw(keys.end)}}
}

// destination is empty until the restore has created its keyspace.
func (p part) destination(c *site) spans {
	if k, exists := c.keyspaceNamed(p.toKeyspace); exists {
		return p.rangesIn(k, p.toPrefix)
	}
	return nil
}

// original gives restored pairs the keys that they have in the backup.
func (p part) original(restored pairs) pairs {
	renamed := pairs{}
	for key, value := range restored {
		head := p.keyspace.prefix(key[0])
		renamed[head+p.prefix+strings.TrimPrefix(key[len(head):], p.toPrefix)] = value
	}
	return renamed
}

func (s *sequence) restorePart() bool {
	c, points := s.source, s.offered()
	if len(points) == 0 || s.rawBackupPending() {
		return false
	}
	at := points[0]
	p := s.drawPart(at.from[0])
	at.args = slices.Concat(at.args, p.flags)
	s.vacate(at, p.destination(c))
	began := c.now()
	var left interruption
	if s.oneIn(2) {
		left = s.interruptRestore(c, at, func() spans { return p.destination(c) })
		s.checkServes(p.destination(c))
	}
	s.adoptDestination(p)
	var outcome event
	switch {
	case left.fenced && s.oneIn(4):
		outcome = s.abortPart(at, p)
	case left.fenced && s.oneIn(4):
		outcome = s.losePDDuringPart(p)
	case left.fenced && s.oneIn(4):
		outcome = s.backUpDuringPart(at, p)
	default:
		outcome = s.finishPart(at, p, left)
	}
	outcome.began, outcome.commitTS = began, began+1
	s.record(c, outcome)
	s.adoptDestination(p)
	c.importable = nil
	s.overwrite(c, outcome.writes)
	s.wake(left)
	return true
}

func (s *sequence) adoptDestination(p part) {
	if k, exists := s.source.keyspaceNamed(p.toKeyspace); exists && !slices.Contains(s.source.keyspaces, k) {
		s.adoptKeyspace(k)
	}
}

// vacate deletes what is in the way of a partial restore, which must refuse until then.
func (s *sequence) vacate(at point, destination spans) {
	c := s.source
	for _, keys := range destination {
		deletions := c.history.read(c.now()).within(keys)
		if len(deletions) == 0 {
			continue
		}
		if s.oneIn(3) {
			s.ctl(c, at.args...).fails(occupied)
		}
		for key := range deletions {
			deletions[key] = ""
		}
		switch {
		case isRaw(keys.start):
			s.putRaw(c, deletions)
		case s.oneIn(2):
			s.transact(c, deletions)
		default:
			s.wipe(keys)
		}
	}
}

const occupied = "the destination is not empty"

// checkServes reads the keys next to a fenced destination.
func (s *sequence) checkServes(destination spans) {
	c := s.source
	for _, keys := range rangesOf(c.keyspaces) {
		for _, fenced := range destination {
			if keys.has(fenced.start) {
				beside := spans{{keys.start, fenced.start}, {fenced.end, keys.end}}
				must(s.t, exactly(c.history.read(c.now()).within(beside...)).check(c.read(beside...)))
			}
		}
	}
}

// finishPart runs or resumes a partial restore.
func (s *sequence) finishPart(at point, p part, left interruption) event {
	var reply restoreReply
	if run := s.ctl(s.source, at.args...); len(left.visible) > 0 && run.failedWith(occupied) {
		reply = at.loosestReply() // The first run had finished.
	} else {
		run.succeeds(&reply)
	}
	outcome := s.checkPart(at, p, reply)
	s.checkAtomic(left, outcome.writes)
	return outcome
}

func (s *sequence) checkPart(at point, p part, reply restoreReply) event {
	found := s.source.read(p.destination(s.source)...)
	s.checkRestored(at, reply, p.rangesIn(p.keyspace, p.prefix), p.original(found))
	return event{writes: found}
}

// abortPart may cost the destination its old versions only if the command has asked for that.
func (s *sequence) abortPart(at point, p part) event {
	c := s.source
	run := s.ctl(c, "restore", "--abort")
	if run.failedWith("already complete") {
		return s.checkPart(at, p, at.loosestReply())
	}
	s.seen[sawAbort]++
	if run.failedWith("--drop-history") {
		s.ctl(c, "restore", "--abort", "--drop-history").succeeds(nil)
		return event{wiped: p.destination(c)}
	}
	run.succeeds(nil)
	return event{logged: p.destination(c)}
}

// losePDDuringPart leaves a fence that PD knows nothing of, with any share of the data behind it.
func (s *sequence) losePDDuringPart(p part) event {
	s.rebuildPD()
	s.ctl(s.source, "restore", "--abort", "--keep-data").succeeds(nil)
	s.seen[sawLostClaim]++
	return event{writes: s.source.read(p.destination(s.source)...)}
}

// backUpDuringPart makes a backup that may hold any share of the destination, and must say so.
func (s *sequence) backUpDuringPart(at point, p part) event {
	c := s.source
	c.fenced = p.destination(c)
	s.backUp()
	c.fenced = nil
	s.seen[sawBackupOfFence]++
	return s.finishPart(at, p, interruption{})
}
