package interop

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/txnkv"
)

// startEnforcing is start with mutual TLS, and with access control enforced.
func startEnforcing(t *testing.T, stores int, storeConfig string) *cluster.Cluster {
	t.Helper()
	// Some of client-go's cases ask the leader that they have looked up.
	o, err := cluster.Options{PDs: 1, Stores: stores, StoreConfig: cluster.SteadyLeaders + storeConfig,
		PDConfig: "schedule.leader-schedule-limit = 0"}.WithMembers(t.TempDir())
	require.NoError(t, err)
	c := startWith(t, o)
	require.NoError(t, c.SetAccessMode(limited(t), "enforce"))
	return c
}

func grant(t *testing.T, c *cluster.Cluster, name, json string) cluster.Identity {
	t.Helper()
	who, err := c.Grant(limited(t), name, json)
	require.NoError(t, err)
	return who
}

// grantKeyspace creates a keyspace with its own GC, and a tenant of the same name.
func grantKeyspace(t *testing.T, c *cluster.Cluster, name string) cluster.Identity {
	t.Helper()
	keyspace := fmt.Sprintf(`{"name": %q, "config": {"gc_management_type": "keyspace_level"}}`, name)
	require.NoError(t, c.Admin("POST", "/pd/api/v2/keyspaces", keyspace, nil))
	return grant(t, c, name, fmt.Sprintf(`{"keyspaces": [%q]}`, name))
}

// useCertificate sets the certificate of this process's transactional clients until the test ends.
func useCertificate(t *testing.T, who cluster.Identity) {
	t.Cleanup(config.UpdateGlobal(func(c *config.Config) { c.Security = config.NewSecurity(who.CA, who.Cert, who.Key, nil) }))
}

