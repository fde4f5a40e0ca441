package tenants

import (
	"crypto/rand"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Only the upper bound is asserted, which holds on a machine of any speed.
func TestARateHoldsAcrossConnectionsAndStores(t *testing.T) {
	t.Parallel()
	const rate, unitsPerGet, gets = 200, 0.475, 4000
	c := startEnforcing(t, steadyRegions(3))
	app := grant(t, c, "app", fmt.Sprintf(`{"raw_prefixes": ["a/", "b/"], "rate": %d}`, rate))
	var aims []aim
	for i, key := range []string{"a/k", "b/k"} {
		require.NoError(t, c.TransferLeader(guard(t), key, c.Stores[i]))
		aims = append(aims, aimAt(t, c, key, true))
	}
	var served, busy atomic.Int64
	var clients sync.WaitGroup
	begin, ctx := time.Now(), guard(t)
	for i := range 40 {
		a := aims[i%2]
		store := tikvpb.NewTikvClient(dial(t, app, a.leader))
		for range 20 {
			clients.Go(func() {
				for served.Load() < gets {
					reply, err := store.RawGet(ctx, &kvrpcpb.RawGetRequest{Context: a.region, Key: a.key})
					if reply.GetRegionError().GetServerIsBusy() != nil {
						busy.Add(1)
					} else if assert.True(t, reply.GetNotFound(), "%v %v", reply, err) {
						served.Add(1)
					} else {
						return
					}
				}
			})
		}
	}
	clients.Wait()
	used := float64(served.Load()) * unitsPerGet / time.Since(begin).Seconds()
	t.Logf("%.0f units a second, %d refusals", used, busy.Load())
	require.Less(t, used, 1.1*rate)
}

func TestATenantInDebtCanEndItsTransactions(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, steadyRegions(1))
	app := grant(t, c, "app", `{"prefixes": ["a/"], "rate": 1}`)
	a := aimAt(t, c, "a/k", false)
	store := tikvpb.NewTikvClient(dial(t, app, a.leader))
	prewrite := a.request(reflect.TypeFor[*kvrpcpb.PrewriteRequest]()).Interface().(*kvrpcpb.PrewriteRequest)
	prewrite.Mutations[0].Value = make([]byte, 1<<20)
	require.NotContains(t, fmt.Sprint(store.KvPrewrite(guard(t), prewrite)), "error")
	require.Contains(t, a.call(guard(t), reflect.ValueOf(store.KvGet)), "over its rate")
	require.NotContains(t, a.call(guard(t), reflect.ValueOf(store.KvTxnHeartBeat)), "error")
	commit := a.request(reflect.TypeFor[*kvrpcpb.CommitRequest]()).Interface().(*kvrpcpb.CommitRequest)
	commit.CommitVersion = timestampOf(t, txnAs(t, c, app))
	require.NotContains(t, fmt.Sprint(store.KvCommit(guard(t), commit)), "error")
	a.key = []byte("a/other")
	require.NotContains(t, a.call(guard(t), reflect.ValueOf(store.KvBatchRollback)), "error")
}

func TestARetriedCommitIsNeverReportedAsFailed(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, steadyRegions(1))
	app := grant(t, c, "app", `{"prefixes": ["a/"]}`)
	a, client := aimAt(t, c, "a/k", false), txnAs(t, c, app)
	store := tikvpb.NewTikvClient(dial(t, app, a.leader))
	prewrite := a.request(reflect.TypeFor[*kvrpcpb.PrewriteRequest]()).Interface().(*kvrpcpb.PrewriteRequest)
	prewrite.TryOnePc = true
	prewrite.Mutations[0].Value = make([]byte, 20_000) // Too large to pass a quota.
	require.Contains(t, fmt.Sprint(store.KvPrewrite(guard(t), prewrite)), "one_pc_commit_ts")

	grant(t, c, "app", `{"prefixes": ["a/"], "quota_bytes": 1}`)
	cluster.Await(t, "the quota to apply", func() bool {
		return strings.Contains(fmt.Sprint(commitValue(t, client, strings.Repeat("v", 20_000), "a/other")), "storage quota exceeded")
	})
	require.Contains(t, fmt.Sprint(store.KvPrewrite(guard(t), prewrite)), "one_pc_commit_ts")
	require.NoError(t, commitValue(t, client, "", "a/other"))

	require.NoError(t, c.ChangeAccess(guard(t), "DELETE", "/grants/app", ""))
	prewrite.Context.IsRetryRequest = true
	require.Contains(t, fmt.Sprint(store.KvPrewrite(guard(t), prewrite)), "outcome unknown")
}

func TestATenantGetsBackUnderItsQuotaByDeleting(t *testing.T) {
	t.Parallel()
	o := steadyRegions(1)
	o.StoreConfig += "raftstore.split-region-check-tick-interval = '1s'\nraftstore.pd-heartbeat-tick-interval = '1s'\n" +
		"raftstore.region-compact-check-interval = '1s'\n"
	c := startEnforcing(t, o)
	client := rawAs(t, c, grant(t, c, "app", `{"raw_prefixes": ["a/"], "quota_bytes": 25000000}`))
	neighbour := rawAs(t, c, grant(t, c, "neighbour", `{"raw_prefixes": ["b/"], "quota_bytes": 25000000}`))
	refused := func(err error) bool {
		if err != nil {
			require.ErrorContains(t, err, "storage quota exceeded")
		}
		return err != nil
	}
	full := func() bool { return refused(client.Put(guard(t), []byte("a/probe"), []byte("v"))) }
	for _, byRange := range []bool{true, false} {
		var keys [][]byte
		for len(keys) < 60_000 {
			values := make([][]byte, 1000)
			for i := range values {
				keys, values[i] = append(keys, fmt.Appendf(nil, "a/%06d", len(keys))), []byte(strings.Repeat(rand.Text(), 40))
			}
			refused(client.BatchPut(guard(t), keys[len(keys)-len(values):], values))
		}
		cluster.Await(t, "the quota to apply", full)
		require.NoError(t, neighbour.Put(guard(t), []byte("b/k"), []byte("v")))
		value, err := client.Get(guard(t), keys[0])
		require.NoError(t, err)
		require.NotEmpty(t, value)
		if byRange {
			require.NoError(t, client.DeleteRange(guard(t), []byte("a/"), []byte("a0")))
		} else {
			require.NoError(t, client.BatchDelete(guard(t), keys))
		}
		cluster.Await(t, fmt.Sprint("room to write, by range: ", byRange), func() bool { return !full() })
	}
}

// A store fetches the barriers with the safe points, before a region serves its first transaction.
func TestABinaryServiceIDStopsNoStore(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, steadyRegions(1))
	client := txnAs(t, c, c.Member())
	pd, header := pdpb.NewPDClient(dial(t, c.Member(), c.PDAddrs())), &pdpb.RequestHeader{ClusterId: client.GetClusterID()}
	_, err := pd.UpdateServiceGCSafePoint(guard(t), &pdpb.UpdateServiceGCSafePointRequest{
		Header: header, ServiceId: []byte{0xFF}, TTL: 600, SafePoint: 1})
	require.NoError(t, err)
	require.NoError(t, commitValue(t, client, "v", "k"))
	held, err := pd.AdvanceTxnSafePoint(guard(t), &pdpb.AdvanceTxnSafePointRequest{Header: header, Target: 2})
	require.NoError(t, err)
	require.Contains(t, held.BlockerDescription, "%FF")
}
