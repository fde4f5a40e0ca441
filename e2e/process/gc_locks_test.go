package process

import (
	"fmt"
	"math"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/oracle"
	"github.com/tikv/client-go/v2/tikvrpc"
)

// abandoned is a transaction whose client dies; its locks would last for an hour.
type abandoned struct {
	g       *gcCluster
	start   uint64
	primary string
}

const abandonedTTL = 3_600_000

func (g *gcCluster) abandon(primary string) abandoned { return abandoned{g, g.now(), primary} }

func mutationsOf(op kvrpcpb.Op, keys ...string) (all []*kvrpcpb.Mutation) {
	for _, key := range keys {
		all = append(all, &kvrpcpb.Mutation{Op: op, Key: []byte(key), Value: []byte("v")})
	}
	return all
}

// prewrite takes keys of one region. It returns the min_commit_ts of an async commit.
func (a abandoned) prewrite(request kvrpcpb.PrewriteRequest, keys ...string) uint64 {
	if request.Mutations == nil {
		request.Mutations = mutationsOf(kvrpcpb.Op_Put, keys...)
	}
	request.PrimaryLock, request.StartVersion, request.LockTtl = []byte(a.primary), a.start, abandonedTTL
	reply := a.g.send(keys[0], tikvrpc.CmdPrewrite, &request).(*kvrpcpb.PrewriteResponse)
	a.g.Empty(reply.Errors)
	return reply.MinCommitTs
}

func (a abandoned) lock(op kvrpcpb.Op, key string) {
	reply := a.g.send(key, tikvrpc.CmdPessimisticLock, &kvrpcpb.PessimisticLockRequest{Mutations: mutationsOf(op, key),
		PrimaryLock: []byte(a.primary), StartVersion: a.start, ForUpdateTs: a.start, LockTtl: abandonedTTL})
	a.g.Empty(reply.(*kvrpcpb.PessimisticLockResponse).Errors)
}

func (a abandoned) flush(keys ...string) {
	for _, key := range keys {
		reply := a.g.send(key, tikvrpc.CmdFlush, &kvrpcpb.FlushRequest{Mutations: mutationsOf(kvrpcpb.Op_Put, key),
			PrimaryKey: []byte(a.primary), StartTs: a.start, MinCommitTs: a.start + 1, Generation: 1, LockTtl: abandonedTTL})
		a.g.Empty(reply.(*kvrpcpb.FlushResponse).Errors)
	}
}

func (a abandoned) commitPrimary() {
	reply := a.g.send(a.primary, tikvrpc.CmdCommit,
		&kvrpcpb.CommitRequest{Keys: [][]byte{[]byte(a.primary)}, StartVersion: a.start, CommitVersion: a.g.now()})
	a.g.Nil(reply.(*kvrpcpb.CommitResponse).Error)
}

// lockedKeys lists those in the regions of the given keys.
func (g *gcCluster) lockedKeys(regions ...string) (keys []string) {
	for _, key := range regions {
		reply := g.send(key, tikvrpc.CmdScanLock, &kvrpcpb.ScanLockRequest{MaxVersion: math.MaxUint64})
		for _, lock := range reply.(*kvrpcpb.ScanLockResponse).Locks {
			keys = append(keys, string(lock.Key))
		}
	}
	return keys
}

