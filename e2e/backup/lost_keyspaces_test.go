package backup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"e2e/process/cluster"
)

// withKeyspaces starts a cluster of API V2 that may use the location.
func withKeyspaces(t *testing.T, url string, names ...string) *site {
	s := start(t, kvrpcpb.APIVersion_V2, cluster.Options{StoreConfig: allow(url) + quickFeed})
	for _, name := range names {
		s.ctl("keyspace", "create", name)
	}
	return s
}

func (s *site) loseAndRebuildPD() {
	pd := s.PDs[0]
	pd.Kill()
	must(s.t, os.RemoveAll(pd.DataDir()))
	pd.AddFlags("--await-recovery")
	must(s.t, pd.Start())
	pd.DropFlags("--await-recovery")
	s.ctl("rebuild-pd", "--yes", "--stores", s.Stores[0].Addrs[1])
	must(s.t, s.WaitReady(s.ctx))
}

// A service restarts `backup follow`, which then records the settings of the empty PD.
func TestSettingsComeFromBeforeTheRebuildOfPD(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := withKeyspaces(t, url, "shop")
	s.ctl("txn", "put", "--keyspace=shop", "k", "v")
	writer := s.followInto(url)
	s.ctl("keyspace", "create", "blog")
	before := s.awaitLog(writer)
	writer.kill()
	s.loseAndRebuildPD()
	s.followInto(url).kill()

	restored := withKeyspaces(t, url)
	contains(t, restored.ctl("restore", url), "keyspaces that it does not list")
	restored.ctl("restore", url, "--settings-only", "--time", fmt.Sprint(before))
	contains(t, restored.ctl("txn", "get", "--keyspace=shop", "k"), "v")

	contains(t, s.ctl("restore", url, "--settings-only"), "before PD was rebuilt")
	contains(t, s.ctl("txn", "get", "--keyspace=shop", "k"), "v")
	contains(t, s.ctl("keyspace", "list"), "blog")
}

func TestSettingsFromBetweenTwoRebuildsGiveAWarning(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := withKeyspaces(t, url, "shop")
	s.ctl("txn", "put", "--keyspace=shop", "k", "v")
	first := s.backUp(url)
	s.loseAndRebuildPD()
	s.backUp(url)
	s.loseAndRebuildPD()
	contains(t, s.ctl("restore", url, "--settings-only"), "keyspaces that PD does not list")
	require.NotContains(t, s.ctl("restore", url, "--settings-only", "--name", first.Name), "PD does not list")
	contains(t, s.ctl("txn", "get", "--keyspace=shop", "k"), "v")
}

func TestAStandbyDoesNotPurgeKeyspacesThatItsPrimaryHasLost(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary, standby := withKeyspaces(t, url, "shop"), withKeyspaces(t, url)
	primary.ctl("txn", "put", "--keyspace=shop", "k", "v")
	writer := primary.followInto(url)
	follower := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(follower, primary.awaitLog(writer))
	writer.kill()
	follower.kill()
	primary.loseAndRebuildPD()
	primary.ctl("keyspace", "create", "fresh") // Its higher id makes the lost one look purged.
	writer = primary.followInto(url)
	standby.refuses("no longer lists keyspace shop", "standby", "follow", url, "--reload")
	contains(t, standby.ctl("txn", "get", "--keyspace=shop", "k"), "v")

	primary.ctl("restore", url, "--settings-only")
	primary.ctl("txn", "put", "--keyspace=shop", "k", "later")
	primary.awaitLog(writer)
	written := primary.awaitLog(writer) // The piece before may have read the settings too early.
	standby.awaitStandby(standby.launch(standby.command("standby", "follow", url, "--reload")), written)
	contains(t, standby.ctl("txn", "get", "--keyspace=shop", "k"), "later")
}

func TestAStandbyRemembersARebuildAcrossASwitchover(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary, standby := withKeyspaces(t, url, "shop", "gone"), withKeyspaces(t, url)
	primary.ctl("txn", "put", "--keyspace=shop", "k", "v")
	writer := primary.followInto(url)
	follower := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(follower, primary.awaitLog(writer))
	primary.ctl("keyspace", "delete", "gone", "--yes", "--grace", "0s")
	standby.awaitWhile(follower, "the purge", func() bool { return strings.Contains(standby.ctl("keyspace", "list"), "deletion waits") })
	writer.kill()
	follower.kill()
	primary.loseAndRebuildPD()
	primary.ctl("keyspace", "create", "fresh")
	p := newPair(url, primary, withKeyspaces(t, url))
	p.switchOver()
	p.catchUp()
	standby.refuses("no longer lists keyspace shop", "standby", "follow", url, "--reload")

	// One that it has seen purged is no obstacle.
	must(t, p.primary.Admin("POST", "/pd/api/v2/keyspaces/id", `{"id": 1, "name": "shop", "config": {"gc_management_type": "keyspace_level"}}`, nil))
	p.primary.awaitLog(p.writers[p.primary])
	written := p.primary.awaitLog(p.writers[p.primary])
	standby.awaitStandby(standby.launch(standby.command("standby", "follow", url, "--reload")), written)
	contains(t, standby.ctl("txn", "get", "--keyspace=shop", "k"), "v")
}

