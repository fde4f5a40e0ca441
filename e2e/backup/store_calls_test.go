package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"

	brpb "github.com/pingcap/kvproto/pkg/brpb"
	"github.com/pingcap/kvproto/pkg/errorpb"
	"github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"e2e/process/cluster"
	"e2e/released"
)

// storeCalls sends a site with one PD the single requests of which backups and restores consist.
type storeCalls struct {
	*site
	*require.Assertions
	pd     pdpb.PDClient
	header *pdpb.RequestHeader
	conns  map[string]*grpc.ClientConn
}

func (s *site) storeCalls() *storeCalls {
	c := &storeCalls{site: s, Assertions: require.New(s.t), conns: map[string]*grpc.ClientConn{}}
	c.pd = pdpb.NewPDClient(c.conn(s.PDAddrs()))
	members, err := c.pd.GetMembers(s.ctx, &pdpb.GetMembersRequest{})
	c.NoError(err)
	c.header = &pdpb.RequestHeader{ClusterId: members.Header.ClusterId}
	return c
}

func (c *storeCalls) conn(address string) *grpc.ClientConn {
	if c.conns[address] == nil {
		conn, err := released.Dial(address)
		c.NoError(err)
		c.t.Cleanup(func() { conn.Close() })
		c.conns[address] = conn
	}
	return c.conns[address]
}

func (c *storeCalls) timestamp() uint64 {
	stream, err := c.pd.Tso(c.ctx)
	c.NoError(err)
	defer stream.CloseSend()
	c.NoError(stream.Send(&pdpb.TsoRequest{Header: c.header, Count: 1}))
	reply, err := stream.Recv()
	c.NoError(err)
	return uint64(reply.Timestamp.Physical<<18 + reply.Timestamp.Logical)
}

func (c *storeCalls) with(header string, value any) context.Context {
	return metadata.AppendToOutgoingContext(c.ctx, header, fmt.Sprint(value))
}

func (c *storeCalls) holding(token uint64) context.Context {
	return c.with("tikv-restore-fence", token)
}

type regionReply interface{ GetRegionError() *errorpb.Error }

// atLeader calls the leader of the key's region, again after every region error that is not about a flashback.
func atLeader[R regionReply](c *storeCalls, key string, call func(tikvpb.TikvClient, *kvrpcpb.Context) (R, error)) (reply R) {
	c.NoError(cluster.Poll(c.ctx, "an answer from the leader", func() error {
		region, err := c.pd.GetRegion(c.ctx, &pdpb.GetRegionRequest{Header: c.header, RegionKey: []byte(boundary([]byte(key)))})
		if region.GetLeader().GetId() == 0 {
			return fmt.Errorf("no leader: %v", err)
		}
		store, err := c.pd.GetStore(c.ctx, &pdpb.GetStoreRequest{Header: c.header, StoreId: region.Leader.StoreId})
		c.NoError(err)
		reply, err = call(tikvpb.NewTikvClient(c.conn(store.Store.Address)),
			&kvrpcpb.Context{RegionId: region.Region.Id, RegionEpoch: region.Region.RegionEpoch, Peer: region.Leader, ApiVersion: c.api})
		if e := reply.GetRegionError(); e != nil && e.FlashbackInProgress == nil && e.FlashbackNotPrepared == nil {
			return fmt.Errorf("%v", e)
		}
		return err
	}))
	return reply
}

func (c *storeCalls) fence(key string, token uint64) *errorpb.Error {
	reply := atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (*kvrpcpb.PrepareFlashbackToVersionResponse, error) {
		return kv.KvPrepareFlashbackToVersion(c.ctx, &kvrpcpb.PrepareFlashbackToVersionRequest{Context: at, StartTs: token, Version: 1})
	})
	c.Empty(reply.Error)
	return reply.RegionError
}

func (c *storeCalls) lift(key string, token uint64) *errorpb.Error {
	reply := atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (*kvrpcpb.FlashbackToVersionResponse, error) {
		return kv.KvFlashbackToVersion(c.ctx, &kvrpcpb.FlashbackToVersionRequest{Context: at, StartTs: token})
	})
	c.Empty(reply.Error)
	return reply.RegionError
}

func (c *storeCalls) splitRaw(key string) {
	c.Nil(atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (regionReply, error) {
		return kv.SplitRegion(c.ctx, &kvrpcpb.SplitRegionRequest{Context: at, SplitKeys: [][]byte{[]byte(key)}, IsRawKv: true})
	}).GetRegionError())
}

func (c *storeCalls) rawPut(cf, key, value string) *errorpb.Error {
	return atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (regionReply, error) {
		return kv.RawPut(c.ctx, &kvrpcpb.RawPutRequest{Context: at, Cf: cf, Key: []byte(key), Value: []byte(value)})
	}).GetRegionError()
}

