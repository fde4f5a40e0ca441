package dashboards

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"e2e/process/prometheus"
)

// TestPanels: the dashboards are what their sources say, and Grafana's own schema knows every field.
func TestPanels(t *testing.T) {
	if out, err := exec.Command(deploy+"grafana/render", "--check").CombinedOutput(); err != nil {
		t.Errorf("run deploy/grafana/render: %s", out)
	}
	for _, file := range glob(t, "grafana/*.json") {
		text := read(t, []string{file})
		if _, err := parseDashboard(text); err != nil {
			t.Errorf("%s: %v", file, err)
		}
		if len(text) >= 1<<20 {
			t.Errorf("%s does not fit into a ConfigMap: %d bytes", file, len(text))
		}
	}
}

// TestPanelsWithTypos: the check against Grafana's types reaches every level of a dashboard.
func TestPanelsWithTypos(t *testing.T) {
	text := read(t, glob(t, "grafana/overview.json"))
	for _, field := range strings.Fields("graphTooltip includeAll iconColor gridPos instant reduceOptions calcs mappings match steps drawStyle") {
		if _, err := parseDashboard(strings.Replace(text, `"`+field+`":`, `"typo":`, 1)); err == nil {
			t.Errorf("a typo in %s goes unnoticed", field)
		}
	}
}

// TestAlerts: promtool finds no fault in the rules, and each alert has a test of its own and a page
// that says what to do.
func TestAlerts(t *testing.T) {
	programs, err := prometheus.Programs()
	if err != nil {
		t.Fatal(err)
	}
	promtool := func(what string, files []string) {
		args := append(strings.Fields(what), files...)
		if out, err := exec.Command(filepath.Join(programs, "promtool"), args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", what, err, out)
		}
	}
	rules, tests := glob(t, "alerts/*.yaml"), glob(t, "alerts/tests/*.yaml")
	promtool("check rules", rules)
	promtool("test rules", tests)

	tested := read(t, tests)
	pages := map[string]bool{}
	for _, m := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(read(t, rules), -1) {
		page := "runbooks/" + m[1] + ".md"
		pages[page] = true
		if !strings.Contains(tested, "{alertname: "+m[1]+",") {
			t.Errorf("%s has no test", m[1])
		}
		if text, err := os.ReadFile("../../docs/" + page); err != nil || !strings.HasPrefix(string(text), "# "+m[1]+"\n") {
			t.Errorf("%s has no runbook (%v)", m[1], err)
		}
		if !strings.Contains(read(t, rules), "runbook_url: docs/"+page) {
			t.Errorf("%s does not name its runbook", m[1])
		}
	}
	for _, file := range glob(t, "../docs/runbooks/*.md") {
		if page := "runbooks/" + filepath.Base(file); !pages[page] && filepath.Base(file) != "README.md" {
			t.Errorf("%s is about no alert", page)
		}
		if text := read(t, []string{file}); strings.Contains(text, "kubectl tikv") && !strings.Contains(text, "../reference/kubectl-plugin.md") {
			t.Errorf("%s names a plugin command, but does not link to its plain form", file)
		}
	}
}

func glob(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(deploy + pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no %s (%v)", pattern, err)
	}
	return files
}

func read(t *testing.T, files []string) string {
	t.Helper()
	var all strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	return all.String()
}
