package main

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// flood sends each request once, and never backs off.  It is its own gRPC codec, which only counts replies: decoding
// them would slow down the other clients in this process more than the store does.
type flood struct {
	*sales
	who               cluster.Identity
	kind              string
	target            *tikv.RPCContext
	ts                uint64
	value             []byte
	perSecond, served atomic.Int64
}

func newFlood(ctx context.Context, who cluster.Identity, t *sales, kind string) (*flood, error) {
	f, backoff := &flood{sales: t, who: who, kind: kind, value: randomValue(0)}, tikv.NewBackofferWithVars(ctx, 20_000, nil)
	region, err := t.client.GetRegionCache().LocateKey(backoff, t.key(0))
	if err != nil {
		return nil, err
	}
	if f.target, err = t.client.GetRegionCache().GetTiKVRPCContext(backoff, region.Region, kv.ReplicaReadLeader, 0); err != nil {
		return nil, err
	}
	f.ts, err = t.client.GetTimestamp(ctx)
	return f, err
}

func (f *flood) request() *tikvrpc.Request {
	const queryRows = 10_000
	first := rand.IntN(f.rows - queryRows + 1)
	switch f.kind {
	case "scans":
		return tikvrpc.NewRequest(tikvrpc.CmdScan, &kvrpcpb.ScanRequest{StartKey: f.key(first), Limit: 1_000, Version: f.ts})
	case "queries":
		return tikvrpc.NewRequest(tikvrpc.CmdCop, &coprocessor.Request{Tp: 103, Data: f.planOf("group-by"), StartTs: f.ts,
			Ranges: []*coprocessor.KeyRange{{Start: f.key(first), End: f.key(first + queryRows)}}})
	}
	key := f.indexKey(0, rand.Int())
	return tikvrpc.NewRequest(tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{PrimaryLock: key, StartVersion: f.ts, TryOnePc: true,
		Mutations: []*kvrpcpb.Mutation{{Key: key, Value: f.value}}})
}

// run floods until ctx ends.
func (f *flood) run(ctx context.Context) error {
	conn, err := f.who.Dial(f.target.Addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	stream, err := tikvpb.NewTikvClient(conn).BatchCommands(ctx, grpc.ForceCodecV2(f), grpc.MaxCallRecvMsgSize(1<<30))
	if err != nil {
		return err
	}
	go f.send(stream)
	for err == nil {
		_, err = stream.Recv()
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (f *flood) send(stream tikvpb.Tikv_BatchCommandsClient) {
	for next := time.Now(); ; time.Sleep(max(time.Until(next), 5*time.Millisecond)) {
		var batch tikvpb.BatchCommandsRequest
		for now := time.Now(); !next.After(now); next = next.Add(time.Second / time.Duration(f.perSecond.Load())) {
			request := f.request()
			tikvrpc.AttachContext(request, kvrpcpb.Context{RegionId: f.target.Meta.Id, RegionEpoch: f.target.Meta.RegionEpoch, Peer: f.target.Peer})
			batch.Requests, batch.RequestIds = append(batch.Requests, request.ToBatchCommandsRequest()), append(batch.RequestIds, 1)
		}
		if stream.Send(&batch) != nil {
			return
		}
	}
}

func (f *flood) Name() string { return "proto" }

func (f *flood) Marshal(batch any) (mem.BufferSlice, error) {
	data, err := batch.(*tikvpb.BatchCommandsRequest).Marshal()
	return mem.BufferSlice{mem.SliceBuffer(data)}, err
}

func (f *flood) Unmarshal(message mem.BufferSlice, _ any) error {
	const responsesField = 1
	buffer := message.MaterializeToBuffer(mem.DefaultBufferPool())
	defer buffer.Free()
	for data := buffer.ReadOnlyData(); len(data) > 0; {
		field, _, size := protowire.ConsumeField(data)
		if size < 0 {
			return errors.New("a reply is damaged")
		}
		if field == responsesField && !bytes.Contains(data[:min(size, 100)], []byte("over its rate")) {
			f.served.Add(1)
		}
		data = data[size:]
	}
	return nil
}
