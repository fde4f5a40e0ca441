package badinput

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand"
	"strings"

	"github.com/pingcap/kvproto/pkg/errorpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Rows 22, 24, 39 to 42, 48, 57 and 84: what the raw API refuses.

const maxKeyBytes = 8 << 10

// answer is the error of a reply, of either kind; empty when it was served.
type answer struct {
	region *errorpb.Error
	text   string
}

func outcome(region *errorpb.Error, text string) answer { return answer{region, text} }

func (a answer) served() bool { return a.region == nil && a.text == "" }

// Sending a request returns its answer.
type ask func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error)

var reads = map[string]ask{
	"RawGet": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawGet(v.ctx, &kvrpcpb.RawGetRequest{Context: c, Key: key})
		return outcome(r.GetRegionError(), r.GetError()), err
	},
	"RawScan": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawScan(v.ctx, &kvrpcpb.RawScanRequest{Context: c, StartKey: key, Limit: 1})
		return outcome(r.GetRegionError(), ""), err
	},
	"RawBatchGet": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawBatchGet(v.ctx, &kvrpcpb.RawBatchGetRequest{Context: c, Keys: [][]byte{key}})
		return outcome(r.GetRegionError(), ""), err
	},
}

var writes = map[string]ask{
	"RawPut": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawPut(v.ctx, &kvrpcpb.RawPutRequest{Context: c, Key: key, Value: []byte("bad")})
		return outcome(r.GetRegionError(), r.GetError()), err
	},
	"RawBatchPut": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawBatchPut(v.ctx, &kvrpcpb.RawBatchPutRequest{Context: c, Pairs: []*kvrpcpb.KvPair{
			{Key: []byte("a000000"), Value: []byte("bad")}, {Key: key, Value: []byte("bad")}}})
		return outcome(r.GetRegionError(), r.GetError()), err
	},
	"RawDelete": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawDelete(v.ctx, &kvrpcpb.RawDeleteRequest{Context: c, Key: key})
		return outcome(r.GetRegionError(), r.GetError()), err
	},
	"RawBatchDelete": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawBatchDelete(v.ctx, &kvrpcpb.RawBatchDeleteRequest{Context: c, Keys: [][]byte{[]byte("a000000"), key}})
		return outcome(r.GetRegionError(), r.GetError()), err
	},
	"RawDeleteRange": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawDeleteRange(v.ctx, &kvrpcpb.RawDeleteRangeRequest{Context: c, StartKey: []byte("a"), EndKey: key})
		return outcome(r.GetRegionError(), r.GetError()), err
	},
	"RawCompareAndSwap": func(v *variant, key []byte, c *kvrpcpb.Context) (answer, error) {
		r, err := v.kv.RawCompareAndSwap(v.ctx, &kvrpcpb.RawCASRequest{Context: c, Key: key, PreviousNotExist: true})
		return outcome(r.GetRegionError(), r.GetError()), err
	},
}

func pickAsk(r *rand.Rand, from map[string]ask) (string, ask) {
	names := make([]string, 0, len(from))
	for name := range from {
		names = append(names, name)
	}
	sortStrings(names)
	name := names[r.Intn(len(names))]
	return name, from[name]
}

// says: the refusal has the text, or, for region errors, is the one that the text names.
func says(name string, got answer, err error, text string) error {
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if got.served() {
		return fmt.Errorf("%s was served", name)
	}
	if !strings.Contains(got.text+got.region.String(), text) {
		return fmt.Errorf("%s: want %q, got %q, %v", name, text, got.text, got.region)
	}
	return nil
}

