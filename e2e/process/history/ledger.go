package history

import (
	"fmt"
	"slices"
	"sort"
	"sync"
	"time"
)

// Outcome is what the client of a transaction was told.
type Outcome string

const (
	Committed    Outcome = "committed"
	Failed       Outcome = "failed"
	Undetermined Outcome = "undetermined"
)

// Txn is what one transaction saw and did.  Its reads count whatever its outcome.
type Txn struct {
	Mode       string
	Outcome    Outcome
	StartTS    uint64 // 0: it got none, and did nothing.
	Begin, End time.Time
	Reads      []Read
	Writes     []Write

	floor        uint64 // A timestamp that PD gave before it began.
	acknowledged uint64 // The highest commit timestamp that anybody had been told by then.
}

// Read is a value, or Absent, seen at the start timestamp or at the for-update timestamp of a lock.
type Read struct {
	How, Key string
	Value    int
	TS       uint64
}

// Write replaces what was read at ReadTS by a value that nobody else writes, or by Absent.
type Write struct {
	Key    string
	Value  int
	ReadTS uint64
	// CommitTS is 0 if it never takes effect.  Of an undetermined transaction: what the key's store said
	// once that could not change any more.
	CommitTS uint64
}

func (t *Txn) String() string {
	if t == nil {
		return "nobody"
	}
	const clock = "15:04:05.000"
	return fmt.Sprintf("transaction %d (%s, %s, %s to %s, writes %+v)", t.StartTS, t.Mode, t.Outcome,
		t.Begin.Format(clock), t.End.Format(clock), t.Writes)
}

// Ledger checks transactions for snapshot isolation by their timestamps, and forgets what no later one can
// see.  All keys are absent at first.  Safe for concurrent use.
type Ledger struct {
	mu                    sync.Mutex
	open                  []*Txn
	ended                 []*Txn               // And not judged yet.
	versions              map[string][]version // By commit timestamp.
	started, acknowledged uint64               // The highest start and commit timestamps of those that ended.
}

type version struct {
	Write
	by *Txn
}

// NewLedger returns an empty ledger.
func NewLedger() *Ledger { return &Ledger{versions: map[string][]version{}} }

// Begin comes before a transaction asks for its start timestamp.  The caller fills the result in until End.
func (l *Ledger) Begin(mode string) *Txn {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := &Txn{Mode: mode, Outcome: Failed, Begin: time.Now(), floor: l.started, acknowledged: l.acknowledged}
	l.open = append(l.open, t)
	return t
}

// End comes when the fate of all its writes is known.
func (l *Ledger) End(t *Txn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.End = time.Now()
	l.open = slices.DeleteFunc(l.open, func(other *Txn) bool { return other == t })
	if t.StartTS == 0 {
		return
	}
	l.ended, l.started = append(l.ended, t), max(l.started, t.StartTS)
	for _, w := range t.Writes {
		if w.CommitTS != 0 {
			l.versions[w.Key] = slices.Insert(l.versions[w.Key], l.upTo(w.Key, w.CommitTS), version{w, t})
			l.acknowledged = max(l.acknowledged, w.CommitTS)
		}
	}
}

// Check judges, once each, the transactions below whose timestamps nobody can commit any more.  After a last
// one that ran alone and only read, these are all.
func (l *Ledger) Check() (anomalies []error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	horizon := l.started
	for _, t := range l.open {
		horizon = min(horizon, t.floor)
	}
	var waiting []*Txn
	oldest := horizon
	for _, t := range l.ended {
		if t.lastTS() > horizon {
			waiting, oldest = append(waiting, t), min(oldest, t.StartTS)
		} else if err := l.judge(t); err != nil {
			anomalies = append(anomalies, fmt.Errorf("%w; in %v", err, t))
		}
	}
	l.ended = waiting
	for key, all := range l.versions {
		l.versions[key] = slices.Delete(all, 0, max(l.upTo(key, oldest)-1, 0))
	}
	return anomalies
}

func (l *Ledger) judge(t *Txn) error {
	if t.StartTS < t.acknowledged {
		return fmt.Errorf("stale start: a commit at %d was acknowledged before it began", t.acknowledged)
	}
	for _, r := range t.Reads {
		if want := l.at(r.Key, r.TS); r.Value != want.Value {
			return fmt.Errorf("wrong read: %s of %q at %d saw %d%s and not %d of %v", r.How, r.Key, r.TS, r.Value,
				l.origin(r), want.Value, want.by)
		}
	}
	for _, w := range t.Writes {
		switch {
		case w.CommitTS != t.Writes[0].CommitTS:
			return fmt.Errorf("not atomic: %q and %q differ in their fate", t.Writes[0].Key, w.Key)
		case w.CommitTS == 0 && t.Outcome != Committed:
			continue
		case w.CommitTS <= w.ReadTS:
			return fmt.Errorf("early commit: %q was not written after it was read", w.Key)
		}
		for _, v := range l.versions[w.Key][l.upTo(w.Key, w.ReadTS):l.upTo(w.Key, w.CommitTS)] {
			if v.by != t {
				return fmt.Errorf("lost update: between read and commit, %q was written by %v", w.Key, v.by)
			}
		}
	}
	return nil
}

// upTo counts the versions of key at or below ts.
func (l *Ledger) upTo(key string, ts uint64) int {
	all := l.versions[key]
	return sort.Search(len(all), func(i int) bool { return all[i].CommitTS > ts })
}

func (l *Ledger) at(key string, ts uint64) version {
	if n := l.upTo(key, ts); n > 0 {
		return l.versions[key][n-1]
	}
	return version{Write: Write{Value: Absent}}
}

// origin names who wrote what was read, unless that is forgotten.
func (l *Ledger) origin(r Read) string {
	for _, t := range l.ended {
		if r.Value != Absent && slices.ContainsFunc(t.Writes, func(w Write) bool { return w.Value == r.Value }) {
			return " of " + t.String()
		}
	}
	return ""
}

func (t *Txn) lastTS() uint64 {
	last := t.StartTS
	for _, r := range t.Reads {
		last = max(last, r.TS)
	}
	for _, w := range t.Writes {
		last = max(last, w.CommitTS)
	}
	return last
}
