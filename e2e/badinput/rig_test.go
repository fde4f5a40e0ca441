package badinput

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand"
	"net"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// rig is the cluster under attack: one PD and three stores.  The first store leads the region below
// "m", the second the one above; a PD of its own stands aside, as PD's neighbour elsewhere.
type rig struct {
	t                 *testing.T
	c                 *cluster.Cluster
	aside             *cluster.Cluster
	store, other, pd  *cluster.Process
	pids              map[*cluster.Process]int
	clusterID         uint64
	region, far       *metapb.Region // Below and above "m".
	peer              *metapb.Peer   // The region's on the first store.
	storeConn, pdConn *grpc.ClientConn
	kv                tikvpb.TikvClient
	pdc               pdpb.PDClient
	buried            *metapb.Store // A tombstone.
	dir               string

	// Started for the rows that need them.
	keyspaces *keyspaces
	unfounded *unfounded
	former    *former
	profile   chan error // How the long one at the second store ended.
	largest   int        // Bytes of a message that the store takes.

	refusedBefore float64 // Raft messages, before the row.

	mu   sync.Mutex
	held []net.Conn
}

// variant is one bad input on its way.
type variant struct {
	*rig
	*rand.Rand
	row row
	n   int
	ctx context.Context
}

const (
	dataKeys   = 1000 // In each region.
	valueBytes = 1024
)

func startRig(t *testing.T) *rig {
	r := &rig{t: t, pids: map[*cluster.Process]int{}, dir: t.TempDir()}
	// A background flush would move the rows into the block cache, which looks like a leak.
	const config = cluster.NoLoadSplit + "storage.enable-ttl = true\nraftstore.region-compact-check-interval = '0s'\n"
	r.c = startCluster(t, filepath.Join(r.dir, "cluster"), 1, 3, config)
	r.aside = startCluster(t, filepath.Join(r.dir, "aside"), 1, 0, "")
	r.store, r.other, r.pd = r.c.Stores[0], r.c.Stores[1], r.c.PDs[0]
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	must(t, r.c.Split(ctx, "m"))
	must(t, r.c.TransferLeader(ctx, "a", r.store))
	must(t, r.c.TransferLeader(ctx, "z", r.other))
	r.connect(r.store, r.pd)
	r.buried = r.bury(ctx)
	r.region, r.peer = r.regionOf(ctx, "a")
	r.far, _ = r.regionOf(ctx, "z")
	r.fill(ctx, r.kv, r.region, r.peer, "a")
	_, leader := r.regionOf(ctx, "z")
	r.fill(ctx, tikvpb.NewTikvClient(dial(t, r.other.Addrs[0])), r.far, leader, "z")
	for _, p := range []*cluster.Process{r.c.Stores[0], r.c.Stores[1], r.c.Stores[2], r.pd} {
		r.pids[p] = p.Pid()
	}
	return r
}

// connect dials a store, if there is one, and a PD.
func (r *rig) connect(store, pd *cluster.Process) {
	if store != nil {
		r.storeConn = dial(r.t, store.Addrs[0])
		r.kv = tikvpb.NewTikvClient(r.storeConn)
	}
	r.pdConn = dial(r.t, pd.Addrs[0])
	r.pdc = pdpb.NewPDClient(r.pdConn)
	members, err := r.pdc.GetMembers(r.t.Context(), &pdpb.GetMembersRequest{})
	must(r.t, err)
	r.clusterID = members.Header.ClusterId
}

// fill writes a thousand pairs of 1 KiB.
func (r *rig) fill(ctx context.Context, kv tikvpb.TikvClient, region *metapb.Region, leader *metapb.Peer, prefix string) {
	request := &kvrpcpb.RawBatchPutRequest{Context: &kvrpcpb.Context{RegionId: region.Id, RegionEpoch: region.RegionEpoch, Peer: leader}}
	for i := range dataKeys {
		request.Pairs = append(request.Pairs, &kvrpcpb.KvPair{Key: fmt.Appendf(nil, "%s%06d", prefix, i),
			Value: []byte(strings.Repeat(fmt.Sprintf("%08x", i*i), valueBytes/8))})
	}
	reply, err := kv.RawBatchPut(ctx, request)
	if err != nil || reply.RegionError != nil || reply.Error != "" {
		r.t.Fatalf("filling: %v, %v", reply, err)
	}
}

func startCluster(t *testing.T, dir string, pds, stores int, config string) *cluster.Cluster {
	t.Helper()
	path, err := filepath.Abs(*bin)
	must(t, err)
	if _, err := os.Stat(filepath.Join(path, "tikv-server")); err != nil {
		t.Fatalf("build the servers first: %v", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Options{Bin: path, Dir: dir, PDs: pds, Stores: stores, StoreConfig: config})
	t.Cleanup(func() { c.Kill() })
	must(t, err)
	return c
}

func dial(t *testing.T, addr string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(256<<20)))
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// regionOf asks PD for the region that holds key, and for its leader.
func (r *rig) regionOf(ctx context.Context, key string) (*metapb.Region, *metapb.Peer) {
	reply, err := r.pdc.GetRegion(ctx, &pdpb.GetRegionRequest{Header: r.header(), RegionKey: []byte(key)})
	if err != nil || reply.Region == nil {
		r.t.Fatalf("no region for %q: %v %v", key, reply, err)
	}
	return reply.Region, reply.Leader
}

