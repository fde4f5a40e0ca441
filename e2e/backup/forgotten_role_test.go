package backup

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

// smallPair returns a primary with one key and its standby, each with one store.
func smallPair(t *testing.T) *pair {
	url := t.TempDir()
	primary, standby := single(t, allow(url)+quickFeed), single(t, allow(url)+quickFeed)
	primary.ctl("txn", "put", "a", "1")
	return newPair(url, primary, standby)
}

// failedOver returns a pair whose standby has replaced its primary, and writes the log.
func failedOver(t *testing.T) (url string, old, promoted *site, writer *daemon) {
	url = t.TempDir()
	old, promoted = single(t, allow(url)+quickFeed), single(t, allow(url)+quickFeed)
	old.ctl("txn", "put", "a", "1")
	old.storeCalls().splitRaw(boundary([]byte("m")))
	p := newPair(url, old, promoted)
	p.writers[old].kill()
	promoted.ctl("standby", "promote", url, "--accept-loss")
	promoted.awaitLog(p.writers[promoted])
	old.refuses("this cluster is read-only", "backup", "follow", url)
	return url, old, promoted, p.writers[promoted]
}

func (s *site) clusterID() string {
	var cluster struct{ ID uint64 }
	must(s.t, s.Admin("GET", "/pd/api/v1/cluster", "", &cluster))
	return strconv.FormatUint(cluster.ID, 10)
}

// isReplacedBy lets a standby fail over, and checks that the primary's writer then closes the primary.
func (s *site) isReplacedBy(standby *site, url string) {
	standby.ctl("standby", "promote", url, "--accept-loss")
	s.refuses("this cluster is read-only", "backup", "follow", url)
	s.refuses("read-only", "txn", "put", "a", "late")
}

// unmount leaves an empty folder in the place of a location.
func unmount(t *testing.T, url string) (remount func()) {
	away := filepath.Join(t.TempDir(), "away")
	must(t, os.Rename(url, away))
	must(t, os.Mkdir(url, 0o755))
	return func() {
		must(t, os.RemoveAll(url))
		must(t, os.Rename(away, url))
	}
}

func TestAnEmptiedFolderDoesNotUndoAPromotion(t *testing.T) {
	t.Parallel()
	url, old, promoted, writer := failedOver(t)
	writer.kill()
	unmount(t, url)
	old.refuses("stays read-only", "backup", "follow", url)
	old.refuses("read-only", "txn", "put", "a", "2")
	promoted.refuses("with --stop first", "backup", "follow", url)
	promoted.ctl("backup", "follow", "--stop")
	promoted.followInto(url)
}

func TestASeparatedPrimaryStaysSeparate(t *testing.T) {
	t.Parallel()
	url, old, _, writer := failedOver(t)
	writer.kill()
	old.ctl("restore", "--abort", "--keep-data")
	keepsItsData := func(value string) {
		old.ctl("txn", "put", "own", value)
		old.refuses("backups here end at", "backup", "follow", url)
		old.command("standby", "follow", url, "--reload").Run()
		contains(t, old.pairs(), "own "+value)
		old.ctl("txn", "put", "a", value)
	}
	remount := unmount(t, url)
	old.refuses("opened as a separate one", "backup", "follow", url)
	remount()
	keepsItsData("remounted")
	old.loseAndRebuildPD()
	keepsItsData("rebuilt")
}

func TestASeparatedPrimaryCanBeReplacedAgain(t *testing.T) {
	t.Parallel()
	url, old, _, writer := failedOver(t)
	writer.kill()
	old.ctl("restore", "--abort", "--keep-data")
	old.ctl("backup", "follow", "--stop")
	other := filepath.Join(url, "other")
	p := newPair(other, old, single(t, allow(url)+quickFeed))
	p.writers[old].kill()
	old.isReplacedBy(p.standby, other)
}

// Its folder has the same id at every location.
func TestADetachedFirstPrimaryCanBeReplacedAgain(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	p.switchOver()
	p.catchUp()
	p.writers[first].kill()
	first.ctl("standby", "promote", url, "--detach")
	other := filepath.Join(url, "other")
	p = newPair(other, first, single(t, allow(url)+quickFeed))
	p.writers[first].kill()
	first.isReplacedBy(p.standby, other)
}

