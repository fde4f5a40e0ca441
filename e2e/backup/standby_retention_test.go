package backup

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
)

// stalledPair has a standby that lacks the primary's last commit, which only the full backup "late" will have.
func stalledPair(t *testing.T) (url string, primary, standby *site, pin string) {
	url = t.TempDir()
	primary, standby = single(t, allow(url)+quickFeed), single(t, allow(url))
	primary.ctl("txn", "put", "a", "1")
	writer := primary.followInto(url)
	follower := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(follower, primary.awaitLog(writer))
	writer.kill()
	follower.kill()
	primary.ctl("txn", "put", "a", "2")
	pins, _ := filepath.Glob(url + "/*/.standbys/*")
	require.Len(t, pins, 1)
	return url, primary, standby, pins[0]
}

func (s *site) allOutput(args ...string) string {
	s.t.Helper()
	out, err := s.command(args...).CombinedOutput()
	require.NoError(s.t, err, string(out))
	return string(out)
}

// deleteIncrements leaves a standby no way across the gap in the log.
func (s *site) deleteIncrements(url string) {
	s.t.Helper()
	for _, backup := range slices.Backward(s.list(url)) {
		if backup.Type != "full" {
			s.ctl("backup", "delete", url, "--name", backup.Name)
		}
	}
}

func (s *site) chainHoldsGCAtLatest(url string) bool {
	s.t.Helper()
	backups := s.list(url)
	// `gc` leaves out the trailing zeros of a time.
	latest := regexp.MustCompile(`\.?0*Z$`).ReplaceAllString(backups[len(backups)-1].Time, "Z")
	return regexp.MustCompile("backup-chain-.*" + regexp.QuoteMeta(latest)).MatchString(s.ctl("gc"))
}

func TestAStandbyGetsPastAFullBackupDuringAnOutageOfTheLog(t *testing.T) {
	t.Parallel()
	url, primary, standby, _ := stalledPair(t)
	primary.ctl("backup", "follow", "--stop")
	require.NotRegexp(t, `--name \S+-increment`, primary.ctl("backup", "create", url, "--keep-last=1"))
	require.True(t, primary.chainHoldsGCAtLatest(url))
	primary.ctl("txn", "put", "b", "3")
	writer := primary.followInto(url)
	standby.awaitStandby(standby.launch(standby.command("standby", "follow", url)), primary.awaitLog(writer))
	require.Equal(t, primary.pairs(), standby.pairs())
}

func TestAFullBackupMovesTheGCHoldUntilTheLogIsStopped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	url := filepath.Join(dir, "first")
	primary := single(t, allow(dir)+quickFeed)
	primary.ctl("txn", "put", "a", "1")
	primary.followInto(url).kill()
	holdsGC := func() bool {
		contains(t, primary.ctl("backup", "create", url), "ending the old chain")
		return primary.chainHoldsGCAtLatest(url)
	}
	require.True(t, holdsGC())
	primary.ctl("backup", "follow", "--stop")
	require.False(t, holdsGC())
	primary.followInto(filepath.Join(dir, "other")).kill()
	require.False(t, holdsGC())
}

func TestAFullBackupDoesNotNeedTheOldChain(t *testing.T) {
	t.Parallel()
	url, primary, _, _ := stalledPair(t)
	files, _ := filepath.Glob(url + "/*/log-start-0/txn/backupmeta")
	must(t, os.Remove(files[0]))
	must(t, os.Symlink("backupmeta", files[0])) // Not even root can read it.
	contains(t, primary.ctl("backup", "create", url, "--name=late", "--retry-for=1s"), "making a full backup")
	primary.ctl("backup", "verify", url, "--name=late")
}

func TestPruningLeavesAFailoverItsBackup(t *testing.T) {
	t.Parallel()
	url, primary, standby, pin := stalledPair(t)
	contains(t, primary.allOutput("backup", "create", url, "--name=late", "--keep-last=1"), "--forget-standby "+filepath.Base(pin))
	primary.deleteIncrements(url)
	require.NotContains(t, standby.allOutput("standby", "promote", url, "--accept-loss"), "no intact backup from before")
	restored := single(t, allow(url))
	restored.ctl("restore", url)
	require.Equal(t, "1", strings.TrimSpace(restored.ctl("txn", "get", "a")))
}

func TestPruningCanForgetAStandby(t *testing.T) {
	t.Parallel()
	url, primary, standby, pin := stalledPair(t)
	primary.ctl("backup", "create", url, "--name=late", "--keep-last=1")
	prune := []string{"backup", "prune", url, "--keep-last=1", "--forget-standby", filepath.Base(pin)}
	contains(t, primary.ctl(append(prune, "--dry-run")...), "Would remove")
	require.FileExists(t, pin)
	contains(t, primary.ctl(prune...), "Backups kept: 1.")
	primary.refuses("has no position of a standby", prune...)

	contains(t, standby.allOutput("standby", "promote", url, "--accept-loss"), "no intact backup from before the promotion")
	contains(t, standby.ctl("backup", "list", url), "superseded by a promotion")
}

