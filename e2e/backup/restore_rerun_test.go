package backup

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

// killInChecksum may come too late.
func (s *site) killInChecksum(args ...string) {
	cmd := s.command(args...)
	progress, err := cmd.StderrPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Kill()
	var last string
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		if last = lines.Text(); strings.HasPrefix(last, "computing the checksum") {
			return
		}
	}
	s.t.Fatalf("tikv-ctl %q has computed no checksum: %s", args, last)
}

func TestAbortReleasesTheGcHoldOfAKilledRestore(t *testing.T) {
	t.Parallel()
	for _, api := range []kvrpcpb.APIVersion{kvrpcpb.APIVersion_V1, kvrpcpb.APIVersion_V2} {
		t.Run(api.String(), func(t *testing.T) {
			url := t.TempDir()
			s := start(t, api, cluster.Options{StoreConfig: allow(url)})
			s.fill(s.txn(), 2000)
			s.backUp(url, "--only=txn")
			for i := 0; ; i++ {
				s.killInChecksum("restore", url, "--prefix=rows/", fmt.Sprintf("--to-prefix=copy-%d/", i))
				held := strings.Contains(s.ctl("gc"), "restore")
				out, err := s.command("restore", "--abort").CombinedOutput()
				if held {
					require.NoError(t, err, "%s", out)
					break
				}
			}
			require.NotContains(t, s.ctl("gc"), "restore")
		})
	}
}

func TestRestoreOnceRepeatsItsWarnings(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := single(t, allow(url)), single(t, allow(url))
	table := source.fill(source.txn(), 30)
	source.backUp(url, "--new-chain", "--only=txn")
	restore := []string{"restore", url, "--once", "--time", source.timeNow()}
	must(t, table.DeleteRange(source.ctx, 10, 20))
	source.backUp(url, "--incremental", "--only=txn")

	var first, second map[string]any
	target.decode(&first, restore...)
	require.Regexp(t, "one kind of data.*may lack writes", first["warning"])
	require.NotEmpty(t, first["inexact_ranges"])
	target.decode(&second, restore...)
	first["already_restored"] = true
	require.Equal(t, first, second)
	contains(t, target.ctl(restore...), fmt.Sprint("warning: ", first["warning"]))
}
