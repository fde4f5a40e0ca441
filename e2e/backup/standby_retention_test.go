package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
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

func TestPruningLeavesAFailoverItsBackup(t *testing.T) {
	t.Parallel()
	url, primary, standby, pin := stalledPair(t)
	contains(t, primary.allOutput("backup", "create", url, "--name=late", "--keep-last=1"), "--forget-standby "+filepath.Base(pin))
	require.NotContains(t, standby.allOutput("standby", "promote", url, "--accept-loss"), "no backup from before")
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

	contains(t, standby.allOutput("standby", "promote", url, "--accept-loss"), "no backup from before the promotion")
	contains(t, standby.ctl("backup", "list", url), "superseded by a promotion")
}

func TestTheLogsWriterReplacesAFullBackupThatIsGone(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary := single(t, allow(url)+quickFeed)
	primary.ctl("txn", "put", "a", "1")
	primary.ctl("backup", "create", url, "--name=full", "--incremental")
	writer := primary.followInto(url)
	primary.awaitLog(writer)
	folders, _ := filepath.Glob(url + "/*/full")
	require.Len(t, folders, 1)
	must(t, os.RemoveAll(folders[0]))
	primary.awaitWhile(writer, "a new chain", func() bool {
		return primary.command("backup", "verify", url).Run() == nil && !strings.Contains(primary.ctl("backup", "status"), "may not restore")
	})
	contains(t, writer.kill(), "the log needs a new full backup")
}
