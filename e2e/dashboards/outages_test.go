package dashboards

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

// TestOutages causes one outage after another.  Each must raise its alerts and turn its tiles red, no others, and
// nothing of the second cluster; after its repair, all is green again.
func TestOutages(t *testing.T) {
	s := startSite(t)
	s.expect(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"healthy", s.healthy},
		{"backups fail", s.backupsFail},
		{"certificate expires", s.certificateExpires},
		{"GC stuck", s.gcStuck},
		{"disk full", s.diskFull},
		{"slow store", s.slowStore},
		{"store down, then quorum lost", s.storesDown},
		{"PD down", s.pdDown},
		{"backup log and standby behind", s.followersBehind},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.run(t); s.expect(t) }) {
			return
		}
	}
}

func (s *site) awaitData(t *testing.T, query string) {
	t.Helper()
	untilScraped(t, func() error {
		if len(s.samples(t, query)) == 0 {
			return fmt.Errorf("no data for %s", query)
		}
		return nil
	})
}

func (s *site) healthy(t *testing.T) {
	s.awaitData(t, `changes(process_start_time_seconds{job="httpd"}[5m]) > 4`)
	require.Empty(t, s.samples(t, `count_over_time(ALERTS{tidb_cluster=""}[5m])`), "alerts about other programs")
	// Our operator does not run yet, and no cluster has this name, so any data is somebody else's.
	for _, q := range panelQueries(t, glob(t, "grafana/*.json"), "unknown") {
		if q.text != `up{tidb_cluster!=""}` && q.from != "TiKV: overview / Alerts" {
			require.Empty(t, s.samples(t, q.text), q.from)
		}
	}
	for name, stores := range map[string]int{victim: 3, bystander: 1} {
		s.awaitData(t, fmt.Sprint(interpolate(s.tiles["Stores up"].query, name), " == ", stores))
		s.awaitData(t, interpolate(s.tiles["PD members"].query, name)+" == 1")
	}
	for _, q := range panelQueries(t, glob(t, "grafana/overview.json"), "$cluster") {
		if leftToOutages.MatchString(q.text) && q.from != "TiKV: overview / Failing backups" {
			s.awaitData(t, interpolate(q.text, victim)+" or "+interpolate(q.text, bystander))
		}
	}
	rules, err := s.prometheus.Rules()
	require.NoError(t, err)
	for _, rule := range rules {
		require.Empty(t, rule.LastError, rule.Name)
	}
}

func (s *site) backupsFail(t *testing.T) {
	version := 1
	ago := func(age time.Duration) string { return time.Now().Add(-age).UTC().Format(time.RFC3339) }
	succeeded := func(full, increment time.Duration) {
		version++
		s.objects["tikvbackupschedules"] <- fmt.Sprintf(`{"apiVersion": "tikv.org/v1alpha2", "kind": "TikvBackupSchedule",
			"metadata": {"name": "nightly", "namespace": "kv", "uid": "u1", "resourceVersion": "%d", "creationTimestamp": "2020-01-01T00:00:00Z"},
			"spec": {"cluster": "basic", "schedule": "0 2 * * *", "incrementalEvery": "1h"},
			"status": {"lastFullSuccessTime": %q, "lastSuccessTime": %q}}`, version, ago(full), ago(increment))
	}
	require.NoError(t, s.operator.Start())
	succeeded(3*time.Hour, 3*time.Hour)
	s.expect(t, "TikvBackupTooOld", "Failing backups", "Alerts")
	succeeded(72*time.Hour, 0)
	s.expect(t, "TikvFullBackupTooOld", "Failing backups", "Alerts")
	succeeded(3*time.Hour, 0)
	s.expect(t)

	// A full backup fails, and the increment after it must not hide that.
	s.objects["tikvbackups"] <- fmt.Sprintf(`{"apiVersion": "tikv.org/v1alpha2", "kind": "TikvBackup",
		"metadata": {"name": "nightly-1", "namespace": "kv", "uid": "u2", "resourceVersion": "9",
			"ownerReferences": [{"kind": "TikvBackupSchedule", "name": "nightly", "uid": "u1", "controller": true}]},
		"spec": {"cluster": "basic"}, "status": {"phase": "Failed", "completionTime": %q}}`, ago(time.Hour))
	s.expect(t, "TikvBackupFails", "Failing backups", "Alerts")
	succeeded(0, 0)
}