func TestAPromotedClusterKeepsItsFolderAfterARebuildOfPD(t *testing.T) {
	t.Parallel()
	url, old, promoted, writer := failedOver(t)
	writer.kill()
	// Neither a folder of its own nor damage in a stranger's may lead it astray.
	own, strangers := filepath.Join(url, promoted.clusterID()), filepath.Join(url, "9000000000000000000")
	must(t, os.Mkdir(own, 0o755))
	must(t, os.Mkdir(strangers, 0o755))
	must(t, os.WriteFile(filepath.Join(strangers, ".promoted.json"), []byte("{"), 0o644))
	promoted.loseAndRebuildPD()
	writer = promoted.followInto(url)
	must(t, os.Remove(own)) // It is still empty.
	must(t, os.RemoveAll(strangers))
	contains(t, promoted.ctl("restore", url, "--settings-only"), "before PD was rebuilt")

	promoted.ctl("txn", "put", "a", "2")
	old.awaitStandby(old.launch(old.command("standby", "follow", url, "--reload")), promoted.awaitLog(writer))
	require.NotContains(t, old.ctl("standby", "promote", url, handshake), "are lost")
	contains(t, old.pairs(), "a 2")
	promoted.refuses("tikv-ctl:", "txn", "put", "a", "3")
}

func TestAWriterReportsAPDFromBeforeThePromotion(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	url, first, second := p.url, p.primary, p.standby
	rollBack := second.copyVolumes(second.Stores[0], second.PDs[0])
	p.switchOver()
	p.catchUp()
	p.writers[second].kill()
	rollBack()
	second.refuses("its PD has data from before that", "backup", "follow", url)

	// Opened as the error says, it is a primary like any other.
	p.writers[first].kill()
	second.ctl("restore", "--abort", "--keep-data")
	writer := second.followInto(url)
	first.awaitStandby(first.launch(first.command("standby", "follow", url, "--reload")), second.awaitLog(writer))
	writer.kill()
	second.isReplacedBy(first, url)
}

func TestARebuiltPDReportsTheFenceThatItHasForgotten(t *testing.T) {
	t.Parallel()
	const warning = "its PD has forgotten"
	_, old, _, writer := failedOver(t)
	writer.kill()
	require.NotContains(t, old.ctl("cluster"), warning)
	old.loseAndRebuildPD()
	old.await("the warning", func() bool { return strings.Contains(old.ctl("cluster"), warning) })
	contains(t, old.refuses(warning, "backup", "status"), "The primary is cluster "+old.clusterID())
	old.refuses(warning, "backup", "status", "-o", "json")

	// As if PD had been lost before all regions had the fence.
	calls := old.storeCalls()
	require.Nil(t, calls.lift("a", 1<<63|calls.timestamp()))
	old.await("a write", func() bool { return old.command("txn", "put", "a", "2").Run() == nil })
	old.refuses("read-only", "txn", "put", "z", "2")
	contains(t, old.ctl("cluster"), warning)

	old.ctl("restore", "--abort", "--keep-data")
	old.ctl("txn", "put", "z", "2")
	old.await("the warning's end", func() bool { return !strings.Contains(old.ctl("cluster"), warning) })
}

func TestARebuiltPDReportsOtherFencesThatItHasForgotten(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := single(t, allow(url)+quickFeed+tinyBackups)
	source.fill(source.txn(), 1000)
	source.awaitLog(source.followInto(url))
	standby, target := single(t, allow(url)), single(t, allow(url))
	follower := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(follower, source.positions().Log.Timestamp)
	follower.kill()
	must(t, target.stallRestore(url).Process.Kill())
	for s, warning := range map[*site]string{standby: "make a new standby", target: "closed for a restore"} {
		require.NotContains(t, s.ctl("cluster"), warning)
		s.loseAndRebuildPD()
		s.await("the warning", func() bool { return strings.Contains(s.ctl("cluster"), warning) })
	}
	standby.refuses("is a standby and its PD has forgotten that", "standby", "status")
	standby.refuses("is a standby, and its PD has forgotten that", "backup", "follow", url)
	backups, _ := filepath.Glob(filepath.Join(url, standby.clusterID(), "*", "manifest.json"))
	require.Empty(t, backups)
	standby.ctl("restore", "--abort", "--keep-data")
	standby.ctl("txn", "put", "a", "1")

	// A forced PD may have the record of an earlier restore.
	_, err := target.etcd().Put(target.ctx, "/global/config/tikv-backup/partial-restore", `{"job": "earlier", "finished": true}`)
	must(t, err)
	contains(t, target.ctl("cluster"), "closed for a restore")
	target.ctl("restore", "--abort", "--keep-data")
	target.ctl("txn", "put", "a", "1")
}

