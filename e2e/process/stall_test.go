package process

import (
	"context"
	"fmt"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
)

// inEachThreadLayout runs a test with the threads that suit this machine, which on a small one share
// all work, and with a pool for each stage.
func inEachThreadLayout(t *testing.T, test func(t *testing.T, config string)) {
	t.Parallel()
	for name, config := range map[string]string{"default": "", "pools": poolSizes{2, 2}.config()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, config)
		})
	}
}

// TestStalledEngineHandsOverLeaders blocks RocksDB's writes on one store. The store goes on serving reads
// and following, and tells writers that it is busy until it has transferred its leaders.
func TestStalledEngineHandsOverLeaders(t *testing.T) {
	// Long enough that a busy machine causes no election, and short enough to pass before the transfer.
	const timeouts = "raftstore.raft-election-timeout-ticks = 30\nraftstore.raft-store-max-leader-lease = '2500ms'\n"
	inEachThreadLayout(t, func(t *testing.T, config string) {
		r := startKeyedRegions(t, 4, cluster.Options{Faults: true, StoreConfig: timeouts + config, PDConfig: leadersStay})
		const written, followed, untouched = 0, 1, 3 // The stalled store leads the first and the last.
		store := r.Stores[0]
		rpc := tikv.NewRPCClient()
		defer rpc.Close()
		before := r.terms()
		r.check(written)

		_, err := store.Fault("hang write,sync */data/db/*")
		succeed(t, err)
		busy := false
		await(t, "the leader to move", func() bool {
			r.check(written)
			r.write(followed)
			reply, err := r.putOnce(rpc, store, regionKey(written)+"/stalled")
			require.True(t, err != nil || reply.RegionError != nil, "a write during the stall got {%v}", reply)
			busy = busy || reply.GetRegionError().GetServerIsBusy() != nil
			return reply.GetRegionError().GetNotLeader() != nil
		})
		require.True(t, busy, "no writer was told that the store is busy")
		r.awaitLeadersLeave(store)
		r.check(untouched)
		r.writeAll()
		_, err = store.Fault("clear")
		succeed(t, err)

		region, err := r.RegionAt(regionKey(followed))
		succeed(t, err)
		require.Equal(t, before[region.ID], r.terms()[region.ID], "the term of a region that it followed")
		r.checkCopyOf(store)
	})
}

// TestStalledLogGivesUpLeaders blocks the Raft log of a store. One write finds that out, and all
// regions get other leaders, the idle ones too.
func TestStalledLogGivesUpLeaders(t *testing.T) {
	inEachThreadLayout(t, func(t *testing.T, config string) {
		r := startKeyedRegions(t, 7, cluster.Options{Faults: true, StoreConfig: config, PDConfig: leadersStay})
		store := r.Stores[0]
		rpc := tikv.NewRPCClient()
		defer rpc.Close()
		succeed(t, r.WaitAsleep(r.ctx, len(r.values)))

		_, err := store.Fault("hang write,sync */raft-engine/*")
		succeed(t, err)
		await(t, "a write to reach the hung log", func() bool {
			// Any outcome will do: the two followers can commit it.
			_, _ = r.putOnce(rpc, store, regionKey(0)+"/stalled")
			report, err := store.Fault("report")
			succeed(t, err)
			var hits, hanging int
			_, err = fmt.Sscanf(report, "hits=%d hanging=%d", &hits, &hanging)
			succeed(t, err)
			return hanging > 0
		})
		r.awaitLeadersLeave(store)
		r.client = rawClient(t, r.Cluster) // It knows no old leader.
		r.writeAll()
		_, err = store.Fault("clear")
		succeed(t, err)

		r.checkCopyOf(store)
		r.writeAll()
	})
}

// putOnce sends one write to a store's replica, and gives up soon: client-go's retries would hide the answer.
func (r *keyedRegions) putOnce(rpc tikv.Client, store *cluster.Process, key string) (*kvrpcpb.RawPutResponse, error) {
	r.t.Helper()
	region, err := r.client.GetPDClient().GetRegion(r.ctx, []byte(key))
	succeed(r.t, err)
	id, err := r.StoreID(store)
	succeed(r.t, err)
	request := tikvrpc.NewRequest(tikvrpc.CmdRawPut, &kvrpcpb.RawPutRequest{Key: []byte(key), Value: []byte("v")},
		kvrpcpb.Context{RegionId: region.Meta.Id, RegionEpoch: region.Meta.RegionEpoch})
	for _, peer := range region.Meta.Peers {
		if peer.StoreId == id {
			request.Peer = peer
		}
	}
	const patience = 300 * time.Millisecond
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	reply, err := rpc.SendRequest(ctx, store.Addrs[0], request, patience)
	if err != nil {
		return nil, err
	}
	return reply.Resp.(*kvrpcpb.RawPutResponse), nil
}

// terms are the Raft terms of all replicas, once those of each region agree.
func (r *keyedRegions) terms() map[uint64]uint64 {
	r.t.Helper()
	regions, err := r.Regions()
	succeed(r.t, err)
	terms := map[uint64]uint64{}
	for _, region := range regions {
		succeed(r.t, cluster.Poll(r.ctx, fmt.Sprint("one term in region ", region.ID), func() error {
			for i, store := range r.Stores {
				var replica struct {
					Raft struct{ Term uint64 } `json:"raft_status"`
				}
				if err := cluster.Call("GET", store.Addrs[1], fmt.Sprint("/region/", region.ID), "", &replica); err != nil {
					return err
				}
				if term := replica.Raft.Term; term == 0 || i > 0 && term != terms[region.ID] {
					return fmt.Errorf("%s is in term %d, after %d", store.Name, term, terms[region.ID])
				}
				terms[region.ID] = replica.Raft.Term
			}
			return nil
		}))
	}
	return terms
}
