package backup

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/oracle"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"e2e/process/cluster"
	"e2e/process/network"
)

// A pair is a primary and its standby, with the services that the manual asks for.
type pair struct {
	url              string
	primary, standby *site
	writers          map[*site]*daemon
}

func newPair(url string, primary, standby *site) *pair {
	writer := primary.followInto(url)
	standby.awaitStandby(standby.launch(standby.command("standby", "follow", url)), primary.awaitLog(writer))
	waiting := standby.launch(standby.command("backup", "follow", url, "--rate-limit=0", "--interval=50ms"))
	return &pair{url, primary, standby, map[*site]*daemon{primary: writer, standby: waiting}}
}

func (p *pair) switchOver() {
	p.standby.followSection(standbyRunbook, "Switch over", "URL="+p.url, "STANDBY="+p.standby.PDAddrs())
	p.primary, p.standby = p.standby, p.primary
}

func (p *pair) catchUp() {
	p.standby.awaitStandby(p.writers[p.standby], p.primary.awaitLog(p.writers[p.primary]))
}

func (s *site) etcd() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{s.PDAddrs()}, Logger: zap.NewNop()})
	must(s.t, err)
	s.t.Cleanup(func() { client.Close() })
	return client
}

func (s *site) fullBackups(url string) int {
	return len(slices.DeleteFunc(s.list(url), func(backup summary) bool { return backup.Type != "full" }))
}

func TestSwitchoverThereAndBack(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url) + quickFeed})
	b := openBank(first)
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	for range 10 {
		b.awaitTransfers(100)
		p.switchOver()
		opened := time.Now()
		b.stop()
		p.catchUp()
		b.close()
		t.Logf("writes paused for %v", opened.Sub(oracle.GetTimeFromTS(b.history[len(b.history)-1].commitTS)))
		b.check(p.primary, math.MaxUint64)
		b.check(p.standby, math.MaxUint64)
		b.openAt(p.primary)
	}
	b.close()
	p.catchUp()
	require.Equal(t, 1, first.fullBackups(url))
	restored, midway := single(t, allow(url)), b.history[len(b.history)/2].commitTS
	restored.ctl("restore", url, "--time", fmt.Sprint(midway))
	b.check(restored, midway)
}

func TestSwitchoverCarriesEveryKindOfData(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	options := cluster.Options{StoreConfig: allow(url) + quickFeed}
	p := newPair(url, start(t, kvrpcpb.APIVersion_V2, options), start(t, kvrpcpb.APIVersion_V2, options))
	put := func(name string) {
		p.primary.ctl("keyspace", "create", name)
		p.primary.ctl("txn", "put", "--keyspace", name, "key", name)
		p.primary.ctl("--api-version=v2", "raw", "put", "key", name)
		_, err := p.primary.etcd().Put(p.primary.ctx, "/app/key", name)
		must(t, err)
	}
	check := func(name string) {
		contains(t, p.primary.ctl("txn", "get", "--keyspace", name, "key"), name)
		contains(t, p.primary.ctl("--api-version=v2", "raw", "get", "key"), name)
		found, err := p.primary.etcd().Get(p.primary.ctx, "/app/key")
		must(t, err)
		contains(t, fmt.Sprint(found.Kvs), name)
	}
	for _, name := range []string{"there", "back"} {
		put(name)
		p.switchOver()
		check(name)
		p.catchUp()
	}

	// A failover drops what the log lacks, and a reload drops it from the old primary too.
	p.writers[p.primary].kill()
	p.primary.ctl("txn", "put", "--keyspace=back", "key", "lost")
	p.primary.ctl("access", "grant", "lost", "--keyspace=back")
	_, err := p.primary.etcd().Put(p.primary.ctx, "/app/lost", "1")
	must(t, err)
	contains(t, p.standby.ctl("standby", "promote", url, "--accept-loss"), "are lost")
	p.primary, p.standby = p.standby, p.primary
	check("back")
	put("later")
	p.writers[p.standby] = p.standby.launch(p.standby.command("standby", "follow", url, "--reload"))
	p.catchUp()
	p.switchOver()
	check("later")
	contains(t, p.primary.ctl("txn", "get", "--keyspace=back", "key"), "back")
	require.NotContains(t, p.primary.ctl("access", "status"), "lost")
	lost, err := p.primary.etcd().Get(p.primary.ctx, "/app/lost")
	must(t, err)
	require.Empty(t, lost.Kvs)

	// The next keyspace of the new primary would get the id of this one.
	p.writers[p.primary] = p.primary.followInto(url)
	p.catchUp()
	contains(t, p.primary.ctl("backup", "status"), "no raw keys: the backups have them")
	p.writers[p.primary].kill()
	put("lost")
	p.standby.ctl("standby", "promote", url, "--accept-loss")
	p.primary.refuses("nothing was deleted", "standby", "follow", url, "--reload")
	check("lost")
}

