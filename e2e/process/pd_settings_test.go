package process

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/pingcap/kvproto/pkg/resource_manager"
)

func pdConfigFlag(t *testing.T, toml string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "pd.toml")
	if err := os.WriteFile(path, []byte(toml), 0o644); err != nil {
		t.Fatal(err)
	}
	return "--config=" + path
}

// pdOutput runs pd-server with flags that make it print something and succeed.
func pdOutput(t *testing.T, flags ...string) string {
	t.Helper()
	out, err := exec.Command(filepath.Join(*bin, "pd-server"), flags...).CombinedOutput()
	if err != nil {
		t.Fatalf("pd-server %v: %v: %s", flags, err, out)
	}
	return string(out)
}

// pdAnswer sends a request that must succeed and decodes the answer.
func pdAnswer[T any](t *testing.T, c *cluster.Cluster, method, path, body string) T {
	t.Helper()
	var answer T
	if err := c.Admin(method, "/pd/api/"+path, body, &answer); err != nil {
		t.Fatal(err)
	}
	return answer
}

// pdRefuses sends a request that must fail with an error that contains want.
func pdRefuses(t *testing.T, c *cluster.Cluster, method, path, body, want string) {
	t.Helper()
	err := c.Admin(method, "/pd/api/"+path, body, nil)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("%s %s %s: want an error with %q, got %v", method, path, body, want, err)
	}
}

func restartOnlyPD(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	c.PDs[0].Kill()
	if err := c.PDs[0].Start(); err != nil {
		t.Fatal(err)
	}
	await(t, "PD serves again", func() bool { return c.Admin("GET", "/pd/api/v1/config", "", nil) == nil })
}

func TestPDSettingsReferenceIsCurrent(t *testing.T) {
	committed, err := os.ReadFile("../../docs/reference/configuration-pd.md")
	if err != nil {
		t.Fatal(err)
	}
	if string(committed) != pdOutput(t, "--config-info", "markdown") {
		t.Error("docs/reference/configuration-pd.md is out of date; run `make generate-docs`")
	}
}

func TestPDSettingsOfTheOriginalPassTheCheck(t *testing.T) {
	for toml, warning := range map[string]string{
		`security.redact-info-log = "MARKER"`:                      "",
		`tick-interval = "500ms"`:                                  "",
		`log-level = "WARN"`:                                       "",
		`log.format = "console"`:                                   "",
		`auto-compaction-retention = "24"`:                         "",
		`security.encryption.data-encryption-method = "plaintext"`: "",
		`keyspace.pre-alloc = ["DEFAULT"]`:                         "",
		`keyspace.meta-service-groups = { a = "b" }`:               "meta-service-groups has no effect",
		`security.cacert-path = "ca.pem"`:                          "does not protect",
		`schedule.schedulers = [{ type = "evict-leader", args = ["1"], disable = false }]`: "",
		`schedule.schedulers = [{ type = "random-merge" }]`:                                "it is not implemented",
		`lease = 3`: ":1: lease has no effect",
		`schedule.scheduler-max-waiting-operator = 9`:                 "scheduler-max-waiting-operator has no effect",
		`replication-mode.dr-auto-sync.dr-replicas = 1`:               "placement rules say how many",
		`dashboard = { enable-telemetry = true }`:                     "dashboard.enable-telemetry has no effect",
		`controller.request-unit = { read-base-cost = 0.5, x = 1.0 }`: "controller.request-unit has no effect",
	} {
		out := pdOutput(t, "--config-check", pdConfigFlag(t, toml))
		if got := strings.Count(out, "warning"); got != min(len(warning), 1) || !strings.Contains(out, warning) {
			t.Errorf("%s: want the warning %q, got %q", toml, warning, out)
		}
	}
	pdOutput(t, "--config-check", "-L=warn")
	wants(t, pdOutput(t, "--config-check", "--metrics-addr=gateway:9091"), "--metrics-addr has no effect")
	wants(t, refused(t, "pd-server", "--config-check", pdConfigFlag(t, "replication.max-replica = 3")),
		"did you mean replication.max-replicas?")
}

