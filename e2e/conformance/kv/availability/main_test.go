// Package availability tests restarts with a backlog and partial failures, each on a cluster of its own.
package availability

import (
	"context"
	"flag"
	"os"
	"testing"
	"time"

	"github.com/pingcap/log"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"

	"e2e/process/cluster"
)

var (
	binDir     = flag.String("bin", "../../../../build/release/bin", "folder of the programs")
	measure    = flag.Bool("measure", false, "also check latency goals; needs an idle machine")
	background = context.Background()
)

func TestMain(m *testing.M) {
	logger, properties, _ := log.InitLogger(&log.Config{Level: "fatal"})
	log.ReplaceGlobals(logger, properties)
	os.Exit(m.Run())
}

// latencyGoal is the goal with -measure, and otherwise only guards against a hang.
func latencyGoal(goal time.Duration) time.Duration {
	if *measure {
		return goal
	}
	return cluster.HangGuard
}

func newClient(t *testing.T, pd string) *txnkv.Client {
	client, err := txnkv.NewClient([]string{pd})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func begin(t *testing.T, client *txnkv.Client) *transaction.KVTxn {
	txn, err := client.Begin()
	require.NoError(t, err)
	return txn
}

// set commits one value under all keys.
func set(t *testing.T, client *txnkv.Client, value string, keys ...[]byte) {
	txn := begin(t, client)
	for _, key := range keys {
		require.NoError(t, txn.Set(key, []byte(value)))
	}
	require.NoError(t, txn.Commit(background))
}

func get(t *testing.T, txn *transaction.KVTxn, key []byte) string {
	entry, err := txn.Get(background, key)
	require.NoError(t, err)
	return string(entry.Value)
}