func TestTheLogsWriterReplacesABrokenChain(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string]string{"Full": "full", "Increment": "middle", "File": "full/txn/*/*.sst"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := t.TempDir()
			primary := single(t, allow(url)+quickFeed)
			for _, backup := range []string{"full", "early", "middle", "late", "last"} {
				primary.ctl("txn", "put", backup, "1")
				primary.ctl("backup", "create", url, "--name", backup, "--incremental")
			}
			writer := primary.followInto(url, "--keep-log=2s")
			paths, _ := filepath.Glob(url + "/*/" + lost)
			must(t, os.RemoveAll(paths[0]))
			primary.awaitWhile(writer, "a new chain", func() bool {
				return slices.ContainsFunc(primary.list(url), func(b summary) bool { return b.Type == "full" && b.Name != "full" && b.State == "complete" }) &&
					!strings.Contains(primary.ctl("backup", "status"), "may not restore")
			})
			contains(t, writer.kill(), "the log needs a new full backup")
			restored := single(t, allow(url))
			restored.ctl("restore", url)
			require.Equal(t, primary.pairs(), restored.pairs())
		})
	}
}

func TestTheStatusTellsOfARemovedLog(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary := single(t, allow(url)+quickFeed)
	primary.ctl("txn", "put", "a", "1")
	writer := primary.followInto(url)
	// The first of the log's files that `backup delete` takes.
	claims, _ := filepath.Glob(url + "/*/.log/writer")
	must(t, os.Remove(claims[0]))
	contains(t, writer.output(), "the log was removed")
	contains(t, primary.ctl("backup", "status"), "may not restore")
}

func TestADamagedRawBackupCoversNothingAndEndsNoChain(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary := single(t, allow(url)+quickFeed)
	primary.ctl("txn", "put", "a", "1")
	primary.ctl("raw", "put", "r", "1")
	primary.ctl("backup", "create", url, "--only=txn", "--incremental")
	primary.ctl("backup", "create", url, "--only=raw", "--name=raw")
	files, _ := filepath.Glob(url + "/*/raw/raw/*/*.sst")
	must(t, os.Remove(files[0]))
	primary.refuses("is missing", "backup", "verify", url, "--name=raw")
	writer := primary.followInto(url, "--only=txn")
	primary.awaitWhile(writer, "the status", func() bool {
		return strings.Contains(primary.ctl("backup", "status"), "etcd keys: the backups have them")
	})
	contains(t, primary.ctl("backup", "status"), "raw keys: no backup is known to have them")
	require.NotContains(t, writer.kill(), "full backup")
}

func TestAPromotionFindsTheChainBehindSupersededBackups(t *testing.T) {
	t.Parallel()
	for _, damaged := range []bool{false, true} {
		url, primary, standby, _ := stalledPair(t)
		primary.ctl("raw", "put", "r", "1")
		for _, only := range []string{"raw", "txn", "txn"} {
			primary.ctl("backup", "create", url, "--only", only)
		}
		primary.deleteIncrements(url)
		if damaged {
			files, _ := filepath.Glob(url + "/*/log-start-0/txn/*/*.sst")
			must(t, os.Remove(files[0]))
			primary.refuses("is missing", "backup", "verify", url, "--name=log-start-0")
		}
		said := standby.allOutput("standby", "promote", url, "--accept-loss")
		require.Equal(t, damaged, strings.Contains(said, "no intact backup from before"), said)
	}
}

func TestAnOvertakenFirstLoadLeavesTheStandbyAndItsPin(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary, standby := single(t, allow(url)+quickFeed), single(t, allow(url))
	primary.ctl("txn", "put", "a", "1")
	writer := primary.followInto(url)
	primary.awaitLog(writer)
	writer.kill()
	// A lease on the manifest holds the first run up once it has read PD's record.
	manifests, _ := filepath.Glob(url + "/*/*/manifest.json")
	require.Len(t, manifests, 1)
	manifest, err := os.Open(manifests[0])
	must(t, err)
	_, err = unix.FcntlInt(manifest.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	must(t, err)
	stale := standby.launch(standby.command("standby", "follow", url))
	standby.awaitWhile(stale, "its read", func() bool {
		lease, err := unix.FcntlInt(manifest.Fd(), unix.F_GETLEASE, 0)
		must(t, err)
		return lease != unix.F_WRLCK
	})
	must(t, stale.Process.Signal(unix.SIGSTOP))
	must(t, manifest.Close())

	follower := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(follower, primary.awaitLog(primary.followInto(url)))
	must(t, stale.Process.Signal(unix.SIGCONT))
	contains(t, stale.output(), "another run has taken over")
	pins, _ := filepath.Glob(url + "/*/.standbys/*")
	require.Len(t, pins, 1)
	contains(t, standby.pairs(), "a 1")
}

func TestTheStatusKeepsNoBackupTimesFromAnEarlierTenure(t *testing.T) {
	t.Parallel()
	const items = "/global/config/tikv-backup/"
	url := t.TempDir()
	first := single(t, allow(url)+quickFeed)
	first.ctl("txn", "put", "a", "1")
	p := newPair(url, first, single(t, allow(url)+quickFeed))
	first.await("the status", func() bool { return strings.Contains(first.ctl("backup", "status"), "the backups have them") })
	for range 2 {
		p.switchOver()
		p.catchUp()
	}
	// The status exists from the revision that creates the position.
	etcd := first.etcd()
	position, err := etcd.Get(first.ctx, items+"log-position")
	must(t, err)
	coverage, err := etcd.Get(first.ctx, items+"log-coverage", clientv3.WithRev(position.Kvs[0].CreateRevision))
	must(t, err)
	require.Empty(t, coverage.Kvs)

	first.await("the status", func() bool { return strings.Contains(first.ctl("backup", "status"), "the backups have them") })
	p.writers[first].kill()
	_, err = etcd.Delete(first.ctx, items+"log-coverage")
	must(t, err)
	contains(t, first.ctl("backup", "status"), "raw keys: no backup is known to have them")
}
