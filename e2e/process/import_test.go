package process

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sst "github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/txnkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"e2e/process/cluster"
)

// importCluster is three stores with one region, and a raw ImportSST client for each store.
type importCluster struct {
	*cluster.Cluster
	txn     *txnkv.Client
	region  *metapb.Region
	clients []sst.ImportSSTClient // Parallel to Stores, like peers.
	peers   []*metapb.Peer
}

func startImportCluster(t *testing.T) *importCluster {
	c := &importCluster{Cluster: startWith(t, cluster.Options{PDs: 1, Stores: 3,
		StoreConfig: "raftstore.raft-entry-max-size = '256KiB'", PDConfig: "schedule.leader-schedule-limit = 0"})}
	var err error
	c.txn, err = txnkv.NewClient(strings.Split(c.PDAddrs(), ","))
	require.NoError(t, err)
	t.Cleanup(func() { c.txn.Close() })
	found, err := c.txn.GetPDClient().GetRegion(t.Context(), []byte("k"))
	require.NoError(t, err)
	c.region = found.Meta
	for _, store := range c.Stores {
		conn, err := grpc.NewClient(store.Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		c.clients = append(c.clients, sst.NewImportSSTClient(conn))
		id, err := c.StoreID(store)
		require.NoError(t, err)
		for _, peer := range c.region.Peers {
			if peer.StoreId == id {
				c.peers = append(c.peers, peer)
			}
		}
	}
	require.Len(t, c.peers, 3)
	require.NoError(t, c.TransferLeader(t.Context(), "k", c.Stores[0]))
	return c
}

func (c *importCluster) now(t *testing.T) uint64 {
	ts, err := c.txn.GetTimestamp(t.Context())
	require.NoError(t, err)
	return ts
}

func (c *importCluster) context(store int) *kvrpcpb.Context {
	return &kvrpcpb.Context{RegionId: c.region.Id, RegionEpoch: c.region.RegionEpoch, Peer: c.peers[store]}
}

func (c *importCluster) newMeta() *sst.SSTMeta {
	return &sst.SSTMeta{Uuid: []byte(rand.Text()[:16]), RegionId: c.region.Id, RegionEpoch: c.region.RegionEpoch}
}

func metaMessage(meta *sst.SSTMeta) *sst.WriteRequest {
	return &sst.WriteRequest{Chunk: &sst.WriteRequest_Meta{Meta: meta}}
}

func batchMessage(ts uint64, pairs ...*sst.Pair) *sst.WriteRequest {
	return &sst.WriteRequest{Chunk: &sst.WriteRequest_Batch{Batch: &sst.WriteBatch{CommitTs: ts, Pairs: pairs}}}
}

func (c *importCluster) write(t *testing.T, store int, messages ...*sst.WriteRequest) (*sst.WriteResponse, error) {
	stream, err := c.clients[store].Write(t.Context())
	require.NoError(t, err)
	for _, message := range messages {
		if stream.Send(message) != nil {
			break // CloseAndRecv returns the reason.
		}
	}
	return stream.CloseAndRecv()
}

// stage writes the pairs to every store, in batches of 50.
func (c *importCluster) stage(t *testing.T, ts uint64, pairs []*sst.Pair) (metas []*sst.SSTMeta) {
	messages := []*sst.WriteRequest{metaMessage(c.newMeta())}
	for i := 0; i < len(pairs); i += 50 {
		messages = append(messages, batchMessage(ts, pairs[i:min(i+50, len(pairs))]...))
	}
	for store := range c.Stores {
		reply, err := c.write(t, store, messages...)
		require.NoError(t, err)
		require.NotEmpty(t, reply.Metas)
		metas = reply.Metas
	}
	return metas
}

// ingest retries while a new leader is not ready yet, as clients do.
func (c *importCluster) ingest(t *testing.T, store int, metas []*sst.SSTMeta) (reply *sst.IngestResponse) {
	await(t, "the store to be ready", func() bool {
		var err error
		reply, err = c.clients[store].MultiIngest(t.Context(), &sst.MultiIngestRequest{Context: c.context(store), Ssts: metas})
		require.NoError(t, err)
		return reply.Error.GetServerIsBusy() == nil && reply.Error.GetReadIndexNotReady() == nil
	})
	return reply
}

func (c *importCluster) stagedFiles() (files []string) {
	for _, store := range c.Stores {
		found, _ := filepath.Glob(filepath.Join(store.DataDir(), "import-staging", "*"))
		files = append(files, found...)
	}
	return files
}

// visible returns the pairs that a snapshot sees under the prefix.
func (c *importCluster) visible(t *testing.T, ts uint64, prefix string) (pairs []*sst.Pair) {
	it, err := c.txn.GetSnapshot(ts).Iter([]byte(prefix), []byte(prefix+"\xff"))
	require.NoError(t, err)
	for ; it.Valid(); require.NoError(t, it.Next()) {
		pairs = append(pairs, &sst.Pair{Key: it.Key(), Value: it.Value()})
	}
	return pairs
}

// importPairs returns n pairs with both short and long values.
func importPairs(prefix, fill string, n int) (pairs []*sst.Pair) {
	for i := range n {
		pairs = append(pairs, &sst.Pair{
			Key: fmt.Appendf(nil, "%s%05d", prefix, i), Value: []byte(strings.Repeat(fill, 1+i%1000))})
	}
	return pairs
}

func TestImport(t *testing.T) {
	c := startImportCluster(t)
	pairs, ts := importPairs("a", "1", 4000), c.now(t)

	t.Run("ANewLeaderIngestsItsOwnCopy", func(t *testing.T) {
		metas := c.stage(t, ts, pairs)
		require.Len(t, c.stagedFiles(), 3)
		require.Empty(t, c.visible(t, ts, "a"))
		require.NoError(t, c.TransferLeader(t.Context(), "k", c.Stores[1]))
		require.NotNil(t, c.ingest(t, 0, metas).Error.GetNotLeader())
		require.Nil(t, c.ingest(t, 1, metas).Error)
		require.Equal(t, pairs, c.visible(t, ts, "a"))
		require.Empty(t, c.visible(t, ts-1, "a"))
		await(t, "all stores to remove their copies", func() bool { return len(c.stagedFiles()) == 0 })
	})
	t.Run("DuplicatesAreStreamed", func(t *testing.T) {
		require.Nil(t, c.ingest(t, 1, c.stage(t, c.now(t), importPairs("a", "2", 3000))).Error)
		stream, err := c.clients[1].DuplicateDetect(t.Context(),
			&sst.DuplicateDetectRequest{Context: c.context(1), MinCommitTs: ts})
		require.NoError(t, err)
		var found []*sst.KvPair
		for reply, err := stream.Recv(); !errors.Is(err, io.EOF); reply, err = stream.Recv() {
			require.NoError(t, err)
			found = append(found, reply.Pairs...)
		}
		require.Equal(t, 6000, len(found))
		require.Equal(t, &sst.KvPair{Key: pairs[2999].Key, Value: pairs[2999].Value, CommitTs: ts}, found[5999])
	})
	t.Run("BadInput", func(t *testing.T) { checkBadImports(t, c) })
	t.Run("ARestartKeepsOnlyIngestedData", func(t *testing.T) {
		metas := c.stage(t, c.now(t), importPairs("b", "1", 10))
		for _, store := range c.Stores {
			store.Kill()
		}
		require.NoError(t, c.StartStopped(t.Context()))
		require.Equal(t, pairs, c.visible(t, ts, "a"))
		await(t, "the leader to miss the file", func() bool {
			for store := range c.Stores {
				if strings.Contains(c.ingest(t, store, metas).Error.GetMessage(), "does not exist") {
					return true
				}
			}
			return false
		})
		require.Empty(t, c.stagedFiles())
	})
	t.Run("ASplitMakesFilesObsolete", func(t *testing.T) {
		metas := c.stage(t, c.now(t), importPairs("c", "1", 10))
		_, err := c.txn.SplitRegions(t.Context(), [][]byte{[]byte("c00005")}, false, nil)
		require.NoError(t, err)
		await(t, "the leader to reject the epoch", func() bool {
			for store := range c.Stores {
				if c.ingest(t, store, metas).Error.GetEpochNotMatch() != nil {
					return true
				}
			}
			return false
		})
		require.Empty(t, c.visible(t, c.now(t), "c"))
		await(t, "all stores to remove their copies", func() bool { return len(c.stagedFiles()) == 0 })
	})
}

func checkBadImports(t *testing.T, c *importCluster) {
	ctx, client := t.Context(), c.clients[1]
	pair := func(key string, size int) *sst.Pair { return &sst.Pair{Key: []byte(key), Value: make([]byte, size)} }
	meta := func() *sst.WriteRequest { return metaMessage(c.newMeta()) }
	v2 := c.newMeta()
	v2.ApiVersion = kvrpcpb.APIVersion_V2
	for text, messages := range map[string][]*sst.WriteRequest{
		"without a meta":       {},
		"one meta":             {batchMessage(5, pair("x", 1))},
		"followed by batches":  {meta(), meta()},
		"uuid":                 {metaMessage(&sst.SSTMeta{Uuid: []byte("short")})},
		"ApiVersionNotMatched": {metaMessage(v2)},
		"commit_ts":            {meta(), batchMessage(0, pair("x", 1))},
		"ascending":            {meta(), batchMessage(5, pair("y", 1)), batchMessage(5, pair("x", 1))},
		"raft-entry-max-size":  {meta(), batchMessage(5, pair("x", 300<<10))},
	} {
		_, err := c.write(t, 1, messages...)
		require.Equal(t, codes.InvalidArgument, status.Code(err), "%s: %v", text, err)
		require.ErrorContains(t, err, text)
	}
	_, err := c.write(t, 1, meta(), batchMessage(5, pair("x", 9<<20)))
	require.Equal(t, codes.ResourceExhausted, status.Code(err), "%v", err)

	raw, err := client.RawWrite(ctx)
	require.NoError(t, err)
	require.NoError(t, raw.Send(&sst.RawWriteRequest{Chunk: &sst.RawWriteRequest_Meta{Meta: c.newMeta()}}))
	require.NoError(t, raw.Send(&sst.RawWriteRequest{Chunk: &sst.RawWriteRequest_Batch{
		Batch: &sst.RawWriteBatch{Ttl: 9, Pairs: []*sst.Pair{pair("x", 1)}}}}))
	_, err = raw.CloseAndRecv()
	require.ErrorContains(t, err, "TtlNotEnabled")
	await(t, "failed streams to leave no files", func() bool { return len(c.stagedFiles()) == 0 })

	single, err := client.Ingest(ctx, &sst.IngestRequest{Context: c.context(1), Sst: c.newMeta()})
	require.NoError(t, err)
	require.NotNil(t, single.Error.GetStaleCommand())
	_, err = client.Apply(ctx, &sst.ApplyRequest{})
	require.Equal(t, codes.Unimplemented, status.Code(err))
	require.ErrorContains(t, err, "ImportSST.Apply is not supported")

	suspend := func(duration time.Duration) error {
		_, err := client.SuspendImportRPC(ctx, &sst.SuspendImportRPCRequest{
			ShouldSuspendImports: duration > 0, DurationInSecs: uint64(duration.Seconds())})
		return err
	}
	busy := func() bool {
		reply, err := client.MultiIngest(ctx, &sst.MultiIngestRequest{})
		require.NoError(t, err)
		return reply.Error.GetServerIsBusy() != nil
	}
	require.Equal(t, codes.InvalidArgument, status.Code(suspend(7*time.Hour)))
	require.NoError(t, suspend(time.Hour))
	require.True(t, busy())
	require.NoError(t, suspend(0))
	require.False(t, busy())
}
