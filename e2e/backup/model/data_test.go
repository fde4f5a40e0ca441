package model

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/pdpb"
)

// There are few keys, so that operations meet.  Their lengths lie around the eight bytes of the key encoding.
var (
	tables = []string{"a/", "bb/", "customer/"}
	rows   = []string{"", "1", "12345", "2", "234567", "3"}
)

// The first keyspaces get most of the work.
func (s *sequence) drawKeyspace(of []keyspace) keyspace {
	return pick(s, of[:1+s.random.IntN(len(of))])
}

func (s *sequence) drawKey() string { return pick(s, tables) + pick(s, rows) }

// drawRange is without the prefix of a keyspace.
func (s *sequence) drawRange() span {
	if a, b := s.drawKey(), s.drawKey(); a != b && s.oneIn(2) {
		return span{min(a, b), max(a, b)}
	}
	return withPrefix(pick(s, tables))
}

func (k keyspace) txnRange(s span) span { return span{k.txn(s.start), k.txn(s.end)} }

// A value names its step.  One of more than 255 bytes is stored apart from its write record.
func (s *sequence) drawValue() string {
	value := fmt.Sprintf("%d.%03d", s.step, s.random.IntN(1000))
	return strings.Repeat(value, pick(s, []int{1, 1, 1, 1, 1, 60, 60, 60, 60, 3000}))
}

func (s *sequence) drawWrites(key func(string) string) pairs {
	writes := pairs{}
	for range 1 + s.random.IntN(8) {
		writes[key(s.drawKey())] = pick(s, []string{"", s.drawValue(), s.drawValue(), s.drawValue()})
	}
	return writes
}

// record adds a change that has just been acknowledged.  It has committed now, unless it says otherwise.
func (s *sequence) record(c *site, e event) {
	if e.ts == 0 {
		e.ts = c.now()
	}
	if e.commitTS == 0 {
		e.commitTS = e.ts
	}
	s.note("from %d to %d: wiped %v, wrote at %d%v", e.began, e.ts, e.wiped, e.commitTS, e.writes)
	c.history = c.history.with(e)
}

func (s *sequence) transact(c *site, writes pairs) {
	startTS := c.now()
	must(s.t, c.prewrite(writes, startTS))
	commitTS := c.now()
	must(s.t, c.commit(writes, startTS, commitTS))
	s.record(c, event{began: commitTS - 1, ts: commitTS, writes: writes})
}

func (s *sequence) fill() {
	for range 4 {
		s.write()
	}
	s.writeRaw()
}

func (s *sequence) write() bool {
	s.transact(s.source, s.drawWrites(s.drawKeyspace(s.source.keyspaces).txn))
	return true
}

// A backup of raw data is no snapshot: a resumed one could hold a key's old value or its new one.
func (s *sequence) rawBackupPending() bool {
	return s.api == kvrpcpb.APIVersion_V2 && s.source.chain.interrupted != nil
}

func (s *sequence) writeRaw() bool {
	if s.api != kvrpcpb.APIVersion_V2 || s.rawBackupPending() {
		return false
	}
	s.putRaw(s.source, s.drawWrites(s.drawKeyspace(s.source.keyspaces).raw))
	return true
}

func (s *sequence) putRaw(c *site, writes pairs) {
	began := c.now()
	for key, value := range writes {
		must(s.t, c.writeRaw(key, value))
	}
	s.record(c, event{began: began, writes: writes})
}

func (s *sequence) deleteRange() bool {
	s.wipe(s.drawKeyspace(s.source.keyspaces).txnRange(s.drawRange()))
	return true
}

func (s *sequence) wipe(keys span) {
	c := s.source
	e := event{began: c.now(), wiped: spans{keys}}
	// UnsafeDestroyRange bypasses Raft, so it would race with followers that are still applying writes.
	if len(c.Stores) == 1 && s.oneIn(3) {
		s.note("UnsafeDestroyRange")
		must(s.t, c.destroyRange(c.Stores[0], keys))
	} else {
		must(s.t, c.deleteRange(keys))
	}
	s.record(c, e)
}

