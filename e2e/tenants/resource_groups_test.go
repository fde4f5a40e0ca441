package tenants

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"e2e/process/cluster"

	rmpb "github.com/pingcap/kvproto/pkg/resource_manager"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/opt"
	"github.com/tikv/pd/client/pkg/caller"
	"github.com/tikv/pd/client/resource_group/controller"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

func limitedGroup(name string, rate uint64) *rmpb.ResourceGroup {
	// Three seconds of burst let a client catch up after the machine has stalled it.
	settings := &rmpb.TokenLimitSettings{FillRate: rate, BurstLimit: 3 * int64(rate)}
	return &rmpb.ResourceGroup{Name: name, Mode: rmpb.GroupMode_RUMode,
		RUSettings: &rmpb.GroupRequestUnitSettings{RU: &rmpb.TokenBucket{Settings: settings}}}
}

// startForGroups runs a cluster with the keyspaces k1, k2, ..., whose ids are their numbers.
func startForGroups(t *testing.T, members, keyspaces int) *cluster.Cluster {
	c := start(t, cluster.Options{PDs: members, StoreConfig: apiV2, PDConfig: "keyspace.wait-region-split = false\n"})
	for id := 1; id <= keyspaces; id++ {
		var created struct{ ID int }
		require.NoError(t, c.Admin("POST", "/pd/api/v2/keyspaces", fmt.Sprintf(`{"name": "k%d"}`, id), &created))
		require.Equal(t, id, created.ID)
	}
	return c
}

