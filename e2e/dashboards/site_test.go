package dashboards

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/prometheus"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// Values of the label tidb_cluster.
const victim, bystander = "kv-basic", "other-basic"

// The default size of a volume on Kubernetes.
const volumeBytes = 10 << 30

// site is one Prometheus with our rules, and what it scrapes: a cluster with TLS that suffers the outages, a second
// cluster with the same instance names, the operator, and other people's programs.
type site struct {
	*cluster.Cluster // The victim.
	prometheus       *prometheus.Prometheus
	operator         *cluster.Process       // Not started yet.
	objects          map[string]chan string // Tells the operator of new or changed objects, by resource.
	tiles            map[string]tile
}

type object = map[string]any

func startSite(t *testing.T) *site {
	tls, err := cluster.NewTLS(t.TempDir(), "server")
	require.NoError(t, err)
	s := &site{
		Cluster: startOnVolumes(t, cluster.Options{Stores: 3, TLS: tls}),
		objects: map[string]chan string{"tikvbackups": make(chan string, 4), "tikvbackupschedules": make(chan string, 4)},
		tiles:   overviewTiles(t),
	}
	second := startOnVolumes(t, cluster.Options{Stores: 1, StoreConfig: fmt.Sprintf("raft-engine.dir = %q\n", t.TempDir())})
	var address string
	s.operator, address = newOperator(t, apiServer(t, "{}", s.objects))
	jobs := slices.Concat(clusterJobs(t, victim, s.Cluster), clusterJobs(t, bystander, second),
		[]object{plainJob("operator", address), plainJob("httpd", foreignProgram(t))})
	config, err := json.Marshal(object{"global": object{"scrape_interval": "1s", "evaluation_interval": "1s"},
		"rule_files": rulesWithoutDelays(t), "scrape_configs": jobs})
	require.NoError(t, err)
	s.prometheus, err = prometheus.Start(timeout(t, time.Minute), t.TempDir(), string(config))
	if s.prometheus != nil {
		t.Cleanup(s.prometheus.Kill)
	}
	require.NoError(t, err)
	return s
}

// startOnVolumes starts one PD member, and stores that see empty volumes however full this machine's disk is.
func startOnVolumes(t *testing.T, o cluster.Options) *cluster.Cluster {
	o.Bin, o.Dir, o.PDs, o.Faults = *bin, t.TempDir(), 1, true
	o.Prepare = func(p *cluster.Process) { p.SetEnv(fmt.Sprint("TIKV_FAULT_INIT=space ", 1<<50)) }
	o.PDConfig = fmt.Sprintf("gc.client-wait-time = '0s'\nreplication.max-replicas = %d\n", o.Stores)
	o.StoreConfig += fmt.Sprintf("raftstore.capacity = %d\nraftstore.pd-store-heartbeat-tick-interval = '1s'\n", volumeBytes)
	o.StoreConfig += "raftstore.peer-stale-state-check-interval = '3s'\n"
	c, err := cluster.Start(timeout(t, time.Minute), o)
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	return c
}

func plainJob(name, address string) object {
	return object{"job_name": name, "static_configs": []object{{"targets": []string{address}}}}
}

// clusterJobs label the servers as the charts do.
func clusterJobs(t *testing.T, name string, c *cluster.Cluster) []object {
	job := func(component string, servers []*cluster.Process, port int) object {
		var targets []object
		for _, p := range servers {
			targets = append(targets, object{"targets": []string{p.Addrs[port]}, "labels": object{"tidb_cluster": name, "instance": p.Name}})
		}
		job := object{"job_name": name + "-" + component, "static_configs": targets}
		if tls := c.Opts.TLS; tls != nil {
			cert, key, err := tls.Sign("scraper-" + component)
			require.NoError(t, err)
			job["scheme"], job["tls_config"] = "https", object{"ca_file": tls.CA, "cert_file": cert, "key_file": key}
		}
		return job
	}
	return []object{job("pd", c.PDs, 0), job("tikv", c.Stores, 1)}
}

// What an etcd and another operator export when they are in trouble.  N rises with every scrape.
const foreignMetrics = `etcd_server_has_leader 1
etcd_mvcc_db_total_size_in_bytes 99
etcd_server_quota_backend_bytes 100
etcd_disk_wal_fsync_duration_seconds_bucket{le="8"} N
etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} N
grpc_server_handled_total{grpc_method="Range"} N
process_start_time_seconds N
process_cpu_seconds_total N
process_resident_memory_bytes 1e12
leader_election_master_status{name="flux"} 1
controller_runtime_reconcile_total{controller="helmrelease",result="error"} N
controller_runtime_reconcile_errors_total{controller="helmrelease"} N
controller_runtime_reconcile_time_seconds_bucket{controller="helmrelease",le="8"} N
controller_runtime_reconcile_time_seconds_bucket{controller="helmrelease",le="+Inf"} N
rest_client_requests_total{method="GET",code="200"} N
workqueue_depth{name="tikvgroup"} 9
workqueue_longest_running_processor_seconds{name="tikvgroup"} 999
`

