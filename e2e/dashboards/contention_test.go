package dashboards

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/feed"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
)

// TestTransactionQueries: under conflicts, lock waits, GC and change feeds, every query of the transactions dashboard has data, and
// the panels rise above 0.
func TestTransactionQueries(t *testing.T) {
	c := startOnVolumes(t, cluster.Options{Stores: 1})
	p := scraped(t, c)
	client, err := txnkv.NewClient([]string{c.PDAddrs()})
	require.NoError(t, err)
	defer client.Close()

	var pending []query
	for _, q := range panelQueries(t, glob(t, "grafana/transactions.json"), "test") {
		firstOfPanel := len(pending) == 0 || pending[len(pending)-1].from != q.from
		if firstOfPanel && !strings.Contains(q.text, "waiting_versions") { // Estimated once a minute, and GC leaves few.
			q.text = fmt.Sprintf("max_over_time((%s)[10s:1s]) > 0", q.text)
		}
		if !strings.HasSuffix(q.from, "/ Restarts") {
			pending = append(pending, q)
		}
	}
	from, err := client.GetTimestamp(t.Context())
	require.NoError(t, err)
	defer feed.Start(client, feed.Options{End: []byte("z"), From: from}).Close()
	untilScraped(t, func() error {
		from, err := client.GetTimestamp(t.Context())
		require.NoError(t, err)
		contend(t, client)
		scanDeletedKeys(t, client)
		for _, from := range []uint64{from, 1} { // A catch-up, and one that GC has made impossible.
			consumer := feed.Start(client, feed.Options{End: []byte("z"), From: from})
			_, _ = consumer.Await(timeout(t, time.Minute), from+1), consumer.Close()
		}
		runCtl(t, c, "gc run --to 1s --force")
		if pending = unanswered(t, p, pending); len(pending) > 0 {
			return fmt.Errorf("no data for %q", pending)
		}
		return nil
	})
}

// contend has three transactions want one key: the first gets it, the second waits in vain, and the third is too late.
func contend(t *testing.T, client *txnkv.Client) {
	key := []byte("hot")
	begin := func(pessimistic bool) *txnkv.KVTxn {
		txn, err := client.Begin()
		require.NoError(t, err)
		txn.SetPessimistic(pessimistic)
		return txn
	}
	lock := func(txn *txnkv.KVTxn, waitMs int64) error {
		return txn.LockKeys(t.Context(), kv.NewLockCtx(txn.StartTS(), waitMs, time.Now()), key)
	}
	holder, waiter, late := begin(true), begin(true), begin(false)
	require.NoError(t, lock(holder, kv.LockAlwaysWait))
	require.Error(t, lock(waiter, 1200)) // Long enough for a scrape to see it.
	require.NoError(t, waiter.Rollback())
	require.NoError(t, holder.Set(key, key))
	require.NoError(t, holder.Commit(t.Context()))
	require.NoError(t, late.Set(key, key))
	require.Error(t, late.Commit(t.Context()))
}

func scanDeletedKeys(t *testing.T, client *txnkv.Client) {
	txn, err := client.Begin()
	require.NoError(t, err)
	txn.SetEnable1PC(true)
	for i := range 300 {
		require.NoError(t, txn.Delete(fmt.Append(nil, "zz/", i)))
	}
	require.NoError(t, txn.Commit(t.Context()))
	txn, err = client.Begin()
	require.NoError(t, err)
	it, err := txn.Iter([]byte("zz/"), []byte("zz0"))
	require.NoError(t, err)
	require.False(t, it.Valid())
}
