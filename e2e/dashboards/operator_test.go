package dashboards

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/prometheus"
)

// What an API server tells the operator: a cluster that is not ready, of which a store leaves.
const shrinkingCluster = `{
"tikvclusters": {
  "apiVersion": "tikv.org/v1alpha2", "kind": "TikvCluster",
  "metadata": {"name": "basic", "namespace": "kv", "uid": "u1", "resourceVersion": "1", "generation": 1},
  "spec": {"version": "0.1.0", "pd": {"replicas": 1}, "tikv": [{"name": "tikv", "replicas": 3}]},
  "status": {
    "conditions": [
      {"type": "Ready", "status": "False", "reason": "Removing", "message": "-", "lastTransitionTime": "2026-01-01T00:00:00Z"},
      {"type": "Degraded", "status": "False", "reason": "Healthy", "message": "-", "lastTransitionTime": "2026-01-01T00:00:00Z"},
      {"type": "ReplicasColocated", "status": "False", "reason": "Spread", "message": "-", "lastTransitionTime": "2026-01-01T00:00:00Z"},
      {"type": "Available", "status": "True", "reason": "Serving", "message": "-", "lastTransitionTime": "2026-01-01T00:00:00Z"}],
    "currentStep": {"name": "RemoveStore", "target": "basic-tikv-3", "since": "2026-01-01T00:00:00Z"}}},
"tikvbackupschedules": {
  "apiVersion": "tikv.org/v1alpha2", "kind": "TikvBackupSchedule",
  "metadata": {"name": "nightly", "namespace": "kv", "uid": "u3", "resourceVersion": "1", "creationTimestamp": "2026-01-01T00:00:00Z"},
  "spec": {"cluster": "basic", "schedule": "0 2 * * *"}},
"tikvstores": {
  "apiVersion": "tikv.org/v1alpha2", "kind": "TikvStore",
  "metadata": {"name": "basic-tikv-3", "namespace": "kv", "uid": "u2", "resourceVersion": "1", "generation": 1,
    "labels": {"tikv.org/cluster": "basic", "app.kubernetes.io/managed-by": "tikv-operator"}},
  "spec": {"leaving": true},
  "status": {"state": "Removing", "removal": {"percent": 40}}}
}`

const endOfList = `{"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "1", "annotations": {"k8s.io/initial-events-end": "true"}}}}
`

// apiServer has these objects, and lets the operator write nothing but its lease: so it tries again and again.
// Its watches also send what arrives on their resource's channel in `added`.
func apiServer(t *testing.T, objectsByResource string, added map[string]chan string) *httptest.Server {
	var objects map[string]any
	if err := json.Unmarshal([]byte(objectsByResource), &objects); err != nil {
		t.Fatal(err)
	}
	answer := func(w http.ResponseWriter, code int, body any) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(body)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var held any
		for name, object := range objects {
			if strings.Contains(r.URL.Path, "/"+name) {
				held = object
			}
		}
		switch {
		case r.URL.Query().Get("watch") != "":
			if held != nil {
				answer(w, http.StatusOK, map[string]any{"type": "ADDED", "object": held})
			}
			_, _ = io.WriteString(w, endOfList)
			for r.Context().Err() == nil {
				w.(http.Flusher).Flush()
				select {
				case object := <-added[path.Base(r.URL.Path)]:
					_ = json.NewEncoder(w).Encode(map[string]any{"type": "ADDED", "object": json.RawMessage(object)})
				case <-r.Context().Done():
				}
			}
		case strings.Contains(r.URL.Path, "/leases") && r.Method != http.MethodGet:
			var lease map[string]any
			_ = json.NewDecoder(r.Body).Decode(&lease)
			lease["metadata"].(map[string]any)["resourceVersion"] = "1"
			answer(w, http.StatusOK, lease)
		case r.Method != http.MethodGet:
			answer(w, http.StatusForbidden, map[string]any{"kind": "Status", "code": 403, "reason": "Forbidden"})
		default:
			answer(w, http.StatusNotFound, map[string]any{"kind": "Status", "code": 404, "reason": "NotFound"})
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server
}

// newOperator prepares an operator that is not started yet, and returns the address of its metrics.
func newOperator(t *testing.T, api *httptest.Server) (*cluster.Process, string) {
	dir := t.TempDir()
	config := filepath.Join(dir, "kubeconfig")
	text := fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "c",
"clusters": [{"name": "c", "cluster": {"server": %q}}], "users": [{"name": "u", "user": {"token": "t"}}],
"contexts": [{"name": "c", "context": {"cluster": "c", "user": "u", "namespace": "tikv-operator"}}]}`, api.URL)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	address, err := cluster.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	operator := cluster.Command("tikv-operator", dir, filepath.Join(*bin, "tikv-operator"), "--kubeconfig="+config, "--http-addr="+address)
	t.Cleanup(operator.Kill)
	return operator, address
}

// TestOperatorQueries: the same as TestQueries for the operator, which runs against a simple stand-in of
// an API server.
func TestOperatorQueries(t *testing.T) {
	operator, address := newOperator(t, apiServer(t, shrinkingCluster, nil))
	if err := operator.Start(); err != nil {
		t.Fatal(err)
	}
	rules, err := filepath.Abs(deploy + "alerts/operator.yaml")
	if err != nil {
		t.Fatal(err)
	}
	p, err := prometheus.Start(timeout(t, time.Minute), t.TempDir(), fmt.Sprintf(
		"global: {scrape_interval: 1s}\nrule_files: [%s]\nscrape_configs: [{job_name: operator, static_configs: [{targets: [%q]}]}]",
		rules, address))
	if p != nil {
		t.Cleanup(p.Kill)
	}
	if err != nil {
		t.Fatal(err)
	}
	pending := append(panelQueries(t, glob(t, "grafana/operator.json"), ""), alertQueries(t, p)...)
	for end := time.Now().Add(patience); len(pending) > 0; time.Sleep(time.Second) { // The next scrape.
		if pending = unanswered(t, p, pending); time.Now().After(end) {
			for _, q := range pending {
				t.Errorf("%s: no data for\n\t%s", q.from, q.text)
			}
			t.Fatal(operator.Tail())
		}
	}
}