func TestPDSettingsMisspelledSchedulersFailTheCheck(t *testing.T) {
	for entry, want := range map[string]string{
		`type = "balnce-leader"`:          `:2: schedule.schedulers: unknown type "balnce-leader"`,
		"type = 'label'\ndisabled = true": ":3: schedule.schedulers: unknown key disabled",
		"type = 'label'\ndisable = 'yes'": "expected true or false",
	} {
		wants(t, refused(t, "pd-server", "--config-check", pdConfigFlag(t, "[[schedule.schedulers]]\n"+entry)), want)
	}
}

func TestPDSettingsThatCannotBeKeptStopTheStart(t *testing.T) {
	for toml, want := range map[string]string{
		`replication-mode.replication-mode = "sync"`:                "invalid replication mode",
		`security.encryption.data-encryption-method = "aes128-ctr"`: "needs a master-key",
		`keyspace.pre-alloc = ["a b"]`:                              "illegal keyspace name",
		`security.cert-allowed-cn = ["tidb"]`:                       "cert-allowed-cn requires",
		`initial-cluster-state = "existing"`:                        "start with --join",
	} {
		wants(t, refused(t, "pd-server", append(pdArgs(t, t.TempDir()), pdConfigFlag(t, toml))...), want)
	}
}

// One member with JSON logs at level error, started with a low limit of open files.
func TestPDSettingsOfARunningMember(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, PDConfig: `
		lease = 3
		tick-interval = "200ms"
		auto-compaction-mode = "revision"
		auto-compaction-retention = "10"
		log = { level = "ERROR", format = "json" }
		replication.max-replicas = 3`})
	pd := c.PDs[0]
	awaitLog := func(t *testing.T, text string) {
		t.Helper()
		await(t, text+" in the log", func() bool { return strings.Contains(pd.Read("pd.log"), text) })
	}

	t.Run("a key without effect is logged once", func(t *testing.T) {
		awaitLog(t, "lease has no effect")
		if n := strings.Count(pd.Read("pd.log"), "has no effect"); n != 1 {
			t.Errorf("%d warnings:\n%s", n, pd.Read("pd.log"))
		}
	})
	t.Run("signals", func(t *testing.T) {
		pd.Signal(syscall.SIGHUP)
		pd.Signal(syscall.SIGUSR1)
		pdAnswer[any](t, c, "GET", "v1/config", "")
	})
	t.Run("online changes", func(t *testing.T) {
		pdRefuses(t, c, "POST", "v1/config", `{"security.encryption.data-encryption-method": "aes128-ctr"}`, "cannot be changed online")
		wants(t, pdAnswer[string](t, c, "POST", "v1/config", `{"witness-schedule-limit": 9}`), "has no effect")
		awaitLog(t, "witness-schedule-limit has no effect")
		hot := "v1/scheduler-config/balance-hot-region-scheduler/config"
		wants(t, pdAnswer[string](t, c, "POST", hot, `{"min-hot-cpu-rate": 5}`), "min-hot-cpu-rate has no effect")
		if answer := pdAnswer[string](t, c, "POST", hot, `{"src-tolerance-ratio": 2}`); answer != "Config is updated." {
			t.Error(answer)
		}
		pdAnswer[string](t, c, "POST", "v1/config", `{"max-gap-reset-ts": "876000h"}`)
		pdAnswer[string](t, c, "POST", "v1/admin/reset-ts", fmt.Sprintf(`{"tso": "%d"}`, uint64(4e12)<<18))
	})
	t.Run("a key without effect is named even if its value stays", func(t *testing.T) {
		for _, body := range []string{`{"high-space-ratio": 0.7}`, `{"schedule.max-affinity-merge-region-size": 256}`} {
			wants(t, pdAnswer[string](t, c, "POST", "v1/config", body), "has no effect")
		}
		section := pdAnswer[json.RawMessage](t, c, "GET", "v1/config/schedule", "")
		if answer := pdAnswer[string](t, c, "POST", "v1/config/schedule", string(section)); answer != "The config is updated." {
			t.Error(answer)
		}
		wants(t, string(pdAnswer[json.RawMessage](t, c, "GET", "v1/config", "")), "meta-service-groups")
	})
	t.Run("schedulers", func(t *testing.T) {
		pdRefuses(t, c, "POST", "v1/config", `{"schedule.schedulers": [{"type": "shuffle-leader"}]}`, "cannot be changed online")
		pdRefuses(t, c, "POST", "v1/config/schedule", `{"schedulers": []}`, "cannot be changed online")
		region, err := c.RegionAt("a")
		if err != nil {
			t.Fatal(err)
		}
		store := region.Leader.StoreID
		for _, name := range []string{"evict-leader", "grant-leader"} {
			pdAnswer[string](t, c, "POST", "v1/schedulers", fmt.Sprintf(`{"name": "%s-scheduler", "store_id": %d}`, name, store))
		}
		for _, name := range []string{"evict-leader", "grant-leader", "evict-slow-store", "balance-leader", "balance-region", "balance-hot-region"} {
			path := "v1/scheduler-config/" + name + "-scheduler/"
			shown := pdAnswer[json.RawMessage](t, c, "GET", path+"list", "")
			if answer := pdAnswer[string](t, c, "POST", path+"config", string(shown)); strings.Contains(answer, "Warning") {
				t.Errorf("%s: %s", name, answer)
			}
		}
		evict := "v1/scheduler-config/evict-leader-scheduler/"
		pdAnswer[string](t, c, "POST", evict+"config", `{"name": "evict-leader-scheduler", "batch": 5}`)
		if shown := pdAnswer[struct{ Batch int }](t, c, "GET", evict+"list", ""); shown.Batch != 5 {
			t.Errorf("batch %d", shown.Batch)
		}
		pdRefuses(t, c, "POST", evict+"config", `{"store-id-ranges": {}}`, "cannot be changed")
		pdRefuses(t, c, "POST", evict+"config", fmt.Sprintf(`{"store_id": %d, "ranges": ["a", "b"]}`, store), "all leaders")
	})
	t.Run("settings can be reset", func(t *testing.T) {
		config := func() string { return fmt.Sprint(pdAnswer[map[string]any](t, c, "GET", "v1/config", "")) }
		const keys = "schedule.merge-schedule-limit,schedule.disable-make-up-replica,schedule.store-limit," +
			"replication-mode.dr-auto-sync.wait-store-timeout,label-property.reject-leader,gc.lifetime"
		pdAnswer[string](t, c, "POST", "v1/config?reset="+keys, `{}`)
		before := config()
		pdAnswer[string](t, c, "POST", "v1/config", `{"schedule.merge-schedule-limit": 3, "schedule.disable-make-up-replica": true,
			"schedule.store-limit": {"1": {"add-peer": 5}}, "replication-mode.dr-auto-sync.wait-store-timeout": "2m",
			"label-property.reject-leader": [{"key": "zone", "value": "far"}], "gc.lifetime": "24h"}`)
		pdAnswer[string](t, c, "POST", "v1/config?reset="+keys, `{}`)
		if after := config(); after != before {
			t.Errorf("before: %s\nafter: %s", before, after)
		}
		pdRefuses(t, c, "POST", "v1/config?reset=schedule.typo", `{}`, "no such key")
	})
	t.Run("a store limit expires", func(t *testing.T) {
		limit := func() map[string]float64 {
			for _, only := range pdAnswer[map[string]map[string]float64](t, c, "GET", "v1/stores/limit", "") {
				return only
			}
			return nil
		}
		pdAnswer[string](t, c, "POST", "v1/stores/limit?ttlSecond=3600", `{"rate": 77}`)
		pdAnswer[string](t, c, "POST", "v1/stores/limit", `{"rate": 20, "type": "remove-peer"}`)
		if now := limit(); now["add-peer"] != 77 || now["remove-peer"] != 77 {
			t.Errorf("limit %v", now)
		}
		pdAnswer[string](t, c, "POST", "v1/stores/limit?ttlSecond=1", `{"rate": 77}`)
		await(t, "the stored limit", func() bool { return limit()["bytes-per-second"] == 100<<20 && limit()["remove-peer"] == 20 })
		pdAnswer[string](t, c, "DELETE", "v1/stores/limit", "")
		if now := limit(); now["remove-peer"] != now["add-peer"] {
			t.Errorf("limit %v", now)
		}
	})
	t.Run("history is kept by revisions", func(t *testing.T) {
		for range 20 {
			if err := c.Admin("POST", "/v3/kv/put", `{"key": "aw==", "value": "dg=="}`, nil); err != nil {
				t.Fatal(err)
			}
		}
		await(t, "a compaction", func() bool {
			err := c.Admin("POST", "/v3/kv/range", `{"key": "aw==", "revision": 2}`, nil)
			return err != nil && strings.Contains(err.Error(), "compacted")
		})
	})
	t.Run("stored values win, and an earlier release's dr-auto-sync still opens", func(t *testing.T) {
		id := pdAnswer[struct{ ID uint64 }](t, c, "GET", "v1/cluster", "").ID
		put, _ := json.Marshal(map[string][]byte{
			"key":   fmt.Appendf(nil, "/pd/%d/config", id),
			"value": []byte(`{"replication": {"max-replicas": 5}, "replication-mode": {"replication-mode": "dr-auto-sync"}}`),
		})
		if err := c.Admin("POST", "/v3/kv/put", string(put), nil); err != nil {
			t.Fatal(err)
		}
		restartOnlyPD(t, c)
		awaitLog(t, "dr-auto-sync has no effect until")
		awaitLog(t, "replication.max-replicas = 3 in the configuration file has no effect")
		if status := pdAnswer[struct{ Mode string }](t, c, "GET", "v1/replication_mode/status", ""); status.Mode != "dr-auto-sync" {
			t.Errorf("mode %s", status.Mode)
		}
	})
	t.Run("every line is JSON", func(t *testing.T) {
		for _, line := range strings.Split(strings.TrimSpace(pd.Read("pd.log")+pd.Read("stdout.log")), "\n") {
			if !json.Valid([]byte(line)) {
				t.Error(line)
			}
		}
	})
}

