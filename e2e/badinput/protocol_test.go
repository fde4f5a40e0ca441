package badinput

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"golang.org/x/net/http2"
)

// Rows 1 to 10, but the slow ones: HTTP/2 and gRPC below any message.

const (
	ok, invalid, exhausted, unimplemented, internal = "0", "3", "8", "12", "13"
	rawGet                                          = "/tikvpb.Tikv/RawGet"
)

// A server must serve on: an empty RawGet gets its (region) error in a reply.
func (p *peer) served() error {
	if got := p.call(prefixed(0, nil), request(rawGet)...); got != ok {
		return fmt.Errorf("afterwards: %s", got)
	}
	return nil
}

// Addresses of attackers: some bounds are per peer, and the neighbours are others.
const (
	idlePeer     = "127.0.0.2"
	claimingPeer = "127.0.0.3"
	readingPeer  = "127.0.0.4"
)

func dialFrom(ip, addr string) (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}, Timeout: 10 * time.Second}
	conn, err := d.Dial("tcp", addr)
	if err == nil {
		_ = conn.(*net.TCPConn).SetLinger(0) // The address has its port back at once.
	}
	return conn, err
}

// hold leaves a connection open until release.
func (r *rig) hold(conn net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held = append(r.held, conn)
}

func (r *rig) release() {
	for _, conn := range r.held {
		conn.Close()
	}
	r.held = nil
}

// idleConnections opens ten connections that say little and then nothing, and leaves them open.
func idleConnections(v *variant) error {
	openings := []string{"", http2.ClientPreface[:v.Intn(24)], http2.ClientPreface,
		http2.ClientPreface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00", "GET / HTTP/1.1\r\nHost: x\r\n", "\x16\x03\x01"}
	for range 10 {
		conn, err := dialFrom(idlePeer, v.port(v.row.target))
		if err != nil {
			return err
		}
		_, _ = conn.Write([]byte(pick(v.Rand, openings...)))
		v.hold(conn)
	}
	return nil
}

// releaseIdle sees that the oldest had to go, so that the same peer got in beside all of them, and ends
// them.
func releaseIdle(r *rig) error {
	conn, err := dialFrom(idlePeer, r.store.Addrs[0])
	if err != nil {
		return err
	}
	p, err := handshake(conn)
	if err == nil {
		err = p.served()
		p.close()
	}
	if evicted := `tikv_grpc_server_refused_total{reason="evicted_idle"`; err == nil && counter(r.store.Addrs[1], evicted) == 0 {
		err = fmt.Errorf("%s is 0", evicted)
	}
	r.release()
	return err
}

func continuationFlood(v *variant) error {
	p, err := connect(v.port(v.row.target))
	if err != nil {
		return err
	}
	defer p.close()
	_ = p.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: p.fields(request(rawGet)...)})
	most := 4 << 20
	if v.n == 0 {
		most = 1 << 30
	}
	for sent := 0; sent < most; {
		var block []byte
		switch v.Intn(3) {
		case 0: // Empty and small ones cost frames, not bytes.
			block = noise(v.Rand, 0, 3)[:0]
		case 1:
			block = bytes.Repeat([]byte{0, 1, 'a', 1, 'b'}, 1+v.Intn(3000))
		case 2: // Fields by number.
			block = bytes.Repeat([]byte{0x82}, 1+v.Intn(16000))
		}
		if p.fr.WriteContinuation(1, false, block) != nil {
			break
		}
		sent += len(block) + 9
	}
	_, err = p.waitClosed(20 * time.Second)
	return err
}

// hpackLength is a literal field whose name or value claims to be far longer than anything.
func hpackLength(v *variant) error {
	p, err := connect(v.port(v.row.target))
	if err != nil {
		return err
	}
	defer p.close()
	length := uint64(1)<<30 + uint64(v.Int63n(1<<30))
	if v.Intn(2) == 0 {
		length = uint64(17<<10) + uint64(v.Int63n(1<<uint(15+v.Intn(20))))
	}
	block := append([]byte(nil), p.fields(request(rawGet)...)...)
	block = append(block, pick[byte](v.Rand, 0x40, 0x00, 0x10))
	huffman := byte(v.Intn(2) * 0x80)
	if v.Intn(2) == 0 {
		block = append(block, 1, 'x') // A good name; the value lies.
	}
	block = append(hpackInt(block, huffman, length), noise(v.Rand, 0, 100)...)
	_ = p.fr.WriteRawFrame(http2.FrameHeaders, http2.FlagHeadersEndHeaders, 1, block)
	_, err = p.waitClosed(20 * time.Second)
	return err
}

func hpackInt(out []byte, first byte, n uint64) []byte {
	out = append(out, first|0x7f)
	for n -= 0x7f; n >= 128; n >>= 7 {
		out = append(out, byte(n)|0x80)
	}
	return append(out, byte(n))
}

