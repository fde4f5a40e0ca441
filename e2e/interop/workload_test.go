package interop

import (
	"bufio"
	"bytes"
	"fmt"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
)

// The transactional workload, which each test program implements as
//
//	transactions PD_ADDRESS v1|v2 MODE PREFIX
//
// In each round, one transaction reads and rewrites all keys; valueAt says with what. That is about
// 40 KB, so client-rust cuts it into several requests even within one region. The program then reads
// everything back, at the new timestamp and at one from before the commit.
//
// Before it locks, commits and reads back, the program takes a line from its standard input and
// prints the line "split". The test then splits a region among the program's keys while the program
// goes on, and supplies the next line when that is done. So splits race with every kind of request,
// however fast the machine is.
const (
	keyCount       = 64
	rounds         = 4
	splitsPerRound = 3
)

func keyAt(prefix string, n int) string { return fmt.Sprintf("%s%03d", prefix, n) }

// valueAt is the value of key n after the round, or "" if the round deletes the key. Every fourth
// value is short enough to be stored inside its lock and write record.
func valueAt(prefix string, n, round int) string {
	if (n+round)%7 == 0 {
		return ""
	}
	unit := fmt.Sprintf("%s@%d;", keyAt(prefix, n), round)
	if n%4 == 0 {
		return unit
	}
	return strings.Repeat(unit, 1000/len(unit))
}

// workload runs test programs against one cluster.
type workload struct {
	pd, api string
	client  *txnkv.Client
}

func newWorkload(t *testing.T, c *cluster.Cluster, api string, options ...txnkv.ClientOpt) *workload {
	client, err := txnkv.NewClient([]string{c.PDAddrs()}, options...)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return &workload{pd: c.PDAddrs(), api: api, client: client}
}

// run adds a parallel subtest for each mode, on keys of its own.
func (w *workload) run(t *testing.T, language string, p program, modes ...string) {
	for _, mode := range modes {
		t.Run(language+"/"+mode, func(t *testing.T) {
			t.Parallel()
			w.runMode(t, language, p, mode)
		})
	}
}

// runInTurn adds one parallel subtest for all the modes.
func (w *workload) runInTurn(t *testing.T, language string, p program, modes ...string) {
	t.Run(language, func(t *testing.T) {
		t.Parallel()
		for _, mode := range modes {
			t.Run(mode, func(t *testing.T) { w.runMode(t, language, p, mode) })
		}
	})
}

func (w *workload) runMode(t *testing.T, language string, p program, mode string) {
	prefix := language + "/" + mode + "/"
	// client-java scans to the end of a region, where it would meet other programs' locks.
	w.split(t, prefix+"~")
	w.runWithSplits(t, p, mode, prefix)
	w.checkOutcome(t, prefix)
}

func (w *workload) split(t *testing.T, key string) {
	_, err := w.client.SplitRegions(limited(t), [][]byte{[]byte(key)}, false, nil)
	require.NoError(t, err, "split at %s", key)
}

func (w *workload) runWithSplits(t *testing.T, p program, mode, prefix string) {
	cmd := p.command(t, "transactions", w.pd, w.api, mode, prefix)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())

	splits := 0
	fmt.Fprintln(stdin)
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		require.Equal(t, "split", lines.Text())
		splits++
		// 23 is coprime to keyCount: the split keys all differ, and jump around the range.
		w.split(t, keyAt(prefix, splits*23%keyCount))
		fmt.Fprintln(stdin) // If the program has ended, Wait reports how.
	}
	require.NoError(t, cmd.Wait(), "%s", &stderr)
	require.Equal(t, rounds*splitsPerRound, splits)
}

// checkOutcome reads what the last round wrote, and counts the regions that hold it.
func (w *workload) checkOutcome(t *testing.T, prefix string) {
	want, got, regions := map[string]string{}, map[string]string{}, map[uint64]bool{}
	txn, err := w.client.Begin()
	require.NoError(t, err)
	pairs, err := txn.Iter([]byte(prefix), []byte(prefix+"~"))
	for ; err == nil && pairs.Valid(); err = pairs.Next() {
		got[string(pairs.Key())] = string(pairs.Value())
	}
	require.NoError(t, err)
	for n := range keyCount {
		key := keyAt(prefix, n)
		if value := valueAt(prefix, n, rounds); value != "" {
			want[key] = value
		}
		location, err := w.client.GetRegionCache().LocateKey(tikv.NewBackoffer(limited(t), 20_000), []byte(key))
		require.NoError(t, err)
		regions[location.Region.GetID()] = true
	}
	require.Equal(t, want, got)
	require.Len(t, regions, rounds*splitsPerRound+1)
}