// loggedRefusals stops the servers, so that their logs are complete.
func loggedRefusals(t *testing.T, c *cluster.Cluster) (lines []string) {
	require.NoError(t, c.Stop())
	for _, p := range slices.Concat(c.PDs, c.Stores) {
		for line := range strings.Lines(p.Read("pd.log") + p.Read("tikv.log")) {
			if strings.Contains(line, "access denied") {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

// nice keeps a busy program from starving the stores of CPU. They would shed load, and the Rust and Python clients
// do not retry after ServerIsBusy.
func (p program) nice() program { return append(program{"nice"}, p...) }

// runParallel runs the program in a parallel subtest.
func (p program) runParallel(t *testing.T, name string, args ...string) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		p.run(t, args...)
	})
}

// conformance is a package of ../conformance/kv in which client-go shows a tenant's certificate.
func conformance(c *cluster.Cluster, pkg string, who cluster.Identity) program {
	return goProgram("conformance-kv-"+pkg+".test", "-better", "-pd="+c.PDAddrs(),
		"-admin-tls="+tlsFiles(c.Member()), "-client-tls="+tlsFiles(who))
}

// juiceFS works on volumes whose names begin with the owner's. A volume's keys begin with its name and 0xFD.
func juiceFS(c *cluster.Cluster, owner string) program {
	return goProgram("interop-juicefs.test", "-pd="+c.PDAddrs(), "-prefix="+owner+"-", "-regions=0")
}

func TestTenantTransactions(t *testing.T) {
	rust, python, java := rust(t), python(t), java(t)
	c := startEnforcing(t, 3, "")
	useCertificate(t, c.Member())
	t.Run("together", func(t *testing.T) {
		w := newWorkload(t, c, "v1")
		w.runInTurn(t, "rust", rust.as(grant(t, c, "rust", `{"prefixes": ["rust/"]}`)), rustModes...)
		w.runInTurn(t, "java", java.nice().as(grant(t, c, "java", `{"prefixes": ["java/"]}`)), javaModes...)
		relayed := *w
		relayed.pd = startSidecar(t, c, grant(t, c, "python", `{"prefixes": ["python/"]}`))
		relayed.runInTurn(t, "python", python, pythonModes...)

		const forAdministrators = "TestGC|TestUnsafeDestroyRange"
		conformance(c, "client", grant(t, c, "go", `{"prefixes": ["tconf-"]}`)).nice().runParallel(t, "go", "-test.skip="+forAdministrators)

		for _, name := range []string{"juicefs-1", "juicefs-2"} {
			who := grant(t, c, name, strings.ReplaceAll(`{"prefixes": ["@-volume%FD", "@-json%FD", "@-binary%FD"]}`, "@", name))
			w.split(t, name+"-volume\xfdA\x80") // Amid the inodes, so that transactions span regions.
			juiceFS(c, name).nice().as(who).runParallel(t, name)
		}
	})
	refusals := loggedRefusals(t, c)
	require.NotEmpty(t, refusals, "JuiceFS tries to collect the whole cluster's garbage")
	for _, line := range refusals {
		require.Regexp(t, "juicefs-.*(scan_lock|UpdateGCSafePoint)", line)
	}
}

// A range without an end reaches beyond a prefix, so those cases run only in keyspaces.
func TestTenantRaw(t *testing.T) {
	rust, python, java := rust(t), python(t), java(t)
	c := startEnforcing(t, 3, "")
	t.Run("together", func(t *testing.T) {
		conformance(c, "raw", grant(t, c, "go", `{"raw_prefixes": ["rconf-"]}`)).runParallel(t, "go", "-test.run=TestClient")
		rust.as(grant(t, c, "rust", `{"raw_prefixes": ["rust/"]}`)).runParallel(t, "rust", "raw-prefix", c.PDAddrs(), "v1")
		java.as(grant(t, c, "java", `{"raw_prefixes": ["java/"]}`)).runParallel(t, "java", "raw-prefix", c.PDAddrs(), "v1")
		sidecar := startSidecar(t, c, grant(t, c, "python", `{"raw_prefixes": ["python/"]}`))
		python.runParallel(t, "python", "raw-prefix", sidecar, "v1")
	})
	require.Empty(t, loggedRefusals(t, c))
}

// client-java knows only the default keyspace.
func TestTenantKeyspaces(t *testing.T) {
	rust, java := rust(t), java(t)
	c := startEnforcing(t, 1, apiV2)
	t.Run("together", func(t *testing.T) {
		conformance(c, "raw", grantKeyspace(t, c, "go")).runParallel(t, "go/raw", "-test.run=TestClient", "-api=v2", "-client-keyspace=go")
		java.as(grant(t, c, "java", `{"keyspaces": ["DEFAULT"]}`)).runParallel(t, "java/raw", "raw", c.PDAddrs(), "v2")
		who := grantKeyspace(t, c, "rust")
		rust := rust.as(who).in("rust")
		rust.runParallel(t, "rust/raw", "raw", c.PDAddrs(), "v2")
		useCertificate(t, who)
		w := newWorkload(t, c, "v2", txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace("rust"))
		w.run(t, "rust", rust, "optimistic-async", "pessimistic")
	})
	require.Empty(t, loggedRefusals(t, c))
}

// To delete a file, JuiceFS also writes: to its directory, and to a list of data to free.
func TestTenantQuota(t *testing.T) {
	c := startEnforcing(t, 1, "raftstore.pd-heartbeat-tick-interval = '1s'\n")
	const grantWithQuota = `{"prefixes": ["team-volume%%FD"], "quota_bytes": %d}`
	volume := juiceFS(c, "team").as(grant(t, c, "team", fmt.Sprintf(grantWithQuota, 0))).open(t, "-calls")
	volume.succeeds("format", 0)
	volume.succeeds("mount", 0)
	volume.succeeds("create /a", 1)
	volume.succeeds("create /b", 2)

	require.NoError(t, c.ChangeAccess(limited(t), "PUT", "/grants/team", fmt.Sprintf(grantWithQuota, 1)))
	cluster.Await(t, "the quota is in force", func() bool {
		var tenant struct {
			Ready bool
			Usage map[string]any
		}
		require.NoError(t, c.Admin("GET", "/pd/api/v1/access/grants/team", "", &tenant))
		return tenant.Ready && tenant.Usage["over_quota"] == true
	})

	volume.succeeds("mount", 2)
	volume.succeeds("unlink /a", 1)
	volume.succeeds("unlink /b", 0)

	files := 0
	for strings.HasPrefix(volume.ask(fmt.Sprint("create /c", files)), "ok") {
		files++
		require.Less(t, files, 1000, "small puts must use up their allowance")
	}
	require.Contains(t, volume.log(), "storage quota exceeded")
	require.Regexp(t, "^ok", volume.ask("unlink /c0"))
}