// badHeaders is a request with one fault; it fails alone, and the connection goes on.
func badHeaders(v *variant) error {
	p, err := connect(v.port(v.row.target))
	if err != nil {
		return err
	}
	defer p.close()
	list := request(rawGet)
	random := fmt.Sprintf("x-%x", noise(v.Rand, 1, 8))
	wanted := []string{"PROTOCOL_ERROR", "HTTP 400"}
	switch v.Intn(9) {
	case 0:
		list = append(list, "te", pick(v.Rand, "gzip", "deflate, trailers;q=1", random))
	case 1:
		list = append(list, pick(v.Rand, "connection", "keep-alive", "proxy-connection", "upgrade", "transfer-encoding"), random)
	case 2: // A pseudo-header too many, late or unknown.
		list = append(list, pick(v.Rand, ":method", ":path", ":scheme", ":status", ":"+random), "x")
	case 3:
		at := v.Intn(3) * 2 // One is missing.
		list = append(append([]string{}, list[:at]...), list[at+2:]...)
	case 4:
		list = append(list, strings.ToUpper("X"+random), "y")
	case 5:
		list = append(list, "content-length", fmt.Sprint(v.Intn(5)))
	case 6: // More metadata than anybody needs: in bytes, or in fields.
		for range 2 + v.Intn(3) {
			list = append(list, random, strings.Repeat("y", 8200+v.Intn(3000)))
		}
		wanted = []string{exhausted, "HTTP 431"}
	case 7:
		for i := range 130 + v.Intn(400) {
			list = append(list, fmt.Sprintf("%s%d", random, i), "")
		}
		wanted = []string{exhausted, "HTTP 431"}
	case 8:
		list = append(list, random, "a"+pick(v.Rand, "\x00", "\r\n", "\n", "\x7f")+"b")
	}
	if err := want(p.call(prefixed(0, nil), list...), wanted...); err != nil {
		return fmt.Errorf("%.60q: %w", list[10:], err)
	}
	return p.served()
}

// A worker keeps its connection until the server ends it, so that its budget is used up.
var keptPeers sync.Pool

func keptPeer(v *variant) (*peer, error) {
	if p, ok := keptPeers.Get().(*peer); ok {
		return p, nil
	}
	p, err := connect(v.port(v.row.target))
	if err == nil {
		go drain(p.conn) // So that the server can say GOAWAY.
	}
	return p, err
}

// rapidReset opens and resets a hundred streams at once.
func rapidReset(v *variant) error {
	p, err := keptPeer(v)
	if err != nil {
		return err
	}
	var batch bytes.Buffer
	fr := http2.NewFramer(&batch, nil)
	for range 100 {
		_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: p.next, BlockFragment: p.fields(request(rawGet)...), EndHeaders: true})
		if v.Intn(3) == 0 {
			_ = fr.WriteData(p.next, false, prefixed(0, nil)[:v.Intn(6)])
		}
		_ = fr.WriteRSTStream(p.next, http2.ErrCode(v.Intn(14)))
		p.next += 2
	}
	if _, err := p.conn.Write(batch.Bytes()); err != nil {
		p.close()
		return nil // It was cut off, as it should be.
	}
	_ = p.conn.SetDeadline(time.Now().Add(20 * time.Second))
	keptPeers.Put(p)
	return nil
}

// controlFlood sends some hundred frames that carry nothing.
func controlFlood(v *variant) error {
	p, err := keptPeer(v)
	if err != nil {
		return err
	}
	var batch bytes.Buffer
	fr := http2.NewFramer(&batch, nil)
	kind := v.Intn(7)
	for range 300 {
		if v.Intn(20) == 0 {
			kind = v.Intn(7)
		}
		switch kind {
		case 0:
			_ = fr.WritePing(false, [8]byte(noise(v.Rand, 8, 8)))
		case 1:
			_ = fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(v.Intn(2))})
		case 2:
			_ = fr.WriteWindowUpdate(0, 1)
		case 3:
			_ = fr.WritePriority(uint32(1+2*v.Intn(1000)), http2.PriorityParam{StreamDep: uint32(v.Intn(4) * 2)})
		case 4:
			_ = fr.WriteSettings()
		case 5:
			_ = fr.WriteRawFrame(http2.FrameType(20+v.Intn(200)), 0, 0, noise(v.Rand, 0, 4))
		case 6:
			_ = fr.WritePing(true, [8]byte{})
		}
	}
	if _, err := p.conn.Write(batch.Bytes()); err != nil {
		p.close()
		return nil
	}
	_ = p.conn.SetDeadline(time.Now().Add(20 * time.Second))
	keptPeers.Put(p)
	return nil
}

// calmed sees that the flood was cut off at least once.
func calmed(reason string) func(r *rig) error {
	return func(r *rig) error {
		for {
			p, some := keptPeers.Get().(*peer)
			if !some {
				break
			}
			p.close()
		}
		name := fmt.Sprintf("tikv_grpc_server_refused_total{reason=%q", reason)
		if counter(r.store.Addrs[1], name) == 0 {
			return fmt.Errorf("%s is 0", name)
		}
		return nil
	}
}

func hugePrefix(v *variant) error {
	p, err := connect(v.port(v.row.target))
	if err != nil {
		return err
	}
	defer p.close()
	size := uint32(600<<20) + uint32(v.Int63n(1<<32-600<<20))
	framed := append(binary.BigEndian.AppendUint32([]byte{0}, size), noise(v.Rand, 0, 2000)...)
	return want(p.call(framed, request(pick(v.Rand, storeMethods...))...), exhausted)
}

