package released

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
)

// TestFirstReleaseRestore restores through an encrypted store whose followers and PD are of format
// version 1.  They must get ordinary writes and plain snapshots, and a backup must not leave them out.
func TestFirstReleaseRestore(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	older, newer := firstRelease(t), absolute(t, *bin)
	url, key := t.TempDir(), filepath.Join(t.TempDir(), "key")
	require.NoError(t, cluster.NewKeyFile(key))
	const oldConfig = "# nothing new\n"
	newConfig := cluster.Encryption(key) + fmt.Sprintf("backup.allowed-locations = [%q]\n", url)
	upgrade := func(c *cluster.Cluster, p *cluster.Process) {
		require.NoError(t, p.Stop(time.Minute))
		p.UseBinaries(newer)
		require.NoError(t, p.EditConfig(oldConfig, newConfig))
		require.NoError(t, c.StartStopped(ctx))
	}
	start := func() (*cluster.Cluster, *dataset.Txn) {
		c, err := cluster.Start(ctx, cluster.Options{Bin: older, Dir: scratch(t), PDs: 1, Stores: 1, NoKeyspaceSplit: true,
			StoreConfig: oldConfig, PDConfig: "schedule.leader-schedule-limit = 0"})
		t.Cleanup(c.Kill)
		require.NoError(t, err)
		upgrade(c, c.Stores[0])
		client, err := dataset.NewTxn(c.PDAddrs(), kvrpcpb.APIVersion_V1)
		require.NoError(t, err)
		t.Cleanup(func() { client.Close() })
		return c, client
	}
	ctl := func(c *cluster.Cluster, args ...string) string {
		out, _ := exec.CommandContext(ctx, filepath.Join(newer, "tikv-ctl"), append(args, url, "--rate-limit=0", "--pd", c.PDAddrs())...).CombinedOutput()
		return string(out)
	}

	source, client := start()
	table := dataset.NewTable("rows", client, 2000, dataset.Mixed)
	require.NoError(t, table.Put(ctx, dataset.Span(0, table.Len())))
	require.Contains(t, ctl(source, "backup", "create"), "is complete")

	target, client := start()
	addOldStore := func() {
		_, err := target.AddStore(len(target.Stores) + 1)
		require.NoError(t, err)
		require.NoError(t, target.WaitReplicated(ctx, target.Stores))
	}
	addOldStore()
	require.Contains(t, ctl(target, "restore"), "Restored")
	addOldStore()
	table.Client = client
	for _, store := range target.Stores {
		require.NoError(t, target.LeadAll(ctx, store))
		require.NoError(t, table.CheckScans(ctx, false))
	}
	require.Contains(t, ctl(target, "backup", "create"), "upgrade it first")
	upgrade(target, target.Stores[1])
	upgrade(target, target.Stores[2])
	require.Contains(t, ctl(target, "backup", "create"), "is complete")
}

// TestRollingUpgradeKeepsBackups follows one location through an upgrade, with both tikv-ctls.  A new
// backup format may start the chain anew, but it must then go on, and all backups must restore.
func TestRollingUpgradeKeepsBackups(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	older, newer, url := oldRelease(t), absolute(t, *bin), t.TempDir()
	start := func(programs string) *cluster.Cluster {
		c, err := cluster.Start(ctx, cluster.Options{Bin: programs, Dir: scratch(t), PDs: 1, Stores: 1,
			StoreConfig: fmt.Sprintf("backup.allowed-locations = [%q]\n", url)})
		require.NoError(t, err)
		t.Cleanup(c.Kill)
		return c
	}
	ctl := func(programs string, c *cluster.Cluster, args ...string) string {
		out, err := exec.CommandContext(ctx, filepath.Join(programs, "tikv-ctl"), append(args, "--pd", c.PDAddrs())...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	source := start(older)
	backUp := func(programs, name string) string {
		ctl(programs, source, "txn", "put", "last", name)
		return ctl(programs, source, "backup", "create", url, "--incremental", "--rate-limit=0", "--name", name)
	}
	backUp(older, "first")
	backUp(older, "old")
	made, step := backUp(newer, "new-tool"), "complete"
	if oldFormat(t) == legacyFormat {
		require.Contains(t, made, "made by 0.1.0")
		step = "complete: incremental"
	}
	require.Contains(t, backUp(newer, "again"), "complete: incremental")
	for _, p := range append(source.PDs, source.Stores...) {
		require.NoError(t, p.Stop(time.Minute))
		p.UseBinaries(newer)
		require.NoError(t, source.StartStopped(ctx))
		require.Contains(t, backUp(newer, p.Name), step)
	}
	require.NoError(t, awaitFormat(ctx, source, currentFormat(t)))
	backUp(newer, "raised")
	require.Contains(t, backUp(newer, "latest"), "complete: incremental")
	for _, c := range []struct{ tool, servers, name string }{
		{newer, newer, "old"}, {older, newer, "old"}, {newer, newer, "new-tool"}, {newer, newer, "latest"},
		{newer, older, source.Stores[0].Name},
	} {
		target := start(c.servers)
		ctl(c.tool, target, "restore", url, "--name", c.name)
		require.Contains(t, ctl(c.tool, target, "txn", "get", "last"), c.name)
	}
}
