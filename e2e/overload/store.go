package overload

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"

	"github.com/pingcap/kvproto/pkg/errorpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

type request = tikvpb.BatchCommandsRequest_Request
type response = tikvpb.BatchCommandsResponse_Response

func dial(address string, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///"+address, append(more, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)), grpc.WithReadBufferSize(256<<10))...)
}

// route is where the only region is led.
type route struct {
	address string
	context *kvrpcpb.Context
}

func findRoute(ctx context.Context, pdAddress string) (*route, error) {
	conn, err := dial(pdAddress)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	pd := pdpb.NewPDClient(conn)
	members, err := pd.GetMembers(ctx, &pdpb.GetMembersRequest{})
	if err != nil {
		return nil, err
	}
	header := &pdpb.RequestHeader{ClusterId: members.GetHeader().GetClusterId()}
	region, err := pd.GetRegion(ctx, &pdpb.GetRegionRequest{Header: header, RegionKey: []byte("k")})
	if err != nil {
		return nil, err
	}
	store, err := pd.GetStore(ctx, &pdpb.GetStoreRequest{Header: header, StoreId: region.GetLeader().GetStoreId()})
	if err != nil {
		return nil, err
	}
	return &route{store.GetStore().GetAddress(), &kvrpcpb.Context{RegionId: region.Region.Id,
		RegionEpoch: region.Region.RegionEpoch, Peer: region.Leader, MaxExecutionDurationMs: 1000}}, nil
}

// errorOf is the first error among pairs.
func errorOf(pairs []*kvrpcpb.KvPair) string {
	for _, pair := range pairs {
		if pair.Error != nil {
			return "a pair's error: " + pair.Error.String()
		}
	}
	return ""
}

func failureOf(r *response) string {
	var region *errorpb.Error
	var text string
	switch cmd := r.Cmd.(type) {
	case *tikvpb.BatchCommandsResponse_Response_RawPut:
		region, text = cmd.RawPut.RegionError, cmd.RawPut.Error
	case *tikvpb.BatchCommandsResponse_Response_RawGet:
		region, text = cmd.RawGet.RegionError, cmd.RawGet.Error
		if region == nil && cmd.RawGet.NotFound {
			text = "not found"
		}
	case *tikvpb.BatchCommandsResponse_Response_RawScan:
		region, text = cmd.RawScan.RegionError, errorOf(cmd.RawScan.Kvs)
	case *tikvpb.BatchCommandsResponse_Response_RawBatchGet:
		region, text = cmd.RawBatchGet.RegionError, errorOf(cmd.RawBatchGet.Pairs)
	case *tikvpb.BatchCommandsResponse_Response_RawBatchPut:
		region, text = cmd.RawBatchPut.RegionError, cmd.RawBatchPut.Error
	default:
		text = fmt.Sprintf("an unexpected reply %T", r.Cmd)
	}
	switch {
	case region.GetServerIsBusy() != nil:
		return "busy: " + region.GetServerIsBusy().Reason
	case region != nil:
		return "region error: " + region.Message
	}
	return text
}

// requests of a kind, made once and sent again and again: the loader must cost little.
type deck struct {
	cards []*request
	wire  [][]byte // The same, as fields of a BatchCommandsRequest.
	next  atomic.Uint64
}

func (d *deck) turn() uint64 { return d.next.Add(1) % uint64(len(d.cards)) }

func (d *deck) draw() *request { return d.cards[d.turn()] }

func newDeck(size int, card func(i int) *request) *deck {
	d := &deck{}
	for i := range size {
		d.cards = append(d.cards, card(i))
		wire, err := (&tikvpb.BatchCommandsRequest{Requests: d.cards[i:]}).Marshal()
		if err != nil {
			panic(err)
		}
		d.wire = append(d.wire, wire)
	}
	return d
}

func key(i int) []byte { return fmt.Appendf(nil, "k%08d", i) }

func value(bytes int) []byte {
	v := make([]byte, bytes)
	_, _ = rand.Read(v)
	return v
}

const keys = 20_000

func putDeck(c *kvrpcpb.Context, prefix string, keys, bytes int) *deck {
	return newDeck(keys, func(i int) *request {
		return &request{Cmd: &tikvpb.BatchCommandsRequest_Request_RawPut{RawPut: &kvrpcpb.RawPutRequest{
			Context: c, Key: append([]byte(prefix), key(i)...), Value: value(bytes)}}}
	})
}

func getDeck(c *kvrpcpb.Context, prefix string, keys int) *deck {
	return newDeck(keys, func(i int) *request {
		n := i * 7919 % keys
		return &request{Cmd: &tikvpb.BatchCommandsRequest_Request_RawGet{RawGet: &kvrpcpb.RawGetRequest{
			Context: c, Key: append([]byte(prefix), key(n)...)}}}
	})
}

// mixedDeck holds puts, gets, scans of 100, batches of 20 keys, 8:8:1:1.
func mixedDeck(c *kvrpcpb.Context) *deck {
	puts, gets := putDeck(c, "", 9000, 1024), getDeck(c, "", keys)
	return newDeck(18_000, func(i int) *request {
		switch n := i * 7919 % keys; i % 18 {
		case 0:
			return &request{Cmd: &tikvpb.BatchCommandsRequest_Request_RawScan{RawScan: &kvrpcpb.RawScanRequest{
				Context: c, StartKey: key(n), Limit: 100}}}
		case 1:
			get := &kvrpcpb.RawBatchGetRequest{Context: c}
			for j := range 20 {
				get.Keys = append(get.Keys, key((n+j*31)%keys))
			}
			return &request{Cmd: &tikvpb.BatchCommandsRequest_Request_RawBatchGet{RawBatchGet: get}}
		default:
			if i%2 == 0 {
				return puts.draw()
			}
			return gets.draw()
		}
	})
}