func TestStandbyFollowsTheGCLifetimeUnlessItHasItsOwn(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("gc", "lifetime", "1h")
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	change := func(lifetime string) (standbys string) {
		p.primary.ctl("gc", "lifetime", lifetime)
		p.switchOver() // Its last piece has the settings.
		p.catchUp()
		var config struct{ GC struct{ Lifetime string } }
		must(t, p.primary.Admin("GET", "/pd/api/v1/config", "", &config))
		return config.GC.Lifetime
	}
	require.Equal(t, "720h0m0s", change("720h"))
	require.Equal(t, "2h0m0s", change("2h"))
	p.standby.ctl("gc", "lifetime", "3h")
	require.Equal(t, "3h0m0s", change("4h"))
}

// A backup that stalls across the switchover sets such a hold when it wakes up.
func TestAFormerPrimaryDropsALateGCHold(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	hold := regexp.MustCompile(`backup-chain-\w+`).FindString(first.ctl("gc"))
	require.NotEmpty(t, hold)
	p.switchOver()
	p.catchUp()
	p.writers[first].kill()
	barrier := fmt.Sprintf(`{"id": %q, "at": "%d", "ttl": "25h"}`, hold, oracle.GoTimeToTS(time.Now()))
	must(t, first.Admin("POST", "/pd/api/v1/gc/barriers", barrier, nil))
	contains(t, first.ctl("gc"), hold)
	follower := first.launch(first.command("standby", "follow", url))
	first.awaitWhile(follower, "the hold's release", func() bool { return !strings.Contains(first.ctl("gc"), hold) })
}

func TestAnInterruptedSwitchoverCanBeCancelled(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	p.writers[first].kill()
	// A run that gives up by itself, before it is killed, leaves nothing to cancel.
	p.standby.await("an interrupted switchover", func() bool {
		run := p.standby.launch(p.standby.command("standby", "switchover", url))
		promoting := func() bool { return strings.Contains(p.standby.ctl("standby", "status"), "--cancel") }
		p.standby.awaitWhile(run, "the promotion's start", promoting)
		run.kill()
		return promoting()
	})
	p.standby.refuses("has no log", "standby", "switchover", t.TempDir(), "--cancel")
	cancelled := p.standby.ctl("standby", "switchover", url, "--cancel")
	contains(t, cancelled, "stays a standby. The primary is cluster "+first.clusterID())
	contains(t, cancelled, "`tikv-ctl cluster` on the primary says why")
	p.writers[first] = first.followInto(url)
	first.ctl("txn", "put", "a", "2")
	p.catchUp()
	contains(t, p.standby.pairs(), "a 2")
	p.switchOver()
	p.primary.refuses("has finished", "standby", "switchover", url, "--cancel")
}

func TestAWriterThatHangsInThePauseIsReportedAndReplaced(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	awaitEnd := func(run *daemon) {
		t.Log(run.output())
		if run.ProcessState.Success() {
			p.primary, p.standby = p.standby, p.primary
		}
	}
	var run, hung *daemon
	// The signal may come after the offer, and then the switchover needs the writer no longer.
	for {
		pause := p.primary.etcd().Watch(p.primary.ctx, "/global/config/tikv-backup/demotion", clientv3.WithCreatedNotify())
		<-pause
		hung = p.writers[p.primary]
		run = p.standby.launch(p.standby.command("standby", "switchover", url, "--max-pause=3s"))
		select {
		case <-pause:
		case <-run.ended:
		}
		must(t, hung.Process.Signal(syscall.SIGSTOP))
		p.standby.await("a word from the switchover", func() bool {
			return run.hasEnded() || strings.Contains(run.out.String(), "start another")
		})
		if strings.Contains(p.primary.ctl("backup", "status"), "writes are paused") && !run.hasEnded() {
			break
		}
		must(t, hung.Process.Signal(syscall.SIGCONT))
		awaitEnd(run)
		p.catchUp()
	}

	p.writers[p.primary] = p.primary.launch(p.primary.command("backup", "follow", url, "--rate-limit=0", "--interval=50ms"))
	awaitEnd(run)
	p.primary.await("writes", func() bool { return p.primary.command("txn", "put", "a", "2").Run() == nil })
	must(t, hung.Process.Signal(syscall.SIGCONT))
	p.primary.ctl("txn", "put", "a", "3")
	p.catchUp()
	contains(t, p.standby.pairs(), "a 3")
	p.standby.refuses("is a standby", "txn", "put", "a", "4")
}

