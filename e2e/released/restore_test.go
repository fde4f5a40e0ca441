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
