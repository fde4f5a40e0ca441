package dashboards

import (
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

const tenantName = "shop"

// addTenant grants a prefix with limits. That needs no TLS while access control is off.
func addTenant(t *testing.T, c *cluster.Cluster) {
	grant := `{"raw_prefixes": ["~shop"], "rate": 1000, "quota_bytes": 1073741824}`
	require.NoError(t, c.ChangeAccess(timeout(t, time.Minute), "PUT", "/grants/"+tenantName, grant))
}

func aboutTenants(q query) bool { return strings.Contains(q.text, "pd_tenant_") }

// TestQueriesOfTenants: the tenants' panels and alert have data as soon as there is a tenant.
func TestQueriesOfTenants(t *testing.T) {
	c, err := cluster.Start(timeout(t, time.Minute), cluster.Options{Bin: *bin, Dir: t.TempDir(), PDs: 1, Stores: 1})
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	addTenant(t, c)
	p := scraped(t, c)
	all := append(panelQueries(t, glob(t, "grafana/pd.json"), "test"), alertQueries(t, p)...)
	pending := slices.DeleteFunc(all, func(q query) bool { return !aboutTenants(q) })
	require.NotEmpty(t, pending)
	for _, q := range pending {
		cluster.Await(t, "data for "+q.text, func() bool { return len(unanswered(t, p, []query{q})) == 0 })
	}
}
