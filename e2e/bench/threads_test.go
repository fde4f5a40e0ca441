package main

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheBusiestThreadSetsTheCeiling(t *testing.T) {
	v := Values{"operations": 1000}
	busy, note := addThreadShares(v, []threadUsage{{1, "raft", 5000}, {2, "loop", 4950}, {3, "idle", 50}})
	require.Equal(t, map[uint64]bool{1: true, 2: true}, busy)
	require.Contains(t, note, "raft 50 %, loop")
	require.Equal(t, 50.0, v["busiest_thread_percent"])
	require.InDelta(t, 200_000, v["ceiling_ops_per_second"], 1)
}

func TestOnlyFrequentLocksAndBusyThreadsCount(t *testing.T) {
	table := &lockTable{ThreadIDs: [256]uint64{11, 12, 13, 14, 15}}
	table.Locks[3] = lockEntry{Caller: 1, Acquisitions: 9, Threads: [4]uint64{0b11111}}
	table.Locks[5] = lockEntry{Caller: 2, Acquisitions: 1991, Threads: [4]uint64{0b00001}}
	table.Locks[7] = lockEntry{Caller: 3, Acquisitions: 1000, Waits: 100, Threads: [4]uint64{0b10011}}
	v := Values{"operations": 1000}
	notes := addLockShares(v, table, map[uint64]bool{11: true, 12: true, 13: true, 14: true},
		func(address uint64) string { return fmt.Sprint("f", address) })
	require.Equal(t, 50.0, v["widest_lock_percent"])
	require.InDelta(t, 3, v["locks_per_op"], 1e-9)
	require.Len(t, notes, 2)
	require.Equal(t, "2 of 4 busy threads, 1.00 locks and 0.1000 waits an operation: f3", notes[0])
}
