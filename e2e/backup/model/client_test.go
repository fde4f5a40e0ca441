package model

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/pingcap/kvproto/pkg/errorpb"
	"github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/tikv/client-go/v2/oracle"
	"github.com/tikv/client-go/v2/util/codec"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"e2e/process/cluster"
)

// client speaks the protocol itself.  Unlike client-go, it leaves no lock behind when a call returns, caches
// nothing that a rollback would outdate, and shows a fence at once.
type client struct {
	ctx    context.Context
	api    kvrpcpb.APIVersion
	conns  map[string]*grpc.ClientConn
	pd     pdpb.PDClient
	header *pdpb.RequestHeader
}

var (
	errFenced  = errors.New("the range is fenced")
	errRefused = errors.New("the store refuses")
)

func connect(ctx context.Context, c *cluster.Cluster, api kvrpcpb.APIVersion) (*client, error) {
	k := &client{ctx: ctx, api: api, conns: map[string]*grpc.ClientConn{}}
	reconnect := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second}, MinConnectTimeout: time.Minute}
	for _, p := range servers(c) {
		conn, err := grpc.NewClient("passthrough:///"+p.Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithConnectParams(reconnect), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)))
		if err != nil {
			return k, err
		}
		k.conns[p.Addrs[0]] = conn
	}
	k.pd = pdpb.NewPDClient(k.conns[c.PDAddrs()])
	return k, k.retry("the cluster id", func() error {
		members, err := k.pd.GetMembers(ctx, &pdpb.GetMembersRequest{})
		k.header = &pdpb.RequestHeader{ClusterId: members.GetHeader().GetClusterId()}
		return err
	})
}

func (k *client) close() {
	for _, conn := range k.conns {
		conn.Close()
	}
}

// retry repeats a call until it gets a final answer.
func (k *client) retry(what string, call func() error) (final error) {
	ctx, cancel := context.WithTimeout(k.ctx, hangGuard)
	defer cancel()
	if err := cluster.Poll(ctx, what, func() error {
		if final = call(); errors.Is(final, errFenced) || errors.Is(final, errRefused) {
			return nil
		}
		return final
	}); err != nil {
		return err
	}
	return final
}

func (k *client) timestamp() (ts uint64, err error) {
	err = k.retry("a timestamp", func() error {
		ctx, cancel := context.WithCancel(k.ctx)
		defer cancel()
		stream, err := k.pd.Tso(ctx)
		if err != nil {
			return err
		}
		sendErr := stream.Send(&pdpb.TsoRequest{Header: k.header, Count: 1})
		reply, err := stream.Recv()
		ts = oracle.ComposeTS(reply.GetTimestamp().GetPhysical(), reply.GetTimestamp().GetLogical())
		return errors.Join(sendErr, err)
	})
	return ts, err
}

// piece is the part of a range that lies in one region.
type piece struct {
	tikvpb.TikvClient
	importer   import_sstpb.ImportSSTClient
	at         *kvrpcpb.Context
	start, end []byte
}

func (p piece) span() span { return span{string(p.start), string(p.end)} }

func boundary(key string) string { return string(codec.EncodeBytes(nil, []byte(key))) }

func (k *client) firstPiece(s span) (piece, error) {
	found, err := k.pd.GetRegion(k.ctx, &pdpb.GetRegionRequest{Header: k.header, RegionKey: []byte(boundary(s.start))})
	if found.GetLeader().GetStoreId() == 0 {
		return piece{}, fmt.Errorf("no leader: %v, %v", found, err)
	}
	store, err := k.pd.GetStore(k.ctx, &pdpb.GetStoreRequest{Header: k.header, StoreId: found.Leader.StoreId})
	conn := k.conns[store.GetStore().GetAddress()]
	if conn == nil {
		return piece{}, fmt.Errorf("no store: %v, %v", store, err)
	}
	if _, end, err := codec.DecodeBytes(found.Region.EndKey, nil); err == nil {
		s.end = min(s.end, string(end))
	}
	at := &kvrpcpb.Context{RegionId: found.Region.Id, RegionEpoch: found.Region.RegionEpoch, Peer: found.Leader, ApiVersion: k.api}
	return piece{tikvpb.NewTikvClient(conn), import_sstpb.NewImportSSTClient(conn), at, []byte(s.start), []byte(s.end)}, nil
}