func foreignProgram(t *testing.T) (address string) {
	var scrapes atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, strings.ReplaceAll(foreignMetrics, "N", fmt.Sprint(scrapes.Add(1))))
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// Alerts that only their delay keeps quiet here: after a stall of a busy machine, on a forecast from a few seconds, or
// because the stand-in for the API server refuses writes.
var noisyAlerts = strings.Fields(`PdDiskSlow PdTimestampsSlow PdClockBehind TikvDiskSlow TikvReadsSlow TikvWritesSlow
	TikvDiskFillsUp TikvOperatorFails`)

// rulesWithoutDelays copies our rule files so that alerts fire at once and end within seconds.  Noisy ones stay pending.
func rulesWithoutDelays(t *testing.T) (files []string) {
	dir, windows := t.TempDir(), strings.NewReplacer("[1m]", "[4s]", "[5m]", "[4s]")
	for _, source := range glob(t, "alerts/*.yaml") {
		var file struct {
			Groups []struct {
				Name  string
				Rules []object
			}
		}
		require.NoError(t, yaml.Unmarshal([]byte(windows.Replace(read(t, []string{source}))), &file))
		for _, group := range file.Groups {
			for _, rule := range group.Rules {
				rule["for"] = "0s"
				if slices.Contains(noisyAlerts, rule["alert"].(string)) {
					rule["for"] = "1d"
				}
			}
		}
		text, err := yaml.Marshal(file)
		require.NoError(t, err)
		name := filepath.Join(dir, filepath.Base(source))
		require.NoError(t, os.WriteFile(name, text, 0o644))
		files = append(files, name)
	}
	return files
}

func (s *site) samples(t *testing.T, query string) []prometheus.Sample {
	samples, err := s.prometheus.Samples(query)
	require.NoError(t, err, query)
	return samples
}

// symptoms are a cluster's firing alerts and the titles of its red tiles.
func (s *site) symptoms(t *testing.T, clusterName string) (found []string) {
	for _, alert := range s.samples(t, fmt.Sprintf(`count by (alertname) (ALERTS{alertstate="firing", tidb_cluster=~"%s|"})`, clusterName)) {
		found = append(found, alert.Labels["alertname"])
	}
	for title, tile := range s.tiles {
		result := s.samples(t, interpolate(tile.query, clusterName))
		require.LessOrEqual(t, len(result), 1, title)
		if tile.color(result) == "red" {
			found = append(found, title)
		}
	}
	return found
}

// expect waits until the victim has exactly these symptoms while the bystander has none.  One that ends in "?" may be absent.
func (s *site) expect(t *testing.T, symptoms ...string) {
	t.Helper()
	untilScraped(t, func() error {
		found := s.symptoms(t, victim)
		missing := func(name string) bool { return !strings.HasSuffix(name, "?") && !slices.Contains(found, name) }
		extra := func(name string) bool {
			return !slices.Contains(symptoms, name) && !slices.Contains(symptoms, name+"?")
		}
		if slices.ContainsFunc(symptoms, missing) || slices.ContainsFunc(found, extra) {
			return fmt.Errorf("alerts and red tiles are %q, want %q", found, symptoms)
		}
		if found := s.symptoms(t, bystander); len(found) > 0 {
			return fmt.Errorf("the second cluster shows %q", found)
		}
		return nil
	})
}

// untilScraped repeats a check, at the pace of the scrapes, until it passes.
func untilScraped(t *testing.T, check func() error) {
	t.Helper()
	for end := time.Now().Add(2 * cluster.HangGuard); ; time.Sleep(time.Second) {
		if err := check(); err == nil || time.Now().After(end) {
			require.NoError(t, err)
			return
		}
	}
}

// ctlCommand prepares a run of tikv-ctl, which ends with the test at the latest.
func ctlCommand(t *testing.T, c *cluster.Cluster, command string) *exec.Cmd {
	args := []string{"--pd", c.PDAddrs()}
	if tls := c.Opts.TLS; tls != nil {
		args = append(args, "--cacert", tls.CA, "--cert", tls.Cert, "--key", tls.Key)
	}
	return exec.CommandContext(t.Context(), filepath.Join(*bin, "tikv-ctl"), append(args, strings.Fields(command)...)...)
}

func runCtl(t *testing.T, c *cluster.Cluster, command string) {
	t.Helper()
	out, err := ctlCommand(t, c, command).CombinedOutput()
	require.NoError(t, err, "tikv-ctl %s: %s", command, out)
}
