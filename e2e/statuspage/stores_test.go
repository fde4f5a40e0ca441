package statuspage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	storeCount  = 6
	regionCount = 100_000
	firstRegion = 1_000_000 // Above the ids that PD allocates.
	markup      = `<img src=x onerror=alert(1)>`
)

// fakeStores report to a real PD, and carry out none of its orders.  Stores 1 and 2 are in zone east,
// 3 and 4 in north, and 5 and 6 in west.
type fakeStores struct {
	t      *testing.T
	pd     pdpb.PDClient
	header *pdpb.RequestHeader
}

func startFakeStores(t *testing.T, address string) *fakeStores {
	connection, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { connection.Close() })
	f := &fakeStores{t: t, pd: pdpb.NewPDClient(connection)}
	await(t, "the bootstrap", func() error {
		members, err := f.pd.GetMembers(t.Context(), &pdpb.GetMembersRequest{})
		if err != nil {
			return err
		}
		f.header = &pdpb.RequestHeader{ClusterId: members.Header.ClusterId}
		_, err = f.pd.Bootstrap(t.Context(), &pdpb.BootstrapRequest{Header: f.header, Store: store(1),
			Region: &metapb.Region{Id: 10, RegionEpoch: &metapb.RegionEpoch{ConfVer: 1, Version: 1},
				Peers: []*metapb.Peer{{Id: 11, StoreId: 1}}}})
		return err
	})
	for id := uint64(1); id <= storeCount; id++ {
		f.put(store(id))
	}
	var heartbeats sync.WaitGroup
	heartbeats.Go(f.sendStoreHeartbeats)
	t.Cleanup(heartbeats.Wait)
	await(t, "PD to take all regions", f.reportRegions)
	return f
}

func store(id uint64) *metapb.Store {
	return &metapb.Store{Id: id, Address: fmt.Sprintf("tikv-%d.invalid:20160", id), Version: "8.5.4",
		Labels: []*metapb.StoreLabel{
			{Key: "zone", Value: []string{"east", "north", "west"}[(id-1)/2]},
			{Key: "host", Value: fmt.Sprint("node-", id)}}}
}

func (f *fakeStores) put(store *metapb.Store) {
	await(f.t, "PD to take the store", func() error {
		reply, err := f.pd.PutStore(f.t.Context(), &pdpb.PutStoreRequest{Header: f.header, Store: store})
		if refusal := reply.GetHeader().GetError(); refusal != nil {
			return errors.New(refusal.Message)
		}
		return err
	})
}

// The first region is a hot spot, with reads of 8 MiB/s.
func (f *fakeStores) sendStoreHeartbeats() {
	for tick := time.Tick(200 * time.Millisecond); f.t.Context().Err() == nil; <-tick {
		for id := uint64(1); id <= storeCount; id++ {
			_, _ = f.pd.StoreHeartbeat(f.t.Context(), &pdpb.StoreHeartbeatRequest{Header: f.header, Stats: &pdpb.StoreStats{
				StoreId: id, Capacity: 8 << 40, Available: (30 + id) << 37, Interval: lastSecond(),
				PeerStats: []*pdpb.PeerStat{{RegionId: firstRegion, ReadBytes: 8 << 20}}}})
		}
	}
}

func lastSecond() *pdpb.TimeInterval {
	now := uint64(time.Now().Unix())
	return &pdpb.TimeInterval{StartTimestamp: now - 1, EndTimestamp: now}
}

func (f *fakeStores) reportRegions() error {
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	stream, err := f.pd.RegionHeartbeat(ctx)
	if err != nil {
		return err
	}
	go func() {
		for i := uint64(0); i < regionCount && stream.Send(f.regionHeartbeat(i)) == nil; i++ {
		}
		_ = stream.CloseSend()
	}()
	for err == nil {
		_, err = stream.Recv()
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func boundary(i uint64) []byte {
	switch i {
	case 0, regionCount:
		return nil
	case 1:
		return []byte(markup + "\x00\xff")
	}
	return fmt.Appendf(nil, "user/%06d", i)
}

// Sizes and traffic vary along the keys.  The first half is led in east, and the rest in all zones.
func (f *fakeStores) regionHeartbeat(i uint64) *pdpb.RegionHeartbeatRequest {
	region := &metapb.Region{Id: firstRegion + 4*i, StartKey: boundary(i), EndKey: boundary(i + 1),
		RegionEpoch: &metapb.RegionEpoch{ConfVer: 5, Version: 5}}
	for zone := range uint64(3) {
		region.Peers = append(region.Peers, &metapb.Peer{Id: region.Id + 1 + zone, StoreId: 1 + 2*zone + i%2})
	}
	leader := region.Peers[0]
	if i >= regionCount/2 {
		leader = region.Peers[i%3]
	}
	x := float64(i) / regionCount
	peak := func(at, width float64) uint64 { return uint64(20_000 * math.Exp(-math.Pow((x-at)/width, 2))) }
	return &pdpb.RegionHeartbeatRequest{Header: f.header, Region: region, Leader: leader, Term: 6, Interval: lastSecond(),
		ApproximateSize: uint64(80+25*math.Sin(9*x)+12*math.Sin(70*x)) << 20,
		BytesRead:       peak(0.25, 0.07) + peak(0.7, 0.02), BytesWritten: peak(0.48, 0.015) + peak(1, 0.03)}
}
