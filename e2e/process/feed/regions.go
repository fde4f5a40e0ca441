package feed

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/pingcap/kvproto/pkg/cdcpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/util/codec"
	"github.com/tikv/pd/client/clients/router"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
)

const (
	// requestID is the same for all regions of a range, as in TiCDC.
	requestID   = 7
	callTimeout = 5 * time.Second
	stuckAfter  = 2 * time.Second
)

// span is a range of memcomparable keys whose rows up to a timestamp have arrived.
type span struct {
	start, end string
	resolved   uint64
}

func (s span) contains(key []byte) bool {
	encoded := string(codec.EncodeBytes(nil, key))
	return s.start <= encoded && encoded < s.end
}

func (s span) within(region *metapb.Region) span {
	s.start = max(s.start, string(region.StartKey))
	if len(region.EndKey) > 0 {
		s.end = min(s.end, string(region.EndKey))
	}
	return s
}

func lowestTS(spans []span) uint64 {
	lowest := uint64(math.MaxUint64)
	for _, s := range spans {
		lowest = min(lowest, s.resolved)
	}
	return lowest
}

// joinAdjacent makes one span of neighbours, whose regions may have merged.
func joinAdjacent(spans []span) (joined []span) {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })
	for _, s := range spans {
		if last := len(joined) - 1; last >= 0 && joined[last].end == s.start {
			joined[last].end, joined[last].resolved = s.end, min(joined[last].resolved, s.resolved)
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

// stream is one call of EventFeed or EventFeedV2.
type stream struct {
	Call
	subscriptions map[uint64]*subscription // By region.  Nil once the call has ended.
}

// Call is a stream of either version.
type Call = cdcpb.ChangeData_EventFeedClient

// Dial connects to a store with TiCDC's small stream window, and with client-go's certificate if it has one.
func Dial(address string) (*grpc.ClientConn, error) {
	transport := insecure.NewCredentials()
	if tls, err := config.GetGlobalConfig().Security.ToTLSConfig(); err != nil {
		return nil, err
	} else if tls != nil {
		transport = credentials.NewTLS(tls)
	}
	return grpc.NewClient(address, grpc.WithTransportCredentials(transport),
		grpc.WithInitialWindowSize(64<<10), grpc.WithInitialConnWindowSize(8<<20),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(256<<20)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 10 * time.Second}))
}

// Open starts a call of EventFeedV2 that asks for these features.
func Open(ctx context.Context, conn *grpc.ClientConn, features string) (Call, error) {
	return cdcpb.NewChangeDataClient(conn).EventFeedV2(metadata.AppendToOutgoingContext(ctx, "features", features))
}

// Multiplexing is the feature that lets a stream subscribe to a region more than once.
const Multiplexing = "stream-multiplexing"

// Request subscribes to a whole region.
func Request(clusterID uint64, region *metapb.Region, from uint64) *cdcpb.ChangeDataRequest {
	return &cdcpb.ChangeDataRequest{Header: &cdcpb.Header{ClusterId: clusterID, TicdcVersion: "8.5.0"}, RequestId: requestID,
		RegionId: region.Id, RegionEpoch: region.RegionEpoch, CheckpointTs: from}
}

