package backup

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/tikvrpc"

	"e2e/released"
)

func TestLaterRunTakesOver(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.fill(s.txn(), 1000)
	slow := []string{"backup", "create", url, "--name", "same", "--rate-limit", "16KiB"}
	first, second := s.command(slow...), s.command(slow...)
	var firstSaid, secondSaid bytes.Buffer
	first.Stderr, second.Stderr = &firstSaid, &secondSaid
	must(t, first.Start())
	s.await("the first run", func() bool { return len(s.list(url)) == 1 })
	must(t, second.Start())
	first.Wait()
	contains(t, firstSaid.String(), "another run has taken over")
	contains(t, s.ctl("gc"), "backup-")
	s.backUp(url, "--name", "same")
	second.Wait()
	contains(t, secondSaid.String(), "another run has")
	s.ctl("backup", "verify", url)
}

func TestSimultaneousRunsOfOneName(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.fill(s.txn(), 20)
	for round := range 10 {
		name := fmt.Sprint("--name=", round)
		var runs []*exec.Cmd
		for range 3 {
			run := s.command("backup", "create", url, name)
			run.Stderr = new(strings.Builder)
			must(t, run.Start())
			runs = append(runs, run)
		}
		for _, run := range runs {
			if run.Wait() != nil {
				contains(t, fmt.Sprint(run.Stderr), "another run has")
			}
		}
		s.ctl("backup", "verify", url, name)
	}
}

func TestLateWriteOfAnotherRun(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.ctl("txn", "put", "k", "v")
	dir := filepath.Join(url, s.backUp(url, "--name", "stalled").Cluster)
	s.backUp(url, "--name", "done")
	late, _ := filepath.Glob(filepath.Join(dir, "stalled/txn/*meta*"))
	if len(late) == 0 {
		t.Fatal("the backup has no metadata")
	}
	for _, path := range late {
		must(t, os.Rename(path, filepath.Join(dir, "done/txn", filepath.Base(path))))
	}
	s.ctl("backup", "verify", url, "--name", "done")
}

// A region reports one lock at a time, so each that is resolved must count as progress.
func TestManyAbandonedLocks(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	client := s.txn()
	table := s.fill(client, 100)
	for row := range table.Len() {
		ts, err := client.KV.GetTimestamp(s.ctx)
		must(t, err)
		key := append(table.Key(row), '+')
		reply, err := released.Send(s.ctx, client.KV, key, tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{
			Mutations: []*kvrpcpb.Mutation{{Key: key, Value: key}}, PrimaryLock: key, StartVersion: ts, LockTtl: 1})
		if err != nil || len(reply.(*kvrpcpb.PrewriteResponse).Errors) > 0 {
			t.Fatal(reply, err)
		}
	}
	if made := s.backUp(url, "--retry-for", "20s"); made.Keys != int64(table.Len()) {
		t.Errorf("the backup has %d keys", made.Keys)
	}
}

func TestFailedPruneIsOnlyAWarning(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.ctl("txn", "put", "k", "v")
	old := s.backUp(url)
	// Removing a backup begins with writing this file.
	must(t, os.Mkdir(filepath.Join(url, old.Cluster, old.Name, "unfinished.json"), 0o755))
	contains(t, s.ctl("backup", "create", url, "--keep-last", "1", "--name", "new"), "pruning failed")
	s.ctl("backup", "verify", url, "--name", "new")
}

func TestPruneFollowsNoLink(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.ctl("txn", "put", "k", "v")
	old := s.backUp(url)
	must(t, os.Symlink("../new", filepath.Join(url, old.Cluster, old.Name, "next")))
	s.backUp(url, "--keep-last", "1", "--name", "new")
	s.ctl("backup", "verify", url, "--name", "new")
	if left := s.list(url); len(left) != 1 {
		t.Errorf("left: %v", left)
	}
}
