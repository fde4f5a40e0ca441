package model

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// chainState is what decides whether a cluster's next backup can be an increment.
type chainState struct {
	mayEnd      string // why it need not be one; "" if it must
	since       uint64 // backups from before are of another history, and must not be continued
	heldAt      uint64 // GC must not pass this; 0 if it may
	interrupted *request
}

// request is a `backup create`, which may take several runs.
type request struct {
	name, kind, keyFile string
	keyspaces           []keyspace
	began               uint64
}

const plain, incremental, newChain = "", "--incremental", "--new-chain"

func (s *sequence) newRequest(kind string) *request {
	return &request{fmt.Sprint("b", s.step), kind, s.keyFile, s.source.keyspaces, s.source.now()}
}

func (s *sequence) drawRequest() *request {
	return s.newRequest(pick(s, append(slices.Repeat([]string{incremental}, 9), newChain, newChain, plain)))
}

func (s *sequence) create(r *request, flags ...string) *command {
	args := withKey(r.keyFile, "backup", "create", s.url, "--rate-limit=0", "--name", r.name)
	return s.ctl(s.source, slices.Concat(args, strings.Fields(r.kind), flags)...)
}

func (s *sequence) backUp() bool {
	r := s.drawRequest()
	if r.kind == incremental && s.oneIn(6) {
		s.complete(r, "--compare")
	} else {
		s.complete(r)
	}
	return true
}

// complete runs a request to its end.
func (s *sequence) complete(r *request, flags ...string) {
	began, latest := s.source.now(), s.backups.of(s.source.id()).last()
	run := s.create(r, flags...)
	run.succeeds(nil)
	s.learn(r)
	made, chain := s.backups.named(r.name), &s.source.chain
	switch {
	case made == nil:
		s.t.Fatalf("backup %s is not listed", r.name)
	case made.TS < began:
		s.seen[sawResumedBackup]++
		if _, meanwhile := made.history.around(made.TS); len(meanwhile) > 0 && s.oneIn(2) {
			s.restoreFrom(made)
		}
		return
	case latest == nil || r.kind == plain:
	case made.parent == nil && made.Requested != (r.kind == newChain):
		s.t.Fatalf("the full backup has requested = %v", made.Requested)
	case len(s.backups.covering(latest.TS+1).of(made.Cluster)) > 0 || made.parent != nil:
		s.seen[sawIncrement]++
		if chain.mayEnd != "" {
			s.note("  the chain goes on, although %s", chain.mayEnd)
			s.restoreFrom(s.backups.covering(made.TS)[0])
		}
	case chain.mayEnd == "":
		s.t.Fatalf("nothing keeps the chain of %s from going on, but there is a gap", latest.Name)
	case !strings.Contains(run.stderr.String(), "full backup"):
		s.t.Fatal("the chain has ended without a note")
	default:
		s.note("  allowed, since %s", chain.mayEnd)
		s.seen[sawStandIn]++
	}
	chain.mayEnd, chain.heldAt = "", made.TS
	if r.kind == plain {
		chain.heldAt = 0
	}
}

type listing struct {
	Backups []listed
	Windows []window
}

func (s *sequence) list() (l listing) {
	s.ctl(s.source, "backup", "list", s.url).succeeds(&l)
	s.log = s.log[:len(s.log)-1]
	return l
}

// learn adds the backups that a request has completed.  Those of --new-chain include an increment.
func (s *sequence) learn(r *request) {
	c, l := s.source, s.list()
	for _, entry := range l.Backups {
		if entry.State != "complete" || s.backups.named(entry.Name) != nil {
			continue
		}
		s.note("  made %s at %d, with parent %q", entry.Name, entry.TS, entry.Parent)
		b := &backup{listed: entry, parent: s.backups.named(entry.Parent), history: c.history, keyspaces: r.keyspaces, keyFile: r.keyFile}
		b.restoredFrom, b.fenced = c.restoredFrom, c.fenced
		if b.parent != nil {
			b.keyFile = b.parent.keyFile
		}
		switch {
		case b.TS < r.began || b.TS > c.now():
			s.t.Fatalf("%s is not of the time of its command, which began at %d", b.Name, r.began)
		case b.window().From < c.chain.since:
			s.t.Fatalf("%s continues another history", b.Name)
		case b.Name == r.name && b.parent != nil && r.kind != incremental:
			s.t.Fatalf("%s is not a full backup", b.Name)
		}
		must(s.t, b.checkKeyCount())
		s.backups = s.backups.with(b)
	}
	s.checkListing(l)
}

func (s *sequence) checkListing(l listing) {
	var got, want []string
	for _, entry := range l.Backups {
		if entry.State == "complete" {
			got = append(got, entry.Name)
		}
	}
	for _, b := range s.backups.usable() {
		want = append(want, b.Name)
	}
	slices.Sort(got)
	slices.Sort(want)
	sortWindows(l.Windows)
	if !slices.Equal(got, want) || !slices.Equal(l.Windows, s.backups.windows()) {
		s.t.Fatalf("the list offers\n%v %v, but the model\n%v %v", got, l.Windows, want, s.backups.windows())
	}
}

func (s *sequence) hasFile(backup, file string) bool {
	_, err := os.Stat(filepath.Join(s.url, s.source.id(), backup, file))
	return err == nil
}

func (s *sequence) interruptBackup() bool {
	c, r := s.source, s.drawRequest()
	run := s.create(r)
	run.runUntil(func() bool { return s.hasFile(r.name, "unfinished.json") })
	run.kill()
	s.learn(r)
	if s.backups.named(r.name) == nil {
		c.chain.interrupted = r
	}
	s.mayHaveMovedHold()
	return true
}