func (c *storeCalls) rawDelete(cf, key string) {
	c.Nil(atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (regionReply, error) {
		return kv.RawDelete(c.ctx, &kvrpcpb.RawDeleteRequest{Context: at, Cf: cf, Key: []byte(key)})
	}).GetRegionError())
}

func (c *storeCalls) rawGet(key string) *kvrpcpb.RawGetResponse {
	return atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (*kvrpcpb.RawGetResponse, error) {
		return kv.RawGet(c.ctx, &kvrpcpb.RawGetRequest{Context: at, Key: []byte(key)})
	})
}

func (c *storeCalls) get(key string, ts uint64) *kvrpcpb.GetResponse {
	return atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (*kvrpcpb.GetResponse, error) {
		return kv.KvGet(c.ctx, &kvrpcpb.GetRequest{Context: at, Key: []byte(key), Version: ts})
	})
}

func (c *storeCalls) deleteRange(ctx context.Context, start, end string) *errorpb.Error {
	return atLeader(c, start, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (regionReply, error) {
		return kv.KvDeleteRange(ctx, &kvrpcpb.DeleteRangeRequest{Context: at, StartKey: []byte(start), EndKey: []byte(end)})
	}).GetRegionError()
}

// prewrite is pessimistic, so that it may follow commits after startTS. An empty value is a deletion.
func (c *storeCalls) prewrite(startTS uint64, key, value string) {
	change := &kvrpcpb.Mutation{Key: []byte(key), Value: []byte(value)}
	if value == "" {
		change.Op = kvrpcpb.Op_Del
	}
	c.Empty(atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (*kvrpcpb.PrewriteResponse, error) {
		return kv.KvPrewrite(c.ctx, &kvrpcpb.PrewriteRequest{Context: at, Mutations: []*kvrpcpb.Mutation{change}, PrimaryLock: change.Key,
			StartVersion: startTS, ForUpdateTs: c.timestamp(), PessimisticActions: make([]kvrpcpb.PrewriteRequest_PessimisticAction, 1)})
	}).Errors)
}

func (c *storeCalls) commit(startTS uint64, key, value string) {
	c.prewrite(startTS, key, value)
	c.Nil(atLeader(c, key, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (*kvrpcpb.CommitResponse, error) {
		return kv.KvCommit(c.ctx, &kvrpcpb.CommitRequest{Context: at, Keys: [][]byte{[]byte(key)}, StartVersion: startTS, CommitVersion: c.timestamp()})
	}).Error)
}

// The rest is for sites with one store.

func (c *storeCalls) onlyStore() *grpc.ClientConn { return c.conn(c.Stores[0].Addrs[0]) }

// backup returns the files and the errors of one request, by default to the noop backend.
func (c *storeCalls) backup(ctx context.Context, request brpb.BackupRequest) (files []*brpb.File, failure string) {
	if request.StorageBackend == nil {
		request.StorageBackend = &brpb.StorageBackend{Backend: &brpb.StorageBackend_Noop{Noop: &brpb.Noop{}}}
	}
	request.EndVersion = c.timestamp()
	stream, err := brpb.NewBackupClient(c.onlyStore()).Backup(ctx, &request)
	c.NoError(err)
	for {
		reply, err := stream.Recv()
		if err == io.EOF {
			return files, failure
		}
		c.NoError(err)
		files = append(files, reply.Files...)
		if reply.Error != nil {
			failure += reply.Error.Msg + fmt.Sprint(reply.Error.Detail)
		}
	}
}

// stagedRestore is the download of some files into one region.
type stagedRestore struct {
	c       *storeCalls
	at      *kvrpcpb.Context
	request import_sstpb.DownloadRequest
	metas   []*import_sstpb.SSTMeta
}

func (c *storeCalls) stage(request import_sstpb.DownloadRequest) *stagedRestore {
	r := &stagedRestore{c: c, request: request}
	key := request.RewriteRule.NewKeyPrefix
	atLeader(c, string(key), func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (regionReply, error) {
		r.at = at
		return kv.RawGet(c.ctx, &kvrpcpb.RawGetRequest{Context: at, Key: key})
	})
	r.request.Sst = import_sstpb.SSTMeta{Uuid: []byte(rand.Text()[:16]), RegionId: r.at.RegionId, RegionEpoch: r.at.RegionEpoch}
	return r
}

func (r *stagedRestore) download(ctx context.Context, file *brpb.File) *import_sstpb.DownloadResponse {
	request := r.request
	request.Name, request.Sst.CfName = file.Name, file.Cf
	reply, err := import_sstpb.NewImportSSTClient(r.c.onlyStore()).Download(ctx, &request)
	r.c.NoError(err)
	r.metas = append(r.metas, &request.Sst)
	return reply
}

func (r *stagedRestore) ingest(ctx context.Context) *errorpb.Error {
	reply, err := import_sstpb.NewImportSSTClient(r.c.onlyStore()).MultiIngest(ctx, &import_sstpb.MultiIngestRequest{Context: r.at, Ssts: r.metas})
	r.c.NoError(err)
	return reply.Error
}
