package main

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHistoriesThatTestTooLittleFail(t *testing.T) {
	shortfalls := func(change func([]modeCounts, *checkerCounts)) []string {
		modes := []modeCounts{{Mode: "2PC", Committed: 50, Failed: 10, Deaths: 1}, {Mode: "1PC", Committed: 50}}
		checked := checkerCounts{Committed: 100, Failed: 10, Dependencies: 300}
		change(modes, &checked)
		return yieldShortfalls(modes, checked, time.Minute)
	}
	require.Empty(t, shortfalls(func([]modeCounts, *checkerCounts) {}))
	for want, change := range map[string]func([]modeCounts, *checkerCounts){
		"mode 1PC":               func(m []modeCounts, _ *checkerCounts) { m[1].Committed, m[1].CommittedOtherwise = 0, 50 },
		"clients died":           func(m []modeCounts, _ *checkerCounts) { m[0].Deaths = 0 },
		"reached the checker":    func(_ []modeCounts, c *checkerCounts) { c.Failed-- },
		"transactions committed": func(m []modeCounts, c *checkerCounts) { m[0].Failed, c.Failed = 900, 900 },
		"dependencies":           func(_ []modeCounts, c *checkerCounts) { c.Dependencies = 0 },
	} {
		found := shortfalls(change)
		require.Len(t, found, 1, want)
		require.Contains(t, found[0], want)
	}
}

func TestTransactionsAreWrittenInTheCheckersForm(t *testing.T) {
	list := func(elements ...uint64) (value []byte) {
		for _, element := range elements {
			value = binary.BigEndian.AppendUint64(value, element)
		}
		return value
	}
	txn := &listTxn{mode: mode{name: "pipelined", pipelined: true}, outcome: outcomeCommitted, ops: []listOp{
		{'r', 3, nil, false}, {'r', 4, list(1), false}, {'a', 4, list(2), false}, {'r', 4, list(1, 2), true}}}
	line, err := txn.line(7, 1, 2)
	require.NoError(t, err)
	require.Equal(t, "7 1 2 committed optimistic r:3: r:4:1 a:4:2 r:4:1,2 # pipelined\n", string(line))

	txn.outcome = outcomeFailed
	line, err = txn.line(7, 1, 2)
	require.NoError(t, err)
	require.Equal(t, "7 1 2 failed optimistic r:3: r:4:1 a:4:2 # pipelined\n", string(line))

	txn.ops[0].value = []byte("torn")
	_, err = txn.line(7, 1, 2)
	require.ErrorContains(t, err, "not a list")
}