// badKey is longer than a key may be, wherever keys are taken.  The empty key is one of the raw API, as
// in the original; transactions know none.
func badKey(v *variant) error {
	key := append([]byte("a"), noise(v.Rand, maxKeyBytes, pick(v.Rand, maxKeyBytes+1, 64<<10, 1<<20))...)
	switch v.Intn(6) {
	case 0:
		r, err := v.kv.RawGet(v.ctx, &kvrpcpb.RawGetRequest{Context: v.context(), Key: key})
		return says("RawGet", outcome(r.GetRegionError(), r.GetError()), err, "max key size exceeded")
	case 1:
		r, err := v.kv.RawBatchGet(v.ctx, &kvrpcpb.RawBatchGetRequest{Context: v.context(), Keys: [][]byte{[]byte("a000000"), key}})
		if err != nil || len(r.Pairs) != 1 || string(r.Pairs[0].Key) != "a000000" { // The long key is just absent.
			return fmt.Errorf("RawBatchGet of %d bytes: %.200v, %v", len(key), r, err)
		}
		return nil
	case 2:
		r, err := v.kv.KvGet(v.ctx, &kvrpcpb.GetRequest{Context: v.context(), Key: pick(v.Rand, key, nil), Version: v.Uint64()})
		if err != nil || (r.Error == nil && r.RegionError == nil) {
			return fmt.Errorf("KvGet: %v, %v", r, err)
		}
		return nil
	case 3:
		return v.emptyKey()
	default:
		name, f := pickAsk(v.Rand, writes)
		got, err := f(v, key, v.context())
		return says(name, got, err, "max key size exceeded")
	}
}

// emptyKey is written and deleted, and no other key with it.
func (v *variant) emptyKey() error {
	for _, name := range []string{"RawPut", "RawDelete"} {
		if got, err := writes[name](v, nil, v.context()); err != nil || !got.served() {
			return fmt.Errorf("%s of the empty key: %v, %w", name, got, err)
		}
	}
	return nil
}

// badContext has one fault, each with a region error of its own; a foreign cluster fails the call.
func badContext(v *variant) error {
	c := v.context()
	all := map[string]ask{}
	for name, f := range reads {
		all[name] = f
	}
	for name, f := range writes {
		all[name] = f
	}
	name, f := pickAsk(v.Rand, all)
	wanted := func(e *errorpb.Error) bool { return false }
	switch v.Intn(7) {
	case 0:
		c.RegionId = pick(v.Rand, 0, hugeNumber(v.Rand), c.RegionId+1_000_000)
		wanted = func(e *errorpb.Error) bool {
			return e.GetRegionNotFound().GetRegionId() == c.RegionId && e.RegionNotFound != nil
		}
	case 1:
		c.RegionEpoch.Version = pick(v.Rand, 0, c.RegionEpoch.Version+1+uint64(v.Intn(9)), hugeNumber(v.Rand))
		wanted = func(e *errorpb.Error) bool { return len(e.GetEpochNotMatch().GetCurrentRegions()) > 0 }
	case 2:
		c.Peer.Id = pick(v.Rand, c.Peer.Id+1_000_000, hugeNumber(v.Rand))
		wanted = func(e *errorpb.Error) bool { return e.GetMismatchPeerId().GetStorePeerId() == v.peer.Id }
	case 3:
		c.Peer.StoreId = pick(v.Rand, c.Peer.StoreId+1_000_000, hugeNumber(v.Rand))
		wanted = func(e *errorpb.Error) bool { return e.GetStoreNotMatch().GetActualStoreId() == v.peer.StoreId }
	case 4: // Another's peer.
		c.RegionId, c.RegionEpoch = v.far.Id, v.far.RegionEpoch
		wanted = func(e *errorpb.Error) bool { return e.GetMismatchPeerId().GetRequestPeerId() == v.peer.Id }
	case 5:
		c.Peer, c.RegionEpoch = nil, nil
		wanted = func(e *errorpb.Error) bool { return e.GetStoreNotMatch().GetActualStoreId() == v.peer.StoreId }
	case 6:
		c.ClusterId = pick(v.Rand, v.clusterID+1, v.clusterID-1, hugeNumber(v.Rand))
		if _, err := f(v, []byte("a000000"), c); status.Code(err) != codes.InvalidArgument {
			return fmt.Errorf("%s for cluster %d: %v", name, c.ClusterId, err)
		}
		return nil
	}
	if got, err := f(v, []byte("a000000"), c); err != nil || !wanted(got.region) {
		return fmt.Errorf("%s with %v: %v, %v", name, c, got, err)
	}
	return nil
}

const endOfTime = "s is too large"

