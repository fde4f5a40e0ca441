package badinput

import (
	"encoding/binary"
	"fmt"
	"math/rand"
	"strings"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/pingcap/kvproto/pkg/pdpb"
)

// Rows 11 to 14: messages that do not parse, and methods that do not exist.

var storeMethods = []string{rawGet, "/tikvpb.Tikv/RawPut", "/tikvpb.Tikv/RawBatchPut", "/tikvpb.Tikv/RawDelete",
	"/tikvpb.Tikv/RawDeleteRange", "/tikvpb.Tikv/RawScan", "/tikvpb.Tikv/RawCompareAndSwap", "/tikvpb.Tikv/RawChecksum",
	"/tikvpb.Tikv/KvGet", "/tikvpb.Tikv/KvPrewrite", "/tikvpb.Tikv/SplitRegion", "/tikvpb.Tikv/BatchCommands",
	"/tikvpb.Tikv/BatchRaft", "/tikvpb.Tikv/Raft", "/tikvpb.Tikv/Snapshot", "/grpc.health.v1.Health/Check",
	"/cdcpb.ChangeData/EventFeed", "/cdcpb.ChangeData/EventFeedV2"}

var pdMethods = []string{"/pdpb.PD/GetRegion", "/pdpb.PD/PutStore", "/pdpb.PD/StoreHeartbeat", "/pdpb.PD/RegionHeartbeat",
	"/pdpb.PD/Tso", "/pdpb.PD/Bootstrap", "/pdpb.PD/AskBatchSplit", "/pdpb.PD/ScanRegions", "/pdpb.PD/QueryRegion",
	"/pdpb.PD/UpdateServiceGCSafePoint", "/etcdserverpb.KV/Txn", "/etcdserverpb.KV/Range", "/etcdserverpb.Watch/Watch",
	"/etcdserverpb.Lease/LeaseGrant", "/v3electionpb.Election/Campaign", "/keyspacepb.Keyspace/LoadKeyspace"}

// badMessage cannot be parsed, whatever the method.
func badMessage(methods []string) func(v *variant) error {
	return func(v *variant) error {
		p, err := connect(v.port(v.row.target))
		if err != nil {
			return err
		}
		defer p.close()
		method := pick(v.Rand, methods...)
		wanted := []string{invalid, internal}
		body := unparsable(v.Rand)
		if v.Intn(4) == 0 { // Pure noise is now and then a message of unknown fields.
			body, wanted = noise(v.Rand, 1, 400), []string{ok, invalid, internal, "2", "5", "9", "14", exhausted, unimplemented}
			if strings.Contains(method, "Raft") {
				wanted = append(wanted, "HTTP 200")
			}
		}
		if err := want(p.call(prefixed(0, body), request(method)...), wanted...); err != nil {
			return fmt.Errorf("%s %x: %w", method, body[:min(len(body), 40)], err)
		}
		return p.stillOpen()
	}
}

// stillOpen is a question that any of our servers answers in the same connection.
func (p *peer) stillOpen() error {
	return want(p.call(prefixed(0, nil), request("/no.Service/Call")...), unimplemented)
}

// unparsable is a field or two, and then a fault.
func unparsable(r *rand.Rand) []byte {
	var out []byte
	for range r.Intn(3) { // Fields that nobody knows.
		out = binary.AppendUvarint(out, uint64(1000+r.Intn(10_000))<<3|2)
		body := noise(r, 0, 20)
		out = append(binary.AppendUvarint(out, uint64(len(body))), body...)
	}
	tag := func(wire uint64) []byte { return binary.AppendUvarint(out, uint64(2000+r.Intn(1000))<<3|wire) }
	switch r.Intn(6) {
	case 0:
		return append(tag(0), append(noiseWithHighBits(r, 1+r.Intn(8)), 0x80)...) // A varint without end.
	case 1:
		return append(tag(0), append(noiseWithHighBits(r, 10+r.Intn(20)), 1)...) // One too long.
	case 2:
		return tag(uint64(6 + r.Intn(2))) // A wire type that does not exist.
	case 3:
		return append(binary.AppendUvarint(tag(2), hugeNumber(r)), noise(r, 0, 30)...) // A length past the end.
	case 4:
		return append(tag(uint64(1+4*r.Intn(2))), noise(r, 0, 3)...) // Fixed numbers cut short.
	default:
		return append(tag(3), noise(r, 0, 2)[:0]...) // A group without end.
	}
}