// stallAtOffer begins a generation's first switchover, and suspends its command until resume, which returns its output.
func (p *pair) stallAtOffer() (resume func() string) {
	t := p.primary.t
	count := func(name string) int {
		files, _ := filepath.Glob(p.url + "/*/.handshake/*/" + name)
		return len(files)
	}
	p.writers[p.primary].kill()
	requests, offers := count("request"), count("*.offer")
	run := p.standby.launch(p.standby.command("standby", "switchover", p.url, handshake))
	p.standby.awaitWhile(run, "the request", func() bool { return count("request") > requests })
	must(t, run.Process.Signal(syscall.SIGSTOP))
	// It may pause writes before its log advances, which followInto would wait for.
	p.writers[p.primary] = p.primary.launch(p.primary.command("backup", "follow", p.url, "--rate-limit=0", "--interval=50ms"))
	p.standby.awaitWhile(p.writers[p.primary], "the offer", func() bool { return count("*.offer") > offers })
	return func() string {
		must(t, run.Process.Signal(syscall.SIGCONT))
		return run.output()
	}
}

// The user opens a primary whose PD has forgotten a switchover if --cancel names it.
func TestCancellingOnAnotherStandbyNamesOnlyALastingPrimary(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first, second, other := single(t, allow(url)+quickFeed), single(t, allow(url)+quickFeed), single(t, allow(url))
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, second)
	other.awaitStandby(other.launch(other.command("standby", "follow", url)), first.awaitLog(p.writers[first]))
	cancel := func(url string) string { return other.ctl("standby", "switchover", url, "--cancel") }

	resume := p.stallAtOffer()
	p.writers[first].kill()
	other.refuses("the primary does not answer", "standby", "switchover", url) // This replaces the request.
	contains(t, cancel(url), "The primary is cluster "+first.clusterID())
	first.ctl("restore", "--abort", "--keep-data")
	contains(t, resume(), "cancelled on another standby")
	second.refuses("is a standby", "txn", "put", "a", "2")

	p.writers[first] = first.followInto(url)
	p.catchUp()
	p.switchOver()
	contains(t, cancel(url), "The primary is cluster "+second.clusterID())
	var named struct{ Primary string }
	other.decode(&named, "standby", "switchover", url, "--cancel")
	require.Equal(t, second.clusterID(), named.Primary)
	require.NotContains(t, cancel(t.TempDir()), "The primary is")
}

// The standby could commit that offer after the primary has taken more writes.
func TestAnOfferThatPDHasForgottenIsCancelled(t *testing.T) {
	t.Parallel()
	for name, forget := range map[string]func(primary *site){
		"forced": func(primary *site) { // From a member that has seen only the start of the pause.
			const item = "/global/config/tikv-backup/demotion"
			found, err := primary.etcd().Get(primary.ctx, item)
			must(primary.t, err)
			record := string(found.Kvs[0].Value)
			contains(primary.t, record, `"phase":2`)
			_, err = primary.etcd().Put(primary.ctx, item, strings.Replace(record, `"phase":2`, `"phase":1`, 1))
			must(primary.t, err)
			primary.PDs[0].Kill()
			primary.PDs[0].AddFlags("--force-new-cluster")
			must(primary.t, primary.StartStopped(primary.ctx))
		},
		"rebuilt and opened": func(primary *site) {
			primary.loseAndRebuildPD()
			primary.ctl("restore", "--abort", "--keep-data")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := t.TempDir()
			first, second := single(t, allow(url)+quickFeed), single(t, allow(url))
			first.ctl("txn", "put", "a", "1")
			p := newPair(url, first, second)
			resume := p.stallAtOffer()
			p.writers[first].kill()
			forget(first)
			writer := first.followInto(url)
			p.awaitStep(writer, "outcome")
			require.NotContains(t, writer.out.String(), "stopping writes")
			first.await("a write", func() bool { return first.command("txn", "put", "a", "2").Run() == nil })
			contains(t, resume(), "still a standby")
			second.refuses("is a standby", "txn", "put", "a", "3")
		})
	}
}

