package badinput

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Rows 59 to 63: what stores tell PD, and what clients ask of its clock.

// failed: the call failed, or its header says why not, with one of the texts if there are any.
func failed(what string, header *pdpb.ResponseHeader, err error, texts ...string) error {
	said := header.GetError().GetMessage()
	if err != nil {
		switch status.Code(err) {
		case codes.InvalidArgument, codes.FailedPrecondition, codes.Unknown, codes.ResourceExhausted, codes.Unimplemented, codes.OutOfRange:
			said = err.Error()
		default:
			return fmt.Errorf("%s: %w", what, err)
		}
	} else if header.GetError() == nil || header.GetError().Type == pdpb.ErrorType_OK {
		return fmt.Errorf("%s was taken", what)
	}
	for _, text := range texts {
		if strings.Contains(said, text) {
			return nil
		}
	}
	if len(texts) > 0 {
		return fmt.Errorf("%s: want %q, got %q", what, texts, said)
	}
	return nil
}

func badTso(v *variant) error {
	if v.n%50 == 1 {
		return v.tooManyStreams()
	}
	stream, err := v.pdc.Tso(v.ctx)
	if err != nil {
		return err
	}
	r, text := &pdpb.TsoRequest{Header: v.header(), Count: 1}, "mismatch cluster id"
	switch v.Intn(5) {
	case 0:
		r.Count, text = 0, "count should be positive"
	case 1:
		r.Count, text = pick[uint32](v.Rand, 1<<31, 1<<32-1, 1<<18+1+uint32(v.Intn(1<<20))), "generate tso"
	case 2:
		r.Header.ClusterId = pick(v.Rand, 0, r.Header.ClusterId+1, hugeNumber(v.Rand))
	case 3:
		r.Header = nil
	case 4: // There is one clock, whatever its place is called; as in the original.
		r.DcLocation = fmt.Sprintf("%x", noise(v.Rand, 1, 30))
		_ = stream.Send(r)
		reply, err := stream.Recv()
		if err != nil || reply.GetTimestamp().GetPhysical() == 0 {
			return fmt.Errorf("dc-location %s: %v, %w", r.DcLocation, reply, err)
		}
		return nil
	}
	_ = stream.Send(r)
	reply, err := stream.Recv()
	return failed(fmt.Sprintf("count %d, %v", r.Count, r.Header), reply.GetHeader(), err, text)
}

// tooManyStreams opens 10,000 on one connection, though it was told how many there may be.
func (v *variant) tooManyStreams() error {
	p, err := connect(v.port(onPD))
	if err != nil {
		return err
	}
	defer p.close()
	var batch bytes.Buffer
	fr := http2.NewFramer(&batch, nil)
	for range 10_000 {
		_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: p.next, BlockFragment: p.fields(request("/pdpb.PD/Tso")...), EndHeaders: true})
		p.next += 2
	}
	_, _ = p.conn.Write(batch.Bytes()) // It may be cut off before the end.
	code, err := p.waitClosed(20 * time.Second)
	if err != nil || code == http2.ErrCodeNo {
		return fmt.Errorf("10,000 streams: %v, %w", code, err)
	}
	return nil
}

// badBootstrap has one fault; or none, and comes too late.
func badBootstrap(v *variant) error {
	id := uint64(1000 + v.Intn(1<<30))
	store := &metapb.Store{Id: id, Address: "127.0.0.1:1", Version: "8.5.0"}
	region := &metapb.Region{Id: id + 1, RegionEpoch: &metapb.RegionEpoch{ConfVer: 1, Version: 1}, Peers: []*metapb.Peer{{Id: id + 2, StoreId: id}}}
	r := &pdpb.BootstrapRequest{Header: v.unfounded.header(), Store: store, Region: region}
	text := ""
	switch v.Intn(15) {
	case 0:
		r.Store, text = nil, "missing store meta"
	case 1:
		store.Id, text = 0, "invalid zero store id"
	case 2:
		r.Region, text = nil, "missing region meta"
	case 3:
		region.Id, text = 0, "invalid zero region id"
	case 4:
		region.StartKey, text = noise(v.Rand, 1, 9), "key range"
	case 5:
		region.EndKey, text = noise(v.Rand, 1, 9), "key range"
	case 6:
		region.RegionEpoch.Version, text = pick(v.Rand, 0, 2, hugeNumber(v.Rand)), "region epoch"
	case 7:
		region.RegionEpoch.ConfVer, text = pick(v.Rand, 0, 2, hugeNumber(v.Rand)), "region epoch"
	case 8:
		region.RegionEpoch, text = nil, "region epoch"
	case 9:
		region.Peers, text = make([]*metapb.Peer, v.Intn(2)*(2+v.Intn(1000))), "peer count"
		for i := range region.Peers {
			region.Peers[i] = &metapb.Peer{Id: id + uint64(i), StoreId: id}
		}
	case 10:
		region.Peers[0].Id, text = 0, "invalid zero peer id"
	case 11:
		region.Peers[0].StoreId, text = pick(v.Rand, 0, id+1, hugeNumber(v.Rand)), "invalid peer store id"
	case 12:
		store.Version, text = pick(v.Rand, "x.y.z", "8", "-1.0.0", strings.Repeat("9", 400)), ""
	case 13:
		r.Header.ClusterId, text = pick(v.Rand, 0, r.Header.ClusterId+1, hugeNumber(v.Rand)), "mismatch cluster id"
	default:
		r.Header = v.header()
		reply, err := v.pdc.Bootstrap(v.ctx, r)
		if err != nil || reply.GetHeader().GetError().GetType() != pdpb.ErrorType_ALREADY_BOOTSTRAPPED {
			return fmt.Errorf("a second bootstrap: %v, %w", reply, err)
		}
		return nil
	}
	reply, err := v.unfounded.pdc.Bootstrap(v.ctx, r)
	return failed(fmt.Sprintf("%.300v", r), reply.GetHeader(), err, text)
}