func (r *rig) header() *pdpb.RequestHeader { return &pdpb.RequestHeader{ClusterId: r.clusterID} }

// context is a good one for the first region; changes to it are the caller's.
func (r *rig) context() *kvrpcpb.Context {
	peer, epoch := *r.peer, *r.region.RegionEpoch
	return &kvrpcpb.Context{RegionId: r.region.Id, RegionEpoch: &epoch, Peer: &peer, ClusterId: r.clusterID}
}

// process of a target.
func (r *rig) process(target string) *cluster.Process {
	if target == onPD {
		return r.pd
	}
	return r.store
}

// port of a target, for bytes of our own.
func (r *rig) port(target string) string {
	switch target {
	case onStatus:
		return r.store.Addrs[1]
	case onPD:
		return r.pd.Addrs[0]
	default:
		return r.store.Addrs[0]
	}
}

// alive tells whether every process is the one it was.
func (r *rig) alive() error {
	for p, pid := range r.pids {
		if !p.Running() || p.Pid() != pid {
			return fmt.Errorf("%s ended: %s", p.Name, p.Tail())
		}
	}
	return nil
}

// fingerprint of the data in all stores' regions, and of what PD has stored.
func (r *rig) fingerprint() (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	sum := sha256.New()
	for _, side := range []struct {
		addr   string
		region *metapb.Region
	}{{r.store.Addrs[0], r.region}, {r.other.Addrs[0], r.far}} {
		if err := scan(ctx, side.addr, side.region, sum); err != nil {
			return "", fmt.Errorf("region %d: %w", side.region.Id, err)
		}
	}
	for _, path := range []string{"/pd/api/v1/config", "/pd/api/v1/members", "/pd/api/v1/stores"} {
		text, err := stableJSON(r.pd.Addrs[0], path)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(sum, text)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:8]), nil
}

// scan reads a whole region from the store that must lead it.
func scan(ctx context.Context, addr string, region *metapb.Region, into io.Writer) error {
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(256<<20)))
	if err != nil {
		return err
	}
	defer conn.Close()
	kv := tikvpb.NewTikvClient(conn)
	for _, leader := range region.Peers {
		reply, err := kv.RawScan(ctx, &kvrpcpb.RawScanRequest{StartKey: region.StartKey, EndKey: region.EndKey, Limit: 1 << 20,
			Context: &kvrpcpb.Context{RegionId: region.Id, RegionEpoch: region.RegionEpoch, Peer: leader}})
		if err != nil {
			return err
		}
		if reply.RegionError.GetStoreNotMatch() != nil {
			continue
		}
		if reply.RegionError != nil {
			return fmt.Errorf("%v", reply.RegionError)
		}
		for _, pair := range reply.Kvs {
			fmt.Fprintf(into, "%q=%q\n", pair.Key, pair.Value)
		}
		return nil
	}
	return fmt.Errorf("no peer on %s", addr)
}

// neighbour is an honest client: it measures how long a small question takes.
type neighbour struct {
	ask  func(ctx context.Context) error
	stop chan struct{}
	done sync.WaitGroup

	took   []time.Duration
	failed error
}

func (n *neighbour) start() {
	n.stop, n.took = make(chan struct{}), nil
	n.done.Add(1)
	go func() {
		defer n.done.Done()
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-n.stop:
				return
			case <-tick.C:
			}
			begin := time.Now()
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			if err := n.ask(ctx); err != nil {
				n.failed = err
			}
			cancel()
			n.took = append(n.took, time.Since(begin))
		}
	}()
}

func (n *neighbour) p99() time.Duration {
	close(n.stop)
	n.done.Wait()
	if len(n.took) == 0 {
		return 0
	}
	sort.Slice(n.took, func(i, j int) bool { return n.took[i] < n.took[j] })
	return n.took[len(n.took)*99/100]
}

// neighbours of a target: one of the attacked server, and one of another that is asked the same.
func (r *rig) neighbours(t *testing.T, target string) (here, elsewhere *neighbour) {
	if target == onPD {
		id := func(c pdpb.PDClient) func(ctx context.Context) error {
			return func(ctx context.Context) error {
				_, err := c.GetMembers(ctx, &pdpb.GetMembersRequest{})
				return err
			}
		}
		return &neighbour{ask: id(pdpb.NewPDClient(dial(t, r.pd.Addrs[0])))},
			&neighbour{ask: id(pdpb.NewPDClient(dial(t, r.aside.PDs[0].Addrs[0])))}
	}
	get := func(addr, key string, region *metapb.Region) func(ctx context.Context) error {
		c := tikvpb.NewTikvClient(dial(t, addr))
		_, leader := r.regionOf(context.Background(), key)
		return func(ctx context.Context) error {
			reply, err := c.RawGet(ctx, &kvrpcpb.RawGetRequest{Key: []byte(key), Context: &kvrpcpb.Context{
				RegionId: region.Id, RegionEpoch: region.RegionEpoch, Peer: leader}})
			if err == nil && (reply.RegionError != nil || reply.NotFound) {
				err = fmt.Errorf("%v", reply)
			}
			return err
		}
	}
	return &neighbour{ask: get(r.store.Addrs[0], "a000000", r.region)},
		&neighbour{ask: get(r.other.Addrs[0], "z000000", r.far)}
}