func (k *client) eachPiece(s span, call func(piece) error) (err error) {
	for err == nil && s.start < s.end {
		err = k.retry("the region of "+s.String(), func() error {
			p, err := k.firstPiece(s)
			if err != nil {
				return err
			}
			if err = call(p); err == nil {
				s.start = string(p.end)
			}
			return err
		})
	}
	return err
}

// eachBatch groups pairs by region.
func (k *client) eachBatch(all pairs, call func(piece, pairs) error) error {
	keys := all.keys()
	return k.eachPiece(span{keys[0], only(keys[len(keys)-1]).end}, func(p piece) error {
		if batch := all.within(p.span()); len(batch) > 0 {
			return call(p, batch)
		}
		return nil
	})
}

// outcome finds the error in a store's reply.
func outcome(reply interface{ GetRegionError() *errorpb.Error }, err error) error {
	if e := reply.GetRegionError(); e.GetFlashbackInProgress() != nil {
		return errFenced
	} else if e != nil {
		return errors.New(e.String())
	}
	refused := false
	switch r := reply.(type) {
	case interface{ GetError() string }:
		refused = r.GetError() != ""
	case interface{ GetError() *kvrpcpb.KeyError }:
		refused = r.GetError() != nil
	case *kvrpcpb.PrewriteResponse:
		refused = len(r.GetErrors()) > 0
	}
	if refused {
		return fmt.Errorf("%w: %v", errRefused, reply)
	}
	return err
}

func (k *client) scan(ts uint64, ranges ...span) (pairs, error) {
	const limit = 10000
	found := pairs{}
	collect := func(page []*kvrpcpb.KvPair, err error) error {
		for _, pair := range page {
			if pair.Error != nil || len(pair.Value) == 0 {
				return fmt.Errorf("%w: %v", errRefused, pair)
			}
			found[string(pair.Key)] = string(pair.Value)
		}
		return err
	}
	for _, s := range ranges {
		if err := k.eachPiece(s, func(p piece) error {
			if isRaw(s.start) {
				reply, err := p.RawScan(k.ctx, &kvrpcpb.RawScanRequest{Context: p.at, StartKey: p.start, EndKey: p.end, Limit: limit})
				return collect(reply.GetKvs(), outcome(reply, err))
			}
			reply, err := p.KvScan(k.ctx, &kvrpcpb.ScanRequest{Context: p.at, StartKey: p.start, EndKey: p.end, Limit: limit, Version: ts})
			return collect(reply.GetPairs(), outcome(reply, err))
		}); err != nil {
			return nil, err
		}
	}
	return found, nil
}

func (k *client) prewrite(writes pairs, startTS uint64) error {
	return k.eachBatch(writes, func(p piece, batch pairs) error {
		request := &kvrpcpb.PrewriteRequest{Context: p.at, PrimaryLock: []byte(writes.keys()[0]), StartVersion: startTS, LockTtl: 600_000}
		for _, key := range batch.keys() {
			mutation := &kvrpcpb.Mutation{Key: []byte(key), Value: []byte(batch[key])}
			if batch[key] == "" {
				mutation.Op = kvrpcpb.Op_Del
			}
			request.Mutations = append(request.Mutations, mutation)
		}
		return outcome(p.KvPrewrite(k.ctx, request))
	})
}