// followersBehind leaves in PD what followers that died an hour ago would have left.
func (s *site) followersBehind(t *testing.T) {
	change := func(route, item string, fields map[string][]byte) {
		fields["key"] = []byte("/global/config/tikv-backup/" + item)
		body, err := json.Marshal(fields)
		require.NoError(t, err)
		require.NoError(t, s.Admin("POST", "/v3/kv/"+route, string(body), nil))
	}
	position := fmt.Append(nil, time.Now().Add(-time.Hour).UnixMilli()<<18)
	change("put", "log-position", map[string][]byte{"value": position})
	s.expect(t, "TikvBackupLogBehind", "Alerts")
	change("put", "standby-position", map[string][]byte{"value": position})
	for _, q := range panelQueries(t, glob(t, "grafana/pd.json"), victim) {
		if leftToOutages.MatchString(q.text) {
			s.awaitData(t, q.text+" >= 3600")
		}
	}
	require.NoError(t, s.Admin("DELETE", "/pd/api/v1/backup/log", "", nil))
	s.expect(t, "TikvStandbyBehind", "Alerts")
	change("deleterange", "standby-position", map[string][]byte{})
}

func (s *site) certificateExpires(t *testing.T) {
	const day = 24 * time.Hour
	_, _, err := s.Opts.TLS.SignValid("server", time.Now().Add(-88*day), time.Now().Add(2*day))
	require.NoError(t, err)
	s.expect(t, "TikvCertificateExpires", "Certificates expiring", "Alerts")
	s.awaitData(t, fmt.Sprint(`count(ALERTS{alertname="TikvCertificateExpires", type="cert"}) == `, len(s.PDs)+len(s.Stores)))
	// The shortest lifetime that the operator issues, when it is due for renewal.
	_, _, err = s.Opts.TLS.SignValid("server", time.Now().Add(-4*time.Hour), time.Now().Add(2*time.Hour))
	require.NoError(t, err)
}

func (s *site) gcStuck(t *testing.T) {
	runCtl(t, s.Cluster, "gc barrier set forgotten-export --at 48h --ttl 6h")
	runCtl(t, s.Cluster, "gc lifetime 10m")
	s.expect(t, "TikvGcStuck", "GC overdue", "Alerts")
	runCtl(t, s.Cluster, "gc barrier delete forgotten-export")
	runCtl(t, s.Cluster, "gc run")
}

func (s *site) diskFull(t *testing.T) {
	// One store stays empty, so that the cluster's average looks harmless.
	free := func(percent int) {
		for _, store := range s.Stores[:2] {
			_, err := store.Fault("space %d", volumeBytes*percent/100)
			require.NoError(t, err)
		}
	}
	free(29)
	s.expect(t, "TikvDiskAlmostFull", "Disk headroom", "Alerts")
	runCtl(t, s.Cluster, "raw put still writable")
	free(19)
	s.expect(t, "TikvDiskFull", "TikvDiskAlmostFull", "Disk headroom", "Alerts")
	s.keepWriting(t)
	s.awaitData(t, "tikv_raftstore_disk_full_rejected_total > 0")
	free(100)
}

func (s *site) slowStore(t *testing.T) {
	s.keepWriting(t)
	store := s.Stores[0]
	_, err := store.Fault("delay sync,write */raft-engine/* 200")
	require.NoError(t, err)
	s.expect(t, "TikvStoreSlow", "Slow stores", "Alerts", "TikvReplicasBehind?")
	s.awaitData(t, fmt.Sprintf(`ALERTS{alertname="TikvStoreSlow", instance=%q}`, store.Name))
	s.awaitData(t, fmt.Sprintf(`ALERTS{alertname="TikvDiskSlow", instance=%q}`, store.Name))
	_, err = store.Fault("clear")
	require.NoError(t, err)
}

func (s *site) storesDown(t *testing.T) {
	away := []string{"TikvStoreAway", "Stores unreachable", "Alerts", "TikvReplicasBehind?", "TikvReplicasMissing?"}
	s.Stores[0].Kill()
	s.expect(t, away...)
	s.Stores[1].Kill()
	s.expect(t, append(away, "TikvQuorumLost", "Regions without quorum", "TikvRegionsWithoutLeader?", "Replicas without leader?")...)
	require.NoError(t, s.StartStopped(timeout(t, cluster.HangGuard)))
}

func (s *site) pdDown(t *testing.T) {
	s.PDs[0].Kill()
	s.expect(t, "PdNoLeader", "PdMemberAway", "PD members", "Alerts",
		"Stores up", "Stores unreachable", "Regions without quorum", "Regions short of replicas") // These have no data.
	require.NoError(t, s.StartStopped(timeout(t, cluster.HangGuard)))
}

// keepWriting attempts a few writes a second until the test ends.
func (s *site) keepWriting(t *testing.T) {
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for ; t.Context().Err() == nil; time.Sleep(300 * time.Millisecond) {
			_ = ctlCommand(t, s.Cluster, "raw put key value").Run()
		}
	}()
}