func TestACancelledDetachLetsTheFollowerGoOn(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary, standby := single(t, allow(url)+quickFeed), single(t, allow(url))
	primary.ctl("txn", "put", "a", "1")
	writer := primary.followInto(url)
	follower := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(follower, primary.awaitLog(writer))
	must(t, follower.Process.Signal(syscall.SIGSTOP))
	// The run takes the standby over, and then hangs in a bucket that never answers.
	folders, err := os.ReadDir(url)
	must(t, err)
	silent := t.TempDir()
	must(t, os.Mkdir(filepath.Join(silent, folders[0].Name()), 0o755))
	must(t, syscall.Mkfifo(filepath.Join(silent, folders[0].Name(), ".latest-txn.json"), 0o644))
	detach := standby.launch(standby.command("standby", "promote", silent, "--detach"))
	standby.awaitWhile(detach, "its start", func() bool { return strings.Contains(standby.ctl("standby", "status"), "--cancel") })
	detach.kill()
	standby.ctl("standby", "promote", url, "--cancel")
	must(t, follower.Process.Signal(syscall.SIGCONT))
	primary.ctl("txn", "put", "a", "2")
	standby.awaitStandby(follower, primary.awaitLog(writer))
}

// With this flag alone, a promotion is a switchover.
const handshake = "--max-pause=1m"

// promoteUntilEtcdKeys pauses a promotion as soon as it has loaded the first of the primary's etcd keys.
func promoteUntilEtcdKeys(t *testing.T, flag string) (url string, primary, standby *site, run *daemon) {
	url = t.TempDir()
	primary = single(t, allow(url)+quickFeed)
	primary.ctl("txn", "put", "a", "1")
	source, value := primary.etcd(), strings.Repeat("v", 300<<10) // A batch for each key.
	for i := range 40 {
		_, err := source.Put(primary.ctx, fmt.Sprintf("/app/%02d", i), value)
		must(t, err)
	}
	writer := primary.followInto(url)
	standby = single(t, allow(url))
	standby.awaitStandby(standby.launch(standby.command("standby", "follow", url)), primary.awaitLog(writer))
	if flag != handshake {
		writer.kill()
	}
	first := standby.etcd().Watch(standby.ctx, "/app/00", clientv3.WithCreatedNotify())
	<-first
	run = standby.launch(standby.command("standby", "promote", url, flag))
	<-first
	run.Process.Signal(syscall.SIGSTOP)
	return url, primary, standby, run
}

func TestAStalledPromotionOverwritesNoEtcdKeys(t *testing.T) {
	t.Parallel()
	url, _, standby, stalled := promoteUntilEtcdKeys(t, "--accept-loss")
	standby.ctl("standby", "promote", url)
	etcd := standby.etcd()
	_, err := etcd.Put(standby.ctx, "/app/39", "new")
	must(t, err)
	stalled.Process.Signal(syscall.SIGCONT)
	t.Log(stalled.output())
	found, err := etcd.Get(standby.ctx, "/app/39")
	must(t, err)
	require.True(t, string(found.Kvs[0].Value) == "new", "the key has its old value")
}

func TestTheFinalBackupOfAnUnfinishedSwitchover(t *testing.T) {
	t.Parallel()
	url, primary, standby, run := promoteUntilEtcdKeys(t, handshake)
	run.kill()
	final := primary.list(url)[0]
	primary.refuses("an unfinished switchover needs", "backup", "delete", url, "--name", final.Name)
	must(t, os.RemoveAll(filepath.Join(url, final.Cluster, final.Name)))
	contains(t, standby.ctl("standby", "switchover", url), "may lack the old primary's latest etcd keys")
}

