package availability

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/debugpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"e2e/conformance/internal/kvtest"
	"e2e/process/cluster"
	"e2e/process/strict"
)

func (r *rig) ctl(args ...any) (string, error) {
	words := strings.Fields(fmt.Sprintln(append(args, "--pd", r.pd.addr)...))
	out, err := exec.CommandContext(r.t.Context(), filepath.Join(*binDir, "tikv-ctl"), words...).CombinedOutput()
	return string(out), err
}

// awaitCtl repeats a command until it succeeds or fails as wanted, and prints the text.
func (r *rig) awaitCtl(succeeds bool, text string, args ...any) {
	r.t.Helper()
	r.must(func() error {
		if out, err := r.ctl(args...); (err == nil) != succeeds || !strings.Contains(out, text) {
			return fmt.Errorf("tikv-ctl %v (%v): %s", args, err, out)
		}
		return nil
	})
}

func TestOkToStop(t *testing.T) {
	t.Parallel()
	r := newRig(t, rigOptions{pd: noBalancing, stores: times(3, "")})
	a, b, c := r.nodes[0], r.nodes[1], r.nodes[2]
	r.splitInto(4)
	r.awaitCtl(true, "Safe to stop", "store ok-to-stop", a.Addrs[0])
	r.awaitCtl(false, "Regions in the way: 4", "store ok-to-stop", a.id, b.id)
	r.awaitCtl(false, "there is no store 99999", "store ok-to-stop 99999")
	for query, want := range map[string]int{"": 200, "ids=": 400, "ids=1,x": 400, "ids=99999": 404, "ignore-unreplicated=2": 400} {
		code, text := httpCall("GET", r.pd.addr+"/pd/api/v1/stores/ok-to-stop?"+query, "")
		require.Equal(t, want, code, "%s: %s", query, text)
	}

	require.NoError(t, r.cluster.WaitAsleep(within(cluster.HangGuard), 4))
	c.Kill()
	out, err := r.ctl("store ok-to-stop", a.id)
	require.Error(t, err, "right after a kill: %s", out)
	r.awaitCtl(false, fmt.Sprintf("store %d is unavailable", c.id), "store ok-to-stop", a.id)
	r.awaitCtl(true, `"ok": true`, "store ok-to-stop -o json", c.id)
	c.start()
	out, err = r.ctl("store ok-to-stop --wait 120", a.id)
	require.NoError(t, err, out)
}

func TestOnlyOneCallerGetsAReservation(t *testing.T) {
	t.Parallel()
	r := newRig(t, rigOptions{pd: noBalancing, stores: times(3, "")})
	r.splitInto(4)
	for _, n := range r.nodes {
		r.awaitCtl(true, "Safe to stop", "store ok-to-stop", n.id)
	}
	winners := make(chan int, len(r.nodes))
	var callers sync.WaitGroup
	for i, n := range r.nodes {
		callers.Go(func() {
			if _, err := r.ctl("store ok-to-stop --reserve 3600 --wait 2", n.id); err == nil {
				winners <- i
			}
		})
	}
	callers.Wait()
	require.Len(t, winners, 1)
	won := <-winners
	a, b := r.nodes[won], r.nodes[(won+1)%3]
	reserved := fmt.Sprintf("Store %d is reserved by tikv-ctl-", a.id)
	r.awaitCtl(false, reserved, "store ok-to-stop", b.id)
	r.awaitCtl(false, reserved, "store ok-to-stop --reserve 60", a.id)

	a.Kill()
	a.start()
	r.awaitCtl(true, "Reserved", "store ok-to-stop --reserve 3600 --holder ann", b.id)
	r.awaitCtl(true, "Reserved", "store ok-to-stop --reserve 3600 --holder ann", b.id)
	r.awaitCtl(false, "reserved by ann", "store ok-to-stop", a.id)
	r.awaitCtl(true, "", "store release ann")
	r.awaitCtl(true, "Safe to stop", "store ok-to-stop", a.id)
	for _, query := range []string{"holder=a&ttl=5", "ids=1&ttl=5", "ids=1&holder=a", "ids=1&holder=a%20b&ttl=5"} {
		code, text := httpCall("POST", r.pd.addr+"/pd/api/v1/stores/ok-to-stop?"+query, "")
		require.Equal(t, 400, code, "%s: %s", query, text)
	}
}