func groupClient(t *testing.T, c *cluster.Cluster, keyspace uint32) pd.Client {
	client, err := pd.NewClientWithKeyspace(t.Context(), caller.TestComponent, keyspace, strings.Split(c.PDAddrs(), ","), pd.SecurityOption{})
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

func setGroupRate(t *testing.T, client pd.Client, name string, rate uint64) {
	t.Helper()
	_, err := client.AddResourceGroup(guard(t), limitedGroup(name, rate))
	require.NoError(t, err)
}

func groupRates(t *testing.T, client pd.Client) map[string]uint64 {
	groups, err := client.ListResourceGroups(guard(t))
	require.NoError(t, err)
	rates := map[string]uint64{}
	for _, listed := range groups {
		group, err := client.GetResourceGroup(guard(t), listed.Name)
		require.NoError(t, err)
		rates[group.Name] = group.RUSettings.RU.Settings.FillRate
	}
	return rates
}

func TestResourceGroupsBelongToTheirKeyspace(t *testing.T) {
	c := startForGroups(t, 1, 10)
	// The prefix that the first one watches is also a prefix of the other's keys.
	one, ten := groupClient(t, c, 1), groupClient(t, c, 10)
	setGroupRate(t, ten, "default", 300)
	loaded, revision, err := one.LoadResourceGroups(guard(t))
	require.NoError(t, err)
	require.Empty(t, loaded)
	changes, err := one.Watch(guard(t), pd.GroupSettingsPathPrefixBytes(1), opt.WithRev(revision), opt.WithPrefix())
	require.NoError(t, err)

	setGroupRate(t, ten, "app", 200)
	setGroupRate(t, one, "app", 100)
	events := <-changes
	require.Len(t, events, 1)
	require.Equal(t, "resource_group/keyspace/settings/1/app", string(events[0].Kv.Key))
	require.Equal(t, map[string]uint64{"app": 100, "default": math.MaxInt32}, groupRates(t, one))
	_, err = one.DeleteResourceGroup(guard(t), "app")
	require.NoError(t, err)
	require.NotContains(t, groupRates(t, one), "app")
	require.Equal(t, map[string]uint64{"app": 200, "default": 300}, groupRates(t, ten))

	t.Run("a record of 0.1.0", func(t *testing.T) {
		group := limitedGroup("old", 7)
		group.KeyspaceId = &rmpb.KeyspaceIDValue{Value: 1}
		record, err := group.Marshal()
		require.NoError(t, err)
		_, err = one.Put(guard(t), []byte("resource_group/settings/old"), record)
		require.NoError(t, err)
		require.EqualValues(t, 7, groupRates(t, one)["old"])
		require.NotContains(t, groupRates(t, ten), "old")
		setGroupRate(t, one, "old", 8)
		require.EqualValues(t, 8, groupRates(t, one)["old"])
	})
}

func TestResourceGroupRoutes(t *testing.T) {
	c := startForGroups(t, 1, 1)
	const root = "/resource-manager/api/v1/config/"
	group := limitedGroup("123", 100)
	group.KeyspaceId = &rmpb.KeyspaceIDValue{Value: 1}
	group.RunawaySettings = &rmpb.RunawaySettings{Rule: &rmpb.RunawayRule{ExecElapsedTimeMs: 5}, Action: rmpb.RunawayAction_Kill}
	group.BackgroundSettings = &rmpb.BackgroundSettings{JobTypes: []string{"br"}}
	body, err := json.Marshal(group)
	require.NoError(t, err)
	for _, method := range []string{"POST", "PUT"} {
		require.NoError(t, c.Admin(method, root+"group", string(body), nil))
	}
	var shown rmpb.ResourceGroup
	require.NoError(t, c.Admin("GET", root+"group/123?keyspace_name=k1", "", &shown))
	require.Equal(t, group, &shown)
	var all []rmpb.ResourceGroup
	require.NoError(t, c.Admin("GET", root+"groups?keyspace_name=k1", "", &all))
	require.Len(t, all, 2)
	require.ErrorContains(t, c.Admin("GET", root+"group/123", "", nil), "does not exist")
	require.NoError(t, c.Admin("DELETE", root+"group/123?keyspace_name=k1", "", nil))

	for _, bad := range []struct{ method, path, body, want string }{
		{"GET", "group/123?keyspace_name=k1", "", "does not exist"},
		{"GET", "groups?keyspace_name=nobody", "", "404"},
		{"GET", "groups?with_stats=true", "", "not supported"},
		{"DELETE", "group/default", "", "reserved group"},
		{"DELETE", "group/123?keyspace_id=1", "", "with keyspace_name"},
		{"POST", "group", strings.Repeat("[", 10000), "JSON object"},
		{"POST", "group", `{"nmae": "a"}`, "nmae"},
		{"POST", "group", `{"name": "a"}`, "needs mode 1"},
		{"POST", "group?keyspace_name=DEFAULT", string(body), "differ"},
		{"POST", "keyspace/service-limit/k1", `{"service_limit": 1}`, "not supported"},
	} {
		assert.ErrorContains(t, c.Admin(bad.method, root+bad.path, bad.body, nil), bad.want, bad.path)
	}
}

func TestTokenStreamAnswersEveryGroup(t *testing.T) {
	c := startForGroups(t, 1, 1)
	setGroupRate(t, groupClient(t, c, 1), "app", 100)
	conn, err := grpc.NewClient(c.PDAddrs(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	stream, err := rmpb.NewResourceManagerClient(conn).AcquireTokenBuckets(guard(t))
	require.NoError(t, err)
	ask := func(keyspace uint32, name string) *rmpb.TokenBucketRequest {
		wanted := &rmpb.TokenBucketRequest_RequestRU{RequestRU: []*rmpb.RequestUnitItem{{Value: math.NaN()}}}
		return &rmpb.TokenBucketRequest{ResourceGroupName: name, KeyspaceId: &rmpb.KeyspaceIDValue{Value: keyspace},
			Request: &rmpb.TokenBucketRequest_RuItems{RuItems: wanted}, ConsumptionSinceLastRequest: &rmpb.Consumption{RRU: math.Inf(1)}}
	}
	require.NoError(t, stream.Send(&rmpb.TokenBucketsRequest{Requests: []*rmpb.TokenBucketRequest{
		ask(1, "dropped"), ask(99, "app"), ask(1, "default"), ask(1, "app")}}))
	require.NoError(t, stream.CloseSend())
	reply, err := stream.Recv()
	require.NoError(t, err)
	require.Nil(t, reply.Error)
	var grants []string
	for _, response := range reply.Responses {
		granted := response.GrantedRUTokens[0].GrantedTokens
		grants = append(grants, fmt.Sprint(granted.Tokens, " burst ", granted.Settings.BurstLimit))
	}
	require.Equal(t, []string{"0 burst -1", "0 burst -1", "0 burst -1", "100 burst 300"}, grants)
	_, err = stream.Recv()
	require.ErrorIs(t, err, io.EOF)
}

// groupLoad counts what one controller lets through for one group. No request goes to a store.
type groupLoad struct{ passed, failed atomic.Int64 }

// A write costs 1.7 request units, and one more for each KiB.
const groupWriteBytes, groupWriteUnits = 18 << 10, 19.7

// loadGroup asks for `demand` request units per second until the test ends.
func loadGroup(t *testing.T, limiter *controller.ResourceGroupsController, group string, demand float64) *groupLoad {
	const sessions = 4
	load := &groupLoad{}
	write := controller.NewTestRequestInfo(true, groupWriteBytes, 1, controller.AccessUnknown)
	interval := time.Duration(sessions * groupWriteUnits / demand * float64(time.Second))
	// Otherwise each session would begin with a bucket of its own.
	_, err := limiter.GetResourceGroup(group)
	require.NoError(t, err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for range sessions {
		running.Go(func() {
			for next := time.Now(); t.Context().Err() == nil; next = next.Add(interval) {
				time.Sleep(time.Until(next))
				if _, _, _, _, err := limiter.OnRequestWait(t.Context(), group, write); err != nil {
					load.failed.Add(1)
				} else {
					load.passed.Add(1)
				}
			}
		})
	}
	return load
}

// measureGroups returns each load's request units per second over 20 s that begin with `event`.
func measureGroups(t *testing.T, loads []*groupLoad, event func()) (rates []float64) {
	began := time.Now()
	for _, load := range loads {
		load.passed.Store(0)
		load.failed.Store(0)
	}
	event()
	time.Sleep(20 * time.Second)
	for _, load := range loads {
		rates = append(rates, float64(load.passed.Load())*groupWriteUnits/time.Since(began).Seconds())
		assert.Zero(t, load.failed.Load(), "failed requests")
	}
	t.Logf("request units per second: %.0f", rates)
	return rates
}

// awaitGroupUse returns the PD member that has been told of this many request units.
func awaitGroupUse(t *testing.T, c *cluster.Cluster, group string, units float64) *cluster.Process {
	series := fmt.Sprintf(`resource_manager_resource_unit_write_request_unit_sum{keyspace_name="k1",name=%q,resource_group=%[1]q,type="tp"} `, group)
	told := func(member *cluster.Process) bool {
		reply, err := (&http.Client{Timeout: cluster.HangGuard}).Get("http://" + member.Addrs[0] + "/metrics")
		if err != nil {
			return false
		}
		defer reply.Body.Close()
		page, _ := io.ReadAll(reply.Body)
		_, rest, _ := strings.Cut(string(page), series)
		var sum float64
		_, err = fmt.Sscan(rest, &sum)
		return err == nil && sum >= units
	}
	for ctx := guard(t); ; time.Sleep(500 * time.Millisecond) {
		require.NoError(t, ctx.Err(), "waiting for %s", series)
		if i := slices.IndexFunc(c.PDs, told); i >= 0 {
			return c.PDs[i]
		}
	}
}

// The controller is the limiter that TiDB runs.
func TestControllersShareAGroupsRate(t *testing.T) {
	t.Parallel()
	const rate, flood, light = 1000, 4000, 200
	c := startForGroups(t, 3, 1)
	admin := groupClient(t, c, 1)
	setGroupRate(t, admin, "equal", rate)
	setGroupRate(t, admin, "unequal", rate)
	limiter := func(id uint64) *controller.ResourceGroupsController {
		limiter, err := controller.NewResourceGroupController(guard(t), id, groupClient(t, c, 1), nil, 1)
		require.NoError(t, err)
		limiter.Start(context.Background())
		t.Cleanup(func() { assert.NoError(t, limiter.Stop()) })
		return limiter
	}
	a, b := limiter(1), limiter(2)
	loads := []*groupLoad{
		loadGroup(t, a, "equal", flood), loadGroup(t, b, "equal", flood),
		loadGroup(t, a, "unequal", flood), loadGroup(t, b, "unequal", light),
	}
	check := func(rates []float64, equalRate float64) {
		t.Helper()
		assert.InEpsilon(t, equalRate, rates[0]+rates[1], 0.1, "equal demand")
		assert.InEpsilon(t, equalRate/2, rates[0], 0.2, "an equal share")
		assert.InEpsilon(t, rate, rates[2]+rates[3], 0.1, "unequal demand")
		assert.InEpsilon(t, light, rates[3], 0.2, "the light client")
	}

	// A controller begins with a second's worth of tokens of its own.
	leader := awaitGroupUse(t, c, "equal", 8*rate)
	check(measureGroups(t, loads, func() {
		leader.Kill()
		c.Forget(leader)
		awaitGroupUse(t, c, "equal", 1)
	}), rate)

	// Controllers keep their rates without PD, so only a change shows that the new leader sets them.
	cluster.Await(t, "the new rate to be stored", func() bool {
		_, err := admin.ModifyResourceGroup(guard(t), limitedGroup("equal", 1.5*rate))
		return err == nil
	})
	check(measureGroups(t, loads, func() {}), 1.5*rate)
}