func (c *Consumer) subscribeIdle() {
	c.mu.Lock()
	spans := joinAdjacent(c.idle)
	c.idle, c.locatingTS = nil, lowestTS(spans)
	c.mu.Unlock()
	if len(spans) == 0 {
		return
	}
	var left []span
	for _, s := range spans {
		left = append(left, c.subscribeSpan(s)...)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle, c.locatingTS = append(c.idle, left...), math.MaxUint64
	c.advance()
}

// subscribeSpan returns the parts that must be tried again.
func (c *Consumer) subscribeSpan(rest span) (left []span) {
	ctx, cancel := context.WithTimeout(c.ctx, callTimeout)
	defer cancel()
	ranges := []router.KeyRange{{StartKey: []byte(rest.start), EndKey: []byte(rest.end)}}
	regions, _ := c.pd.BatchScanRegions(ctx, ranges, 1024) // After an error, all is left.
	for _, region := range regions {
		part := c.whole.within(region.Meta)
		part.resolved = rest.resolved
		// A region that reaches beyond the span waits until its other subscriptions have ended.
		if part.start < rest.start || part.end > rest.end || part.start >= part.end || !c.subscribe(ctx, region, part) {
			continue
		}
		left = append(left, span{rest.start, part.start, rest.resolved})
		rest.start = part.end
	}
	return slices.DeleteFunc(append(left, rest), func(s span) bool { return s.start == s.end })
}

// subscribe reports whether a stream has taken the part over.
func (c *Consumer) subscribe(ctx context.Context, region *router.Region, part span) bool {
	if region.Leader.GetStoreId() == 0 {
		return false
	}
	s, err := c.streamTo(ctx, region.Leader.StoreId)
	if err != nil {
		return false
	}
	c.mu.Lock()
	free := s.subscriptions != nil && s.subscriptions[region.Meta.Id] == nil
	if free {
		s.subscriptions[region.Meta.Id] = &subscription{span: part}
	}
	c.mu.Unlock()
	if !free {
		return false
	}
	request := Request(c.pd.GetClusterID(ctx), region.Meta, part.resolved)
	request.StartKey, request.EndKey, request.FilterLoop = []byte(part.start), []byte(part.end), c.options.FilterLoop
	if c.options.OldValues {
		request.ExtraOp = kvrpcpb.ExtraOp_ReadOldValue
	}
	_ = s.Send(request) // Recv reports the failure too.
	return true
}

func (c *Consumer) streamTo(ctx context.Context, storeID uint64) (*stream, error) {
	c.mu.Lock()
	s := c.streams[storeID]
	c.mu.Unlock()
	if s != nil {
		return s, nil
	}
	store, err := c.pd.GetStore(ctx, storeID)
	if err != nil {
		return nil, err
	}
	conn, err := Dial(store.GetAddress())
	if err != nil {
		return nil, err
	}
	s = &stream{subscriptions: map[uint64]*subscription{}}
	if c.options.Version1 {
		s.Call, err = cdcpb.NewChangeDataClient(conn).EventFeed(c.ctx)
	} else {
		s.Call, err = Open(c.ctx, conn, Multiplexing)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	c.mu.Lock()
	c.streams[storeID] = s
	c.mu.Unlock()
	c.workers.Go(func() {
		defer conn.Close()
		c.receive(storeID, s)
	})
	return s, nil
}

func (c *Consumer) receive(storeID uint64, s *stream) {
	for {
		message, err := s.Recv()
		if err != nil {
			break
		}
		c.mu.Lock()
		err = c.handle(s, message)
		c.mu.Unlock()
		if err != nil {
			c.cancel(fmt.Errorf("store %d: %w", storeID, err))
			break
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() == nil {
		c.counts.Retried["disconnected"]++
	}
	for _, sub := range s.subscriptions {
		c.idle = append(c.idle, sub.span)
	}
	s.subscriptions = nil
	delete(c.streams, storeID)
}

// resolveStuckLocks ignores errors, because it is repeated.
func (c *Consumer) resolveStuckLocks() {
	var stuck []span
	c.mu.Lock()
	for _, s := range c.streams {
		for _, sub := range s.subscriptions {
			if sub.initialized && time.Since(sub.advancedAt) > stuckAfter {
				stuck = append(stuck, sub.span)
			}
		}
	}
	c.mu.Unlock()
	scanner := tikv.NewRegionLockResolver("feed", c.client.KVStore)
	for _, s := range stuck {
		start, end, err := c.codec.DecodeRegionRange([]byte(s.start), []byte(s.end))
		if err != nil {
			continue
		}
		backoff := tikv.NewBackofferWithVars(c.ctx, int(callTimeout.Milliseconds()), nil)
		if locks, _, err := scanner.ScanLocksInOneRegion(backoff, start, end, math.MaxUint64, 1024); err == nil {
			_, _ = c.client.GetLockResolver().ResolveLocks(backoff, 0, locks)
		}
	}
}
