package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/constants"

	"e2e/process/cluster"
)

// Older clients end their GC with UpdateGCSafePoint, and never look at barriers.
func TestClientGCStopsAtHolds(t *testing.T) {
	t.Parallel()
	s := single(t, "")
	own := s.postKeyspace("keyspaces", `{"name": "own", "config": {"gc_management_type": "keyspace_level"}}`)
	s.ctl("gc", "barrier", "set", "all", "--global", "--at=200")
	for _, keyspace := range []uint32{constants.NullKeyspaceID, own} {
		client := s.txn().KV.GetPDClient()
		if keyspace == own {
			var err error
			client, err = pd.NewClientWithKeyspace(s.ctx, "test", own, []string{s.PDAddrs()}, pd.SecurityOption{})
			must(t, err)
			defer client.Close()
		}
		for _, step := range []struct {
			ttl  int64
			want uint64
		}{{3600, 100}, {0, 200}} {
			//lint:ignore SA1019 Older clients call it.
			_, err := client.UpdateServiceGCSafePoint(s.ctx, "export", step.ttl, 100)
			must(t, err)
			//lint:ignore SA1019 Older clients call it.
			point, err := client.UpdateGCSafePoint(s.ctx, 300)
			must(t, err)
			require.Equal(t, step.want, point, "keyspace %d", keyspace)
		}
	}
}

// A client of one keyspace commits its primary and dies, and a client of another collects garbage.
func TestClientGCKeepsTransactionsOfOtherKeyspacesWhole(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V2, cluster.Options{})
	s.postKeyspace("keyspaces", `{"name": "other"}`)
	collector, err := txnkv.NewClient([]string{s.PDAddrs()}, txnkv.WithAPIVersion(s.api), txnkv.WithKeyspace("other"))
	must(t, err)
	defer collector.Close()
	client, primary := s.txn().KV, []byte("p")
	now := func() uint64 {
		ts, err := client.GetTimestamp(s.ctx)
		must(t, err)
		return ts
	}
	send := func(kind tikvrpc.CmdType, request any) {
		s.await("the region to take a request", func() bool {
			backoff := tikv.NewBackofferWithVars(s.ctx, 20000, nil)
			place, err := client.GetRegionCache().LocateKey(backoff, primary)
			must(t, err)
			reply, err := client.SendReq(backoff, tikvrpc.NewRequest(kind, request), place.Region, time.Minute)
			must(t, err)
			refusal, err := reply.GetRegionError()
			return refusal == nil && err == nil
		})
	}
	began := now()
	send(tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{StartVersion: began, PrimaryLock: primary, LockTtl: 1000,
		Mutations: []*kvrpcpb.Mutation{{Key: primary, Value: []byte("new")}, {Key: []byte("s"), Value: []byte("new")}}})
	send(tikvrpc.CmdCommit, &kvrpcpb.CommitRequest{StartVersion: began, CommitVersion: now(), Keys: [][]byte{primary}})
	s.ctl("txn", "put", "--keyspace=DEFAULT", "p", "later")

	now() // A one-phase commit may have taken this timestamp, and GC keeps what was visible just before its safe point.
	_, err = collector.GC(s.ctx, now())
	must(t, err)
	s.await("the primary's commit to be collected", func() bool {
		return !strings.Contains(s.ctl("mvcc", "--keyspace=DEFAULT", "p"), fmt.Sprint(began))
	})
	require.Equal(t, "new\n", s.ctl("txn", "get", "--keyspace=DEFAULT", "s"))
}
