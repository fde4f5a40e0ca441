package tenants

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

const accessRoute = "/pd/api/v1/access"

type accessReport struct {
	Mode    string
	Version uint64
	Ready   bool
	Grants  []struct {
		Name  string
		Grant struct{ Keyspaces []string }
		Usage struct {
			OverQuota bool `json:"over_quota"`
		}
	}
}

func awaitAccessReport(t *testing.T, c *cluster.Cluster, wanted func(accessReport) bool) (report accessReport) {
	t.Helper()
	cluster.Await(t, "PD's report on access", func() bool {
		report = accessReport{}
		return c.Admin("GET", accessRoute, "", &report) == nil && wanted(report)
	})
	return report
}

func awaitAccessReady(t *testing.T, c *cluster.Cluster) accessReport {
	t.Helper()
	return awaitAccessReport(t, c, func(r accessReport) bool { return r.Ready })
}

func leaderAndFollower(t *testing.T, c *cluster.Cluster) (leader, follower *cluster.Process) {
	t.Helper()
	var named struct{ Name string }
	require.NoError(t, c.Admin("GET", "/pd/api/v1/leader", "", &named))
	for _, member := range c.PDs {
		if member.Name == named.Name {
			leader = member
		} else if follower == nil {
			follower = member
		}
	}
	return leader, follower
}

func TestRegistryRefusesBadChanges(t *testing.T) {
	c := start(t, cluster.Options{})
	require.NoError(t, c.ChangeAccess(guard(t), "PUT", "/grants/a%2Fb", `{"raw_prefixes": ["app"]}`))
	before := awaitAccessReady(t, c)
	require.Equal(t, "a/b", before.Grants[0].Name)
	for request, refusal := range map[string]string{
		`PUT /mode {"mode": "log"}`:                      "409.*mutual TLS",
		`PUT /mode {"mode": "on"}`:                       "400",
		`PUT /mode {"mode": "off", "force": true}`:       "400",
		`PUT /grants/b {`:                                "400",
		`PUT /grants/b {}`:                               "400.*needs 1 to",
		`PUT /grants/%FF {"role": "admin"}`:              "400.*printable",
		`PUT /grants/b {"prefix": ["b"]}`:                "400.*unknown key",
		`PUT /grants/b {"keyspaces": ["DEFAULT"]}`:       "400.*API V2",
		`PUT /grants/b {"etcd_prefixes": ["/pd"]}`:       "400.*must not overlap",
		`PUT /grants/b {"raw_prefixes": ["app2"]}`:       "400.*overlaps",
		`POST /grants {"b": {"role": "admin"}, "c": {}}`: "400",
		`PATCH /grants/a%2Fb {}`:                         "400",
		`PATCH /grants/a%2Fb {"rate": -1}`:               "400",
		`PATCH /grants/a%2Fb {"rate": 1, "role": 2}`:     "400",
		`PATCH /grants/b {"rate": 1}`:                    "404",
		`GET /grants/b `:                                 "404",
		`DELETE /grants/b `:                              "404",
	} {
		parts := strings.SplitN(request, " ", 3)
		require.Regexp(t, ": "+refusal, c.Admin(parts[0], accessRoute+parts[1], parts[2], nil), request)
	}
	require.Equal(t, before.Version, awaitAccessReady(t, c).Version)

	cluster.Await(t, "the refusal of a merge", func() bool {
		err := c.OrderMerge("app", "b")
		require.Error(t, err)
		return strings.Contains(err.Error(), "a grant")
	})
	require.NoError(t, c.ChangeAccess(guard(t), "DELETE", "/grants/a%2Fb", ""))
	require.NoError(t, c.Merge(guard(t), "app", "b"))
}

func TestRegistryTakesTheMostGrants(t *testing.T) {
	c := startEnforcing(t, cluster.Options{})
	grants := map[string]any{}
	for _, count := range []int{1000, 4096} {
		for i := range count {
			name := fmt.Sprint("team-", i)
			grants[name] = map[string]any{"prefixes": []string{name + "/"}}
		}
		body, err := json.Marshal(grants)
		require.NoError(t, err)
		began := time.Now()
		require.NoError(t, c.ChangeAccess(guard(t), "POST", "/grants", string(body)))
		t.Logf("%d grants were ready after %s", count, time.Since(began))
		var regions struct{ Count int }
		require.NoError(t, c.Admin("GET", "/pd/api/v1/regions/count", "", &regions))
		require.Equal(t, 2*count+1, regions.Count)
	}
	require.ErrorContains(t, c.Admin("PUT", accessRoute+"/grants/more", `{"role": "monitor"}`, nil), "at most 4096")
	c.PDs[0].Kill()
	require.NoError(t, c.PDs[0].Start())
	require.Len(t, awaitAccessReady(t, c).Grants, 4096)
}

