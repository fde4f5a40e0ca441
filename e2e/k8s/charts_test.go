package k8s

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

var (
	programs = flag.String("programs", "", "folder that k8s/components/build prints")
	images   = flag.String("images", "", "pattern of the OCI archives that every node gets")
	update   = flag.Bool("update", false, "rewrite testdata/*.yaml and the cluster chart's list of fields")
)

const charts = "../../charts/"

// helmPath is the test bed's Helm or, without -programs, the one that components/tool finds.
func helmPath(t *testing.T) string {
	t.Helper()
	if *programs != "" {
		return filepath.Join(*programs, "helm")
	}
	find := exec.Command("components/tool", "helm")
	find.Stderr = os.Stderr
	path, err := find.Output()
	require.NoError(t, err)
	return strings.TrimSpace(string(path))
}

// helm runs without a cluster.
func helm(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command(helmPath(t), args...).CombinedOutput()
	if err != nil {
		t.Fatalf("helm %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// clusterSpecSchema is the schema of a TikvCluster's spec in its CRD.
func clusterSpecSchema(t *testing.T) openAPISchema {
	t.Helper()
	var crd struct {
		Spec struct {
			Versions []struct {
				Schema struct {
					Root openAPISchema `yaml:"openAPIV3Schema"`
				}
			}
		}
	}
	if err := yaml.Unmarshal([]byte(fileText(t, charts+"tikv-operator/files/crds/tikvclusters.yaml")), &crd); err != nil {
		t.Fatal(err)
	}
	return crd.Spec.Versions[0].Schema.Root.Properties["spec"]
}

// The cluster chart's schema lists the fields of the CRD, because Helm would only warn about an unknown one.
// This test comes first, so that the others see what -update writes.
func TestChartsKnowTheFields(t *testing.T) {
	fields := clusterSpecSchema(t).fieldNames()
	generated, err := json.MarshalIndent(map[string]any{"fields": fields}, "  ", "  ")
	if err != nil {
		t.Fatal(err)
	}
	const path, marker = charts + "tikv-cluster/values.schema.json", "\n  \"definitions\": "
	written, _, _ := strings.Cut(fileText(t, path), marker)
	matchGolden(t, path, written+marker+string(generated)+"\n}\n")
}

func TestChartsHaveTheirFieldsInTheManual(t *testing.T) {
	const page = "docs/reference/custom-resources.md"
	text := fileText(t, "../../"+page)
	for name := range clusterSpecSchema(t).Properties {
		if !strings.Contains(text, "| `"+name+"`") && !strings.Contains(text, "| `"+name+".") {
			t.Errorf("spec.%s needs a row in %s", name, page)
		}
	}
}

func TestChartsAreClean(t *testing.T) {
	for _, chart := range []string{"tikv-operator", "tikv-cluster"} {
		helm(t, "lint", "--strict", charts+chart)
	}
}

// What the charts render, for values that reach every template; a change shows in the diff.
func TestChartsRender(t *testing.T) {
	cases := map[string][]string{
		"operator": {"tikv-operator", "--set=crds.create=false"},
		"operator-all": {"tikv-operator", "--set=crds.create=false,watchNamespaces={a,b},metrics.podMonitor.enabled=true",
			"--set=metrics.clusterPodMonitor.enabled=true,arbitraryUID=true",
			"--set=priorityClassName=high,imagePullSecrets[0].name=key,extraEnv[0].name=A,extraEnv[0].value=b"},
		"cluster": {"tikv-cluster", "--set=metrics.podMonitor.enabled=true"},
		"cluster-policy": {"tikv-cluster", "--show-only=templates/networkpolicy.yaml", "--set=networkPolicy.enabled=true",
			"--set=networkPolicy.clients[0].ipBlock.cidr=192.0.2.0/24,networkPolicy.sqlClients[0].podSelector.matchLabels.app=shop"},
		"cluster-issued":       {"tikv-cluster", "--set=metrics.podMonitor.enabled=true", "--set-json=cluster.tls={}"},
		"cluster-certificates": {"tikv-cluster", "--set=metrics.podMonitor.enabled=true,cluster.tls.secretName=keys"},
	}
	for name, args := range cases {
		t.Run(name, func(t *testing.T) {
			args := append([]string{"template", "release", charts + args[0], "--namespace=here", "--kube-version=1.34.0"}, args[1:]...)
			matchGolden(t, filepath.Join("testdata", name+".yaml"), strings.ReplaceAll(helm(t, args...), version, "VERSION"))
		})
	}
}

func TestChartsGivePrometheusTheLeastRightsThatWork(t *testing.T) {
	for cluster, secret := range map[string]string{
		`{"tls": {}, "access": {"mode": "Enforce"}}`: "release-monitor",
		`{"tls": {}}`: "release-client",
		`{"tls": {"secretName": "keys"}, "access": {"mode": "Enforce"}}`:                                    "keys",
		`{"tls": {}, "access": {"mode": "Log"}, "pd": {"config": "security.cert-allowed-cn = ['client']"}}`: "release-client",
	} {
		out := helm(t, "template", "release", charts+"tikv-cluster", "--kube-version=1.34.0", "--show-only=templates/podmonitor.yaml",
			"--set=metrics.podMonitor.enabled=true", "--set-json=cluster="+cluster)
		require.Contains(t, out, "keySecret: {name: "+secret+",", cluster)
	}
}

func TestChartsTestWithTheStoresAPIVersion(t *testing.T) {
	for config, api := range map[string]string{
		`# storage.api-version = 2`:                     "v1",
		`storage.enable-ttl = true`:                     "v1ttl",
		`[storage]\nenable-ttl = true\napi-version = 2`: "v2",
	} {
		out := helm(t, "template", "release", charts+"tikv-cluster", "--kube-version=1.34.0",
			`--set-json=cluster.tikv=[{"name": "tikv", "config": "`+config+`"}]`)
		require.Contains(t, out, "--api-version="+api+", raw, delete, helm-test")
	}
}

// Dashboards and alerts reach Kubernetes as deploy/ has them.
func TestChartsBringDashboardsAndAlerts(t *testing.T) {
	out := helm(t, "template", "release", charts+"tikv-operator", "--kube-version=1.34.0",
		"--set=metrics.dashboards.enabled=true,metrics.prometheusRule.enabled=true")
	brought, alerts := map[string]string{}, 0
	for _, text := range strings.Split(out, "\n---\n") {
		var object struct {
			Kind string
			Data map[string]string
			Spec struct{ Groups []struct{ Rules []any } }
		}
		if err := yaml.Unmarshal([]byte(text+"\n"), &object); err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		if object.Kind == "ConfigMap" {
			maps.Copy(brought, object.Data)
		}
		for _, group := range object.Spec.Groups {
			alerts += len(group.Rules)
		}
	}
	files, err := filepath.Glob("../../deploy/grafana/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal("no dashboards", err)
	}
	for _, file := range files {
		if text, err := os.ReadFile(file); err != nil || brought["tikv-"+filepath.Base(file)] != string(text) {
			t.Errorf("%s is another one in its ConfigMap (%v)", file, err)
		}
	}
	wanted := 0
	rules, _ := filepath.Glob("../../deploy/alerts/*.yaml")
	for _, file := range rules {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		wanted += strings.Count(string(text), "- alert: ")
	}
	if alerts != wanted || wanted == 0 {
		t.Errorf("%d alerts of %d", alerts, wanted)
	}
}

// The registry reaches every image, the cluster, and the CRD's default for clusters that name none.
func TestChartsBringTheRegistry(t *testing.T) {
	for _, chart := range []struct {
		name, ownKey, field, image string
		containers                 int
	}{
		{"tikv-operator", "image.registry", "default", "tikv-operator", 2},
		{"tikv-cluster", "cluster.registry", "registry", "tikv-ctl", 3},
	} {
		for values, registry := range map[string]string{
			"global=null":                       "localhost",
			"global.imageRegistry=a.example/kv": "a.example/kv",
			chart.ownKey + "=b.example":         "b.example",
			chart.ownKey + "=b.example,global.imageRegistry=a.example/kv": "b.example",
		} {
			out := helm(t, "template", "release", charts+chart.name, "--kube-version=1.34.0", "--set="+values)
			require.Equal(t, 1, strings.Count(out, chart.field+": "+registry+"\n"), "%s with %s", chart.name, values)
			require.Equal(t, chart.containers, strings.Count(out, "image: "+registry+"/"+chart.image+":"+version+"\n"), "%s with %s", chart.name, values)
		}
	}
}

func TestChartsRefuseUnknownValues(t *testing.T) {
	for _, one := range []struct{ chart, setting, key string }{
		{"tikv-operator", "replica=1", "replica"},
		{"tikv-cluster", "replica=1", "replica"},
		{"tikv-cluster", "cluster.pasued=true", "pasued"},
		{"tikv-cluster", "cluster.pd.storage.storageClassName=fast", "storageClassName"},
		{"tikv-cluster", "cluster.tikv[0].name=a,cluster.tikv[0].resources.limit.memory=1Gi", "limit"},
		{"tikv-cluster", "cluster.tikv[0].name=a,cluster.tikv[1].replicas=1", "give every group a name"},
		{"tikv-cluster", "cluster.tikv[1].replicas=1", "cluster.tikv[1] does not exist"},
		{"tikv-cluster", "networkPolicy.clients[0].podSelector.app=shop", "app"},
		{"tikv-cluster", "networkPolicy.enabled=true,cluster.externalAccess.domain=kv.example", "needs an ipBlock"},
	} {
		out, err := exec.Command(helmPath(t), "template", charts+one.chart, "--kube-version=1.34.0",
			"--set="+one.setting).CombinedOutput()
		if err == nil || !strings.Contains(string(out), one.key) {
			t.Errorf("%s does not refuse %s:\n%s", one.chart, one.setting, out)
		}
	}
	// Free-form parts stay open.
	helm(t, "template", charts+"tikv-cluster", "--kube-version=1.34.0",
		"--set=cluster.pd.podTemplate.spec.nodeSelector.disk=ssd,cluster.pd.resources.limits.hugepages-2Mi=2Mi")
}

// A label that several values give is rendered once; strict parsers, like this one, refuse a repeated key.
func TestChartsMergeLabels(t *testing.T) {
	const label = `{"app.kubernetes.io/part-of": "shop"}`
	for chart, more := range map[string]string{"tikv-operator": "podLabels=" + label, "tikv-cluster": "networkPolicy.enabled=true"} {
		out := helm(t, "template", "release", charts+chart, "--kube-version=1.34.0", "--set=metrics.podMonitor.enabled=true",
			"--set-json=commonLabels="+label+",metrics.labels="+label+",metrics.podMonitor.labels="+label+","+more)
		for text := range strings.SplitSeq(out, "\n---\n") {
			require.NoError(t, yaml.Unmarshal([]byte(text), new(any)))
		}
		require.Contains(t, out, "part-of: shop")
		require.NotContains(t, out, "part-of: tikv")
	}
}

// This also keeps files/groups.yaml equal to the default in values.yaml.
func TestChartsSetOneFieldOfAGroup(t *testing.T) {
	render := func(settings ...string) string {
		return helm(t, append([]string{"template", "release", charts + "tikv-cluster", "--kube-version=1.34.0"}, settings...)...)
	}
	require.Equal(t, render(), render("--set=cluster.tikv[0].replicas=3"))
	require.Contains(t, render("--set=cluster.tikv[0].replicas=0"), "- name: tikv\n    replicas: 0\n    storage:\n      size: 100Gi")
}

func TestChartsLinkRunbooks(t *testing.T) {
	out := helm(t, "template", "release", charts+"tikv-operator", "--kube-version=1.34.0",
		"--set=metrics.prometheusRule.enabled=true,metrics.prometheusRule.runbookBaseUrl=https://wiki.example/kv/")
	require.Contains(t, out, "runbook_url: https://wiki.example/kv/PdNoLeader.md")
	require.NotContains(t, out, "runbook_url: docs/")
}

type openAPISchema struct {
	Properties map[string]openAPISchema
	Items      *openAPISchema
	Open       bool `yaml:"x-kubernetes-preserve-unknown-fields"`
}

// fieldNames is a JSON schema that accepts the same keys, with any values.
func (s openAPISchema) fieldNames() map[string]any {
	if s.Items != nil {
		return map[string]any{"items": s.Items.fieldNames()}
	}
	if s.Open || len(s.Properties) == 0 {
		return map[string]any{}
	}
	properties := map[string]any{}
	for name, property := range s.Properties {
		properties[name] = property.fieldNames()
	}
	return map[string]any{"additionalProperties": false, "properties": properties}
}

// matchGolden compares a file with the text that it should have, or rewrites it with -update.
func matchGolden(t *testing.T, path, text string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if fileText(t, path) != text {
		t.Errorf("%s is out of date; run `make generate-charts` and read the diff", path)
	}
}

func fileText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
