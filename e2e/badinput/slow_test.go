package badinput

import (
	"bytes"
	"context"
	"fmt"
	"math/rand"
	"net"
	"sync"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// Rows 7 and 15: peers that take their time.

// So many peers scan a GiB that they never read.
const scanners = 2

// slowPeers are rows 7 and 15: as many connections as variants, all at once, that the server must end
// by itself: within 5 s before the first request is whole, else within 30 s of the last progress.
func slowPeers(t *testing.T, r *rig) {
	target := r.c.Stores[2]
	request := r.replicaScan(t, target)
	scan, err := request.Marshal()
	must(t, err)
	honestPeers(t, target.Addrs[0], request)
	before := r.settled(target)
	begin := time.Now()
	var all sync.WaitGroup
	for n := range variants {
		kinds := []func() error{
			func() error { return slowRequest(target.Addrs[0], dice(7, n)) },
			func() error {
				return deafReader(target.Addrs[0], dice(15, n), "/grpc.health.v1.Health/Check", nil, 1+n%8, 0)
			},
		}
		if n < scanners {
			kinds = append(kinds, func() error {
				return deafReader(target.Addrs[0], dice(16, n), "/tikvpb.Tikv/RawScan", scan, 1000, 10*time.Millisecond)
			})
		}
		for _, kind := range kinds {
			all.Add(1)
			go func() {
				defer all.Done()
				if err := kind(); err != nil {
					t.Errorf("SEED=%d variant %d: %v", seed, n, err)
				}
			}()
		}
		time.Sleep(time.Millisecond)
	}
	peak := int64(0)
	stop := make(chan struct{})
	peaks := watchPeak(target.Pid(), stop)
	all.Wait()
	close(stop)
	peak = <-peaks
	must(t, r.alive())
	after := r.back(target, before, latencyGoal(settleFor))
	t.Logf("%d peers of each kind, all ended after %.1f s; %.1f MiB before, %.1f at most, %.1f after; in use %.1f and %.1f", variants,
		time.Since(begin).Seconds(), mib(before.anonymous), mib(peak), mib(after.anonymous), mib(before.inUse), mib(after.inUse))
	if after.anonymous > before.anonymous+24<<10 || after.inUse > before.inUse+4<<10 {
		t.Errorf("SEED=%d: memory grew from %v to %v KiB", seed, before, after)
	}
	// A peer may make the server keep 64 KiB; one that scans a GiB, the 8 MiB that may wait for a connection,
	// and as much that was on its way when they were reached.
	if most := before.anonymous + int64(variants)*2*64 + int64(scanners)*2*8<<10; peak > most {
		t.Errorf("memory rose to %d KiB, at most %d are allowed", peak, most)
	}
}

// replicaScan asks the store, which leads nothing, for all that its replica of the first region holds:
// 1 MiB.
func (r *rig) replicaScan(t *testing.T, store *cluster.Process) *kvrpcpb.RawScanRequest {
	states, err := r.c.StoreStates()
	must(t, err)
	c := r.context()
	c.ReplicaRead = true
	for _, peer := range r.region.Peers {
		if peer.StoreId == states[store.Addrs[0]].ID {
			c.Peer = peer
		}
	}
	return &kvrpcpb.RawScanRequest{Context: c, StartKey: []byte("a"), Limit: dataKeys}
}

// honestPeers ask the same, one after another, and take their answers: what the first requests of a kind
// leave for good (caches of threads, blocks of the engine) is nothing that slow peers made the store keep.
func honestPeers(t *testing.T, addr string, scan *kvrpcpb.RawScanRequest) {
	for range 16 {
		client := tikvpb.NewTikvClient(dial(t, addr))
		for range 4 {
			_, err := client.RawScan(context.Background(), scan)
			must(t, err)
		}
	}
}

// slowRequest sends a byte now and then: of the preface, the headers, or the body.
func slowRequest(addr string, random *rand.Rand) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	limit := latencyGoal(9 * time.Second)
	var text []byte
	switch random.Intn(3) {
	case 0:
		text = []byte(http2.ClientPreface)
	case 1:
		_, _ = conn.Write([]byte(http2.ClientPreface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00"))
		text = append([]byte{0, 0, 200, 1, 4, 0, 0, 0, 1}, make([]byte, 200)...)
	case 2:
		limit = latencyGoal(36 * time.Second)
		var out, block bytes.Buffer
		out.WriteString(http2.ClientPreface)
		fr := http2.NewFramer(&out, nil)
		_ = fr.WriteSettings()
		enc := hpack.NewEncoder(&block)
		list := request("/tikvpb.Tikv/RawPut")
		for i := 0; i < len(list); i += 2 {
			_ = enc.WriteField(hpack.HeaderField{Name: list[i], Value: list[i+1]})
		}
		_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true})
		_, _ = conn.Write(out.Bytes())
		text = append([]byte{0, 200, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 199, 251}, make([]byte, 1000)...)
	}
	text = text[:1+random.Intn(min(len(text)-1, 22))]
	pause := time.Duration(200+random.Intn(1800)) * time.Millisecond
	go func() {
		for i := range text {
			if _, err := conn.Write(text[i : i+1]); err != nil {
				return
			}
			time.Sleep(pause)
		}
	}()
	_ = conn.SetReadDeadline(time.Now().Add(limit))
	_, err = readAll(conn)
	if wait, is := err.(net.Error); is && wait.Timeout() {
		return fmt.Errorf("not ended within %v", limit)
	}
	return nil
}

// deafReader asks, again and again after a pause, and takes no answer: its window holds less than one.
func deafReader(addr string, random *rand.Rand, method string, body []byte, times int, pause time.Duration) error {
	p, err := connect(addr)
	if err != nil {
		return err
	}
	defer p.close()
	_ = p.conn.SetDeadline(time.Now().Add(2 * time.Minute))
	_ = p.fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(random.Intn(5))})
	begin := time.Now()
	for range times {
		id, err := p.openWith(false, request(method)...)
		if err != nil {
			return err
		}
		_ = p.fr.WriteData(id, true, prefixed(0, body))
		time.Sleep(pause)
	}
	for { // It lives, and says so.
		frame, err := p.fr.ReadFrame()
		if err != nil {
			break
		}
		if f, ok := frame.(*http2.PingFrame); ok && !f.IsAck() {
			_ = p.fr.WritePing(true, f.Data)
		}
	}
	if took := time.Since(begin); took < 20*time.Second || took > latencyGoal(40*time.Second) {
		return fmt.Errorf("ended after %v", took)
	}
	return nil
}