// lagPD returns a function that forces PD from a member which has seen nothing since this call.
func (s *site) lagPD() (force func()) {
	pd := s.PDs[0]
	stale := pd.DataDir() + ".stale"
	pd.Kill()
	must(s.t, os.CopyFS(stale, os.DirFS(pd.DataDir())))
	must(s.t, s.StartStopped(s.ctx))
	return func() {
		pd.Kill()
		must(s.t, os.RemoveAll(pd.DataDir()))
		must(s.t, os.Rename(stale, pd.DataDir()))
		pd.AddFlags("--force-new-cluster")
		must(s.t, s.StartStopped(s.ctx))
	}
}

func TestAPDThatHasMissedAPromotionAndTheNextOffer(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	url, first, second := p.url, p.primary, p.standby
	force := second.lagPD()
	p.switchOver()
	p.catchUp()
	resume := p.stallAtOffer()
	p.writers[second].kill()
	force()
	second.refuses("Only if that fails and the primary is lost", "standby", "follow", url)
	second.refuses("its PD has data from before that", "backup", "follow", url)
	second.ctl("restore", "--abort", "--keep-data")
	second.ctl("txn", "put", "a", "2")
	contains(t, resume(), "still a standby")
	first.refuses("read", "txn", "put", "a", "3")
}

func TestAPDThatHasMissedAPromotionWithoutALog(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	url, first, second := p.url, p.primary, p.standby
	force := second.lagPD()
	p.writers[second].kill()
	second.ctl("standby", "switchover", url, handshake)
	force()
	contains(t, second.ctl("cluster"), "may have missed a promotion")
	second.refuses("may have been interrupted", "backup", "follow", url)
	second.ctl("restore", "--abort", "--keep-data")
	second.ctl("txn", "put", "a", "2")

	// Once it has been replaced, the same command opens it again.
	writer := second.followInto(url)
	require.NotContains(t, second.ctl("cluster"), "incomplete")
	p.writers[first].kill()
	first.awaitStandby(first.launch(first.command("standby", "follow", url, "--reload")), second.awaitLog(writer))
	writer.kill()
	second.isReplacedBy(first, url)
	second.ctl("restore", "--abort", "--keep-data")
	second.ctl("txn", "put", "a", "3")
}

func TestAForcedPrimaryIsNotCalledAStandbyWhileItsBackupsAreAway(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	url, second := p.url, p.standby
	force := second.lagPD()
	p.switchOver()
	p.catchUp()
	p.writers[p.standby].kill()
	p.writers[second].kill()
	force()
	remount := unmount(t, url)
	require.NotContains(t, second.refuses("keep this cluster's data", "backup", "follow", url), "is a standby")
	remount()

	records, _ := filepath.Glob(filepath.Join(url, "*", ".promoted*"))
	require.Len(t, records, 1)
	record, err := os.ReadFile(records[0])
	must(t, err)
	must(t, os.WriteFile(records[0], []byte("{"), 0o644))
	second.refuses("keep this cluster's data", "backup", "follow", url)
	must(t, os.WriteFile(records[0], record, 0o644))
	second.refuses("its PD has data from before that", "backup", "follow", url)
}

// It may be the only cluster with the latest commits.
func TestTheStandbyCommandsDoNotDisownAForcedPrimary(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	url, second := p.url, p.standby
	require.NotContains(t, second.ctl("standby", "status"), "warning")
	force := second.lagPD()
	p.switchOver()
	p.catchUp()
	p.writers[second].kill()
	force()
	second.ctl("txn", "put", "a", "2")
	contains(t, second.ctl("standby", "status"), "may have missed a promotion")
	contains(t, second.ctl("standby", "status", "-o", "json"), "may have missed a promotion")
	for _, command := range []string{"promote", "switchover"} {
		second.refuses("If its stores have their latest data, run `restore --abort --keep-data`", "standby", command, url)
	}
	second.ctl("restore", "--abort", "--keep-data")
	logged := second.awaitLog(second.followInto(url))
	contains(t, second.pairs(), "a 2")

	// The former primary's `backup follow` has no --reload.
	advice := p.writers[p.standby].output()
	contains(t, advice, "If the primary is alive, `standby follow --reload`")

	// With the primary lost too, a new standby saves what --detach would give up.
	second.crash()
	p.standby.refuses("keep this cluster and make a new standby", "standby", "promote", url, "--accept-loss")
	third := single(t, allow(url))
	third.awaitStandby(third.launch(third.command("standby", "follow", url)), logged)
	third.ctl("standby", "promote", url, "--accept-loss")
	contains(t, third.pairs(), "a 2")
}

