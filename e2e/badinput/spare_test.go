package badinput

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/tikv/client-go/v2/util/codec"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// What the cluster under attack cannot show: it has no keyspaces, is founded, and must stay as it is.

// keyspaces is a store whose API has them, with a PD of its own.
type keyspaces struct {
	*rig
	mu     sync.Mutex
	splits int
}

func startKeyspaces(t *testing.T, dir string) *keyspaces {
	s := &keyspaces{rig: &rig{t: t}}
	s.c = startCluster(t, dir, 1, 1, "storage.enable-ttl = true\nstorage.api-version = 2\n")
	s.connect(s.c.Stores[0], s.c.PDs[0])
	s.region, s.peer = s.regionOf(t.Context(), "r\x00\x00\x00a")
	return s
}

func (s *keyspaces) context() *kvrpcpb.Context {
	c := s.rig.context()
	c.ApiVersion = kvrpcpb.APIVersion_V2
	return c
}

// split cuts the keyspace's last region at keys that come in any order, some of them twice and with one that is a
// boundary already: what is left of them, in order, are the new boundaries.
func (s *keyspaces) split(v *variant) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := func(split, i int) []byte { return fmt.Appendf(nil, "r\x00\x00\x00%08d/%02d", split, i) }
	s.splits++
	want := [][]byte{s.region.StartKey}
	var sent [][]byte
	for i := range 1 + v.Intn(9) {
		want = append(want, codec.EncodeBytes(nil, key(s.splits, i)))
		sent = append(sent, key(s.splits, i))
		if v.Intn(3) == 0 {
			sent = append(sent, key(s.splits, i))
		}
	}
	if len(s.region.StartKey) > 0 {
		_, boundary, err := codec.DecodeBytes(s.region.StartKey, nil)
		if err != nil {
			return err
		}
		sent = append(sent, boundary)
	}
	v.Shuffle(len(sent), func(i, j int) { sent[i], sent[j] = sent[j], sent[i] })
	reply, err := s.kv.SplitRegion(v.ctx, &kvrpcpb.SplitRegionRequest{Context: s.context(), SplitKeys: sent, IsRawKv: true})
	if err != nil || reply.RegionError != nil {
		return fmt.Errorf("a split at %q: %v, %w", sent, reply, err)
	}
	var starts [][]byte
	for _, r := range reply.Regions {
		starts = append(starts, r.StartKey)
		s.region, s.peer = r, r.Peers[0]
	}
	if !slices.EqualFunc(starts, want, bytes.Equal) {
		return fmt.Errorf("a split at %q made regions from %q", sent, starts)
	}
	return nil
}

// unfounded is a PD that no store has bootstrapped, with as many members as there may be; all but one of
// them never started.
type unfounded struct{ *rig }

const mostMembers = 7

func startUnfounded(t *testing.T, dir string) *unfounded {
	u := &unfounded{rig: &rig{t: t}}
	u.c = startCluster(t, dir, 1, 0, "")
	u.connect(nil, u.c.PDs[0])
	members := etcdserverpb.NewClusterClient(u.pdConn)
	for i := range mostMembers - 1 {
		must(t, eventually(func() error { // One change at a time.
			_, err := members.MemberAdd(t.Context(), &etcdserverpb.MemberAddRequest{PeerURLs: []string{fmt.Sprintf("http://127.0.0.1:%d", 1+i)}})
			return err
		}))
	}
	return u
}

// stillUnfounded: none of the attempts has made a cluster.
func stillUnfounded(r *rig) error {
	reply, err := r.unfounded.pdc.IsBootstrapped(r.t.Context(), &pdpb.IsBootstrappedRequest{Header: r.unfounded.header()})
	if err != nil || reply.Bootstrapped {
		return fmt.Errorf("a bad bootstrap was taken: %v, %v", reply, err)
	}
	return nil
}

// bury registers a store with PD and has it removed for good; returns what is left of it.
func (r *rig) bury(ctx context.Context) *metapb.Store {
	id, err := r.pdc.AllocID(ctx, &pdpb.AllocIDRequest{Header: r.header(), Count: 1})
	must(r.t, err)
	store := &metapb.Store{Id: id.Id, Address: "127.0.9.8:1", Version: "8.5.0"}
	reply, err := r.pdc.PutStore(ctx, &pdpb.PutStoreRequest{Header: r.header(), Store: store})
	if err != nil || reply.GetHeader().GetError() != nil {
		r.t.Fatalf("PutStore: %v, %v", reply, err)
	}
	path := fmt.Sprintf("/pd/api/v1/store/%d", store.Id)
	must(r.t, r.c.Admin(http.MethodDelete, path+"?force=true", "", nil))
	must(r.t, eventually(func() error {
		var got struct {
			Store struct {
				StateName string `json:"state_name"`
			}
		}
		if err := r.c.Admin(http.MethodGet, path, "", &got); err != nil || got.Store.StateName != "Tombstone" {
			return fmt.Errorf("the store is %q, %w", got.Store.StateName, err)
		}
		return nil
	}))
	return store
}

// former is what a cluster that was stopped has left: folders that are whole, and not ours.
type former struct {
	mu              sync.Mutex // Of two programs on one folder the second would only hear of the first.
	store, pd, copy string
}

func startFormer(t *testing.T, dir string) *former {
	c := startCluster(t, dir, 1, 1, "")
	must(t, c.Stop())
	f := &former{store: c.Stores[0].DataDir(), pd: c.PDs[0].DataDir(), copy: filepath.Join(dir, "copy")}
	must(t, os.CopyFS(f.copy, os.DirFS(f.store)))
	return f
}

// Rows ask for these before they begin.
func needKeyspaces(r *rig) {
	if r.keyspaces == nil {
		r.keyspaces = startKeyspaces(r.t, filepath.Join(r.dir, "keyspaces"))
	}
}

func needUnfounded(r *rig) {
	if r.unfounded == nil {
		r.unfounded = startUnfounded(r.t, filepath.Join(r.dir, "unfounded"))
	}
}

func needFormer(r *rig) { r.former = startFormer(r.t, filepath.Join(r.dir, "former")) }