func TestRegistryLogsChangesAndSurvivesAFailover(t *testing.T) {
	options, err := cluster.Options{PDs: 3, StoreConfig: apiV2 + promptSizes}.WithMembers(t.TempDir())
	require.NoError(t, err)
	c := start(t, options)
	leader, follower := leaderAndFollower(t, c)
	ops, err := c.NewIdentity("ops")
	require.NoError(t, err)
	call := func(method, path, body string) error { return ops.Call(method, follower.Direct(), path, body, nil) }
	require.NoError(t, call("POST", keyspacesRoute, `{"name": "shop"}`))
	require.ErrorContains(t, call("PUT", accessRoute+"/mode", `{"mode": "enforce"}`), "lock you out")
	require.NoError(t, call("PUT", accessRoute+"/grants/ops", `{"role": "admin"}`))
	require.NoError(t, call("PUT", accessRoute+"/mode", `{"mode": "enforce"}`))
	require.ErrorContains(t, call("DELETE", accessRoute+"/grants/ops", ""), "lock you out")
	cluster.Await(t, "the log", func() bool { return strings.Contains(leader.Read("pd.log"), "set access mode") })
	for _, change := range []string{"create keyspace.*shop", "set grant.*admin", "set access mode.*enforce"} {
		require.Regexp(t, "name=ops.*"+change, leader.Read("pd.log"))
	}

	client := rawClientOfKeyspace(t, c, grant(t, c, "app", `{"keyspaces": ["shop"]}`), "shop")
	for i := range 500 {
		require.NoError(t, client.Put(guard(t), fmt.Append(nil, i), incompressible(8<<10)))
	}
	grant(t, c, "app", `{"keyspaces": ["shop"], "quota_bytes": 1000000}`)
	before := awaitAccessReport(t, c, func(r accessReport) bool { return r.Ready && r.Grants[0].Usage.OverQuota })
	for series, least := range map[string]float64{"storage_bytes": 1e6, "storage_quota_bytes": 1e6, "requests_total": 500, "request_units_total": 500} {
		value, err := c.Metric(&cluster.Process{Addrs: []string{1: leader.Direct()}}, "pd_tenant_"+series+`{tenant="app"}`)
		require.NoError(t, err)
		require.GreaterOrEqual(t, value, least, series)
	}

	// The new leader hears of no region's size.
	c.Stores[0].Pause()
	leader.Kill()
	after := awaitAccessReport(t, c, func(accessReport) bool { return true })
	require.Equal(t, before.Version, after.Version)
	require.Equal(t, "enforce", after.Mode)
	require.True(t, after.Grants[0].Usage.OverQuota)
	c.Stores[0].Resume()
	awaitAccessReady(t, c)
	require.ErrorContains(t, client.Put(guard(t), []byte("k"), []byte("v")), "storage quota exceeded")

	require.NoError(t, client.DeleteRange(guard(t), []byte("0"), []byte("a")))
	awaitAccessReport(t, c, func(r accessReport) bool { return r.Ready && !r.Grants[0].Usage.OverQuota })
	require.NoError(t, client.Put(guard(t), []byte("k"), []byte("v")))
}

func TestRegistryAdmitsClientsOnceAFollowerIsReady(t *testing.T) {
	t.Parallel()
	c := startEnforcing(t, cluster.Options{PDs: 3})
	ops := grant(t, c, "ops", `{"role": "admin"}`)
	for i := range 5 {
		_, follower := leaderAndFollower(t, c)
		follower.Kill()
		require.NoError(t, follower.Start())
		require.NoError(t, c.WaitReady(guard(t)))
		require.NoError(t, ops.Call("PUT", follower.Direct(), fmt.Sprint(accessRoute, "/grants/m", i), `{"role": "monitor"}`, nil))
	}
}

func TestRegistryNeedsMemberNamesOnEveryPDMember(t *testing.T) {
	t.Parallel()
	admin := ctlOnSecured(t, cluster.Options{PDs: 3})
	leader, follower := leaderAndFollower(t, admin.c)
	restartWith := func(old, new string, members int) {
		follower.Kill()
		require.NoError(t, follower.EditConfig(old, new))
		require.NoError(t, follower.Start())
		cluster.Await(t, "the member to report its setting", func() bool {
			var reply struct{ Members json.RawMessage }
			err := admin.who.Call("GET", leader.Direct(), "/pd/api/v1/members", "", &reply)
			list := string(reply.Members)
			return err == nil && strings.Count(list, "pd-format") == 3 && strings.Count(list, "member-cn") == members
		})
	}
	restartWith("member-cn", "#member-cn", 2)
	admin.exits(1, "access mode enforce", "member-cn on PD")
	restartWith("#member-cn", "member-cn", 3)
	admin.does("access mode enforce")
}

func TestRegistryAdoptsAStoresNewerTable(t *testing.T) {
	c := start(t, cluster.Options{})
	require.NoError(t, c.ChangeAccess(guard(t), "PUT", "/grants/app", `{"prefixes": ["app/"]}`))
	before := awaitAccessReady(t, c)
	var meta struct{ ID uint64 }
	require.NoError(t, c.Admin("GET", "/pd/api/v1/cluster", "", &meta))
	for _, record := range []string{"head", "grants/app"} {
		gone, err := plainEtcdClient(t, c).Delete(guard(t), fmt.Sprintf("/pd/%d/raft/access/%s", meta.ID, record))
		require.NoError(t, err)
		require.EqualValues(t, 1, gone.Deleted)
	}
	c.Kill()
	require.NoError(t, c.StartStopped(guard(t)))
	after := awaitAccessReady(t, c)
	require.Equal(t, before.Version, after.Version)
	require.Len(t, after.Grants, 1)
}
