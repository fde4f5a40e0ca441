package overload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// calls is a loader that makes one call per request, each with a deadline of what its user still
// waits.
type calls struct {
	call func(ctx context.Context) error
	open atomic.Int64
}

func (c *calls) send(t *tally, due time.Time, n int) {
	const most = 20_000 // Beyond, the loader itself would be what is measured.
	for range n {
		if c.open.Load() > most {
			t.answer(due, 1, "not sent: the loader is full")
			continue
		}
		c.open.Add(1)
		go func() {
			defer c.open.Add(-1)
			ctx, cancel := context.WithDeadline(context.Background(), due.Add(patience))
			defer cancel()
			t.answer(due, 1, failureText(c.call(ctx)))
		}()
	}
}

func failureText(err error) string {
	switch code := status.Code(err); {
	case err == nil:
		return ""
	case code == codes.DeadlineExceeded || strings.Contains(err.Error(), "deadline exceeded"):
		return "no answer in time"
	case code == codes.ResourceExhausted:
		return "busy: " + status.Convert(err).Message()
	case code == codes.Unavailable && strings.Contains(err.Error(), "the connection is draining"):
		return "busy: told twice to ask over another connection" // gRPC itself asks again only once.
	default:
		return "an unexpected error: " + err.Error()
	}
}

// TestPD offers one member of PD four times what it carries of each kind of call.
func TestPD(t *testing.T) {
	for _, kind := range []struct {
		name string
		from float64
		part float64 // Of the cores, so that four times the peak is no more than the loader can offer.
		make func(w *pdWorld) func(ctx context.Context) error
	}{
		{"Regions", 400, 0.1, func(w *pdWorld) func(context.Context) error { return w.getRegion }},
		{"Puts", 200, 0.6, func(w *pdWorld) func(context.Context) error {
			return func(ctx context.Context) error {
				_, err := etcdserverpb.NewKVClient(w.conn()).Put(ctx, &etcdserverpb.PutRequest{
					Key: fmt.Appendf(nil, "overload/%d", w.next.Load()%1000), Value: make([]byte, 256)})
				return err
			}
		}},
		{"HTTPList", 40, 1, func(w *pdWorld) func(context.Context) error {
			w.split(200)
			return w.get("/pd/api/v1/regions")
		}},
		{"HTTPSmall", 400, 0.2, func(w *pdWorld) func(context.Context) error { return w.get("/pd/api/v1/stores") }},
		{"Timestamps", 400, 0.1, func(w *pdWorld) func(context.Context) error {
			return func(ctx context.Context) error {
				stream, err := pdpb.NewPDClient(w.conn()).Tso(ctx)
				if err != nil {
					return err
				}
				if err = stream.Send(&pdpb.TsoRequest{Header: w.header, Count: 1}); err == nil || err == io.EOF {
					_, err = stream.Recv() // Says why there is no stream, too.
				}
				return err
			}
		}},
		{"Heartbeats", 400, 0.1, func(w *pdWorld) func(context.Context) error {
			return func(ctx context.Context) error {
				_, err := pdpb.NewPDClient(w.conn()).StoreHeartbeat(ctx, &pdpb.StoreHeartbeatRequest{Header: w.header,
					Stats: &pdpb.StoreStats{StoreId: w.store.Id, Capacity: 1 << 40, Available: 1 << 39}})
				return err
			}
		}},
	} {
		t.Run(kind.name, func(t *testing.T) {
			w := newPDWorld(t)
			how, undo := share(*cores*kind.part, w.c.PDs...)
			defer undo()
			t.Log(how)
			w.world.overload([]loader{&calls{call: kind.make(w)}}, kind.from)
		})
	}
}

// pdWorld is a member of PD with a store, and connections to it.
type pdWorld struct {
	world
	address string
	header  *pdpb.RequestHeader
	store   *metapb.Store
	conns   []*grpc.ClientConn
	next    atomic.Uint64
}

func (w *pdWorld) conn() *grpc.ClientConn { return w.conns[w.next.Add(1)%uint64(len(w.conns))] }

func (w *pdWorld) getRegion(ctx context.Context) error {
	_, err := pdpb.NewPDClient(w.conn()).GetRegion(ctx, &pdpb.GetRegionRequest{Header: w.header, RegionKey: []byte("k")})
	return err
}

// get asks the REST API, whose floods must leave the cluster's own calls alone.
func (w *pdWorld) get(path string) func(context.Context) error {
	w.neighbour = &calls{call: w.getRegion}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 3000, MaxConnsPerHost: 3000}}
	w.t.Cleanup(client.CloseIdleConnections)
	return func(ctx context.Context) error {
		request, _ := http.NewRequestWithContext(ctx, "GET", "http://"+w.address+path, nil)
		answer, err := client.Do(request)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if _, err = io.Copy(io.Discard, answer.Body); err != nil || answer.StatusCode == http.StatusOK {
			return err
		}
		if answer.Header.Get("Retry-After") != "" {
			return status.Error(codes.ResourceExhausted, answer.Status)
		}
		return errors.New(answer.Status)
	}
}

// split makes so many more regions.
func (w *pdWorld) split(regions int) {
	w.t.Helper()
	ctx := w.t.Context()
	r, err := findRoute(ctx, w.address)
	if err != nil {
		w.t.Fatal(err)
	}
	conn, err := dial(r.address)
	if err != nil {
		w.t.Fatal(err)
	}
	defer conn.Close()
	request := &kvrpcpb.SplitRegionRequest{Context: r.context, IsRawKv: true}
	for i := range regions {
		request.SplitKeys = append(request.SplitKeys, fmt.Appendf(nil, "row/%06d", i))
	}
	if answer, err := tikvpb.NewTikvClient(conn).SplitRegion(ctx, request); len(answer.GetRegions()) <= regions {
		w.t.Fatalf("split: %v, %v", answer, err)
	}
}

func newPDWorld(t *testing.T) *pdWorld {
	t.Helper()
	c := start(t, 1)
	w := &pdWorld{world: world{t: t, c: c, watched: c.PDs, limit: pdMemory}, address: c.PDAddrs()}
	for range 8 {
		conn, err := dial(w.address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		w.conns = append(w.conns, conn)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	pd := pdpb.NewPDClient(w.conns[0])
	members, err := pd.GetMembers(ctx, &pdpb.GetMembersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	w.header = &pdpb.RequestHeader{ClusterId: members.GetHeader().GetClusterId()}
	stores, err := pd.GetAllStores(ctx, &pdpb.GetAllStoresRequest{Header: w.header})
	if err != nil || len(stores.GetStores()) == 0 {
		t.Fatal(err)
	}
	w.store = stores.Stores[0]
	return w
}