func badPutStore(v *variant) error {
	s := &metapb.Store{Id: 5_000_000 + uint64(v.n), Address: fmt.Sprintf("127.0.9.9:%d", v.n), Version: "8.5.0"}
	text := ""
	switch v.Intn(10) {
	case 0:
		s.Address, text = v.store.Addrs[0], "duplicated store address"
	case 1:
		s.Id, text = 0, "invalid put store"
	case 2:
		s.Version = pick(v.Rand, "x.y.z", "0.0.1", "8", strings.Repeat("9", 400), "\x00")
	case 3:
		for i := range 10_000 - v.Intn(100) {
			s.Labels = append(s.Labels, &metapb.StoreLabel{Key: fmt.Sprint("l", i), Value: "x"})
		}
		text = "labels, limit"
	case 4:
		s.Labels = []*metapb.StoreLabel{{Key: pick(v.Rand, "", "a b", "-a-", "\x00", "$", strings.Repeat("k", 300+v.Intn(500))), Value: "x"}}
		text = "label key"
	case 5:
		s.Labels = []*metapb.StoreLabel{{Key: "zone", Value: pick(v.Rand, "a b", "\x1b[0m", "\n", strings.Repeat("v", 300+v.Intn(500)))}}
		text = "label value"
	case 6:
		s.Address, text = pick(v.Rand, "", strings.Repeat("a", 2000+v.Intn(5000))+":1"), "invalid put store"
	case 7: // Texts of any size, beside the address.
		long := strings.Repeat("x", 70_000+v.Intn(5000))
		text = "a field has"
		switch v.Intn(5) {
		case 0:
			s.StatusAddress = long
		case 1:
			s.PeerAddress = long
		case 2:
			s.GitHash = long
		case 3: // With a path and no format, it would be refused as a store of the first release.
			known, err := v.pdc.GetStore(v.ctx, &pdpb.GetStoreRequest{Header: v.header(), StoreId: v.peer.StoreId})
			if err != nil {
				return err
			}
			s.DeployPath, s.GitHash = long, known.GetStore().GetGitHash()
		case 4:
			s.Version = "8.5.0-" + long
		}
	case 8:
		s, text = nil, "invalid put store"
	case 9: // Ids are given once: what is left of their stores must not come back to life.
		s.Id, text = v.buried.Id, "store is tombstone"
		s.Address = pick(v.Rand, s.Address, v.buried.Address)
	}
	reply, err := v.pdc.PutStore(v.ctx, &pdpb.PutStoreRequest{Header: v.header(), Store: s})
	return failed(fmt.Sprintf("%.300v", s), reply.GetHeader(), err, text)
}

// Larger than a heartbeat may be, though PD takes messages of 150 MiB.
var muchToSay = strings.Repeat("x", 16<<20)

