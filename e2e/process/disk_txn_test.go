package process

import (
	"math"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikvrpc"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"e2e/process/cluster"
)

// refusesForSpace prewrites a key on the only store and region, without client-go's retries.
func (g *gcCluster) refusesForSpace(op kvrpcpb.Op) bool {
	conn, err := grpc.NewClient(g.c.Stores[0].Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	g.NoError(err)
	defer conn.Close()
	region, err := g.client.GetPDClient().GetRegion(g.t.Context(), []byte("probe"))
	g.NoError(err)
	reply, err := tikvpb.NewTikvClient(conn).KvPrewrite(g.t.Context(), &kvrpcpb.PrewriteRequest{
		Context:   &kvrpcpb.Context{RegionId: region.Meta.Id, RegionEpoch: region.Meta.RegionEpoch, Peer: region.Leader},
		Mutations: mutationsOf(op, "probe"), PrimaryLock: []byte("probe"), StartVersion: g.now(), TryOnePc: true})
	g.NoError(err)
	return reply.RegionError.GetDiskFull() != nil
}

func TestFullDiskServesDeletesAndResolvesLocks(t *testing.T) {
	programs, err := filepath.Abs(*bin)
	require.NoError(t, err)
	disk := filepath.Join(t.TempDir(), "store-1")
	require.NoError(t, os.Mkdir(disk, 0o755))
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=600m"); err != nil {
		t.Skipf("cannot mount a small disk: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(disk, syscall.MNT_DETACH)) })
	c, err := cluster.Start(testContext(t), cluster.Options{Bin: programs, Dir: filepath.Dir(disk), PDs: 1, Stores: 1})
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	g := gcCluster{Assertions: require.New(t), t: t, c: c}.connect()
	g.put("v", "old")
	dead := g.abandon("a")
	dead.prewrite(kvrpcpb.PrewriteRequest{}, "a", "b")

	fill(t, disk, filepath.Join(disk, "filler"), 50<<20) // The reserve is 120 MiB, and deletes go on down to a quarter.
	await(t, "puts to be refused", func() bool { return g.refusesForSpace(kvrpcpb.Op_Put) })
	txn := beginLocking(t, g.client, "old")
	g.NoError(txn.Delete([]byte("old")))
	g.NoError(txn.Commit(t.Context()))
	g.True(g.get("old", g.now()).NotFound)

	fill(t, disk, filepath.Join(disk, "more"), 25<<20)
	await(t, "deletes to be refused", func() bool { return g.refusesForSpace(kvrpcpb.Op_Del) })
	g.send("a", tikvrpc.CmdCheckTxnStatus, &kvrpcpb.CheckTxnStatusRequest{PrimaryKey: []byte("a"), LockTs: dead.start, CurrentTs: math.MaxUint64})
	g.send("b", tikvrpc.CmdResolveLock, &kvrpcpb.ResolveLockRequest{StartVersion: dead.start})
	g.Empty(g.lockedKeys("a"))
}
