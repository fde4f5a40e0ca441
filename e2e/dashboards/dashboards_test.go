// Package dashboards checks that what a loaded cluster shows under the names that TiKV's and PD's
// own dashboards and alerts use is what they expect: type, labels and buckets.
package dashboards

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

var (
	bin    = flag.String("bin", "../../build/release/bin", "folder of the servers")
	update = flag.Bool("update", false, "write the table of README.md")
)

// A name is enough when it appears somewhere; what waits for a timer gets this long.
const patience = 60 * time.Second

func TestDashboards(t *testing.T) {
	f, err := readFacts("metrics.txt")
	if err != nil {
		t.Fatal(err)
	}
	seen := &sightings{facts: f, complaints: map[string]bool{}, first: map[string]float64{}, live: map[string]bool{}}
	t.Run("known work", func(t *testing.T) { doKnownWork(t, seen) })
	w := startWatched(t, seen, cluster.Options{PDs: 3, Stores: 3, StoreConfig: storeConfig + strainConfig})
	w.strain()
	stop := load(t, w.c)
	defer stop()
	administer(t, w.c)
	w.equal(figures{"pd_cluster_placement_status name=zone:here": 4})
	for end := time.Now().Add(patience); len(f.unproven(seen.live)) > 0 && time.Now().Before(end); {
		w.look()
		time.Sleep(200 * time.Millisecond) // Between two scrapes.
	}
	for _, text := range slices.Sorted(maps.Keys(seen.complaints)) {
		t.Error(text)
	}
	for _, name := range f.unproven(seen.live) {
		t.Errorf("%s is on the list of what we have, but it is absent or constant", name)
	}
	applicable, proven := f.count(slices.Collect(maps.Keys(f.used)))
	if proven -= len(f.unproven(seen.live)); 100*proven < 80*applicable {
		t.Errorf("%d of %d applicable names are live, which is less than 80 %%", proven, applicable)
	}
	for name, m := range f.have {
		if m.seldom && seen.live[name] {
			t.Logf("%s has moved too, but does not count", name)
		}
	}
	report(t, f)
}

// unproven lists the names that should be live and are not.
func (f *facts) unproven(live map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.have)), func(name string) bool { return live[name] || f.have[name].seldom })
}

// count says how many of the names apply to our features, and how many of those the test requires to be live.
func (f *facts) count(names []string) (applicable, proven int) {
	for _, name := range names {
		if f.excludes(name) {
			continue
		}
		applicable++
		if m, have := f.have[name]; have && !m.seldom {
			proven++
		}
	}
	return applicable, proven
}

// complaint says what is wrong with a family that a process shows; "" if nothing is.
func (f *facts) complaint(family *dto.MetricFamily) string {
	if m, have := f.have[family.GetName()]; have {
		return m.differs(family)
	}
	if f.used[family.GetName()] {
		return "is shown and used by a dashboard: metrics.txt should say we have it"
	}
	return ""
}

// scrape reads /metrics of every process as Prometheus does; families without samples are left out.
func scrape(t *testing.T, c *cluster.Cluster) []*dto.MetricFamily {
	var all []*dto.MetricFamily
	var addrs []string
	for _, p := range c.PDs {
		addrs = append(addrs, p.Addrs[0])
	}
	for _, p := range c.Stores {
		if p.Running() {
			addrs = append(addrs, p.Addrs[1])
		}
	}
	for _, addr := range addrs {
		reply, err := http.Get("http://" + addr + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		parser := expfmt.NewTextParser(model.LegacyValidation)
		families, err := parser.TextToMetricFamilies(reply.Body)
		reply.Body.Close()
		if err != nil {
			t.Fatalf("/metrics of %s: %v", addr, err)
		}
		for _, family := range families {
			if len(family.GetMetric()) > 0 {
				all = append(all, family)
			}
		}
	}
	return all
}

// report prints the share of each row, and compares the table in the README.
func report(t *testing.T, f *facts) {
	table := f.table()
	t.Log("\n" + table)
	text, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	const begin, end = "<!-- table -->\n", "<!-- end -->"
	head, rest, ok := strings.Cut(string(text), begin)
	old, tail, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		t.Fatal("README.md has no place for the table")
	}
	if *update {
		if err := os.WriteFile("README.md", []byte(head+begin+table+end+tail), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if old != table {
		t.Error("the table in README.md is not up to date: run the test with -update")
	}
}

func (f *facts) table() string {
	var out strings.Builder
	out.WriteString("| dashboard | row | names | applicable | live | share |\n|---|---|---:|---:|---:|---:|\n")
	line := func(dashboard, row string, names []string) {
		if applicable, proven := f.count(names); applicable > 0 {
			fmt.Fprintf(&out, "| %s | %s | %d | %d | %d | %d %% |\n", dashboard, row, len(names), applicable, proven, 100*proven/applicable)
		}
	}
	for _, r := range f.rows {
		line(r.dashboard, r.name, r.uses)
	}
	line("**all**", "each name once", slices.Collect(maps.Keys(f.used)))
	return out.String()
}

func timeout(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}