func badStoreHeartbeat(v *variant) error {
	stats := &pdpb.StoreStats{StoreId: v.peer.StoreId, Capacity: 1 << 40, Available: 1 << 39, UsedSize: 1 << 38}
	r, text := &pdpb.StoreHeartbeatRequest{Header: v.header(), Stats: stats}, ""
	kind := v.Intn(6)
	if v.n%500 == 0 { // Seldom: a message of that size keeps a loop busy while it is read.
		kind = 6
	}
	switch kind {
	case 0:
		stats.StoreId, text = pick(v.Rand, 0, hugeNumber(v.Rand), 1_000_000+uint64(v.Intn(1<<20))), "not found"
	case 1: // Less room than is free.
		stats.Capacity, stats.Available, text = uint64(v.Intn(1000)), hugeNumber(v.Rand), "available"
	case 2:
		r.Stats, text = nil, "invalid store heartbeat"
	case 3:
		r.Header.ClusterId, text = hugeNumber(v.Rand), "mismatch cluster id"
	case 6: // Of a store that is known, and all of it sound.
		stats.CpuUsages = []*pdpb.RecordPair{{Key: muchToSay, Value: v.Uint64()}}
		_, err := v.pdc.StoreHeartbeat(v.ctx, r)
		return want(status.Code(err).String(), codes.ResourceExhausted.String())
	case 5:
		stats.Capacity, stats.Available, stats.UsedSize = hugeNumber(v.Rand)-1, math.MaxUint64, math.MaxUint64
		text = "available"
	case 4:
		stats.StoreId, text = v.buried.Id, "tombstone"
	}
	reply, err := v.pdc.StoreHeartbeat(v.ctx, r)
	return failed(fmt.Sprintf("%.300v", r), reply.GetHeader(), err, text)
}

// badRegionHeartbeat has one fault, of a region whose leader we pretend to be.  It is refused on its
// stream, which goes on: the next one gets its answer there.
func badRegionHeartbeat(v *variant) error {
	stream, err := v.pdc.RegionHeartbeat(v.ctx)
	if err != nil {
		return err
	}
	defer func() { _ = stream.CloseSend() }()
	for range 3 {
		r, text := v.badRegion()
		if err := stream.Send(r); err != nil {
			return err
		}
		reply, err := stream.Recv()
		if err != nil {
			return fmt.Errorf("the stream ended after %.300v: %w", r, err)
		}
		if err := failed(fmt.Sprintf("%.300v", r), reply.GetHeader(), nil, text); err != nil {
			return err
		}
	}
	return nil
}

func (v *variant) badRegion() (*pdpb.RegionHeartbeatRequest, string) {
	epoch, region := *v.region.RegionEpoch, *v.region
	region.RegionEpoch = &epoch
	r := &pdpb.RegionHeartbeatRequest{Header: v.header(), Region: &region, Leader: v.peer, Term: 1 << 40}
	switch v.Intn(9) {
	case 0:
		epoch.Version--
	case 1:
		epoch.ConfVer--
	case 2: // The leader of an earlier term.
		r.Term = 1
	case 3: // Another region over the same keys, from before.
		region.Id, epoch.Version, epoch.ConfVer = 4_000_000+uint64(v.n), 0, 0
	case 4:
		region.StartKey, region.EndKey, epoch.Version = []byte("z"), []byte("a"), epoch.Version+1
		return r, "invalid request region"
	case 5:
		region.Id = 0
		return r, "invalid request region"
	case 6:
		region.Peers = slices.Clone(region.Peers)
		for i := range 1000 + v.Intn(200) {
			region.Peers = append(region.Peers, &metapb.Peer{Id: uint64(5_000_000 + i), StoreId: uint64(5_000_000 + i)})
		}
		epoch.ConfVer += 1000
		return r, "invalid request region"
	case 7:
		r.Region = nil
		return r, "invalid request region"
	case 8: // Led by somebody who is no peer.
		r.Leader, epoch.ConfVer = &metapb.Peer{Id: 4_000_000 + uint64(v.n), StoreId: v.peer.StoreId}, epoch.ConfVer+1
		return r, "is not a peer"
	}
	return r, "region is stale"
}

// bigQuery: an id of two bytes would cost hundreds in the answer.
func bigQuery(v *variant) error {
	stream, err := v.pdc.QueryRegion(v.ctx)
	if err != nil {
		return err
	}
	_ = stream.Send(&pdpb.QueryRegionRequest{Header: v.header(), Ids: make([]uint64, 100_001+v.Intn(100_000))})
	_, err = stream.Recv()
	return failed("a question of that size", nil, err)
}

// hostilePDText puts a text of somebody's choice where PD's log may quote it.
func hostilePDText(v *variant, text string) error {
	reply, err := v.pdc.PutStore(v.ctx, &pdpb.PutStoreRequest{Header: v.header(), Store: &metapb.Store{Id: 6_000_000, Address: "x:1",
		Version: text, Labels: []*metapb.StoreLabel{{Key: text, Value: text}}}})
	return failed(fmt.Sprintf("%q", text), reply.GetHeader(), err)
}
