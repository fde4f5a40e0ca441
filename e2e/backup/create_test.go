package backup

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikvrpc"

	"e2e/process/cluster"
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

func TestABackupThatIsPrunedWhileItRunsLeavesNothing(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.fill(s.txn(), 200)
	slow := s.launch(s.command("backup", "create", url, "--name", "slow", "--rate-limit", "16KiB"))
	s.awaitWhile(slow, "its start", func() bool { return strings.Contains(s.ctl("gc"), "backup-") })
	must(t, slow.Process.Signal(syscall.SIGSTOP))
	s.backUp(url, "--keep-last", "1")
	must(t, slow.Process.Signal(syscall.SIGCONT))
	contains(t, slow.output(), "another run has removed backup slow")
	left, err := filepath.Glob(url + "/*/slow")
	must(t, err)
	require.Empty(t, left)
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

	// A copy that cannot be read says nothing about the backup.
	copies, _ := filepath.Glob(filepath.Join(dir, "done/txn/meta-*"))
	if len(copies) != 2 {
		t.Fatalf("want a copy of each run's metadata, have %v", copies)
	}
	for _, path := range copies {
		must(t, os.Rename(path, path+".aside"))
		must(t, os.Symlink(path, path))
		s.refuses(filepath.Base(path), "backup", "verify", url, "--name", "done")
		must(t, os.Rename(path+".aside", path))
	}
}

// A backup waits for commits in flight, and without a quorum these do not end.
func TestStopWhileBackupWaits(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, PDConfig: "schedule.leader-schedule-limit = 0",
		StoreConfig: allow(url) + "raftstore.raft-election-timeout-ticks = 1000\nraftstore.raft-store-max-leader-lease = \"60s\"\n"})
	region, err := s.RegionAt("k")
	must(t, err)
	leader := slices.IndexFunc(s.Stores, func(p *cluster.Process) bool { return s.idsOf(p) == fmt.Sprint(region.Leader.StoreID) })
	s.Stores[0], s.Stores[leader] = s.Stores[leader], s.Stores[0]
	client := s.txn()
	s.fill(client, 1)
	txn, err := client.KV.Begin()
	must(t, err)
	txn.SetEnable1PC(true)
	must(t, txn.Set([]byte("k"), []byte("v")))
	commands := func() float64 { return s.metric(0, "tikv_scheduler_running_commands") }
	s.await("an idle store", func() bool { return commands() == 0 })
	s.Stores[1].Kill()
	s.Stores[2].Kill()
	go txn.Commit(s.ctx)
	s.await("the commit", func() bool { return commands() > 0 })
	before := commands()
	backup := s.command("backup", "create", url)
	must(t, backup.Start())
	defer backup.Wait()
	defer backup.Process.Kill()
	s.await("the backup", func() bool { return commands() > before })
	must(t, s.Stores[0].Stop(time.Minute))
}

func TestBackupDuringRollingRestart(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url)})
	table := s.fill(s.txn(), 1500)
	for row := 300; row < table.Len(); row += 300 {
		must(t, s.Split(s.ctx, boundary(table.Key(row))))
	}
	must(t, s.LeadAll(s.ctx, s.Stores[0]))
	var output bytes.Buffer
	backup := s.command("backup", "create", url, "--rate-limit", "512KiB")
	backup.Stdout, backup.Stderr = &output, &output
	must(t, backup.Start())
	s.await("the first file", func() bool { return s.metric(0, bytesBackedUp) > 0 })
	for _, store := range s.Stores {
		must(t, store.Stop(time.Minute))
		must(t, s.StartStopped(s.ctx))
	}
	if err := backup.Wait(); err != nil {
		t.Fatalf("%v: %s", err, &output)
	}
	target := single(t, allow(url))
	target.ctl("restore", url)
	target.holds(table, target.txn())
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

func TestAFullBackupHoldsGCOnlyIfAsked(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.ctl("txn", "put", "a", "1")
	s.backUp(url)
	require.NotContains(t, s.ctl("gc"), "backup-chain-")
	s.backUp(url, "--hold-gc=1h")
	contains(t, s.ctl("gc"), "backup-chain-")
}

func TestOnceDoesNotAcceptAnIncrementWithoutItsParent(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.ctl("txn", "put", "a", "1")
	parent := s.backUp(url, "--name=parent", "--incremental")
	s.backUp(url, "--name=child", "--incremental")
	must(t, os.RemoveAll(filepath.Join(url, parent.Cluster, "parent")))
	s.refuses("backup parent is missing", "backup", "create", url, "--name=child", "--incremental", "--once")
}

func TestAnInterruptedRemovalKeepsTheName(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.ctl("txn", "put", "k", "v")
	cluster := s.backUp(url, "--name=nightly").Cluster
	s.ctl("backup", "delete", url, "--name=nightly")
	// What a run leaves that stops just before its last request.
	must(t, os.WriteFile(filepath.Join(url, cluster, ".removals", "nightly-1.00"), nil, 0o644))
	s.refuses("another run is removing backup nightly", "backup", "create", url, "--name=nightly")
	contains(t, s.ctl("backup", "list", url), "being removed")
	contains(t, s.allOutput("backup", "delete", url, "--name=nightly"), "the name is not free yet")
	s.ctl("backup", "delete", url, "--name=nightly", "--forget-removal")
	s.backUp(url, "--name=nightly")
}

func TestNoIncrementBuildsOnABackupThatIsBeingRemoved(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.ctl("txn", "put", "k", "v")
	notices := filepath.Join(url, s.backUp(url, "--name=parent", "--incremental").Cluster, ".removals")
	must(t, os.Mkdir(notices, 0o755))
	must(t, os.WriteFile(filepath.Join(notices, "parent-1.00.327A6241.tmp"), nil, 0o644))
	contains(t, s.allOutput("backup", "create", url, "--name=next", "--incremental"),
		"making a full backup: another run is removing backup parent")
	s.ctl("backup", "delete", url, "--name=parent")
	s.ctl("backup", "verify", url, "--name=next")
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

// A job's pod may start before its network is there.
func TestBackupWaitsForALatePD(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url))
	s.ctl("txn", "put", "a", "1")
	s.PDs[0].Kill()
	command := s.command("backup", "create", url)
	command.Env = append(command.Env, "TIKV_CTL_CONNECT_TIMEOUT=300")
	job := s.launch(command)
	s.refuses("no PD at", "backup", "create", url, "--timeout=5") // Outlasts the default.
	must(t, s.StartStopped(s.ctx))
	contains(t, job.output(), "is complete")
}