// importKeys often commits in the past: below newer versions, and before backups that were made already.
func (s *sequence) importKeys() bool {
	c := s.source
	e := event{began: c.now(), commitTS: c.now(), writes: s.drawWrites(s.drawKeyspace(c.keyspaces).txn)}
	if len(c.importable) > 0 && !s.oneIn(3) {
		e.commitTS = pick(s, c.importable)
		c.importable = slices.DeleteFunc(c.importable, func(ts uint64) bool { return ts == e.commitTS })
	}
	must(s.t, c.ingest(e.writes, e.commitTS))
	s.record(c, e)
	return true
}

func (s *sequence) flashBack() bool {
	c := s.source
	if len(c.readable) == 0 {
		return false
	}
	keys, version, startTS := s.drawKeyspace(c.keyspaces).txnRange(s.drawRange()), pick(s, c.readable), c.now()
	s.note("%v to %d", keys, version)
	must(s.t, c.prepareFlashback(keys, version, startTS))
	commitTS := c.now()
	must(s.t, c.finishFlashback(keys, version, startTS, commitTS))
	writes := c.history.read(version).within(keys)
	for key := range c.history.read(startTS).within(keys) {
		writes[key] += ""
	}
	s.record(c, event{began: commitTS - 1, ts: commitTS, writes: writes})
	c.importable = nil // The model does not know which unchanged keys got a new version.
	return true
}

// collectGarbage asks to collect everything, as an administrator or as an old client does.
func (s *sequence) collectGarbage() bool {
	c := s.source
	args := []string{"gc", "run", "--to", "0s", "--force"}
	if k := pick(s, c.keyspaces); k.Config.GC == ownGC {
		args = append(args, "--keyspace", k.Name)
	}
	if s.oneIn(3) {
		reply, err := c.pd.UpdateGCSafePoint(c.ctx, &pdpb.UpdateGCSafePointRequest{Header: c.header, SafePoint: c.now()})
		must(s.t, err)
		s.note("UpdateGCSafePoint: %v", reply)
	} else if run := s.ctl(c, args...); !run.failedWith("backup-|restore") {
		run.succeeds(nil)
	}
	if s.oneIn(2) {
		s.ctl(c, "compact").succeeds(nil)
	}
	if c.chain.heldAt == 0 {
		c.chain.mayEnd = "nothing has held GC"
	}
	passed := func(ts uint64) bool { return c.chain.heldAt == 0 || ts < c.chain.heldAt }
	c.readable, c.importable = slices.DeleteFunc(c.readable, passed), slices.DeleteFunc(c.importable, passed)
	return true
}

func (s *sequence) split() bool {
	c := s.source
	key := s.drawKeyspace(c.keyspaces).txn(s.drawKey())
	s.note("at %q", key)
	must(s.t, c.Split(c.guard(), boundary(key)))
	must(s.t, c.TransferLeader(c.guard(), boundary(key), pick(s, c.Stores)))
	return true
}

// merge joins the first two regions that hold a keyspace's tables.
func (s *sequence) merge() bool {
	c := s.source
	keys := s.drawKeyspace(c.keyspaces).txnRange(span{tables[0], "q"})
	first, err := c.firstPiece(keys)
	if err != nil || first.span() == keys {
		return false
	}
	s.note("at %q", first.end)
	must(s.t, c.Merge(c.guard(), boundary(keys.start), boundary(string(first.end))))
	return true
}

func (s *sequence) addKeyspace() bool {
	if s.api != kvrpcpb.APIVersion_V2 {
		return false
	}
	k := keyspace{Name: fmt.Sprint("tenant", s.step)}
	k.Config.GC = pick(s, []string{"", ownGC})
	body, _ := json.Marshal(map[string]any{"name": k.Name, "config": k.Config})
	must(s.t, s.source.Admin("POST", "/pd/api/v2/keyspaces", string(body), &k))
	s.adoptKeyspace(k)
	return true
}

func (s *sequence) adoptKeyspace(k keyspace) {
	c := s.source
	s.note("keyspace %+v", k)
	if slices.ContainsFunc(c.keyspaces, func(old keyspace) bool { return old.ID == k.ID }) {
		s.t.Fatalf("the id of keyspace %v is taken: %v", k, c.keyspaces)
	}
	c.keyspaces = append(slices.Clip(c.keyspaces), k)
}
