package dashboards

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/prometheus"

	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/pkg/caller"
)

const deploy = "../../deploy/"

// query is what a panel, a variable, an annotation or an alert asks Prometheus.
type query struct{ from, text string }

// Series that need TLS, an operator, a second disk, a slow store or a backup log.  TestOutages has those.
var leftToOutages = regexp.MustCompile(`_certificate_|tikv_cluster_|disk="raft"|tikv_raftstore_slow_store|pd_(backup_log|standby)_lag`)

// TestQueries: on a loaded cluster, scraped by a real Prometheus, every query of our dashboards and
// every series that our alerts look at returns data.
func TestQueries(t *testing.T) {
	c, err := cluster.Start(timeout(t, time.Minute), cluster.Options{
		Bin: *bin, Dir: t.TempDir(), PDs: 3, Stores: 3, StoreConfig: storeConfig,
	})
	if c != nil {
		t.Cleanup(c.Kill)
	}
	if err != nil {
		t.Fatal(err)
	}
	p := scraped(t, c)
	stop := load(t, c)
	defer stop()
	defer timestamps(t, c)()

	files := slices.DeleteFunc(glob(t, "grafana/*.json"), func(file string) bool {
		return slices.Contains([]string{"operator.json", "transactions.json"}, filepath.Base(file)) // These have their own tests.
	})
	pending := slices.DeleteFunc(append(panelQueries(t, files, "test"), alertQueries(t, p)...), func(q query) bool {
		return leftToOutages.MatchString(q.text) || aboutTenants(q) || aboutTiDB(q)
	})
	t.Logf("%d queries", len(pending))
	administered := make(chan struct{})
	go func() {
		defer close(administered)
		administer(t, c)
		// Snapshots again, since a store may have died before it told of those that it sent.
		if _, err := c.AddStore(5); err != nil {
			t.Error(err)
		}
	}()
	var end <-chan time.Time
	for len(pending) > 0 {
		pending = unanswered(t, p, pending)
		select {
		case <-administered:
			administered, end = nil, time.After(patience)
		case <-end:
			for _, q := range pending {
				t.Errorf("%s: no data for\n\t%s", q.from, q.text)
			}
			return
		case <-time.After(time.Second): // The next scrape.
		}
	}
	if administered != nil {
		<-administered
	}
}

// timestamps asks for one after the other, as transactions do.
func timestamps(t *testing.T, c *cluster.Cluster) func() {
	client, err := pd.NewClient(caller.TestComponent, strings.Split(c.PDAddrs(), ","), pd.SecurityOption{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			_, _, _ = client.GetTS(ctx)
			time.Sleep(time.Millisecond) // Few are enough.
		}
	}()
	return func() {
		cancel()
		<-done
		client.Close()
	}
}

// scraped starts a Prometheus that reads the members, the stores and any TiDB servers every second.
func scraped(t *testing.T, c *cluster.Cluster, tidbAddrs ...string) *prometheus.Prometheus {
	rules, err := filepath.Abs(deploy + "alerts/[^o]*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	addrsOf := func(processes []*cluster.Process, port int) (addrs []string) {
		for _, p := range processes {
			addrs = append(addrs, p.Addrs[port])
		}
		return addrs
	}
	job := func(name string, addrs []string) string {
		var targets []string
		for _, addr := range addrs {
			targets = append(targets, fmt.Sprintf("%q", addr))
		}
		return fmt.Sprintf("- job_name: %s\n  static_configs: [{targets: [%s], labels: {tidb_cluster: test}}]\n",
			name, strings.Join(targets, ", "))
	}
	p, err := prometheus.Start(timeout(t, time.Minute), t.TempDir(),
		"global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: ['"+rules+"']\nscrape_configs:\n"+
			job("pd", addrsOf(c.PDs, 0))+job("tikv", addrsOf(c.Stores, 1))+job("tidb", tidbAddrs))
	if p != nil {
		t.Cleanup(p.Kill)
	}
	if err != nil {
		t.Fatal(err)
	}
	err = cluster.Poll(timeout(t, time.Minute), "all servers at Prometheus", func() error {
		up, err := p.Query("up == 1")
		if err == nil && up != len(c.PDs)+len(c.Stores)+len(tidbAddrs) {
			err = fmt.Errorf("%d are there", up)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// unanswered are the queries that find nothing yet.
func unanswered(t *testing.T, p *prometheus.Prometheus, queries []query) []query {
	var left []query
	for _, q := range queries {
		found, err := p.Query(q.text)
		if err != nil {
			t.Fatalf("%s: %v\n\t%s", q.from, err, q.text)
		}
		if found == 0 {
			left = append(left, q)
		}
	}
	return left
}

var labelValues = regexp.MustCompile(`^label_values\((.*), \w+\)$`)

// panelQueries are all that these dashboards ask.
func panelQueries(t *testing.T, files []string, clusterName string) []query {
	var all []query
	for _, file := range files {
		var dashboard struct {
			Title  string
			Panels []struct {
				Title   string
				Targets []struct{ Expr string }
			}
			Templating struct {
				List []struct{ Name, Definition string }
			}
			Annotations struct{ List []struct{ Name, Expr string } }
		}
		if err := json.Unmarshal([]byte(read(t, []string{file})), &dashboard); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		add := func(from, text string) {
			all = append(all, query{dashboard.Title + " / " + from, interpolate(text, clusterName)})
		}
		for _, panel := range dashboard.Panels {
			for _, target := range panel.Targets {
				add(panel.Title, target.Expr)
			}
		}
		for _, variable := range dashboard.Templating.List {
			if m := labelValues.FindStringSubmatch(variable.Definition); m != nil {
				add("$"+variable.Name, m[1])
			}
		}
		for _, annotation := range dashboard.Annotations.List {
			add(annotation.Name, annotation.Expr)
		}
	}
	return all
}

var (
	grouping = regexp.MustCompile(`\b(by|on|ignoring|without|group_left)\s*\([^)]*\)`)
	selector = regexp.MustCompile(`\b(up|[a-z]+_[a-z0-9_]+)(\{[^}]*\}|\b[^(\w]|$)`)
)

// alertQueries are the series that alerts look at: alerts themselves find nothing while all is well.
func alertQueries(t *testing.T, p *prometheus.Prometheus) []query {
	rules, err := p.Rules()
	if err != nil || len(rules) == 0 {
		t.Fatal("no rules", err)
	}
	var all []query
	for _, rule := range rules {
		if rule.Name == "TikvReplicaDiffers" { // Its series exists only while it fires; the availability suite makes one.
			continue
		}
		for _, m := range selector.FindAllStringSubmatch(grouping.ReplaceAllString(rule.Query, ""), -1) {
			labels := ""
			// What an alert has to do without is seldom there.
			wanted, _, _ := strings.Cut(rule.Query, " unless ")
			if strings.HasPrefix(m[2], "{") && strings.Contains(wanted, m[1]+m[2]) {
				labels = m[2]
			}
			all = append(all, query{rule.Name, m[1] + labels})
		}
	}
	return all
}
