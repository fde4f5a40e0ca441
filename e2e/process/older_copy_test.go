package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"e2e/process/cluster"
)

// TestOlderCopyCatchesUp restores a store from a copy that lacks writes and a whole region. The
// leaders stay, and have truncated their logs, so the split cannot be replayed.
func TestOlderCopyCatchesUp(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3, PDConfig: "schedule.leader-schedule-limit = 0",
		StoreConfig: "raftstore.raft-log-gc-tick-interval = '100ms'\nraftstore.raft-log-gc-threshold = 1\n" +
			"raftstore.raft-log-gc-count-limit = 10\n"})
	ctx, client := testContext(t), rawClient(t, c)
	leader, other, restored := c.Stores[0], c.Stores[1], c.Stores[2]
	succeed(t, c.LeadAll(ctx, leader))
	restored.Kill()
	backup := filepath.Join(t.TempDir(), "copy")
	succeed(t, exec.Command("cp", "-a", "--sparse=always", restored.DataDir(), backup).Run())
	succeed(t, restored.Start())

	succeed(t, c.Split(ctx, "m"))
	succeed(t, c.LeadAll(ctx, leader))
	// Without the other store, a write succeeds only when the restored one has acknowledged it.
	other.Kill()
	for i := range 100 {
		mustServe(t, client, fmt.Sprint("a", i))
		mustServe(t, client, fmt.Sprint("z", i))
	}
	succeed(t, other.Start())
	restored.Pause()
	mustServe(t, client, "a")
	mustServe(t, client, "z")
	restored.Kill()
	succeed(t, os.RemoveAll(restored.DataDir()))
	succeed(t, os.Rename(backup, restored.DataDir()))
	succeed(t, restored.Start())

	await(t, "the missing region", func() bool {
		regions, _ := c.Metric(restored, `tikv_raftstore_region_count{type="region"}`)
		return regions == 2
	})
	succeed(t, c.WaitReplicated(ctx, c.Stores))
	other.Kill()
	mustServe(t, client, "a")
	mustServe(t, client, "z")
	succeed(t, c.LeadAll(ctx, restored))
	for _, key := range []string{"a0", "a99", "z0", "z99"} {
		if got, err := client.Get(ctx, []byte(key)); err != nil || string(got) != "served" {
			t.Errorf("%s: %q, %v", key, got, err)
		}
		mustServe(t, client, key+"-after")
	}
}

// TestOlderCopyDoesNotOutvoteTheLastCopy leaves an acknowledged write on one store, which is down.
func TestOlderCopyDoesNotOutvoteTheLastCopy(t *testing.T) {
	for _, ending := range []string{"returns", "is lost"} {
		t.Run(ending, func(t *testing.T) {
			c := startWith(t, cluster.Options{PDs: 1, Stores: 3, PDConfig: "schedule.leader-schedule-limit = 0"})
			ctx, client := testContext(t), rawClient(t, c)
			leader, other, restored := c.Stores[0], c.Stores[1], c.Stores[2]
			mustServe(t, client, "before")
			succeed(t, c.LeadAll(ctx, leader))
			restored.Kill()
			backup := filepath.Join(t.TempDir(), "copy")
			succeed(t, exec.Command("cp", "-a", "--sparse=always", restored.DataDir(), backup).Run())
			succeed(t, c.StartStopped(ctx))
			other.Kill()
			mustServe(t, client, "after")
			leader.Kill()
			restored.Kill()
			succeed(t, os.RemoveAll(restored.DataDir()))
			succeed(t, os.Rename(backup, restored.DataDir()))

			succeed(t, other.Start())
			for range 2 { // The second start knows it from its own record.
				restored.Kill()
				succeed(t, restored.Start())
				await(t, "elections that fail", func() bool {
					asked, _ := c.Metric(restored, `tikv_raftstore_raft_sent_message_total{type="prevote",status="accept"}`)
					return asked >= 6
				})
			}

			kept := "after"
			if ending == "returns" {
				succeed(t, leader.Start())
				succeed(t, c.LeadAll(ctx, restored))
				succeed(t, c.WaitReplicated(ctx, c.Stores))
				leader.Kill()
				restored.Kill()
				succeed(t, restored.Start())
			} else {
				kept = "before"
				stores, err := c.StoreStates()
				succeed(t, err)
				lost := fmt.Sprint(stores[leader.Addrs[0]].ID)
				await(t, "the recovery", func() bool {
					return exec.Command(filepath.Join(c.Opts.Bin, "tikv-ctl"), "--pd", c.PDAddrs(), "recover-quorum", "--lost", lost, "--yes").Run() == nil
				})
			}
			mustServe(t, client, "again")
			if got, err := client.Get(ctx, []byte(kept)); err != nil || string(got) != "served" {
				t.Errorf("%s: %q, %v", kept, got, err)
			}
		})
	}
}