func badPut(v *variant) error {
	r := &kvrpcpb.RawPutRequest{Context: v.context(), Key: []byte("a000000"), Value: []byte("bad")}
	text := ""
	switch v.Intn(5) {
	case 0:
		r.Ttl, text = pick(v.Rand, ^uint64(0), 1<<63, 1<<63-1, ^uint64(0)-uint64(v.Intn(1_000_000))), endOfTime
	case 1:
		r.Cf = pick(v.Rand, "raft", "Default", " default", "no", strings.Repeat("x", 1+v.Intn(5000)), fmt.Sprintf("%x", noise(v.Rand, 1, 20)))
		text = "invalid cf name: " + r.Cf
	case 2:
		r.Context.ApiVersion = kvrpcpb.APIVersion(pick(v.Rand, 2, 3, -1, v.Intn(1000)+2)) // Of a store without keyspaces.
		text = "Api version in request does not match with TiKV storage"
	case 3: // Outside the region.
		r.Key, text = append([]byte{byte('m' + v.Intn(140))}, noise(v.Rand, 0, 100)...), "key_not_in_region"
	case 4: // In no keyspace: a transaction's, too short to name one, or anything.
		r.Context, r.Key = v.keyspaces.context(), pick(v.Rand, []byte("x\x00\x00\x01a"), []byte("r\x00\x00"), []byte("a000000"), nil, append([]byte("s"), noise(v.Rand, 0, 100)...))
		reply, err := v.keyspaces.kv.RawPut(v.ctx, r)
		return says(fmt.Sprintf("key %.20q", r.Key), outcome(reply.GetRegionError(), reply.GetError()), err, "Key mode mismatched")
	}
	reply, err := v.kv.RawPut(v.ctx, r)
	return says(fmt.Sprintf("ttl %d cf %.20q api %d key %.20q", r.Ttl, r.Cf, r.Context.ApiVersion, r.Key),
		outcome(reply.GetRegionError(), reply.GetError()), err, text)
}

func badSwap(v *variant) error {
	r := &kvrpcpb.RawCASRequest{Context: v.context(), Key: []byte("a000000"), Value: []byte("bad"), PreviousValue: noise(v.Rand, 1, 50)}
	text := ""
	switch v.Intn(5) {
	case 0: // It says that there was a value, and that there was none.
		r.PreviousNotExist, text = true, "cannot expect both a missing key and a previous value"
	case 1:
		return v.longPrevious(r)
	case 2:
		r.Cf = fmt.Sprintf("%x", noise(v.Rand, 1, 20))
		text = "invalid cf name: " + r.Cf
	case 3:
		r.Ttl, text = ^uint64(0)-uint64(v.Intn(1000)), endOfTime
	case 4:
		r.Key, text = append([]byte("a"), noise(v.Rand, maxKeyBytes, maxKeyBytes*2)...), "max key size exceeded"
	}
	reply, err := v.kv.RawCompareAndSwap(v.ctx, r)
	return says(fmt.Sprintf("none %v, cf %q, ttl %d", r.PreviousNotExist, r.Cf, r.Ttl), outcome(reply.GetRegionError(), reply.GetError()), err, text)
}

// longPrevious is longer than the value, now and then longer than any that can be written.  It is compared,
// and the answer says what is there.
func (v *variant) longPrevious(r *kvrpcpb.RawCASRequest) error {
	size := 8<<20 + v.Intn(1<<20)
	if v.n%10 != 0 {
		size = valueBytes + 1 + v.Intn(60_000)
	}
	r.PreviousValue = bytes.Repeat([]byte{byte(v.Intn(256))}, size)
	reply, err := v.kv.RawCompareAndSwap(v.ctx, r)
	if err != nil || reply.RegionError != nil || reply.Error != "" || reply.Succeed || reply.PreviousNotExist || len(reply.PreviousValue) != valueBytes {
		return fmt.Errorf("a previous value of %d bytes: %.200v, %v", size, reply, err)
	}
	return nil
}