// As a standby again, it would keep keys that the primary may delete.
func TestADetachThatHasLoadedEtcdKeysCanOnlyBeFinished(t *testing.T) {
	t.Parallel()
	url, primary, standby, run := promoteUntilEtcdKeys(t, "--detach")
	run.kill()
	standby.refuses("to finish it", "standby", "promote", url, "--cancel")
	_, err := primary.etcd().Delete(primary.ctx, "/app/00")
	must(t, err)
	primary.backUp(url, "--incremental")
	contains(t, standby.ctl("standby", "promote", url, "--detach"), "takes writes")
	found, err := standby.etcd().Get(standby.ctx, "/app/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	must(t, err)
	require.EqualValues(t, 39, found.Count, "a key of the first run has stayed")

	// A drill must not pass for the real thing.
	for _, verb := range []string{"switchover", "promote"} {
		standby.refuses("opened with --detach", "standby", verb, url)
	}
	contains(t, standby.ctl("standby", "promote", url, "--detach"), "takes writes")
}

func TestReloadSparesADetachedPrimary(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	p.switchOver()
	p.catchUp()
	contains(t, first.ctl("standby", "promote", t.TempDir(), "--detach"), "that it had as the primary")
	first.ctl("txn", "put", "a", "1")
	first.ctl("standby", "follow", url, "--reload")
	contains(t, first.pairs(), "a 1")
}

func TestSwitchoverNeedsTheStandbysFormat(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	held := start(t, kvrpcpb.APIVersion_V1, cluster.Options{StoreConfig: allow(url), PDConfig: "hold-cluster-format = true"})
	p := newPair(url, single(t, allow(url)+quickFeed), held)
	held.refuses("cluster format", "standby", "switchover", url)
	p.primary.ctl("txn", "put", "a", "1")
}

func TestSwitchoverThatFailsChangesNothing(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, single(t, allow(url)))
	p.writers[first].kill()
	p.standby.refuses("does not answer", "standby", "switchover", url)
	p.standby.refuses("at its primary", "backup", "follow", "--stop")
	first.refuses(`"reason": "NOT_A_STANDBY"`, "-o", "json", "standby", "promote", url)
	first.ctl("raw", "put", "cache", "1")
	p.writers[first] = first.followInto(url, "--only=txn")
	p.standby.refuses("raw keys would be lost", "standby", "switchover", url)
	first.ctl("txn", "put", "a", "2")
	p.catchUp()
	contains(t, p.standby.pairs(), "a 2")
	p.standby.refuses("is a standby", "txn", "put", "a", "3")
}

// switchOverToAcknowledgement returns once the primary has acknowledged a switchover.  One of its regions
// does not answer until the network heals.
func switchOverToAcknowledgement(t *testing.T) (p *pair, run *daemon, wire *network.Network) {
	url, wire := t.TempDir(), network.New(1)
	t.Cleanup(wire.Close)
	first := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url) + quickFeed, Network: wire})
	first.ctl("txn", "put", "a", "1")
	p = newPair(url, first, single(t, allow(url)))
	stores, err := first.StoreStates()
	must(t, err)
	// The handover's other checks are content with the first store that answers.
	last := slices.MaxFunc(first.Stores, func(a, b *cluster.Process) int { return cmp.Compare(stores[a.Addrs[0]].ID, stores[b.Addrs[0]].ID) })
	must(t, first.TransferLeader(first.ctx, "a", last))
	wire.Set(network.Client, last.Name, network.Rule{Cut: true})
	run = p.standby.launch(p.standby.command("standby", "switchover", url, handshake))
	p.awaitStep(run, "seen")
	return p, run, wire
}

// awaitStep waits for the handshake's file with that extension.
func (p *pair) awaitStep(d *daemon, step string) {
	p.standby.awaitWhile(d, "the file "+step, func() bool {
		files, _ := filepath.Glob(p.url + "/*/.handshake/*/*." + step)
		return len(files) > 0
	})
}

