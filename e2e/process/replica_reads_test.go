package process

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"e2e/process/cluster"
	"e2e/process/dataset"
	"e2e/released"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util/codec"
)

var replicaRows = flag.Int("replica-rows", 2000, "rows of 1 KiB in TestReplicaReads and TestFlashback")

const replicaRegions = 6

// replicatedTable is a loaded table on three stores, which take turns at leading its regions.
type replicatedTable struct {
	*cluster.Cluster
	t      *testing.T
	ctx    context.Context
	client *dataset.Txn
	table  *dataset.Table
}

func startReplicatedTable(t *testing.T) *replicatedTable {
	t.Parallel()
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3, PDConfig: leadersStay, StoreConfig: cluster.NoLoadSplit})
	client, err := dataset.NewTxn(c.PDAddrs(), kvrpcpb.APIVersion_V1)
	succeed(t, err)
	t.Cleanup(func() { client.Close() })
	r := &replicatedTable{c, t, testContext(t), client, dataset.NewTable("table", client, *replicaRows, dataset.Fixed(1024))}
	for n := 1; n < replicaRegions; n++ {
		border := string(codec.EncodeBytes(nil, r.table.Key(n*r.table.Len()/replicaRegions)))
		succeed(t, c.Split(r.ctx, border))
		succeed(t, c.TransferLeader(r.ctx, border, c.Stores[n%len(c.Stores)]))
	}
	succeed(t, r.table.Put(r.ctx, dataset.Span(0, r.table.Len())))
	return r
}

// settledTS returns a timestamp after resolving whatever locks the table's writers have left.
func (r *replicatedTable) settledTS() uint64 {
	succeed(r.t, r.table.CheckScans(r.ctx, false))
	ts, err := r.client.KV.GetTimestamp(r.ctx)
	succeed(r.t, err)
	return ts
}

// overwrite changes a tenth of the rows behind the table's back.
func (r *replicatedTable) overwrite() {
	for row := 0; row < r.table.Len(); row += 1000 {
		var keys [][]byte
		for n := row; n < min(row+1000, r.table.Len()); n += 10 {
			keys = append(keys, r.table.Key(n), append(r.table.Key(n), "/new"...))
		}
		succeed(r.t, r.client.Put(r.ctx, keys, keys))
		succeed(r.t, r.client.Delete(r.ctx, keys[:1]))
	}
}

func (r *replicatedTable) served(kind string) (total float64) {
	for _, store := range r.Stores {
		count, err := r.Metric(store, "tikv_raftstore_local_read_executed_"+kind+"_read_requests")
		succeed(r.t, err)
		total += count
	}
	return total
}

type safeTSStatus struct {
	SafeTS   uint64 `json:"safe_ts"`
	ClosedTS uint64 `json:"closed_ts"`
	HeldBy   string `json:"held_by"`
	Lock     struct{ Key string }
}

func (r *replicatedTable) awaitStores(what string, holds func(safeTSStatus) bool) {
	for _, store := range r.Stores {
		succeed(r.t, cluster.Poll(r.ctx, what, func() error {
			var status safeTSStatus
			if err := cluster.Call("GET", store.Addrs[1], "/safe-ts", "", &status); err != nil || holds(status) {
				return err
			}
			return fmt.Errorf("%s has %+v", store.Name, status)
		}))
	}
}

func TestReplicaReadsSeeTheLatestCommit(t *testing.T) {
	r := startReplicatedTable(t)
	r.client.Snapshot = func(now uint64) *txnkv.KVSnapshot {
		snapshot := r.client.KV.GetSnapshot(now)
		snapshot.SetReplicaRead(kv.ReplicaReadFollower)
		return snapshot
	}
	const rounds = 60
	for round := range rounds {
		rows := rand.Perm(r.table.Len())[:1+round%4]
		succeed(t, r.table.Put(r.ctx, rows))
		succeed(t, r.table.CheckBatchGets(r.ctx, rows))
	}
	succeed(t, r.table.CheckScans(r.ctx, true))
	require.GreaterOrEqual(t, r.served("follower"), rounds/2.0)
}

func TestReplicaReadsOfThePastAfterARestart(t *testing.T) {
	r := startReplicatedTable(t)
	past := r.settledTS()
	r.overwrite()
	r.Kill()
	succeed(t, r.StartStopped(r.ctx))
	r.awaitStores("the safe timestamp", func(s safeTSStatus) bool { return s.SafeTS >= past })
	succeed(t, r.WaitAsleep(r.ctx, replicaRegions))
	r.client.Snapshot = func(uint64) *txnkv.KVSnapshot {
		snapshot := r.client.KV.GetSnapshot(past)
		snapshot.SetIsStalenessReadOnly(true)
		return snapshot
	}
	succeed(t, r.table.CheckBatchGets(r.ctx, dataset.Span(0, r.table.Len())))
	require.Positive(t, r.served("stale"))
	await(t, "PD's minimum", func() bool {
		var reply struct {
			TS uint64 `json:"min_resolved_ts"`
		}
		return r.Admin("GET", "/pd/api/v1/min-resolved-ts", "", &reply) == nil && reply.TS >= past
	})
}

func TestReplicaReadsNameTheLockThatHoldsThemBack(t *testing.T) {
	r := startReplicatedTable(t)
	key, start := []byte("abandoned"), r.settledTS()
	_, err := released.Send(r.ctx, r.client.KV, key, tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{
		Mutations: []*kvrpcpb.Mutation{{Key: key, Value: key}}, PrimaryLock: key, StartVersion: start, LockTtl: 600_000})
	succeed(t, err)
	later := r.settledTS()
	r.Stores[0].Kill()
	succeed(t, r.StartStopped(r.ctx))
	r.awaitStores("the lock to be named", func(s safeTSStatus) bool {
		require.Less(t, s.SafeTS, later)
		return s.ClosedTS > later && s.Lock.Key == fmt.Sprintf("%X", key)
	})
	_, err = released.Send(r.ctx, r.client.KV, key, tikvrpc.CmdBatchRollback, &kvrpcpb.BatchRollbackRequest{Keys: [][]byte{key}, StartVersion: start})
	succeed(t, err)
	r.awaitStores("the safe timestamp to pass the lock", func(s safeTSStatus) bool { return s.SafeTS > later })
}

func TestFlashbackSurvivesAKill(t *testing.T) {
	r := startReplicatedTable(t)
	flashback := dataset.Flashback{From: []byte("table/"), To: []byte("table0"), Version: r.settledTS()}
	r.overwrite()
	succeed(t, r.client.PrepareFlashback(r.ctx, &flashback))
	r.Kill()
	succeed(t, r.StartStopped(r.ctx))
	_, err := r.client.Get(r.ctx, r.table.Key(0))
	require.ErrorContains(t, err, "flashback")
	_, err = r.client.KV.GetSnapshot(flashback.StartTS-1).Get(r.ctx, r.table.Key(1))
	succeed(t, err)
	succeed(t, r.client.FinishFlashback(r.ctx, &flashback))
	for _, store := range r.Stores {
		succeed(t, r.LeadAll(r.ctx, store))
		succeed(t, r.table.CheckScans(r.ctx, true))
	}
	succeed(t, r.table.Put(r.ctx, dataset.Span(0, 10)))
}
