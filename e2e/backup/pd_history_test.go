package backup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	rmpb "github.com/pingcap/kvproto/pkg/resource_manager"
	"github.com/stretchr/testify/require"
	pd "github.com/tikv/pd/client"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"e2e/process/cluster"
)

const backupItemsPath = "/global/config/tikv-backup/"

func (s *site) historyIdentity() string {
	s.t.Helper()
	items, _, err := s.txn().KV.GetPDClient().LoadGlobalConfig(s.ctx, []string{"history", "unversioned-change"}, backupItemsPath)
	must(s.t, err)
	id, _, _ := strings.Cut(string(items[0].PayLoad), ",")
	require.Equal(s.t, id, string(items[1].PayLoad))
	return id
}

func (s *site) postKeyspace(route, body string) uint32 {
	s.t.Helper()
	var keyspace struct{ ID uint32 }
	must(s.t, s.Admin("POST", "/pd/api/v2/"+route, body, &keyspace))
	return keyspace.ID
}

// The survivor is a copy of PD from before a leader change, some splits and a keyspace.
func TestForcedPDGivesOutNothingTwice(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V2, cluster.Options{PDConfig: "keyspace.pre-alloc = []"})
	member := s.PDs[0]
	stale := member.DataDir() + ".stale"
	member.Kill()
	must(t, os.CopyFS(stale, os.DirFS(member.DataDir())))
	must(t, member.EditConfig("[]", `["shop"]`))
	must(t, s.StartStopped(s.ctx))
	missed := s.postKeyspace("keyspaces", `{"name": "missed"}`)
	s.ctl("txn", "put", "--keyspace=shop", "owner", "shop")

	member.Kill()
	must(t, os.RemoveAll(member.DataDir()))
	must(t, os.Rename(stale, member.DataDir()))
	member.AddFlags("--force-new-cluster")
	must(t, s.StartStopped(s.ctx))
	contains(t, s.historyIdentity(), "recovery-")
	id := s.postKeyspace("keyspaces", `{"name": "new"}`)
	require.Greater(t, id, missed)
	region, err := s.RegionAt(boundary([]byte{'x', 0, byte(id >> 8), byte(id)}))
	must(t, err)
	require.Greater(t, region.ID, uint64(100_000_000))
	s.postKeyspace("keyspaces/id", `{"id": 1, "name": "shop"}`)
	require.Equal(t, "shop\n", s.ctl("txn", "get", "--keyspace=shop", "owner"))

	contains(t, s.ctl("gc"), "force-new-cluster")
	s.refuses("force-new-cluster", "gc", "run", "--to=0s", "--force")
	s.ctl("gc", "barrier", "delete", "force-new-cluster", "--global")
	s.ctl("gc", "run", "--to=0s", "--force")
}

func TestRebuiltPDAssumesNothing(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V2, cluster.Options{PDConfig: "gc.lifetime = '1h'\nkeyspace.pre-alloc = ['shop']"})
	s.postKeyspace("keyspaces/id", `{"id": 70000, "name": "billing"}`)
	for _, name := range []string{"shop", "billing"} {
		s.ctl("txn", "put", "--keyspace", name, "owner", name)
	}
	member := s.PDs[0]
	member.Kill()
	must(t, os.RemoveAll(member.DataDir()))
	must(t, member.EditConfig("'shop'", "'billing', 'shop'"))
	s.follow("recover/lost-pd.md", "STORES="+s.Stores[0].Addrs[1])
	contains(t, s.historyIdentity(), "recovery-")

	require.Greater(t, s.postKeyspace("keyspaces", `{"name": "new"}`), uint32(70000))
	for name, id := range map[string]int{"shop": 1, "billing": 70000} {
		s.postKeyspace("keyspaces/id", fmt.Sprintf(`{"id": %d, "name": %q}`, id, name))
		require.Equal(t, name+"\n", s.ctl("txn", "get", "--keyspace", name, "owner"))
	}
	must(t, member.EditConfig("'shop'", "'shop', 'later'"))
	s.crash()
	s.ctl("txn", "put", "--keyspace=later", "k", "v")

	contains(t, s.ctl("gc", "-o", "json"), `"run_by": "nobody"`)
	s.ctl("gc", "lifetime", "1h")
	contains(t, s.ctl("gc", "-o", "json"), `"run_by": "pd"`)
}

