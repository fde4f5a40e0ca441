package history

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// writer writes value to "a" and "b".
func writer(outcome Outcome, start, commit uint64, value int) Txn {
	return Txn{Outcome: outcome, StartTS: start, Writes: []Write{{"a", value, start, commit}, {"b", value, start, commit}}}
}

func reader(ts uint64, a, b int) Txn {
	return Txn{Outcome: Committed, StartTS: ts, Reads: []Read{{"get", "a", a, ts}, {"get", "b", b, ts}}}
}

func end(l *Ledger, open *Txn, as Txn) {
	open.Outcome, open.StartTS, open.Reads, open.Writes = as.Outcome, as.StartTS, as.Reads, as.Writes
	l.End(open)
}

// together lets all begin before any ends.
func together(l *Ledger, all ...Txn) {
	for _, t := range all {
		defer end(l, l.Begin(""), t)
	}
}

func requireAnomaly(t *testing.T, l *Ledger, want string) {
	t.Helper()
	found := l.Check()
	if want == "" {
		require.Empty(t, found)
		return
	}
	require.NotEmpty(t, found)
	require.Regexp(t, want, found[0].Error())
}

func TestLedgerAnomalies(t *testing.T) {
	second := writer(Committed, 30, 40, 2)
	torn := writer(Undetermined, 30, 40, 2)
	torn.Writes[1].CommitTS = 0
	locker := func(forUpdate uint64, saw int) Txn {
		return Txn{Outcome: Committed, StartTS: 25, Reads: []Read{{"lock", "a", saw, forUpdate}}, Writes: []Write{{"a", 3, forUpdate, 50}}}
	}
	for _, c := range []struct {
		name, want string
		txns       []Txn // After 1 was committed at 20.
	}{
		{"snapshots", "", []Txn{second, reader(39, 1, 1), reader(40, 2, 2)}},
		{"stale read", "wrong read", []Txn{second, reader(40, 1, 1)}},
		{"read of the future", "wrong read", []Txn{second, reader(39, 2, 2)}},
		{"deleted", "", []Txn{writer(Committed, 30, 40, Absent), reader(50, Absent, Absent)}},
		{"deleted and back", "wrong read", []Txn{writer(Committed, 30, 40, Absent), reader(50, Absent, 1)}},
		{"failed", "", []Txn{writer(Failed, 30, 0, 2), reader(50, 1, 1)}},
		{"failed and seen", "wrong read.*failed", []Txn{writer(Failed, 30, 0, 2), reader(50, 2, 2)}},
		{"undetermined, all", "", []Txn{writer(Undetermined, 30, 40, 2), reader(50, 2, 2)}},
		{"undetermined, nothing", "", []Txn{writer(Undetermined, 30, 0, 2), reader(50, 1, 1)}},
		{"undetermined, half seen", "wrong read", []Txn{writer(Undetermined, 30, 40, 2), reader(50, 2, 1)}},
		{"undetermined, half committed", "not atomic", []Txn{torn}},
		{"undetermined, seen and rolled back", "wrong read", []Txn{writer(Undetermined, 30, 0, 2), reader(50, 2, 2)}},
		{"overlapping writers", "lost update", []Txn{second, writer(Committed, 35, 50, 3)}},
		{"one commit timestamp twice", "lost update", []Txn{second, writer(Committed, 35, 40, 3)}},
		{"locked after a commit", "", []Txn{second, locker(45, 2)}},
		{"commit past a lock", "lost update", []Txn{second, locker(35, 1)}},
		{"commit at the start", "early commit", []Txn{writer(Committed, 30, 30, 2)}},
		{"acknowledged and not seen", "stale start", []Txn{reader(15, Absent, Absent)}},
		{"lost in the end", "wrong read", []Txn{reader(99, 1, Absent)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := NewLedger()
			together(l, writer(Committed, 10, 20, 1))
			together(l, c.txns...)
			together(l, Txn{StartTS: 100})
			requireAnomaly(t, l, c.want)
			require.Empty(t, l.ended)
		})
	}
}

func TestLedgerWaitsForOpenWriters(t *testing.T) {
	for saw, want := range map[int]string{1: "", Absent: "wrong read"} {
		l := NewLedger()
		slow := l.Begin("")
		together(l, reader(30, saw, saw))
		requireAnomaly(t, l, "")
		end(l, slow, writer(Committed, 10, 20, 1))
		requireAnomaly(t, l, want)
	}
}

func TestLedgerForgetsOnlyWhatNobodySees(t *testing.T) {
	l := NewLedger()
	together(l, writer(Committed, 10, 20, 1))
	slow := l.Begin("")
	together(l, writer(Committed, 30, 40, 2), reader(50, 2, 2))
	requireAnomaly(t, l, "")
	end(l, slow, reader(25, 1, 1))
	requireAnomaly(t, l, "")
	require.Len(t, l.versions["a"], 1)
	together(l, reader(60, Absent, 2))
	requireAnomaly(t, l, "wrong read")
}