// abandonEveryKind leaves transactions with keys on both sides of "m". It returns the keys that
// must end up committed, those that must not, and the commit_ts that a-async must get.
func (g *gcCluster) abandonEveryKind() (committed, gone []string, asyncCommitTS uint64) {
	plain := kvrpcpb.PrewriteRequest{}
	async := func(secondaries ...string) (request kvrpcpb.PrewriteRequest) {
		request.UseAsyncCommit, request.MinCommitTs = true, g.now()
		for _, key := range secondaries {
			request.Secondaries = append(request.Secondaries, []byte(key))
		}
		return request
	}
	txn := g.abandon("a-undecided")
	txn.prewrite(plain, "a-undecided")
	txn.prewrite(plain, "z-undecided")
	g.abandon("a-never-written").prewrite(plain, "z-orphan")
	txn = g.abandon("z-decided")
	txn.prewrite(plain, "z-decided")
	for i := range 600 {
		committed = append(committed, fmt.Sprintf("b%04d", i))
	}
	txn.prewrite(plain, committed...)
	txn.commitPrimary()

	txn = g.abandon("a-async")
	txn.prewrite(async("z-async", "c-async"), "a-async", "c-async")
	asyncCommitTS = txn.prewrite(async(), "z-async")
	g.abandon("a-half").prewrite(async("z-half"), "a-half")
	txn = g.abandon("a-fallback")
	txn.prewrite(async("z-fallback"), "a-fallback")
	txn.prewrite(plain, "z-fallback")

	for i := range 300 {
		g.abandon("a-unlocked").lock(kvrpcpb.Op_PessimisticLock, fmt.Sprint("p", i))
	}
	g.abandon("a-holder").lock(kvrpcpb.Op_SharedPessimisticLock, "s-shared")
	txn = g.abandon("a-sharer")
	txn.lock(kvrpcpb.Op_SharedPessimisticLock, "s-shared")
	txn.prewrite(kvrpcpb.PrewriteRequest{Mutations: mutationsOf(kvrpcpb.Op_SharedLock, "s-shared"), ForUpdateTs: txn.start,
		PessimisticActions: []kvrpcpb.PrewriteRequest_PessimisticAction{kvrpcpb.PrewriteRequest_DO_PESSIMISTIC_CHECK}}, "s-shared")

	g.abandon("a-flushing").flush("a-flushing", "z-flushing")
	txn = g.abandon("a-flushed")
	txn.flush("a-flushed", "z-flushed")
	txn.commitPrimary()
	return append(committed, "a-async", "c-async", "z-async", "z-flushed"),
		[]string{"a-undecided", "z-undecided", "z-orphan", "a-half", "a-fallback", "z-fallback", "s-shared", "a-flushing", "z-flushing"},
		asyncCommitTS
}

// TestGarbageCollectorResolvesLocks leaves every kind of lock behind, and then loses the store that
// leads their regions.
func TestGarbageCollectorResolvesLocks(t *testing.T) {
	t.Parallel()
	g := startGC(t, cluster.Options{PDs: 1, Stores: 3})
	_, err := g.client.SplitRegions(t.Context(), [][]byte{[]byte("m")}, false, nil)
	g.NoError(err)
	g.NoError(g.c.LeadAll(t.Context(), g.c.Stores[0]))
	committed, gone, asyncCommitTS := g.abandonEveryKind()
	alive := g.abandon("alive")
	alive.prewrite(kvrpcpb.PrewriteRequest{}, "alive")
	g.c.Stores[0].Kill()

	g.Contains(g.refused("run", "--to", fmt.Sprint(alive.start), "--keyspace", "none"), "keyspace does not exist")
	g.Contains(g.gc("run", "--to", fmt.Sprint(alive.start), "--force"), "The GC safe point is")
	g.Equal(alive.start, g.scope("").GCSafePoint)
	g.Equal([]string{"alive"}, g.lockedKeys("a", "z"))
	alive.commitPrimary()
	snapshot := g.client.GetSnapshot(g.now())
	for _, key := range committed {
		_, err := snapshot.Get(t.Context(), []byte(key))
		require.NoError(t, err, key)
	}
	for _, key := range gone {
		_, err := snapshot.Get(t.Context(), []byte(key))
		require.True(t, tikverr.IsErrNotFound(err), "%s: %v", key, err)
	}
	history := g.send("a-async", tikvrpc.CmdMvccGetByKey, &kvrpcpb.MvccGetByKeyRequest{Key: []byte("a-async")})
	g.Equal(asyncCommitTS, history.(*kvrpcpb.MvccGetByKeyResponse).Info.Writes[0].CommitTs)
}

func TestGarbageCollectorScansOnlyRegionsWithLocks(t *testing.T) {
	t.Parallel()
	const regions = 200
	g := startGC(t, cluster.Options{PDs: 1, Stores: 3, PDConfig: "schedule.leader-schedule-limit = 0\n"})
	var keys [][]byte
	for i := range regions {
		keys = append(keys, fmt.Appendf(nil, "k%03d", i))
	}
	_, err := g.client.SplitRegions(t.Context(), keys, false, nil)
	g.NoError(err)
	scans := func() (sum float64) {
		for _, store := range g.c.Stores {
			n, err := g.c.Metric(store, cluster.LockScans)
			g.NoError(err)
			sum += n
		}
		return sum
	}
	// A new region is scanned until its first timestamp is closed.
	cluster.Await(t, "a run that skips regions", func() bool {
		g.NoError(g.c.WaitAsleep(t.Context(), regions))
		old := abandoned{g, oracle.GoTimeToTS(time.Now().Add(-time.Hour)), "k100"}
		old.prewrite(kvrpcpb.PrewriteRequest{}, "k100")
		before := scans()
		g.gc("run", "--to", fmt.Sprint(old.start+1))
		g.Greater(scans(), before)
		g.Empty(g.lockedKeys("k100"))
		return scans() < before+regions/10
	})
}