func TestAStandbyThatIsAheadOfTheBucketSaysSo(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	p.writers[p.primary].kill()
	older := t.TempDir()
	must(t, os.CopyFS(older, os.DirFS(p.url)))
	p.writers[p.primary] = p.primary.followInto(p.url)
	p.primary.ctl("txn", "put", "a", "2")
	p.catchUp()
	p.primary.crash()
	p.standby.refuses("has commits that the bucket lacks: promote it with --detach", "standby", "promote", older)
	p.standby.ctl("standby", "promote", older, "--detach")
	contains(t, p.standby.pairs(), "a 2")
}

func TestTheAdviceAfterAMissedPromotionBringsTheEtcdKeysBack(t *testing.T) {
	t.Parallel()
	for name, writesLog := range map[string]bool{"with a log": true, "without one": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := smallPair(t)
			url, second := p.url, p.standby
			_, err := p.primary.etcd().Put(p.primary.ctx, "/app/key", "1")
			must(t, err)
			force := second.lagPD()
			p.writers[second].kill()
			second.ctl("standby", "switchover", url, handshake)
			if writesLog {
				writer := second.followInto(url)
				second.awaitLog(writer)
				writer.kill()
			}
			force()
			advice := regexp.MustCompile("`restore URL (--settings-only [^`]*)`").
				FindStringSubmatch(second.refuses("etcd keys", "backup", "follow", url))
			require.NotNil(t, advice)
			contains(t, second.ctl("restore", "--abort", "--keep-data"), "lacks the etcd keys")
			second.awaitLog(second.followInto(url)) // A service restarts it, and its backup lacks them.
			second.ctl(append([]string{"restore", url}, strings.Fields(advice[1])...)...)
			found, err := second.etcd().Get(second.ctx, "/app/key")
			must(t, err)
			require.Len(t, found.Kvs, 1)
		})
	}
}

func TestAPDThatHasMissedADetachment(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	url, second := p.url, p.standby
	p.writers[second].kill()
	force := second.lagPD()
	contains(t, second.ctl("standby", "promote", url, "--detach"), "takes writes too")
	second.ctl("txn", "put", "own", "1")
	force()
	second.refuses("this cluster was opened", "backup", "follow", url)
	second.ctl("restore", "--abort", "--keep-data")
	second.awaitLog(second.followInto(filepath.Join(url, "other")))
	contains(t, second.pairs(), "own 1")
}

// Restoring the settings would bring deleted keys back.
func TestAForcedPDThatKnowsItsRoleGetsNoAdviceOnEtcdKeys(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	for range 3 {
		p.switchOver()
		p.catchUp()
	}
	p.writers[p.primary].kill()
	p.primary.lagPD()()
	writer := p.primary.followInto(p.url)
	p.primary.awaitLog(writer)
	contains(t, writer.out.String(), "begins anew")
	require.NotContains(t, writer.out.String(), "--settings-only")
}

func TestAForcedStandbyIsStillCalledOne(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	second := p.standby
	p.writers[second].kill()
	second.lagPD()()
	writer := second.launch(second.command("backup", "follow", p.url))
	second.awaitWhile(writer, "its answer", func() bool { return strings.Contains(writer.out.String(), "the cluster is a standby") })
	second.refuses("both then take writes", "restore", "--abort")
	second.refuses("which needs only the bucket", "standby", "promote", p.url, "--accept-loss")
}

func TestAForgottenStandbyWithKeyspacesIsNotBackedUp(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	options := cluster.Options{StoreConfig: allow(url) + quickFeed}
	source, standby := start(t, kvrpcpb.APIVersion_V2, options), start(t, kvrpcpb.APIVersion_V2, options)
	source.ctl("keyspace", "create", "shop")
	source.ctl("txn", "put", "--keyspace=shop", "a", "1")
	newPair(url, source, standby).writers[standby].kill()
	standby.loseAndRebuildPD()
	standby.refuses("is a standby, and its PD has forgotten that", "backup", "follow", url)
}

