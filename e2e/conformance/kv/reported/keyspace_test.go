package reported

import (
	"fmt"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/keyspacepb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	rmpb "github.com/pingcap/kvproto/pkg/resource_manager"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	pd "github.com/tikv/pd/client"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"e2e/process/cluster"
)

const storeWithKeyspaces = "[storage]\napi-version = 2\nenable-ttl = true\nreserve-space = \"0MB\"\n"

// tenant creates a keyspace and returns a client of it, and its id. config is JSON.
func tenant(t *testing.T, c *cluster.Cluster, name, config string) (*txnkv.Client, uint32) {
	body := fmt.Sprintf(`{"name": %q, "config": %s}`, name, config)
	require.NoError(t, c.Admin("POST", "/pd/api/v2/keyspaces", body, nil))
	client, err := txnkv.NewClient([]string{c.PDAddrs()}, txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace(name))
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	meta, err := client.GetPDClient().LoadKeyspace(background, name)
	require.NoError(t, err)
	return client, meta.Id
}

// Right: a committed transaction stays whole when a client of another keyspace collects garbage.
// client-go's GC resolves the locks of its own keyspace only, but moves the safe point that all share.
func TestGCOfOneKeyspaceKeepsTransactionsOfAnotherWhole(t *testing.T) {
	c := launch(t, 1, storeWithKeyspaces)
	collector, _ := tenant(t, c, "a", "{}")
	client, _ := tenant(t, c, "b", "{}")
	primary, secondary := []byte("p"), []byte("s")
	now := func() uint64 { return begin(t, client).StartTS() }
	call := func(kind tikvrpc.CmdType, request any) any {
		backoff := tikv.NewBackofferWithVars(background, 20000, nil)
		place, err := client.GetRegionCache().LocateKey(backoff, primary)
		require.NoError(t, err)
		reply, err := client.SendReq(backoff, tikvrpc.NewRequest(kind, request), place.Region, 20*time.Second)
		require.NoError(t, err)
		return reply.Resp
	}
	set(t, client, "old", primary, secondary)

	// A client commits its primary and dies.
	start := now()
	call(tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{StartVersion: start, PrimaryLock: primary, LockTtl: 1000,
		Mutations: []*kvrpcpb.Mutation{{Key: primary, Value: []byte("new")}, {Key: secondary, Value: []byte("new")}}})
	call(tikvrpc.CmdCommit, &kvrpcpb.CommitRequest{StartVersion: start, CommitVersion: now(), Keys: [][]byte{primary}})
	require.Equal(t, "new", get(t, begin(t, client), primary))
	set(t, client, "later", primary)

	_, err := collector.GC(background, now())
	require.NoError(t, err)
	cluster.Await(t, "GC to collect the primary's commit record", func() bool {
		history := call(tikvrpc.CmdMvccGetByKey, &kvrpcpb.MvccGetByKeyRequest{Key: primary})
		return len(history.(*kvrpcpb.MvccGetByKeyResponse).GetInfo().GetWrites()) == 1
	})
	require.Equal(t, "new", get(t, begin(t, client), secondary))
}

// Right: a disabled keyspace takes no writes. client-go does not look at the state.
func TestDisabledKeyspaceTakesNoWrites(t *testing.T) {
	client, id := tenant(t, launch(t, 1, storeWithKeyspaces), "a", "{}")
	set(t, client, "v", []byte("k"))
	_, err := client.GetPDClient().UpdateKeyspaceState(background, id, keyspacepb.KeyspaceState_DISABLED)
	require.NoError(t, err)
	cluster.Await(t, "a write to fail", func() bool {
		txn := begin(t, client)
		require.NoError(t, txn.Set([]byte("k"), []byte("w")))
		err = txn.Commit(background)
		return err != nil
	})
	require.ErrorContains(t, err, "is not enabled")
}

// Right: two keyspaces can each have a resource group of the same name.
func TestResourceGroupsBelongToTheirKeyspace(t *testing.T) {
	c := launch(t, 1, storeWithKeyspaces)
	_, a := tenant(t, c, "a", "{}")
	_, b := tenant(t, c, "b", "{}")
	conn, err := grpc.NewClient(c.PDAddrs(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	manager := rmpb.NewResourceManagerClient(conn)
	for i, id := range []uint32{a, b} {
		rate := &rmpb.TokenBucket{Settings: &rmpb.TokenLimitSettings{FillRate: uint64(100 * (i + 1))}}
		_, err := manager.AddResourceGroup(background, &rmpb.PutResourceGroupRequest{Group: &rmpb.ResourceGroup{Name: "app",
			Mode: rmpb.GroupMode_RUMode, KeyspaceId: &rmpb.KeyspaceIDValue{Value: id}, RUSettings: &rmpb.GroupRequestUnitSettings{RU: rate}}})
		require.NoError(t, err)
	}
	reply, err := manager.GetResourceGroup(background, &rmpb.GetResourceGroupRequest{ResourceGroupName: "app", KeyspaceId: &rmpb.KeyspaceIDValue{Value: a}})
	require.NoError(t, err)
	require.Equal(t, 100, int(reply.Group.RUSettings.RU.Settings.FillRate))
}

// Right: PD's Go client, opened for a keyspace, can hold GC back. It sends UpdateServiceSafePointV2.
func TestServiceSafePointOfAKeyspace(t *testing.T) {
	c := launch(t, 1, storeWithKeyspaces)
	client, id := tenant(t, c, "a", `{"gc_management_type": "keyspace_level"}`)
	scoped, err := pd.NewClientWithKeyspace(background, "test", id, []string{c.PDAddrs()}, pd.SecurityOption{})
	require.NoError(t, err)
	defer scoped.Close()
	//lint:ignore SA1019 Programs still call it.
	_, err = scoped.UpdateServiceGCSafePoint(background, "export", 60, begin(t, client).StartTS())
	require.NoError(t, err)
}
