package ansible

import (
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

// lifecycle takes one cluster through everything that the playbooks do.
type lifecycle struct {
	*control
	kv1, kv2, kv3, kv4 *host
}

func TestLifecycle(t *testing.T) {
	requireNamespaces(t)
	t.Parallel()
	l := lifecycle{newControl(t), boot(t, 1), boot(t, 2), boot(t, 3), boot(t, 4)}
	l.deploy()
	l.addHostWhileFirstIsDown()
	finishLoad := startLoad(t, "10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379")
	l.scaleOut()
	l.decommission()
	l.failUpgrade()
	l.resumeUpgrade()
	finishLoad()
	l.loseHostsDuringUpgrade()
	l.decommissionDeadMember()
}

func (l lifecycle) deploy() {
	l.vars["tikv_package"] = oldPackage
	set(l.vars, "tikv_store_config", "raftstore", "pd-store-heartbeat-tick-interval", "1s")
	set(l.vars, "tikv_store_config", "storage", "reserve-space", "0KiB")
	l.fails(deploy+" --limit kv-1", "No PD host reports a leader")
	l.succeeds(deploy)
	require.ElementsMatch(l.t, []string{"kv-1", "kv-2", "kv-3"}, l.kv1.members())
	require.ElementsMatch(l.t, []string{"10.0.0.1 a Up", "10.0.0.2 b Up", "10.0.0.3 c Up"}, l.kv1.stores())
	l.changesNothing(deploy)
	l.fails(removeStore+"kv-1", "Only 2 stores would be up")
}

func (l lifecycle) addHostWhileFirstIsDown() {
	l.hosts["kv-4"] = mapping{"ansible_host": l.kv4.address, "tikv_labels": mapping{"zone": "a"}}
	l.pd = slices.Insert(l.pd, 0, "kv-4")
	l.kv1.disconnect()
	l.awaitLossOf(l.kv1, l.kv2)
	l.fails(deploy+" -e tikv_wait_seconds=1", "Wait until the other PD members are healthy")
	l.kv4.run("test ! -e /var/lib/pd")
	l.kv1.connect()
}

func (l lifecycle) scaleOut() {
	before := l.allPids(l.kv1, l.kv2, l.kv3)
	l.tikv = append(l.tikv, "kv-4")
	l.succeeds(deploy + " --limit kv-4")
	require.ElementsMatch(l.t, []string{"kv-1", "kv-2", "kv-3", "kv-4"}, l.kv4.members())
	require.Contains(l.t, l.kv2.stores(), "10.0.0.4 a Up")
	require.Equal(l.t, before, l.allPids(l.kv1, l.kv2, l.kv3))
}

func (l lifecycle) decommission() {
	l.succeeds(removeStore + "kv-1")
	require.Contains(l.t, l.kv2.stores(), "10.0.0.1 a Tombstone")
	l.kv1.leadPD()
	require.Contains(l.t, l.succeeds(removeMember+"kv-1"), "Transfer the leadership")
	require.ElementsMatch(l.t, []string{"kv-2", "kv-3", "kv-4"}, l.kv2.members())
	l.changesNothing(removeStore + "kv-1 -e member=kv-1")
	l.fails(deploy, "tikv-server on kv-1 was decommissioned")
	require.Equal(l.t, []string{"0", "0"}, l.allPids(l.kv1))
	l.kv1.run("! systemctl is-enabled pd-server tikv-server")

	before := l.allPids(l.kv2, l.kv3, l.kv4)
	l.pd, l.tikv = []string{"kv-2", "kv-3", "kv-4"}, []string{"kv-2", "kv-3", "kv-4"}
	l.succeeds(deploy)
	require.NotContains(l.t, l.kv2.run("cat /etc/tikv/*.env"), l.kv1.address)
	require.Equal(l.t, before, l.allPids(l.kv2, l.kv3, l.kv4))
}

func (l lifecycle) failUpgrade() {
	before := l.allPids(l.kv2, l.kv3, l.kv4)
	l.vars["tikv_package"] = newPackage
	set(l.vars, "tikv_pd_config", "schedule", "leader-schedule-limit", 7)
	set(l.hosts["kv-4"], "tikv_store_config", mapping{"log": mapping{"levle": "info"}})
	l.fails(upgrade, "log.levle")
	require.Equal(l.t, before, l.allPids(l.kv2, l.kv3, l.kv4))
	delete(l.hosts["kv-4"].(mapping), "tikv_store_config")

	// This passes the check, but the store cannot start with it.
	untouched := pids("tikv-server", l.kv4)
	set(l.hosts["kv-3"], "tikv_store_config", mapping{"log": mapping{"file": mapping{"filename": "/proc/none/tikv.log"}}})
	l.failsAfterRestartOf(l.kv3)
	require.NotContains(l.t, l.schedulers(), "evict-leader-scheduler")
	require.Equal(l.t, untouched, pids("tikv-server", l.kv4))
	require.True(l.t, l.kv4.runs("pd-server", newPackage))
	require.True(l.t, l.kv4.runs("tikv-server", oldPackage))
	delete(l.hosts["kv-3"].(mapping), "tikv_store_config")
}

func (l lifecycle) resumeUpgrade() {
	// kv-2 needs another restart, which must wait until kv-3 is repaired.
	set(l.vars, "tikv_store_config", "slow-log-threshold", "3s")
	members, restarts := pids("pd-server", l.kv2, l.kv3, l.kv4), 0
	out, _ := l.run(upgrade, func(line string) bool {
		if strings.HasPrefix(line, "changed: [kv-4 -> ") { // The eviction.
			return true
		}
		restarts += len(restart.FindAllString(line, -1))
		return false
	})
	require.Equal(l.t, 2, restarts, out)
	require.Contains(l.t, l.schedulers(), "evict-leader-scheduler", out)

	finished := pids("tikv-server", l.kv2, l.kv3)
	l.succeeds(upgrade)
	require.NotContains(l.t, l.schedulers(), "evict-leader-scheduler")
	require.Equal(l.t, finished, pids("tikv-server", l.kv2, l.kv3))
	require.Equal(l.t, members, pids("pd-server", l.kv2, l.kv3, l.kv4))
	for _, h := range []*host{l.kv2, l.kv3, l.kv4} {
		require.True(l.t, h.runs("pd-server", newPackage) && h.runs("tikv-server", newPackage), h.name)
		var config mapping
		require.NoError(l.t, h.get("20180", "/config", &config))
		require.Equal(l.t, "3s", config["slow-log-threshold"])
	}
	var schedule mapping
	l.kv2.pd("config/schedule", &schedule)
	require.EqualValues(l.t, 7, schedule["leader-schedule-limit"])
	l.changesNothing(upgrade)
}

var restart = regexp.MustCompile(`^TASK \[tikv : Restart the server\]`)

// failsAfterRestartOf runs an upgrade that gives up on the host's store, and has patience for all others.
func (l lifecycle) failsAfterRestartOf(h *host) {
	l.t.Helper()
	set(l.hosts[h.name], "tikv_wait_seconds", "{{ 1 if tikv_restart is defined and tikv_restart.name == 'tikv-server' else 300 }}")
	l.fails(upgrade, "Wait until the server is ready")
	delete(l.hosts[h.name].(mapping), "tikv_wait_seconds")
}

func (l lifecycle) loseHostsDuringUpgrade() {
	set(l.vars, "tikv_store_config", "slow-log-threshold", "4s")
	out, err := l.run(upgrade+" --limit kv-3", func(line string) bool {
		if strings.Contains(line, "Evict the leaders") {
			require.NoError(l.t, os.Remove(l.kv3.sshFile()))
		}
		return false
	})
	require.Error(l.t, err, out)
	require.Contains(l.t, out, "End the eviction")
	require.NotContains(l.t, l.schedulers(), "evict-leader-scheduler")
	l.kv3.connect()

	// PD still shows this store as Up.
	before := pids("tikv-server", l.kv2)
	l.kv4.run("systemctl stop tikv-server")
	l.fails(upgrade+" --limit kv-2 -e tikv_wait_seconds=1", "Wait until the other stores")
	require.Equal(l.t, before, pids("tikv-server", l.kv2))
}

func (l lifecycle) decommissionDeadMember() {
	l.kv2.disconnect()
	l.awaitLossOf(l.kv2, l.kv3)
	l.fails(removeMember+"kv-3", "PD would lose its quorum")
	out, err := l.run(removeMember+"kv-2", nil)
	require.NoError(l.t, err, out)
	require.ElementsMatch(l.t, []string{"kv-3", "kv-4"}, l.kv3.members())
	l.kv2.connect()
	l.fails(deploy, "pd-server on kv-2 is no longer part of the cluster")
}

// awaitLossOf waits until PD is led by a survivor and has noticed that a member is gone.
func (l lifecycle) awaitLossOf(lost, survivor *host) {
	survivor.leadPD()
	type member struct {
		Name   string
		Health bool
	}
	await(l.t, "PD to miss "+lost.name, func() error {
		var members []member
		if survivor.pd("health", &members); !slices.Contains(members, member{lost.name, false}) {
			return fmt.Errorf("members: %v", members)
		}
		return nil
	})
}

func (l lifecycle) allPids(hosts ...*host) []string {
	return append(pids("pd-server", hosts...), pids("tikv-server", hosts...)...)
}

func (l lifecycle) schedulers() (names []string) {
	await(l.t, "PD to schedule", func() error {
		if l.kv2.pd("schedulers", &names); len(names) == 0 {
			return errors.New("no scheduler runs yet")
		}
		return nil
	})
	return names
}

// TestSingleHostWithTLS also covers what only a cluster without redundancy needs.
func TestSingleHostWithTLS(t *testing.T) {
	requireNamespaces(t)
	t.Parallel()
	h := boot(t, 5)
	c := newSingleHost(t, h)
	authority, err := cluster.NewTLS(c.dir, "unused")
	require.NoError(t, err)
	issue := func(name string) string {
		cert, key, err := authority.SignFor(pkix.Name{CommonName: name}, h.address)
		require.NoError(t, err)
		c.vars["tikv_tls_ca"], c.vars["tikv_tls_cert"], c.vars["tikv_tls_key"] = authority.CA, cert, key
		pem, err := os.ReadFile(cert)
		require.NoError(t, err)
		return strings.TrimSpace(string(pem))
	}
	ctl := fmt.Sprintf("cd /etc/tikv; tikv-ctl --pd %s:2379 --cacert ca.crt --cert tls.crt --key tls.key raw ", h.address)
	set(c.vars, "tikv_pd_config", "label-property", "reject-leader", []mapping{{"key": "zone", "value": "z"}})
	issue("first")

	set(c.vars, "tikv_pd_config", "force-new-cluster", true)
	c.fails(deploy, "must not set")
	delete(c.vars["tikv_pd_config"].(mapping), "force-new-cluster")
	c.succeeds(deploy)
	h.run(ctl + "put hello world")
	require.Error(t, h.get("2379", "/pd/api/v1/members", nil), "a request without TLS")
	h.run("! setpriv --reuid nobody --regid nogroup --clear-groups cat /etc/tikv/tls.key")
	c.fails(removeMember+h.name, "PD would lose its quorum")

	// The only member cannot start, so the next run has no PD to ask.
	set(c.vars, "tikv_pd_config", "log", "file", "filename", "/proc/none/pd.log")
	c.fails(upgrade+" -e tikv_wait_seconds=3", "Wait until the server is ready")
	delete(c.vars["tikv_pd_config"].(mapping), "log")
	renewed := issue("second")
	c.succeeds(upgrade)
	require.Contains(t, h.run("echo | openssl s_client -connect "+h.address+":20160 2>&1 || true"), renewed)
	require.Equal(t, "world", h.run(ctl+"get hello"))
	c.changesNothing(upgrade)

	// With PD's data gone, neither the unit nor the playbook may found another cluster for the store.
	h.run("systemctl stop pd-server; rm -r /var/lib/private/pd/*; systemctl start pd-server")
	await(t, "PD to refuse", func() error {
		_, err := h.try("journalctl -u pd-server | grep -q \"own URL\"")
		return err
	})
	h.run("systemctl stop pd-server; rm -r /var/lib/private/pd /etc/tikv/pd*")
	c.fails(deploy, "No PD host reports a leader")
}