func (k *client) commit(writes pairs, startTS, commitTS uint64) error {
	return k.eachBatch(writes, func(p piece, batch pairs) error {
		request := &kvrpcpb.CommitRequest{Context: p.at, StartVersion: startTS, CommitVersion: commitTS}
		for _, key := range batch.keys() {
			request.Keys = append(request.Keys, []byte(key))
		}
		return outcome(p.KvCommit(k.ctx, request))
	})
}

func (k *client) writeRaw(key, value string) error {
	return k.eachPiece(only(key), func(p piece) error {
		if value == "" {
			return outcome(p.RawDelete(k.ctx, &kvrpcpb.RawDeleteRequest{Context: p.at, Key: p.start}))
		}
		return outcome(p.RawPut(k.ctx, &kvrpcpb.RawPutRequest{Context: p.at, Key: p.start, Value: []byte(value)}))
	})
}

func (k *client) deleteRange(s span) error {
	return k.eachPiece(s, func(p piece) error {
		return outcome(p.KvDeleteRange(k.ctx, &kvrpcpb.DeleteRangeRequest{Context: p.at, StartKey: p.start, EndKey: p.end}))
	})
}

// destroyRange is how TiDB drops a table, on one store.
func (k *client) destroyRange(store *cluster.Process, s span) error {
	request := &kvrpcpb.UnsafeDestroyRangeRequest{StartKey: []byte(s.start), EndKey: []byte(s.end)}
	return k.retry("the end of "+s.String(), func() error {
		return outcome(tikvpb.NewTikvClient(k.conns[store.Addrs[0]]).UnsafeDestroyRange(k.ctx, request))
	})
}

// ingest is how TiDB adds an index.
func (k *client) ingest(writes pairs, commitTS uint64) error {
	return k.eachBatch(writes, func(p piece, batch pairs) error {
		stream, err := p.importer.Write(k.ctx)
		if err != nil {
			return err
		}
		meta := &import_sstpb.SSTMeta{Uuid: []byte(rand.Text()[:16]), RegionId: p.at.RegionId, RegionEpoch: p.at.RegionEpoch, ApiVersion: k.api}
		rows := &import_sstpb.WriteBatch{CommitTs: commitTS}
		for _, key := range batch.keys() {
			row := &import_sstpb.Pair{Key: []byte(key), Value: []byte(batch[key])}
			if batch[key] == "" {
				row.Op = import_sstpb.Pair_Delete
			}
			rows.Pairs = append(rows.Pairs, row)
		}
		sendErr := errors.Join(stream.Send(&import_sstpb.WriteRequest{Chunk: &import_sstpb.WriteRequest_Meta{Meta: meta}}),
			stream.Send(&import_sstpb.WriteRequest{Chunk: &import_sstpb.WriteRequest_Batch{Batch: rows}}))
		staged, err := stream.CloseAndRecv()
		if err != nil || sendErr != nil || staged.Error != nil {
			return fmt.Errorf("staging: %v, %v, %v", staged, sendErr, err)
		}
		reply, err := p.importer.MultiIngest(k.ctx, &import_sstpb.MultiIngestRequest{Context: p.at, Ssts: staged.Metas})
		if reply.GetError() != nil {
			return errors.New(reply.String())
		}
		return err
	})
}

func (k *client) prepareFlashback(s span, version, startTS uint64) error {
	return k.eachPiece(s, func(p piece) error {
		return outcome(p.KvPrepareFlashbackToVersion(k.ctx, &kvrpcpb.PrepareFlashbackToVersionRequest{
			Context: p.at, StartKey: p.start, EndKey: p.end, Version: version, StartTs: startTS}))
	})
}

func (k *client) finishFlashback(s span, version, startTS, commitTS uint64) error {
	return k.eachPiece(s, func(p piece) error {
		return outcome(p.KvFlashbackToVersion(k.ctx, &kvrpcpb.FlashbackToVersionRequest{
			Context: p.at, StartKey: p.start, EndKey: p.end, Version: version, StartTs: startTS, CommitTs: commitTS}))
	})
}