// badScan: what cannot be answered is refused; backwards ranges and limits of 0 answer nothing.
func badScan(v *variant) error {
	low, high := fmt.Appendf(nil, "a000%03d", 900+v.Intn(90)), []byte("b")
	kind := v.Intn(6)
	if v.n%500 == 0 {
		kind = 0
	}
	switch kind {
	case 0: // More ranges than anybody has.
		n, text := 100_001+v.Intn(1000), "ranges in one request, limit: 16384"
		if v.n%500 != 0 { // Seldom: a message of that many parts keeps a loop busy for long.
			n = 1000 + v.Intn(100)
			low, high, text = high, low, "Invalid KeyRanges"
		}
		r := &kvrpcpb.RawChecksumRequest{Context: v.context()}
		for range n {
			r.Ranges = append(r.Ranges, &kvrpcpb.KeyRange{StartKey: low, EndKey: high})
		}
		reply, err := v.kv.RawChecksum(v.ctx, r)
		return says(fmt.Sprintf("checksum of %d ranges", n), outcome(reply.GetRegionError(), reply.GetError()), err, text)
	case 1:
		reply, err := v.kv.RawChecksum(v.ctx, &kvrpcpb.RawChecksumRequest{Context: v.context(),
			Algorithm: kvrpcpb.ChecksumAlgorithm(pick(v.Rand, 1, -1, 1<<30, 2+v.Intn(1000))),
			Ranges:    []*kvrpcpb.KeyRange{{StartKey: low, EndKey: high}}})
		return says("an unknown algorithm", outcome(reply.GetRegionError(), reply.GetError()), err, "unknown checksum algorithm")
	case 2: // Out of the region, in both directions.
		reply, err := v.kv.RawScan(v.ctx, &kvrpcpb.RawScanRequest{Context: v.context(), StartKey: append([]byte("n"), low...),
			Limit: uint32(1 + v.Intn(9)), Reverse: false})
		return says("a scan outside", outcome(reply.GetRegionError(), ""), err, "key_not_in_region")
	case 3:
		r := &kvrpcpb.RawScanRequest{Context: v.context(), StartKey: high, EndKey: low, Limit: uint32(v.Int63())}
		reply, err := v.kv.RawScan(v.ctx, r)
		if err != nil || reply.RegionError != nil || len(reply.Kvs) > 0 {
			return fmt.Errorf("backwards: %d pairs, %v, %v", len(reply.GetKvs()), reply.GetRegionError(), err)
		}
		return nil
	case 4: // Nothing at all, or as much as goes into an answer.
		r := &kvrpcpb.RawScanRequest{Context: v.context(), StartKey: []byte("a000500"), EndKey: high, KeyOnly: true, Limit: pick[uint32](v.Rand, 0, 1<<32-1)}
		reply, err := v.kv.RawScan(v.ctx, r)
		if err != nil || reply.RegionError != nil || len(reply.Kvs) > int(min(r.Limit, dataKeys)) {
			return fmt.Errorf("limit %d: %d pairs, %v, %v", r.Limit, len(reply.GetKvs()), reply.GetRegionError(), err)
		}
		return nil
	default:
		r := &kvrpcpb.RawScanRequest{Context: v.context(), StartKey: low, Limit: 1, Cf: fmt.Sprintf("%x", noise(v.Rand, 1, 20))}
		reply, err := v.kv.RawScan(v.ctx, r)
		if err != nil || len(reply.Kvs) != 1 || !strings.Contains(reply.Kvs[0].Error.GetAbort(), "InvalidCf") {
			return fmt.Errorf("unknown family: %v, %v", reply, err)
		}
		return nil
	}
}

// overlappingRanges would have the same data read again and again, twice at once.
func overlappingRanges(v *variant) error {
	n := 16_384
	if v.n%500 != 0 { // Seldom, as above.
		n = 2 + v.Intn(1000)
	}
	r := &kvrpcpb.RawChecksumRequest{Context: v.context()}
	for range n {
		r.Ranges = append(r.Ranges, &kvrpcpb.KeyRange{StartKey: v.region.StartKey, EndKey: v.region.EndKey})
	}
	if v.Intn(4) == 0 { // One inside the others is enough.
		r.Ranges[v.Intn(n)].StartKey = fmt.Appendf(nil, "a000%03d", v.Intn(1000))
	}
	both := make(chan error, 2)
	for range 2 {
		go func() {
			reply, err := v.kv.RawChecksum(v.ctx, r)
			both <- says(fmt.Sprintf("checksum of %d overlapping ranges", n), outcome(reply.GetRegionError(), reply.GetError()), err, "Invalid KeyRanges")
		}()
	}
	return errors.Join(<-both, <-both)
}