func TestCheckResumesFromItsCheckpoint(t *testing.T) {
	t.Parallel()
	r := newRig(t, rigOptions{pd: noBalancing, stores: times(3, "")})
	for _, at := range []string{"f", "m"} {
		require.NoError(t, r.cluster.Split(within(time.Minute), string(kvtest.EncodeBytes([]byte(at)))))
	}
	file := filepath.Join(t.TempDir(), "checkpoint")
	r.awaitCtl(true, "Regions checked: 3.", "check --checkpoint", file)
	require.NoFileExists(t, file)

	var identity struct{ ID uint64 }
	require.NoError(t, r.cluster.Admin("GET", "/pd/api/v1/cluster", "", &identity))
	saved := func(id uint64) []byte {
		return fmt.Appendf(nil, `{"cluster_id": %d, "next_key": "%x", "regions": 40, "problems": [{"region": 9, "problem": "earlier"}]}`,
			id, kvtest.EncodeBytes([]byte("m")))
	}
	for want, content := range map[string][]byte{
		"Region 9: earlier\nRegions checked: 41.": saved(identity.ID), "another cluster": saved(1), "not a checkpoint": []byte("notes"),
	} {
		require.NoError(t, os.WriteFile(file, content, 0o600))
		out, err := r.ctl("check --checkpoint", file)
		require.Error(t, err)
		require.Contains(t, out, want)
	}
}

// One store loses a key outside of Raft: first a follower, then the leader.
func TestCheckFindsAndRepairsAnAlteredReplica(t *testing.T) {
	t.Parallel()
	const alarm = "tikv_raftstore_inconsistent_replica"
	r := newRig(t, rigOptions{pd: noBalancing, stores: times(3, cluster.SteadyLeaders+"raftstore.consistency-check-interval = '15s'\n")})
	for _, at := range []string{"f", "m"} {
		require.NoError(t, r.cluster.Split(within(time.Minute), string(kvtest.EncodeBytes([]byte(at)))))
	}
	client, key, leader := newClient(t, r.pd.addr), []byte("a"), r.nodes[0]
	set(t, client, "value", key)
	load, err := strict.Start(r.pd.addr, []string{"c", "g", "n"}, 5*time.Millisecond, cluster.HangGuard)
	require.NoError(t, err)
	defer load.Stop()
	region := r.locate(kvtest.EncodeBytes(key)).Region.Id
	for _, odd := range []*node{r.nodes[1], leader} {
		r.lead(leader)
		r.awaitCtl(true, "Regions checked: 3. All replicas are equal", "check")
		reply, err := odd.UnsafeDestroyRange(within(time.Minute), &kvrpcpb.UnsafeDestroyRangeRequest{StartKey: key, EndKey: []byte("b")})
		require.NoError(t, err)
		require.Empty(t, reply.Error)

		series := fmt.Sprintf(`%s{region_id="%d",store_id="%d"}`, alarm, region, odd.id)
		require.True(t, until(cluster.HangGuard, func() bool { return leader.metric(series) == 1 }), "the background pass")
		require.True(t, until(cluster.HangGuard, func() bool {
			_, err := debugpb.NewDebugClient(leader.conn).CheckRegionConsistency(within(time.Minute), &debugpb.RegionConsistencyCheckRequest{RegionId: region})
			return status.Code(err) == codes.DataLoss
		}))
		r.awaitCtl(false, fmt.Sprintf("Region %d, store %d: the replica differs", region, odd.id), "check")
		r.awaitCtl(true, "(repaired)", "check --repair --wait 120 --region", region)
		require.True(t, until(cluster.HangGuard, func() bool { return leader.metric(alarm) == 0 }))
		r.lead(odd)
		require.Equal(t, "value", get(t, begin(t, client), key))
	}
	failures, _ := load.Stop()
	require.Empty(t, failures)
	r.nodes[2].Kill()
	r.awaitCtl(false, "did not answer", "check --region", region)
	r.awaitCtl(false, "not found", "check --region 99999")
}

// A compaction on one store drops expired values that the others still hold.
func TestCheckIgnoresExpiredValues(t *testing.T) {
	t.Parallel()
	r, key := newRig(t, rigOptions{stores: times(3, "storage.enable-ttl = true\n")}), []byte("k")
	r.must(func() error {
		return r.onLeader(key, func(n *node, c *kvrpcpb.Context) error {
			return failureOf(n.RawPut(within(time.Minute), &kvrpcpb.RawPutRequest{Context: c, Key: key, Value: key, Ttl: 1}))
		})
	})
	require.True(t, until(cluster.HangGuard, func() bool {
		return r.stores[0].Compact(t.Context(), "default") == nil && r.nodes[0].metric("tikv_ttl_expire_kv_count_total") > 0
	}))
	r.awaitCtl(true, "All replicas are equal", "check")
}