func TestRebuiltPDReopensNothing(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V2, cluster.Options{})
	id := s.postKeyspace("keyspaces", `{"name": "closed"}`)
	s.ctl("txn", "put", "--keyspace=closed", "key", "secret")
	s.ctl("--api-version=v2", "txn", "put", "key", "old")
	old := s.storeCalls().timestamp()
	s.ctl("--api-version=v2", "txn", "put", "key", "new")
	s.ctl("keyspace", "disable", "closed")
	s.ctl("gc", "run", "--to", "0s", "--force")
	s.await("GC", func() bool { return s.metric(0, "tikv_gcworker_written_bytes_total") > 0 })
	s.crash()
	s.PDs[0].Kill()
	must(t, os.RemoveAll(s.PDs[0].DataDir()))
	s.follow("recover/lost-pd.md", "STORES="+s.Stores[0].Addrs[1])

	require.Greater(t, s.safePoint(), old)
	s.postKeyspace("keyspaces/id", fmt.Sprintf(`{"id": %d, "name": "closed"}`, id))
	s.refuses("not enabled", "txn", "get", "--keyspace=closed", "key")
	s.ctl("keyspace", "enable", "closed")
	contains(t, s.ctl("txn", "get", "--keyspace=closed", "key"), "secret")
}

func TestUnsafeRecoveryChangesTheHistoryAtBothEnds(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3})
	lost := s.idsOf(s.Stores[2])
	s.Stores[2].Kill()
	s.Stores[1].Pause() // The recovery waits for its report.
	s.await("the recovery to start", func() bool {
		return s.Admin("POST", "/pd/api/v1/admin/unsafe/remove-failed-stores", `{"stores": [`+lost+`]}`, nil) == nil
	})
	atStart := s.historyIdentity()
	contains(t, atStart, "recovery-")
	s.Stores[1].Resume()
	s.await("the recovery to finish", func() bool {
		var stages any
		return s.Admin("GET", "/pd/api/v1/admin/unsafe/remove-failed-stores/show", "", &stages) == nil && strings.Contains(fmt.Sprint(stages), "state:finished")
	})
	require.NotEqual(t, atStart, s.historyIdentity())
}

func TestHistoryStartNeedsARestoreAndActsAtOnce(t *testing.T) {
	t.Parallel()
	s := single(t, "")
	client := s.txn().KV
	s.ctl("txn", "put", "k", "v")
	now, err := client.GetTimestamp(s.ctx)
	must(t, err)
	post := func(restore string, ts any) error {
		must(t, client.GetPDClient().StoreGlobalConfig(s.ctx, backupItemsPath, []pd.GlobalConfigItem{{Name: "restore", PayLoad: []byte(restore)}}))
		return s.Admin("POST", "/pd/api/v1/admin/history-start", fmt.Sprintf(`{"timestamp": "%v"}`, ts), nil)
	}
	const running = `{"finished": false}`
	for _, restore := range []string{"", "[]", `{"finished": true}`} {
		require.ErrorContains(t, post(restore, now), "only during a restore")
	}
	require.ErrorContains(t, post(running, "soon"), "decimal string")
	require.ErrorContains(t, post(running, 2*now), "in the future")
	must(t, post(running, now))
	s.refuses("GC safe point", "txn", "get", "k", "--at", fmt.Sprint(now-1))
	s.ctl("txn", "get", "k", "--at", fmt.Sprint(now))
}

// TiDB's schema may have groups that a recovered PD lacks.
func TestLostResourceGroupsCanBeRepaired(t *testing.T) {
	t.Parallel()
	s := single(t, "")
	conn, err := grpc.NewClient(s.PDAddrs(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	defer conn.Close()
	groups := rmpb.NewResourceManagerClient(conn)
	_, err = groups.DeleteResourceGroup(s.ctx, &rmpb.DeleteResourceGroupRequest{ResourceGroupName: "app"})
	must(t, err)
	_, err = groups.ModifyResourceGroup(s.ctx, &rmpb.PutResourceGroupRequest{Group: &rmpb.ResourceGroup{Name: "app"}})
	must(t, err)
	_, err = groups.GetResourceGroup(s.ctx, &rmpb.GetResourceGroupRequest{ResourceGroupName: "app"})
	must(t, err)
}