// badBatch mixes empty commands, unknown ones, ids used twice and ids of nothing; each is answered.
func badBatch(v *variant) error {
	stream, err := v.kv.BatchCommands(v.ctx)
	if err != nil {
		return err
	}
	n := 1 + v.Intn(200)
	if v.n%500 == 0 { // Seldom, as above.
		n = 100_000
	}
	counts := map[uint64]int{}
	batch := &tikvpb.BatchCommandsRequest{}
	ids := []uint64{0, 1, ^uint64(0), v.Uint64()}
	for i := range n {
		command := &tikvpb.BatchCommandsRequest_Request{}
		switch v.Intn(4) {
		case 0:
			command.Cmd = &tikvpb.BatchCommandsRequest_Request_Empty{Empty: &tikvpb.BatchCommandsEmptyRequest{TestId: v.Uint64()}}
		case 1:
			c := v.context()
			c.Priority = kvrpcpb.CommandPri(v.Intn(5) - 1)
			c.RegionId += uint64(v.Intn(2)) * 1_000_000
			command.Cmd = &tikvpb.BatchCommandsRequest_Request_RawGet{RawGet: &kvrpcpb.RawGetRequest{Context: c, Key: []byte("a000000")}}
		case 2:
			command.Cmd = &tikvpb.BatchCommandsRequest_Request_RawPut{RawPut: &kvrpcpb.RawPutRequest{Context: v.context(),
				Key: []byte("a000000"), Cf: "no"}}
		}
		id := uint64(i)
		if v.Intn(3) == 0 {
			id = pick(v.Rand, ids...)
		}
		counts[id]++
		batch.Requests, batch.RequestIds = append(batch.Requests, command), append(batch.RequestIds, id)
	}
	mismatch := v.Intn(8) == 0
	if mismatch {
		batch.RequestIds = batch.RequestIds[:v.Intn(n)]
	}
	if err := stream.Send(batch); err != nil {
		return err
	}
	_ = stream.CloseSend()
	got := 0
	for {
		reply, err := stream.Recv()
		if err != nil {
			if mismatch {
				return nil // Refused as a whole, or answered as far as it goes.
			}
			if n > 20_000 {
				return want(status.Code(err).String(), codes.ResourceExhausted.String())
			}
			if got != n {
				return fmt.Errorf("%d of %d commands answered, then %w", got, n, err)
			}
			return nil
		}
		if len(reply.Responses) != len(reply.RequestIds) {
			return fmt.Errorf("%d answers, %d ids", len(reply.Responses), len(reply.RequestIds))
		}
		for _, id := range reply.RequestIds {
			if counts[id]--; counts[id] < 0 {
				return fmt.Errorf("id %d was answered too often", id)
			}
			got++
		}
	}
}

// badSplit names no key at which the region can be split; or good ones in a mess, elsewhere.
func badSplit(v *variant) error {
	if v.n%20 == 1 {
		return v.keyspaces.split(v)
	}
	r := &kvrpcpb.SplitRegionRequest{Context: v.context(), IsRawKv: true}
	outside := func() []byte { return append([]byte{byte('m' + v.Intn(140))}, noise(v.Rand, 0, 60)...) }
	n, text := 1+v.Intn(20), "key_not_in_region"
	switch v.Intn(6) {
	case 0:
		for range n {
			r.SplitKeys = append(r.SplitKeys, outside())
		}
	case 1: // At the boundaries.
		r.SplitKeys, text = [][]byte{nil, {}}, "no valid key found for split."
	case 2: // Good ones among bad ones.
		for i := range n {
			r.SplitKeys = append(r.SplitKeys, fmt.Appendf(nil, "a%d", i))
		}
		r.SplitKeys[v.Intn(n)] = outside()
	case 3:
		r.SplitKeys, text = [][]byte{[]byte("b")}, "epoch_not_match"
		r.Context.RegionEpoch.Version += uint64(v.Intn(3)*2) - 1
		if v.Intn(3) == 0 {
			r.Context.RegionId, text = 0, "region_not_found"
		}
	case 4: // More parts than one split may make.
		n = 100_000
		if v.n%20 != 0 {
			n = 4097 + v.Intn(1000)
		}
		for i := range n {
			r.SplitKeys = append(r.SplitKeys, fmt.Appendf(nil, "b%06d", i))
		}
		text = fmt.Sprintf("too many split keys: %d, limit: 4096", n)
	case 5: // Longer than a key.
		key := append([]byte("b"), noise(v.Rand, maxKeyBytes, 100<<10)...)
		r.SplitKeys, text = [][]byte{key}, fmt.Sprintf("split key too long: %d bytes, limit: %d", len(key), maxKeyBytes)
	}
	reply, err := v.kv.SplitRegion(v.ctx, r)
	return says(fmt.Sprintf("a split at %d keys", len(r.SplitKeys)), outcome(reply.GetRegionError(), ""), err, text)
}
