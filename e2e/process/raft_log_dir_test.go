package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

func TestFullDiskOfTheRaftLog(t *testing.T) {
	disk := t.TempDir()
	mountSmallDisk(t, disk)
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: fmt.Sprintf("raft-engine.dir = %q\n", disk)})
	metric := func(series string) float64 {
		value, err := g.c.Metric(g.c.Stores[0], series)
		g.NoError(err)
		return value
	}
	g.EqualValues(smallReserve, metric(`tikv_store_disk_bytes{disk="raft",type="reserve"}`))
	for round := range 2 {
		filler := filepath.Join(disk, "filler")
		fill(t, disk, filler, smallReserve*9/10)
		before := metric(refusedWrites)
		await(t, "puts to be refused", func() bool { return g.refusesForSpace(kvrpcpb.Op_Put) })
		g.Equal(before+1, metric(refusedWrites))
		g.EqualValues(1, metric(`tikv_store_disk_state{disk="raft"}`))
		g.Zero(metric(`tikv_store_disk_state{disk="data"}`))
		await(t, "PD to show the full disk", func() bool {
			type status struct{ Disks map[string]map[string]uint64 }
			disks := pdAnswer[struct{ Stores []struct{ Status status } }](t, g.c, "GET", "v1/stores", "").Stores[0].Status.Disks
			raft, data := disks["raft"], disks["data"]
			return raft["capacity_bytes"] == smallDisk && raft["reserve_bytes"] == smallReserve &&
				raft["available_bytes"] < smallReserve && data["available_bytes"] > data["reserve_bytes"]
		})
		g.NoError(os.Remove(filler))
		g.put("v", fmt.Sprint("key", round))
	}
}

func TestIdentityOfTheRaftLog(t *testing.T) {
	g := startGC(t, cluster.Options{PDs: 1, Stores: 2, StoreConfig: "raft-engine.dir = ''\n"})
	g.put("v", "key")
	store, other := g.c.Stores[0], g.c.Stores[1]
	otherID, err := g.c.StoreID(other)
	g.NoError(err)
	id, err := g.c.StoreID(store)
	g.NoError(err)
	store.Kill()
	other.Kill()
	ends := func(code int, env []string, data, log string) string {
		config := filepath.Join(t.TempDir(), "tikv.toml")
		g.NoError(os.WriteFile(config, fmt.Appendf(nil, "raft-engine.dir = %q\n", log), 0o644))
		return exitsWith(t, code, env, "tikv-server", append(storeArgs(t, data, g.c.PDAddrs()), "--config="+config)...)
	}
	refusal := func(data, log string) string { return ends(1, nil, data, log) }
	own, moved := filepath.Join(store.DataDir(), "raft-engine"), filepath.Join(t.TempDir(), "log")
	g.Contains(refusal(store.DataDir(), moved), "has no log, but this store has run before")
	g.NoDirExists(moved)
	g.Contains(refusal(store.DataDir(), t.TempDir()), "has no log")
	g.Contains(refusal(store.DataDir(), filepath.Join(other.DataDir(), "raft-engine")), fmt.Sprintf("belongs to store %d ", otherID))
	g.Contains(refusal(t.TempDir(), own), "the data directory has no store")

	// The refusals have harmed neither store, and a log may move.
	g.NoError(exec.Command("cp", "-a", own, moved).Run())
	g.NoError(store.EditConfig("''", fmt.Sprintf("%q", moved)))
	g.NoError(g.c.StartStopped(testContext(t)))
	g.Equal("v", string(g.get("key", g.put("w", "later")).Value))
	store.Kill()
	g.Contains(refusal(store.DataDir(), own), "is older than this store's latest start")

	expected := []string{fmt.Sprint("TIKV_EXPECTED_STORE_ID=", id)}
	other.Kill()
	ends(65, expected, store.DataDir(), filepath.Join(other.DataDir(), "raft-engine"))
	ends(1, expected, store.DataDir(), t.TempDir()) // There is a log in the default place.
	g.NoError(os.RemoveAll(own))
	ends(1, expected, store.DataDir(), "")
	ends(66, expected, store.DataDir(), t.TempDir())
}

// Large writes are only in the Raft log, and the write-ahead log refers to them.
func TestIdentityOfAReferencedLog(t *testing.T) {
	keyFile := filepath.Join(t.TempDir(), "key")
	require.NoError(t, cluster.NewKeyFile(keyFile))
	config := cluster.Encryption(keyFile) + `raft-engine.target-file-size = "1MiB"
raftstore.raft-log-gc-tick-interval = "100ms"
raftstore.raft-log-gc-threshold = 1
raftstore.pd-store-heartbeat-tick-interval = "100ms"
`
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: config})
	store := g.c.Stores[0]
	id, err := g.c.StoreID(store)
	g.NoError(err)
	log, away := filepath.Join(store.DataDir(), "raft-engine"), filepath.Join(store.DataDir(), "away")
	value := func(row int) string { return strings.Repeat(fmt.Sprintf("%10d", row), 20_000) }
	rows := 0
	for range 2 {
		// Without references, the log keeps at most four spares.
		await(t, "retired segments that the engine still needs", func() bool {
			g.put(value(rows), fmt.Sprint(rows))
			rows++
			spares, _ := filepath.Glob(log + "/spare-*")
			return len(spares) > 6
		})
		store.Kill()

		g.NoError(os.Rename(log, away))
		file := filepath.Join(t.TempDir(), "tikv.toml")
		g.NoError(os.WriteFile(file, fmt.Appendf(nil, "%sraft-engine.dir = %q\n", config, t.TempDir()), 0o644))
		args := append(storeArgs(t, store.DataDir(), g.c.PDAddrs()), "--config="+file)
		g.Contains(exitsWith(t, 1, nil, "tikv-server", args...), "lacks writes from before this store's crash")
		exitsWith(t, 66, []string{fmt.Sprint("TIKV_EXPECTED_STORE_ID=", id)}, "tikv-server", args...)
		g.NoError(os.Rename(away, log))

		g.NoError(g.c.StartStopped(testContext(t)))
		for row := range rows {
			g.True(value(row) == string(g.get(fmt.Sprint(row), g.now()).Value), "row %d", row)
		}
	}
}
