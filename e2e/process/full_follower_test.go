package process

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"e2e/process/cluster"
)

// Leaders send no entries to a store below half of its reserve, so it cannot apply the deletion.
func TestFullDiskOfOneStoreIsFreedByDeletes(t *testing.T) {
	programs, err := filepath.Abs(*bin)
	succeed(t, err)
	ctx, disk := testContext(t), filepath.Join(t.TempDir(), "store-3")
	succeed(t, os.Mkdir(disk, 0o755))
	mountSmallDisk(t, disk)
	c, err := cluster.Start(ctx, cluster.Options{Bin: programs, Dir: filepath.Dir(disk), PDs: 1, Stores: 3, StoreConfig: `
raft-engine.target-file-size = "2MiB"
raft-engine.purge-threshold = "64MiB"
rocksdb.defaultcf.write-buffer-size = "4MiB"
raftstore.region-compact-check-interval = "1s"
raftstore.pd-store-heartbeat-tick-interval = "1s"
raftstore.pd-heartbeat-tick-interval = "1s"
`})
	t.Cleanup(c.Kill)
	succeed(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s\n%s\n%s", c.PDs[0].Read("pd.log"), c.Stores[0].Read("tikv.log"), c.Stores[2].Read("tikv.log"))
		}
	})
	succeed(t, c.WaitReplicated(ctx, c.Stores))
	succeed(t, c.Split(ctx, "old-1000"))
	client, full, value := rawClient(t, c), c.Stores[2], make([]byte, 100_000)
	for i := range 2000 {
		rand.Read(value)
		succeed(t, client.Put(ctx, fmt.Appendf(nil, "old-%04d", i), value))
	}
	succeed(t, full.Compact(ctx, "default"))
	const state = `tikv_store_disk_state{disk="data"}`
	fill(t, disk, filepath.Join(disk, "filler"), smallReserve*3/10)
	await(t, "the store to be full", func() bool { return metricIs(c, full, state, 2) })
	succeed(t, c.LeadAll(ctx, c.Stores[0]))
	mustServe(t, client, "new")
	mustServe(t, client, "recent")

	succeed(t, client.DeleteRange(ctx, []byte("old-"), []byte("old.")))
	await(t, "the space to come back", func() bool { return metricIs(c, full, state, 0) })
	succeed(t, c.WaitReplicated(ctx, c.Stores))
	succeed(t, c.LeadAll(ctx, full))
	if keys, _, err := client.Scan(ctx, nil, nil, 10); err != nil || fmt.Sprintf("%s", keys) != "[new recent]" {
		t.Errorf("the store has %q: %v", keys, err)
	}
}