func TestPDSettingsOverGRPC(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1})
	ctx, cancel := context.WithTimeout(context.Background(), pdTestLimit)
	defer cancel()
	conn, header := dialOnlyPD(t, c)
	pd := pdpb.NewPDClient(conn)

	t.Run("block-safe-point-v1", func(t *testing.T) {
		request := &pdpb.UpdateServiceGCSafePointRequest{Header: header, ServiceId: []byte("backup/1"), TTL: 60, SafePoint: 5}
		if _, err := pd.UpdateServiceGCSafePoint(ctx, request); err != nil {
			t.Fatal(err)
		}
		pdAnswer[string](t, c, "POST", "v1/config", `{"block-safe-point-v1": "true"}`)
		_, err := pd.UpdateServiceGCSafePoint(ctx, request)
		wants(t, fmt.Sprint(err), "block-safe-point-v1")
		reply, err := pd.UpdateGCSafePoint(ctx, &pdpb.UpdateGCSafePointRequest{Header: header, SafePoint: 5})
		wants(t, fmt.Sprint(reply, err), "block-safe-point-v1")
	})
	t.Run("older clients load the controller's settings as global configuration", func(t *testing.T) {
		if err := c.Admin("POST", "/resource-manager/api/v1/config/controller", `{"ltb-max-wait-duration": "7s"}`, nil); err != nil {
			t.Fatal(err)
		}
		reply, err := pd.LoadGlobalConfig(ctx, &pdpb.LoadGlobalConfigRequest{ConfigPath: "resource_group/controller"})
		if err != nil || len(reply.Items) != 1 {
			t.Fatal(reply, err)
		}
		wants(t, string(reply.Items[0].Payload), "7s")
	})
	t.Run("adding a resource group can be repeated", func(t *testing.T) {
		request := &resource_manager.PutResourceGroupRequest{Group: &resource_manager.ResourceGroup{Name: "g"}}
		for range 2 {
			if _, err := resource_manager.NewResourceManagerClient(conn).AddResourceGroup(ctx, request); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestPDSettingsOneDashAndOpenFiles(t *testing.T) {
	program, err := filepath.Abs(filepath.Join(*bin, "pd-server"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	args := append([]string{"-c", `cd "$0" && ulimit -Sn 100 && exec "$@"`, dir, program, "-force-new-cluster"},
		pdArgs(t, filepath.Join(dir, "data"))...)
	pd := cluster.Command("pd", dir, "sh", args...)
	if err := pd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pd.Kill)
	await(t, "the log on standard error", func() bool { return strings.Contains(pd.Read("stdout.log"), "pd-server serves") })
	limits, err := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pd.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	if m := regexp.MustCompile(`Max open files +(\w+) +(\w+)`).FindSubmatch(limits); string(m[1]) != string(m[2]) {
		t.Errorf("%s", m[0])
	}
}

func TestPDSettingsOfLabels(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3, PDConfig: `
		replication.location-labels = ["zone"]
		[[label-property.reject-leader]]
		key = "zone"
		value = "far"`})
	region, err := c.RegionAt("a")
	if err != nil {
		t.Fatal(err)
	}
	far := region.Leader.StoreID
	label := fmt.Sprintf("v1/store/%d/label", far)

	pdAnswer[string](t, c, "POST", label, `{"zone": "far"}`)
	await(t, "the far store hands over", func() bool {
		now, err := c.RegionAt("a")
		return err == nil && now.Leader.StoreID != far
	})
	transfer := fmt.Sprintf(`{"name": "transfer-leader", "region_id": %d, "to_store_id": %d}`, region.ID, far)
	pdRefuses(t, c, "POST", "v1/operators", transfer, "reject-leader")

	move := fmt.Sprintf(`{"name": "transfer-region", "region_id": %d, "to_store_ids": [%d], "peer_roles": ["learner"]}`, region.ID, far)
	pdRefuses(t, c, "POST", "v1/operators", move, "the replica would vote")

	pdAnswer[string](t, c, "POST", "v1/config", `{"strictly-match-label": "true"}`)
	pdRefuses(t, c, "POST", label, `{"rack": "r1"}`, "must be one of location-labels")
	pdRefuses(t, c, "DELETE", label, `"zone"`, "needs the label zone")
	unlabelled, err := c.AddStore(4)
	if err != nil {
		t.Fatal(err)
	}
	await(t, "the new store is refused", func() bool {
		return strings.Contains(unlabelled.Read("tikv.log")+unlabelled.Read("stdout.log"), "needs the label zone")
	})
	if states, err := c.StoreStates(); err != nil || len(states) != 3 {
		t.Errorf("stores: %v, %v", states, err)
	}

	pdAnswer[string](t, c, "POST", "v1/stores/limit", `{"rate": 77, "labels": {"zone": "far"}}`)
	for id, limit := range pdAnswer[map[uint64]map[string]float64](t, c, "GET", "v1/stores/limit", "") {
		if (limit["add-peer"] == 77) != (id == far) {
			t.Errorf("store %d has the limit %v", id, limit)
		}
	}

	pdAnswer[string](t, c, "POST", "v1/config/label-property",
		`{"type": "reject-leader", "action": "delete", "label-key": "zone", "label-value": "far"}`)
	states, err := c.StoreStates()
	if err != nil {
		t.Fatal(err)
	}
	for _, store := range c.Stores {
		if states[store.Addrs[0]].ID != far {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), pdTestLimit)
		defer cancel()
		if err := c.TransferLeader(ctx, "a", store); err != nil {
			t.Fatal(err)
		}
	}
}