func TestAReplacedPrimaryIsClosedAlthoughItsPDTakesItForAStandby(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	url, first, second := p.url, p.primary, p.standby
	force := second.lagPD()
	p.switchOver()
	p.catchUp()
	p.writers[second].kill()
	force()
	second.ctl("txn", "put", "a", "2")
	first.ctl("standby", "promote", url, "--accept-loss")
	second.refuses("a standby has replaced it", "backup", "follow", url)
	require.Error(t, second.command("txn", "put", "a", "3").Run())
	second.ctl("restore", "--abort", "--keep-data")
	contains(t, second.pairs(), "a 2")
}

func TestAFormerPrimaryWhosePDHasMissedTheSwitchover(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first, second := single(t, allow(url)+quickFeed), single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	force := first.lagPD()
	p := newPair(url, first, second)
	p.switchOver()
	p.catchUp()
	p.writers[first].kill()
	force()
	first.refuses("two clusters take writes", "restore", "--abort")
	first.refuses("standby follow --reload", "backup", "follow", url)
	second.ctl("txn", "put", "a", "2")
	first.awaitStandby(first.launch(first.command("standby", "follow", url, "--reload")), second.awaitLog(p.writers[second]))
	contains(t, first.pairs(), "a 2")
}

func TestAStalledFollowerKeepsTheFenceThatPDHasForgotten(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	url, first := p.url, p.primary
	p.writers[first].kill()
	force := first.lagPD()
	p.writers[first] = first.followInto(url)
	p.switchOver()
	p.catchUp()
	p.writers[first].kill()
	follower := first.launch(first.command("standby", "follow", url))
	first.awaitWhile(follower, "its start", func() bool { return strings.Contains(follower.out.String(), "following the log") })

	// After a cancellation it takes the standby over again, and waits for the store to renew the fence.
	etcd := first.etcd()
	token := func() uint64 {
		found, err := etcd.Get(first.ctx, "/global/config/tikv-backup/restore")
		must(t, err)
		var state struct{ Token uint64 }
		must(t, json.Unmarshal(found.Kvs[0].Value, &state))
		return state.Token
	}
	p.writers[p.primary].kill()
	first.awaitWhile(follower, "the log's end", func() bool {
		return first.positions().Standby.Timestamp >= p.primary.positions().Log.Timestamp
	})
	must(t, follower.Process.Signal(syscall.SIGSTOP))
	first.ctl("standby", "switchover", url, "--cancel")
	cancelled := token()
	first.Stores[0].Pause()
	must(t, follower.Process.Signal(syscall.SIGCONT))
	first.awaitWhile(follower, "its claim", func() bool { return token() != cancelled })
	must(t, follower.Process.Signal(syscall.SIGSTOP))
	first.Stores[0].Resume()
	force()
	must(t, follower.Process.Signal(syscall.SIGCONT))
	contains(t, follower.output(), "another run has taken over")
	first.refuses("standby", "txn", "put", "a", "2")
}

func TestAPDThatHasMissedASwitchoverAndTheWayBack(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	resume := p.stallAtOffer()
	p.writers[first].kill()
	force := first.lagPD()
	contains(t, resume(), "The cluster takes writes")
	p.primary, p.standby = p.standby, p.primary
	p.writers[first] = first.launch(first.command("backup", "follow", url, "--rate-limit=0", "--interval=50ms"))
	p.catchUp()
	p.switchOver()
	p.writers[first].kill()
	force()
	writer := first.followInto(url)
	first.awaitLog(writer)
	contains(t, writer.out.String(), "PD has missed this cluster's promotion")
	first.ctl("txn", "put", "a", "2")
	require.NotContains(t, first.ctl("cluster"), "writes are paused")
}

func TestAReloadedPrimaryKeepsNothingOfItsFormerRole(t *testing.T) {
	t.Parallel()
	url, old, promoted, writer := failedOver(t)
	follower := old.launch(old.command("standby", "follow", url, "--reload"))
	old.awaitStandby(follower, promoted.awaitLog(writer))
	old.refuses("has no continuous backup", "backup", "status")
	follower.kill()
	old.ctl("restore", "--abort", "--keep-data")
	old.ctl("txn", "put", "a", "2")
	status := old.ctl("cluster")
	contains(t, status, "was given up")
	require.NotContains(t, status, "a standby has replaced it")
}