func TestAPrimaryWhoseFolderIsUnmountedAfterItsOfferStaysReadOnly(t *testing.T) {
	t.Parallel()
	p, run, wire := switchOverToAcknowledgement(t)
	first, second := p.primary, p.standby
	must(t, run.Process.Signal(syscall.SIGSTOP))
	wire.Heal()
	p.awaitStep(p.writers[first], "offer")
	p.writers[first].kill()
	p.writers[second].kill()
	must(t, run.Process.Signal(syscall.SIGCONT))
	contains(t, run.output(), "The cluster takes writes")
	second.ctl("txn", "put", "a", "2")

	remount := unmount(t, p.url)
	first.refuses("has lost the switchover's file", "backup", "follow", p.url)
	first.refuses("is read-only", "txn", "put", "a", "3")

	remount()
	first.awaitStandby(first.launch(first.command("backup", "follow", p.url)), second.awaitLog(second.followInto(p.url)))
	contains(t, first.pairs(), "a 2")
}

// It takes six seconds to notice a dead connection, which would use up the pause.
func TestSwitchoverPausesWritesOnlyOnceAllRegionsAnswer(t *testing.T) {
	t.Parallel()
	p, run, wire := switchOverToAcknowledgement(t)
	first := p.primary
	records := first.etcd()
	require.Never(t, func() bool {
		found, err := records.Get(first.ctx, "/global/config/tikv-backup/demotion")
		return err == nil && found.Count > 0
	}, 2*time.Second, 100*time.Millisecond, "the primary has begun to stop writes")
	wire.Heal()
	said := run.output()
	require.True(t, run.ProcessState.Success(), said)
	contains(t, p.standby.pairs(), "a 1")
}

func TestSwitchoverRefusesRawKeysThatNoBackupCanHave(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	first.ctl("raw", "put", "gone", "1")
	first.ctl("raw", "delete", "gone")
	p := newPair(url, first, single(t, allow(url)))
	first.ctl("raw", "--cf=write", "put", "stray", "1")
	p.standby.refuses("stray", "standby", "switchover", url)
	contains(t, first.ctl("backup", "create", url, "--only=raw"), "are left out")
}

func TestOlderCopiesFromBeforeASwitchoverAreRefused(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	first, second := single(t, allow(url)+quickFeed), single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, second)
	store := first.Stores[0]
	first.copyVolumes(store)
	rollBackSecond := second.copyVolumes(second.Stores[0], second.PDs[0])
	p.switchOver()
	second.ctl("txn", "put", "a", "2")
	p.catchUp()

	first.crash()
	store.Kill()
	must(t, os.RemoveAll(store.DataDir()))
	must(t, os.Rename(store.DataDir()+".copy", store.DataDir()))
	must(t, store.Start())
	first.await("the store to give up", func() bool { return !store.Running() })
	contains(t, store.Tail(), "set up a new standby")

	p.writers[second].kill()
	rollBackSecond()
	second.refuses("otherwise keep clients away, and promote another standby", "standby", "promote", url)
}

func TestASwitchoverThatRunsOutOfTimeNamesTheStep(t *testing.T) {
	t.Parallel()
	p := smallPair(t)
	p.writers[p.primary].kill()
	run := p.standby.launch(p.standby.command("standby", "switchover", p.url, "--max-pause=2s"))
	p.standby.awaitWhile(run, "the request", func() bool {
		requests, _ := filepath.Glob(p.url + "/*/.handshake/*/request")
		return len(requests) > 0
	})
	must(t, run.Process.Signal(syscall.SIGSTOP))
	p.awaitStep(p.primary.launch(p.primary.command("backup", "follow", p.url, "--rate-limit=0", "--interval=50ms")), "outcome")
	must(t, run.Process.Signal(syscall.SIGCONT))
	require.Regexp(t, "longer than --max-pause; it was still (stopping|backing up|writing|waiting) ", run.output())
}

func TestOneOfTwoPromotionsSucceedsADeadPrimary(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary := single(t, allow(url)+quickFeed)
	primary.ctl("txn", "put", "a", "1")
	writer := primary.followInto(url)
	standbys := []*site{single(t, allow(url)), single(t, allow(url))}
	for _, s := range standbys {
		s.awaitStandby(s.launch(s.command("standby", "follow", url)), primary.awaitLog(writer))
	}
	writer.kill()
	primary.Kill()
	won := make(chan bool)
	for _, s := range standbys {
		go func() { won <- s.command("standby", "promote", url).Run() == nil }()
	}
	require.NotEqual(t, <-won, <-won)
	contains(t, single(t, allow(url)).ctl("restore", url), "was promoted and has taken this one's place")
}