func TestARestoreRefusesClashingKeyspacesBeforeItClosesTheCluster(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := withKeyspaces(t, url, "shop")
	source.ctl("txn", "put", "--keyspace=shop", "k", "v")
	source.backUp(url)

	clashing := withKeyspaces(t, url, "blog", "shop")
	clashing.refuses("needs keyspace shop with id 1", "restore", url)
	clashing.ctl("txn", "put", "--keyspace=blog", "k", "v")

	fitting := withKeyspaces(t, url, "shop", "blog")
	require.NotContains(t, fitting.ctl("restore", url), "warning")
	contains(t, fitting.ctl("txn", "get", "--keyspace=shop", "k"), "v")
}

// PD sets a keyspace's kind of GC once, so the restore could not change it.
func TestKeyspacesWithAnotherKindOfGCAreRefusedBeforehand(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary, standby := withKeyspaces(t, url, "shop"), withKeyspaces(t, url)
	primary.ctl("txn", "put", "--keyspace=shop", "k", "v")
	writer := primary.followInto(url)
	follower := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(follower, primary.awaitLog(writer))
	writer.kill()
	follower.kill()

	target := withKeyspaces(t, url)
	target.ctl("keyspace", "create", "shop", "--shared-gc")
	target.refuses("gc_management_type", "restore", url)
	target.ctl("txn", "put", "--keyspace=shop", "k", "own")

	primary.loseAndRebuildPD()
	must(t, primary.Admin("POST", "/pd/api/v2/keyspaces/id", `{"id": 1, "name": "shop"}`, nil))
	primary.awaitLog(primary.followInto(url))
	standby.refuses("gc_management_type", "standby", "follow", url, "--reload")
	contains(t, standby.ctl("txn", "get", "--keyspace=shop", "k"), "v")
}

func TestAResumedRestoreRefusesClashingKeyspaces(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := withKeyspaces(t, url, "shop")
	source.ctl("txn", "put", "--keyspace=shop", "k", "v")
	source.backUp(url)
	// The kill must come after the claim, and may come too late: once the keyspace exists.
	for {
		target := withKeyspaces(t, url)
		claim := target.etcd().Watch(target.ctx, "/global/config/tikv-backup/restore", clientv3.WithCreatedNotify())
		<-claim
		run := target.launch(target.command("restore", url))
		select {
		case <-claim:
		case <-run.ended:
			t.Fatal(run.output())
		}
		run.kill()
		if strings.Contains(target.ctl("keyspace", "list"), "shop") {
			continue
		}
		target.ctl("keyspace", "create", "shop", "--shared-gc")
		require.NotContains(t, target.refuses("use a new cluster", "restore", url), "resumes")
		return
	}
}

// The primary would give the same id to its next keyspace.
func TestAStandbyCreatesNoKeyspacesOfItsOwn(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(standby *site, url string){
		"promoted": func(standby *site, url string) { standby.ctl("standby", "promote", url, handshake) },
		"aborted":  func(standby *site, _ string) { standby.ctl("restore", "--abort", "--keep-data") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := t.TempDir()
			primary := withKeyspaces(t, url)
			standby := start(t, kvrpcpb.APIVersion_V2,
				cluster.Options{StoreConfig: allow(url) + quickFeed, PDConfig: "keyspace.pre-alloc = []"})
			writer := primary.followInto(url)
			follower := standby.launch(standby.command("standby", "follow", url))
			standby.awaitStandby(follower, primary.awaitLog(writer))
			standby.refuses("create the keyspace on its primary", "keyspace", "create", "own")
			follower.kill()

			pd := standby.PDs[0]
			pd.Kill()
			must(t, pd.EditConfig("pre-alloc = []", "pre-alloc = ['listed']"))
			must(t, pd.Start())
			standby.await("PD", func() bool { return standby.command("keyspace", "list").Run() == nil })
			require.NotContains(t, standby.ctl("keyspace", "list"), "listed")

			primary.ctl("keyspace", "create", "shop")
			primary.ctl("txn", "put", "--keyspace=shop", "k", "v")
			follower = standby.launch(standby.command("standby", "follow", url))
			standby.awaitStandby(follower, primary.awaitLog(writer))
			follower.kill()
			open(standby, url)
			contains(t, standby.ctl("txn", "get", "--keyspace=shop", "k"), "v")
			standby.ctl("keyspace", "create", "own")
		})
	}
}

