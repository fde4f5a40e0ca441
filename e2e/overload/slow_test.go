package overload

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"google.golang.org/grpc"
)

// TestSlowReaders has clients ask for far more than they read.  What lies unread stays within the
// store's memory limit, and a neighbour who reads is served, not refused for want of memory.
func TestSlowReaders(t *testing.T) {
	for _, kind := range []struct {
		name string
		ask  func(t *testing.T, w *world)
	}{{"BatchCommands", unreadBatches}, {"Unary", unreadScans}} {
		t.Run(kind.name, func(t *testing.T) {
			w := newWorld(t, 1, 2)
			w.fill(putDeck(w.route.context, "large", largeKeys, 1<<20))
			w.fill(putDeck(w.route.context, "", 1000, 1024))
			m := watchMemory(w.c.Stores[0])
			kind.ask(t, w)
			neighbour := offer(w.loaders(getDeck(w.route.context, "", 1000)), 500, 10*time.Second)
			close(m.stop)
			high := m.highest.Load()
			t.Logf("at most %d MiB of %d; the neighbour: %.0f of 500/s good, p99 %.1f ms, failures: %s", high>>20,
				int64(storeMemory)>>20, neighbour.goodput(), neighbour.quantile(.99), neighbour.failures())
			if float64(high) > 1.05*storeMemory {
				t.Error("more than its limit and 5 %")
			}
			if misses(neighbour.goodput(), 400) {
				t.Error("the neighbour starved")
			}
			if strings.Contains(neighbour.failures(), "memory") {
				t.Error("the neighbour was refused for what others do not read")
			}
			if wrong := neighbour.wrong(); wrong != "" {
				t.Errorf("the neighbour's requests failed: %s", wrong)
			}
			if !w.c.Stores[0].Running() {
				t.Error("the store has died")
			}
		})
	}
}

const largeKeys = 16

// unreadBatches: 20 connections ask for 1 MiB values without end and read nothing.
func unreadBatches(t *testing.T, w *world) {
	large := getDeck(w.route.context, "large", largeKeys)
	for range 20 {
		conn, err := dial(w.route.address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		stream, err := tikvpb.NewTikvClient(conn).BatchCommands(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for id := uint64(1); ; {
				message := &tikvpb.BatchCommandsRequest{}
				for range 100 {
					message.RequestIds = append(message.RequestIds, id)
					message.Requests = append(message.Requests, large.draw())
					id++
				}
				if stream.Send(message) != nil {
					return
				}
			}
		}()
	}
}

// unreadScans: one connection has 1,024 calls under way, each for 8 MiB, and takes a few bytes now and
// then, so that it never stands still.
func unreadScans(t *testing.T, w *world) {
	const window = 1 << 30 // All may be sent; only nobody takes it.
	conn, err := dial(w.route.address, grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(window),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			return slowConn{conn}, err
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	patient := *w.route.context
	patient.MaxExecutionDurationMs = 0
	for range 1024 {
		go func() {
			_, _ = tikvpb.NewTikvClient(conn).RawScan(t.Context(), &kvrpcpb.RawScanRequest{Context: &patient,
				StartKey: []byte("large"), Limit: 8})
		}()
	}
}

// slowConn reads some hundred bytes a second.
type slowConn struct{ net.Conn }

func (c slowConn) Read(b []byte) (int, error) {
	time.Sleep(20 * time.Millisecond)
	return c.Conn.Read(b[:min(len(b), 16)])
}