func noiseWithHighBits(r *rand.Rand, n int) []byte {
	b := noise(r, n, n)
	for i := range b {
		b[i] |= 0x80
	}
	return b
}

// nesting is groups within groups, deeper than anybody parses.
func nesting(v *variant) error {
	p, err := connect(v.port(v.row.target))
	if err != nil {
		return err
	}
	defer p.close()
	depth := 101 + v.Intn(3000)
	if v.n%20 == 0 {
		depth = 100_000
	}
	field := binary.AppendUvarint(nil, uint64(1000+v.Intn(1000))<<3|3)
	end := binary.AppendUvarint(nil, uint64(1000)<<3|4)
	var body []byte
	for range depth {
		body = append(body, field...)
	}
	if v.Intn(2) == 0 {
		end = append(binary.AppendUvarint(nil, uint64(field[0])), field[1:]...)
		for range v.Intn(depth) {
			body = append(body, end...)
		}
	}
	const maxFeedRequestBytes = 128 << 10
	method := pick(v.Rand, storeMethods...)
	answer := p.call(prefixed(0, body), request(method)...)
	if strings.HasPrefix(method, "/cdcpb.") && len(body) > maxFeedRequestBytes {
		return want(answer, exhausted)
	}
	return want(answer, invalid, internal)
}

func unknownMethod(v *variant) error {
	p, err := connect(v.port(v.row.target))
	if err != nil {
		return err
	}
	defer p.close()
	path := fmt.Sprintf("/%x/%x", noise(v.Rand, 0, 30), noise(v.Rand, 0, 30))
	switch v.Intn(4) {
	case 0:
		path = fmt.Sprintf("/tikvpb.Tikv/%x", noise(v.Rand, 1, 200))
	case 1:
		path = pick(v.Rand, storeMethods...) + string(rune('A'+v.Intn(26)))
	case 2:
		path = pick(v.Rand, "/", "//", "/tikvpb.Tikv", "/tikvpb.Tikv/", "/pdpb.PD/GetMembers") + strings.Repeat("/", 1+v.Intn(50))
	}
	if err := want(p.call(prefixed(0, noise(v.Rand, 0, 100)), request(path)...), unimplemented); err != nil {
		return fmt.Errorf("%q: %w", path, err)
	}
	return p.served()
}

// invalidUTF8 in a field that is text.
func invalidUTF8(v *variant) error {
	text := pick(v.Rand, "\xff", "\xc0\x80", "\xed\xa0\x80", "\xf5\x80\x80\x80", "\x80", "\xe2\x82") + string(rune('a'+v.Intn(26)))
	text = strings.Repeat("d", v.Intn(20)) + text
	context := v.context()
	var message interface{ Marshal() ([]byte, error) }
	method, port := "", v.port(onStore)
	switch v.Intn(6) {
	case 0:
		method, message = rawGet, &kvrpcpb.RawGetRequest{Context: context, Key: []byte("a000000"), Cf: text}
	case 1:
		method, message = "/tikvpb.Tikv/RawPut", &kvrpcpb.RawPutRequest{Context: context, Key: []byte("a000000"), Cf: text}
	case 2:
		context.RequestSource = text
		method, message = "/tikvpb.Tikv/RawScan", &kvrpcpb.RawScanRequest{Context: context, Limit: 1}
	case 3:
		method, message = "/tikvpb.Tikv/RawCompareAndSwap", &kvrpcpb.RawCASRequest{Context: context, Key: []byte("a000000"), Cf: text}
	case 4:
		port, method = v.port(onPD), "/pdpb.PD/PutStore"
		message = &pdpb.PutStoreRequest{Header: v.header(), Store: &metapb.Store{Id: 1 << 40, Address: text}}
	case 5:
		port, method = v.port(onPD), "/pdpb.PD/PutStore"
		message = &pdpb.PutStoreRequest{Header: v.header(), Store: &metapb.Store{Id: 1 << 40, Address: "x:1",
			Labels: []*metapb.StoreLabel{{Key: "zone", Value: text}}}}
	}
	body, err := message.Marshal()
	if err != nil {
		return err
	}
	p, err := connect(port)
	if err != nil {
		return err
	}
	defer p.close()
	if err := want(p.call(prefixed(0, body), request(method)...), invalid, internal); err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	return p.stillOpen()
}