// mayHaveMovedHold follows a backup that was not made in one go.
func (s *sequence) mayHaveMovedHold() {
	c := s.source
	if latest := s.backups.of(c.id()).last(); latest != nil && c.chain.heldAt != 0 {
		c.chain.heldAt = max(c.chain.heldAt, latest.TS)
	}
}

func (s *sequence) resumeBackup() bool {
	chain := &s.source.chain
	r := chain.interrupted
	if r == nil {
		return false
	}
	chain.interrupted = nil
	r.keyspaces = slices.DeleteFunc(slices.Clone(r.keyspaces), func(k keyspace) bool { return !slices.Contains(s.source.keyspaces, k) })
	s.complete(r)
	s.mayHaveMovedHold()
	return true
}

func (s *sequence) repeatBackup() bool {
	b := s.backups.of(s.source.id()).usable().last()
	if b == nil {
		return false
	}
	r := &request{name: b.Name, kind: incremental, keyFile: b.keyFile}
	s.create(r).fails("exists")
	s.create(r, "--once").succeeds(nil)
	s.checkListing(s.list())
	return true
}

func (s *sequence) rotateBackupKey() bool {
	chain, previous := &s.source.chain, s.keyFile
	s.keyFile, chain.interrupted = s.newKeyFile(), nil
	if previous != "" && !s.oneIn(3) {
		s.complete(s.newRequest(newChain), "--previous-encryption-key-file", previous)
	} else {
		chain.mayEnd = "the key has changed"
		s.complete(s.drawRequest())
	}
	s.create(&request{name: "plain", kind: incremental}).fails("--allow-plain")
	return true
}

func (s *sequence) prune() bool {
	own, keep := s.backups.of(s.source.id()), 1+s.random.IntN(2)
	if len(own) == 0 || own.last().keyFile != s.keyFile {
		return false
	}
	args := withKey(s.keyFile, "backup", "prune", s.url, "--keep-last", fmt.Sprint(keep))
	if s.oneIn(2) || !s.backups.isOneLineage() {
		args = append(args, "--cluster-id", s.source.id())
	}
	mayGo := s.backups.beyond(keep, func(b *backup) bool { return b.Requested })
	mustGo := own.beyond(keep, func(b *backup) bool {
		// Without its key, it cannot be known whether a chain is intact.
		return b.Requested && b.keyFile == s.keyFile && !slices.ContainsFunc(own, func(link *backup) bool { return link.damaged && link.needs(b) })
	})
	if len(mustGo) > 0 && s.oneIn(2) {
		run := s.ctl(s.source, args...)
		run.runUntil(func() bool { return !s.hasFile(mustGo.last().Name, "manifest.json") })
		run.kill()
	}
	s.ctl(s.source, args...).succeeds(nil)
	l := s.list()
	s.backups = s.backups.where(func(b *backup) bool {
		kept := slices.ContainsFunc(l.Backups, func(entry listed) bool { return entry.Name == b.Name })
		switch {
		case kept && slices.Contains(mustGo, b):
			s.t.Fatalf("backup %s is beyond the retention, but still listed", b.Name)
		case !kept && b.usable() && !slices.Contains(mayGo, b):
			s.t.Fatalf("backup %s is needed within the retention, but was removed", b.Name)
		case !kept:
			s.note("  removed %s", b.Name)
			s.seen[sawPruned]++
		}
		return kept
	})
	s.checkListing(l)
	return true
}

func (s *sequence) deleteBackup() bool {
	if len(s.backups.usable()) == 0 {
		return false
	}
	b := pick(s, s.backups)
	args := []string{"backup", "delete", s.url, "--name", b.Name}
	if slices.ContainsFunc(s.backups.usable(), func(other *backup) bool { return other.parent == b }) {
		s.ctl(s.source, args...).fails("--with-increments")
	}
	s.ctl(s.source, append(args, "--with-increments")...).succeeds(nil)
	s.lose(b)
	s.backups = s.backups.where(func(other *backup) bool { return !other.needs(b) })
	s.checkListing(s.list())
	return true
}

func (s *sequence) lose(b *backup) {
	if cmp.Or(s.backups.of(s.source.id()).last(), b).needs(b) {
		s.source.chain.mayEnd = "the chain has lost " + b.Name
	}
	b.damaged = true
}

func (s *sequence) damageBackup() bool {
	if len(s.backups.usable()) == 0 {
		return false
	}
	b := pick(s, s.backups.usable())
	verify := withKey(b.keyFile, "backup", "verify", s.url, "--name", b.Name)
	s.ctl(s.source, verify...).succeeds(nil)
	if b.Size > 0 {
		s.flipBits(b)
		s.ctl(s.source, verify...).fails(damageFound)
		s.lose(b)
		s.checkListing(s.list())
	}
	return true
}

const damageFound = "altered|SHA-256"

// flipBits damages each table file of a backup.  A second call repairs them.
func (s *sequence) flipBits(b *backup) {
	s.note("flipping bits in %s", b.Name)
	files, _ := filepath.Glob(filepath.Join(s.url, b.Cluster, b.Name, "*/*/*.sst"))
	for _, file := range files {
		data, err := os.ReadFile(file)
		must(s.t, err)
		data[len(data)/2] ^= 1
		must(s.t, os.WriteFile(file, data, 0o644))
	}
}
