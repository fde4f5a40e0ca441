package process

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/require"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// lockingTxn is a pessimistic transaction that has locked a primary key of its own.
type lockingTxn struct {
	*txnkv.KVTxn
	client *txnkv.Client
}

func beginLocking(t *testing.T, client *txnkv.Client, primary string) lockingTxn {
	inner, err := client.Begin()
	require.NoError(t, err)
	inner.SetPessimistic(true)
	txn := lockingTxn{inner, client}
	require.NoError(t, txn.lock(t.Context(), primary, false, kv.LockNoWait))
	require.NoError(t, txn.Set([]byte(primary), []byte("written")))
	return txn
}

// lock retries after a write conflict, as TiDB retries the statement.
func (txn lockingTxn) lock(ctx context.Context, key string, shared bool, wait int64) error {
	for {
		now, err := txn.client.GetTimestamp(ctx)
		if err != nil {
			return err
		}
		how := kv.NewLockCtx(now, wait, time.Now())
		how.InShareMode = shared
		if err := txn.LockKeys(ctx, how, []byte(key)); !tikverr.IsErrWriteConflict(err) {
			return err
		}
	}
}

// lockInBackground waits for an exclusive lock, and rolls the transaction back if that fails.
func (txn lockingTxn) lockInBackground(ctx context.Context, key string, result chan<- error) {
	go func() {
		err := txn.lock(ctx, key, false, kv.LockAlwaysWait)
		if err != nil {
			_ = txn.Rollback() // The lock's error is the one to report.
		}
		result <- err
	}()
}

// TestSharedLocks uses them through client-go, the way TiDB's foreign key checks do.
func TestSharedLocks(t *testing.T) {
	c := start(t, 1, 1)
	client, err := txnkv.NewClient(strings.Split(c.PDAddrs(), ","))
	require.NoError(t, err)
	defer client.Close()
	conn, err := grpc.NewClient(c.Stores[0].Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	store := tikvpb.NewTikvClient(conn)
	share := func(t *testing.T, key string, primaries ...string) (holders []lockingTxn) {
		for _, primary := range primaries {
			txn := beginLocking(t, client, primary)
			require.NoError(t, txn.lock(t.Context(), key, true, kv.LockNoWait))
			holders = append(holders, txn)
		}
		return holders
	}

	t.Run("AWriterWaitsForAllHolders", func(t *testing.T) {
		ctx, holders := t.Context(), share(t, "parent", "child1", "child2")
		writer, result := beginLocking(t, client, "writer"), make(chan error, 1)
		writer.lockInBackground(ctx, "parent", result)
		await(t, "the writer to wait for both holders", func() bool {
			waits, err := store.GetLockWaitInfo(ctx, &kvrpcpb.GetLockWaitInfoRequest{})
			return err == nil && len(waits.Entries) == 2
		})
		late := beginLocking(t, client, "child3")
		require.ErrorIs(t, late.lock(ctx, "parent", true, kv.LockNoWait), tikverr.ErrLockAcquireFailAndNoWaitSet)
		require.NoError(t, late.Rollback())
		require.NoError(t, holders[0].Commit(ctx))
		require.Empty(t, result)
		require.NoError(t, holders[1].Commit(ctx))
		require.NoError(t, <-result)
		require.NoError(t, writer.Commit(ctx))
	})

	// A TTL of 0 would tell client-go to roll the holder back.
	t.Run("APrewriteLearnsTheHoldersTTL", func(t *testing.T) {
		ctx, holder := t.Context(), share(t, "row", "holder")[0]
		now, err := client.GetTimestamp(ctx)
		require.NoError(t, err)
		place, err := client.GetRegionCache().LocateKey(tikv.NewBackofferWithVars(ctx, 5000, nil), []byte("row"))
		require.NoError(t, err)
		reply, err := client.SendReq(tikv.NewBackofferWithVars(ctx, 5000, nil), tikvrpc.NewRequest(tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{
			StartVersion: now, ForUpdateTs: now, PrimaryLock: []byte("row"), Mutations: []*kvrpcpb.Mutation{{Key: []byte("row"), Value: []byte("v")}},
			PessimisticActions: []kvrpcpb.PrewriteRequest_PessimisticAction{kvrpcpb.PrewriteRequest_DO_CONSTRAINT_CHECK},
		}), place.Region, 20*time.Second)
		require.NoError(t, err)
		refusals := reply.Resp.(*kvrpcpb.PrewriteResponse).Errors
		require.Len(t, refusals, 1)
		require.Len(t, refusals[0].GetLocked().GetSharedLockInfos(), 1)
		require.NotZero(t, refusals[0].Locked.SharedLockInfos[0].LockTtl)
		require.NoError(t, holder.Commit(ctx))
	})

	t.Run("ADeadlockHasOneVictim", func(t *testing.T) {
		ctx, holders := t.Context(), share(t, "cycle", "first", "second")
		writer, results := beginLocking(t, client, "third"), make(chan error, 2)
		writer.lockInBackground(ctx, "cycle", results)
		holders[1].lockInBackground(ctx, "third", results)
		var deadlock *tikverr.ErrDeadlock
		await(t, "a deadlock", func() bool { return len(results) > 0 })
		require.NoError(t, holders[0].Rollback())
		first, second := <-results, <-results
		if first == nil { // The survivor reported before the victim.
			first, second = second, first
		}
		require.ErrorAs(t, first, &deadlock)
		require.NoError(t, second)
	})

	t.Run("GarbageCollectionResolvesHolders", func(t *testing.T) {
		ctx := t.Context()
		share(t, "abandoned", "gone1", "gone2")
		now, err := client.GetTimestamp(ctx)
		require.NoError(t, err)
		_, err = client.GC(ctx, now)
		require.NoError(t, err)
		place, err := client.GetRegionCache().LocateKey(tikv.NewBackofferWithVars(ctx, 5000, nil), []byte("abandoned"))
		require.NoError(t, err)
		reply, err := client.SendReq(tikv.NewBackofferWithVars(ctx, 5000, nil),
			tikvrpc.NewRequest(tikvrpc.CmdScanLock, &kvrpcpb.ScanLockRequest{MaxVersion: now}), place.Region, 20*time.Second)
		require.NoError(t, err)
		scanned := reply.Resp.(*kvrpcpb.ScanLockResponse)
		require.Nil(t, scanned.RegionError)
		require.Empty(t, scanned.Locks)
	})
}
