package process

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util/codec"

	"e2e/process/cluster"
)

// There are more tables than one split can separate.
func TestSplitRegionOnTable(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: `
coprocessor.split-region-on-table = true
coprocessor.batch-split-limit = 2
raftstore.region-split-check-diff = "1B"
raftstore.split-region-check-tick-interval = "100ms"`})
	client, err := txnkv.NewClient(strings.Split(c.PDAddrs(), ","))
	require.NoError(t, err)
	defer client.Close()
	const tables = 5
	row := func(table uint64, suffix string) []byte {
		return append(binary.BigEndian.AppendUint64([]byte("t"), 1<<63|table), suffix...)
	}

	txn, err := client.Begin()
	require.NoError(t, err)
	txn.SetEnable1PC(true) // All rows appear before the first split.
	for table := range uint64(tables) {
		require.NoError(t, txn.Set(row(table, "_r1"), []byte("v")))
	}
	require.NoError(t, txn.Commit(t.Context()))

	for table := range uint64(tables) {
		await(t, "a region that starts at the table", func() bool {
			region, err := c.RegionAt(string(codec.EncodeBytes(nil, row(table, "_r1"))))
			start := fmt.Sprintf("%X", codec.EncodeBytes(nil, row(table, "")))
			return err == nil && region.StartKey == start
		})
	}
}
