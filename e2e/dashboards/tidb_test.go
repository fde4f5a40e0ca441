package dashboards

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/prometheus"
	"e2e/sql/tidb"

	"github.com/stretchr/testify/require"
)

var tidbSeries = regexp.MustCompile(`\btidb_server_|job=~"\.\*tidb"`)

func aboutTiDB(q query) bool { return tidbSeries.MatchString(q.text) }

// TestQueriesOfTiDB: the overview's TiDB row shows a real TiDB's work, and nothing else takes TiDB for a store or for PD.
func TestQueriesOfTiDB(t *testing.T) {
	program := os.Getenv("TIDB_SERVER")
	if program == "" {
		t.Skip("set TIDB_SERVER to its path")
	}
	c := startOnVolumes(t, cluster.Options{Stores: 1})
	server, err := tidb.Start(timeout(t, 5*time.Minute), tidb.Options{Program: program, Dir: t.TempDir(), PD: c.PDAddrs()})
	require.NoError(t, err)
	t.Cleanup(server.Kill)
	session, err := tidb.Connect(t.Context(), server.Addr)
	require.NoError(t, err)
	defer session.Close()
	p := scraped(t, c, server.StatusAddr)

	panels := panelQueries(t, glob(t, "grafana/*.json"), "test")
	var pending []query
	for _, q := range panels {
		if aboutTiDB(q) {
			pending = append(pending, query{q.from, q.text + " > 0"})
		}
	}
	require.NotEmpty(t, pending)
	untilScraped(t, func() error {
		require.NoError(t, session.Exec("select count(*) from mysql.user"))
		require.Error(t, session.Exec("select * from test.missing"))
		if pending = unanswered(t, p, pending); len(pending) > 0 {
			return fmt.Errorf("no data for %q", pending)
		}
		return nil
	})
	requireTiDBIgnored(t, p, server.StatusAddr, slices.DeleteFunc(panels, aboutTiDB))

	server.Kill()
	up := overviewTiles(t)["TiDB servers up"]
	cluster.Await(t, "the tile to turn red", func() bool {
		result, err := p.Samples(interpolate(up.query, "test"))
		return err == nil && up.color(result) == "red"
	})
	rules, err := p.Rules()
	require.NoError(t, err)
	for _, rule := range rules {
		requireNoSeriesOf(t, p, server.StatusAddr, query{rule.Name, rule.Query})
	}
}

// Every program has these, so queries must narrow them by job or by a join.
var commonSeries = regexp.MustCompile(`^(up$|process_)`)

// requireTiDBIgnored checks that the panels and the alerts use no other metric that TiDB exports, and that no panel shows TiDB.
func requireTiDBIgnored(t *testing.T, p *prometheus.Prometheus, instance string, panels []query) {
	exported, err := p.Samples(`count by (__name__) ({job="tidb"})`)
	require.NoError(t, err)
	names := map[string]bool{}
	for _, sample := range exported {
		name := sample.Labels["__name__"]
		names[name] = !commonSeries.MatchString(name)
	}
	require.True(t, names["tidb_server_connections"])
	for _, q := range slices.Concat(panels, alertQueries(t, p)) {
		for _, m := range selector.FindAllStringSubmatch(q.text, -1) {
			if names[m[1]] {
				t.Errorf("%s uses %s, which TiDB exports too", q.from, m[1])
			}
		}
	}
	for _, q := range panels {
		if q.text != `up{tidb_cluster!=""}` { // The list of clusters.
			requireNoSeriesOf(t, p, instance, q)
		}
	}
}

func requireNoSeriesOf(t *testing.T, p *prometheus.Prometheus, instance string, q query) {
	samples, err := p.Samples(q.text)
	require.NoError(t, err, q.from)
	for _, sample := range samples {
		require.NotEqual(t, instance, sample.Labels["instance"], q.from)
	}
}
