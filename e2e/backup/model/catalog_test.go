package model

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// listed is what tikv-ctl says of a backup.
type listed struct {
	Cluster             string `json:"cluster_id"`
	Name, Parent, State string
	TS                  uint64 `json:"timestamp,string"`
	Data                []string
	Size, Keys          int
	// Requested is false for a full backup in place of an increment.
	Requested bool
}

type window struct {
	Cluster string `json:"cluster_id"`
	From    uint64 `json:"from_timestamp,string"`
	To      uint64 `json:"to_timestamp,string"`
}

// backup is a complete backup, and what it should hold.
type backup struct {
	listed
	parent       *backup
	history      history    // of its cluster, when the backup ended
	keyspaces    []keyspace // when it began
	fenced       spans      // where a partial restore was under way
	keyFile      string
	restoredFrom string // the id of the cluster that its cluster was restored from
	damaged      bool
}

func (b *backup) usable() bool { return !b.damaged && (b.parent == nil || b.parent.usable()) }

func (b *backup) needs(other *backup) bool {
	return b == other || b.parent != nil && b.parent.needs(other)
}

func (b *backup) window() window {
	return window{b.Cluster, cmp.Or(b.parent, b).TS, b.TS}
}

// times are the ends of the backup's window, and both sides of each change in it.
func (b *backup) times() []uint64 {
	w := b.window()
	times := []uint64{w.To}
	for _, e := range b.history {
		if w.From < e.ts && e.ts <= w.To {
			times = append(times, e.ts, max(w.From, e.began))
		}
	}
	return times
}

// checkKeyCount costs no restore.  It cannot judge a backup whose data changed while it was made.
func (b *backup) checkKeyCount() error {
	held := b.history.heldAt(b.TS)
	maps.DeleteFunc(held, func(key, _ string) bool { return isRaw(key) && !slices.Contains(b.Data, "raw") })
	if _, later := b.history.around(b.TS); len(later)+len(b.fenced) == 0 && b.Keys != len(held) {
		return fmt.Errorf("%s lists %d keys, but the source held %d", b.Name, b.Keys, len(held))
	}
	return nil
}

// expectTxn is the promise of docs/recover/backup.md for a restore to ts that has reported these inexact ranges.
func (b *backup) expectTxn(ts uint64, inexact spans) expectation {
	expected := exactly(b.history.heldAt(ts))
	_, later := b.history.around(ts)
	for _, e := range later {
		for key, value := range e.writes {
			if e.commitTS <= ts {
				expected.allow(key, value)
			}
		}
	}
	earlier := expectation{}
	if b.parent != nil {
		earlier = b.parent.expectTxn(b.parent.TS, inexact)
	}
	wiped := b.history.wipedAfter(ts)
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(expected)), maps.Keys(earlier)) {
		if wiped.has(key) && inexact.has(key) {
			expected.allow(key, earlier.of(key)...)
		}
	}
	return expected
}

// halfRestored is where the times of its window may show an unfinished partial restore.
func (b *backup) halfRestored() spans {
	if b.parent == nil {
		return b.fenced
	}
	return slices.Concat(b.fenced, b.parent.fenced)
}

// checkInexact requires that the reported ranges lie within the allowed ones.
func checkInexact(inexact, allowed spans) error {
	for _, reported := range inexact {
		for key := reported.start; key < reported.end; {
			i := slices.IndexFunc(allowed, func(s span) bool { return s.has(key) })
			if i < 0 {
				return fmt.Errorf("%v is called inexact, but only %v may be", reported, allowed)
			}
			key = allowed[i].end
		}
	}
	return nil
}

// catalog is the complete backups at the location, by time.  Each cluster was restored from an earlier one.
type catalog []*backup

func (c catalog) where(wanted func(*backup) bool) catalog {
	return slices.DeleteFunc(slices.Clone(c), func(b *backup) bool { return !wanted(b) })
}

func (c catalog) usable() catalog { return c.where((*backup).usable) }

func (c catalog) of(cluster string) catalog {
	return c.where(func(b *backup) bool { return b.Cluster == cluster })
}

func (c catalog) last() *backup {
	if len(c) == 0 {
		return nil
	}
	return c[len(c)-1]
}

func (c catalog) named(name string) *backup {
	return c.where(func(b *backup) bool { return b.Name == name }).last()
}

func (c catalog) covering(ts uint64) catalog {
	return c.usable().where(func(b *backup) bool { return ts == b.TS || b.window().From < ts && ts < b.TS })
}

// rawSource is the backup whose raw data, which has no history, goes with b at ts.
func (c catalog) rawSource(b *backup, ts uint64) *backup {
	return cmp.Or(c.usable().where(func(raw *backup) bool {
		startsNextChain := raw.TS == ts && raw.keyFile == b.keyFile
		return slices.Contains(raw.Data, "raw") && raw.TS <= ts && (b.needs(raw) || startsNextChain)
	}).last(), b)
}

// checkRestore compares what a restore from b to ts has loaded of these ranges with what it should have.
func (c catalog) checkRestore(b *backup, ts uint64, ranges, inexact spans, found pairs) error {
	expected, raw := b.expectTxn(ts, inexact), c.rawSource(b, ts)
	maps.DeleteFunc(expected, func(key string, _ []string) bool { return isRaw(key) })
	maps.Copy(expected, exactly(raw.history.heldAt(raw.TS).within(withPrefix("r"))))
	maps.DeleteFunc(expected, func(key string, _ []string) bool { return !ranges.has(key) })
	halfRestored := slices.Concat(b.halfRestored(), raw.fenced)
	return errors.Join(checkInexact(inexact, slices.Concat(b.history.wipedAfter(ts), halfRestored)),
		expected.checkExcept(found, func(key string) bool { return halfRestored.has(key) && inexact.has(key) }))
}

func (c catalog) with(b *backup) catalog {
	return slices.SortedStableFunc(slices.Values(append(c, b)), func(a, b *backup) int { return cmp.Compare(a.TS, b.TS) })
}

// isOneLineage tells whether each cluster was restored from the one just before it.
func (c catalog) isOneLineage() bool {
	for i := 1; i < len(c); i++ {
		if before := c[i-1].Cluster; c[i].Cluster != before && c[i].restoredFrom != before {
			return false
		}
	}
	return true
}

func sortWindows(windows []window) {
	slices.SortFunc(windows, func(a, b window) int { return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.From, b.From)) })
}

func (c catalog) windows() (joined []window) {
	var windows []window
	for _, b := range c.usable() {
		windows = append(windows, b.window())
	}
	sortWindows(windows)
	for _, w := range windows {
		if last := len(joined) - 1; last >= 0 && joined[last].Cluster == w.Cluster && w.From <= joined[last].To {
			joined[last].To = max(joined[last].To, w.To)
		} else {
			joined = append(joined, w)
		}
	}
	return joined
}

// beyond returns the backups older than the last n full ones that count, except those that a later one needs.
func (c catalog) beyond(n int, counts func(*backup) bool) catalog {
	counted := c.usable().where(func(b *backup) bool { return b.parent == nil && counts(b) })
	if len(counted) < n {
		return nil
	}
	oldest := slices.Index(c, counted[len(counted)-n])
	return c[:oldest].where(func(b *backup) bool {
		return !slices.ContainsFunc(c[oldest:].usable(), func(later *backup) bool { return later.needs(b) })
	})
}