// findLargest looks for the longest message that the store takes: a longer one is refused for its prefix.
func findLargest(r *rig) {
	p, err := connect(r.store.Addrs[0])
	must(r.t, err)
	defer p.close()
	r.largest = sort.Search(math.MaxUint32, func(n int) bool { return p.call(claim(n+1), request(rawGet)...) == exhausted })
	if r.largest < 1<<20 || r.largest > 600<<20 {
		r.t.Fatalf("the store takes messages of %d bytes", r.largest)
	}
}

// claim is the prefix of a message of so many bytes.
func claim(size int) []byte { return binary.BigEndian.AppendUint32([]byte{0}, uint32(size)) }

// claimRoom opens calls with messages as long as they may be, of which 16 KiB come now and then.
func claimRoom(v *variant) error {
	conn, err := dialFrom(claimingPeer, v.port(v.row.target))
	if err != nil {
		return err
	}
	p, err := handshake(conn)
	if err != nil {
		return err
	}
	_ = conn.SetDeadline(time.Time{})
	v.hold(conn)
	var streams []uint32
	for range 1 + v.Intn(4) {
		id, err := p.openWith(false, request("/tikvpb.Tikv/RawPut")...)
		if err != nil {
			return err
		}
		if err := p.fr.WriteData(id, false, claim(v.largest-v.Intn(2)*v.Intn(v.largest/2))); err != nil {
			return err
		}
		streams = append(streams, id)
	}
	go drain(conn)
	pause := time.Duration(300+v.Intn(1000)) * time.Millisecond
	go func() {
		for piece := make([]byte, 16<<10); ; time.Sleep(pause) {
			for _, id := range streams {
				if p.fr.WriteData(id, false, piece) != nil {
					return
				}
			}
		}
	}()
	return nil
}

// roomForOthers: requests of 1 MiB are served beside the claims, which end then.  They compare and find
// another value, since what they wrote would count as memory of the store.
func roomForOthers(r *rig) error {
	defer r.release()
	for range 20 {
		ctx, cancel := context.WithTimeout(r.t.Context(), claimGuard())
		reply, err := r.kv.RawCompareAndSwap(ctx, &kvrpcpb.RawCASRequest{Context: r.context(), Key: []byte("a000000"),
			PreviousValue: make([]byte, 1<<20), Value: []byte("bad")})
		cancel()
		if err != nil || reply.RegionError != nil || reply.Error != "" || reply.Succeed {
			return fmt.Errorf("1 MiB beside unfinished messages: %.300v, %w", reply, err)
		}
	}
	return nil
}

var bombs = sync.OnceValue(func() (out [][]byte) {
	for mib := 64; mib <= 512; mib *= 2 {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		zeros := make([]byte, 1<<20)
		for range mib {
			_, _ = z.Write(zeros)
		}
		_ = z.Close()
		out = append(out, b.Bytes())
	}
	return out
})

// gzipBomb is one of zeros, and then some: behind other members, with a size that lies, cut short.
func gzipBomb(v *variant) error {
	bomb := append([]byte(nil), pick(v.Rand, bombs()...)...)
	wanted := []string{exhausted}
	switch v.Intn(4) {
	case 1:
		bomb = append(bomb, bomb...)
	case 2: // The size at the end is not true.
		binary.LittleEndian.PutUint32(bomb[len(bomb)-4:], uint32(v.Intn(1<<20)))
		wanted = []string{exhausted, internal, invalid}
	case 3:
		bomb = bomb[:v.Intn(len(bomb))]
		wanted = []string{exhausted, internal, invalid}
	}
	p, err := connect(v.port(v.row.target))
	if err != nil {
		return err
	}
	defer p.close()
	return want(p.call(prefixed(1, bomb), request(rawGet, "grpc-encoding", "gzip")...), wanted...)
}

func unknownCompression(v *variant) error {
	p, err := connect(v.port(v.row.target))
	if err != nil {
		return err
	}
	defer p.close()
	body := noise(v.Rand, 0, 100)
	name := pick(v.Rand, "snappy", "zstd", "deflate", "br", "GZIP", "gzip2", fmt.Sprintf("%x", noise(v.Rand, 1, 20)))
	switch v.Intn(3) {
	case 0:
		err = want(p.call(prefixed(1, body), request(rawGet, "grpc-encoding", name)...), unimplemented)
	case 1: // Compressed, by nothing.
		err = want(p.call(prefixed(1, body), request(rawGet)...), internal, unimplemented)
	case 2: // A flag that does not exist.
		err = want(p.call(prefixed(byte(2+v.Intn(254)), body), request(rawGet, "grpc-encoding", "gzip")...), internal, unimplemented, invalid)
	}
	if err != nil {
		return err
	}
	return p.served()
}

// claimGuard ends before the 30 s after which the server may drop the claims and so make room anyway.
func claimGuard() time.Duration { return min(latencyGoal(5*time.Second), 25*time.Second) }