// PD cannot refuse this route, since the follower of 0.2.0 uses it too.
func TestAStandbyExplainsAKeyspaceThatTookThePrimarysID(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary, standby := withKeyspaces(t, url), withKeyspaces(t, url)
	writer := primary.followInto(url)
	follower := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(follower, primary.awaitLog(writer))
	follower.kill()
	standby.postKeyspace("keyspaces/id", `{"id": 1, "name": "own"}`)
	primary.ctl("keyspace", "create", "shop")
	primary.ctl("txn", "put", "--keyspace=shop", "k", "v")
	primary.awaitLog(writer)
	standby.refuses("has used that id otherwise: use a new cluster", "standby", "follow", url)
	standby.refuses("does not exist", "txn", "get", "--keyspace=own", "k")
}

func TestANewStandbyMayHaveOnlyThePrimarysKeyspaces(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary := withKeyspaces(t, url)
	primary.postKeyspace("keyspaces/id", `{"id": 2, "name": "shop"}`)
	primary.awaitLog(primary.followInto(url))
	for _, id := range []string{"1", "3"} {
		standby := withKeyspaces(t, url)
		standby.postKeyspace("keyspaces/id", `{"id": `+id+`, "name": "own"}`)
		standby.refuses("has used keyspace id "+id, "standby", "follow", url)
		standby.ctl("txn", "put", "--keyspace=own", "k", "v")
	}
}

func TestAPrimaryChangesNoSettingsWhileItHandsOver(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	p := newPair(url, withKeyspaces(t, url, "old"), withKeyspaces(t, url))
	resume := p.stallAtOffer()
	for _, change := range []string{"create late", "disable old", "delete old --yes --grace=0s"} {
		p.primary.refuses("a switchover is under way", strings.Fields("keyspace "+change)...)
	}
	for route, body := range map[string]string{
		groupRoute:                     `{"name": "late", "mode": 1, "r_u_settings": {"r_u": {"settings": {"fill_rate": 9}}}}`,
		"/pd/api/v1/config/rule":       `{"group_id": "g", "id": "late", "role": "voter", "count": 1, "override": true}`,
		"/pd/api/v1/config/rule_group": `{"id": "late", "index": 1}`,
		"/pd/api/v1/config":            `{"gc.lifetime": "7h"}`,
		"/pd/api/v1/gc/lifetime":       `{"keyspace": "old", "lifetime": "7h"}`,
		"/pd/api/v1/config/region-label/rule": `{"id": "late", "labels": [{"key": "k", "value": "v"}], "rule_type": "key-range",
			"data": [{"start_key": "", "end_key": ""}]}`,
	} {
		require.ErrorContains(t, p.primary.Admin("POST", route, body, nil), "a switchover is under way", route)
	}
	contains(t, resume(), "The cluster takes writes")
	p.primary, p.standby = p.standby, p.primary
	p.primary.ctl("keyspace", "create", "shop")
	p.primary.ctl("txn", "put", "--keyspace=shop", "k", "v")
	p.catchUp()
	p.switchOver()
	contains(t, p.primary.ctl("txn", "get", "--keyspace=shop", "k"), "v")
}

func TestAResumedRestoreAndADeletedKeyspace(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	options := cluster.Options{StoreConfig: allow(url) + tinyBackups}
	source := start(t, kvrpcpb.APIVersion_V2, options)
	source.ctl("keyspace", "create", "shop")
	source.ctl("txn", "put", "--keyspace=shop", "k", "v")
	source.fill(source.txn(), 1000)
	source.backUp(url)
	interrupted := func() *site {
		target := start(t, kvrpcpb.APIVersion_V2, options)
		must(t, target.stallRestore(url).Process.Kill())
		return target
	}

	target := interrupted()
	target.ctl("keyspace", "delete", "shop", "--yes")
	target.ctl("restore", url)
	contains(t, target.ctl("txn", "get", "--keyspace=shop", "k"), "v")

	target = interrupted()
	must(t, target.Admin("DELETE", "/pd/api/v2/keyspaces/shop?grace_seconds=0", "", nil))
	target.await("the purge", func() bool {
		var shop struct{ Deletion struct{ Purging bool } }
		return target.Admin("GET", "/pd/api/v2/keyspaces/shop", "", &shop) == nil && shop.Deletion.Purging
	})
	require.NotContains(t, target.refuses("use a new cluster", "restore", url), "resumes")
}
