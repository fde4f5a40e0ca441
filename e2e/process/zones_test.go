package process

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
)

var zoneRows = flag.Int("zone-rows", 2000, "rows of 1 KiB in TestZones")

// startZones starts a store for each letter of zones, and labels it online.
func startZones(t *testing.T, zones string, o cluster.Options) *zonedCluster {
	t.Parallel()
	o.PDs, o.Stores = 1, len(zones)
	z := &zonedCluster{startWith(t, o), t, testContext(t), map[uint64]string{}}
	for i, store := range z.Stores {
		id, err := z.StoreID(store)
		succeed(t, err)
		z.zones[id] = zones[i : i+1]
		pdAnswer[string](t, z.Cluster, "POST", fmt.Sprintf("v1/store/%d/label", id), fmt.Sprintf(`{"zone": %q}`, z.zones[id]))
	}
	return z
}

func (z *zonedCluster) rawTable() (*dataset.Raw, *dataset.Table) {
	client, err := dataset.NewRaw(z.PDAddrs(), kvrpcpb.APIVersion_V1)
	succeed(z.t, err)
	z.t.Cleanup(func() { client.Close() })
	return client, dataset.NewTable("table", client, *zoneRows, dataset.Fixed(1024))
}

func (z *zonedCluster) replicationStatus() string {
	return fmt.Sprint(pdAnswer[any](z.t, z.Cluster, "GET", "v1/replication_mode/status", ""))
}

func (z *zonedCluster) awaitReplication(state string) {
	z.t.Helper()
	succeed(z.t, cluster.Poll(z.ctx, "the state "+state, func() error {
		if status := z.replicationStatus(); !strings.Contains(status, "state:"+state+" ") {
			return fmt.Errorf("the status is %s", status)
		}
		return nil
	}))
}

func (z *zonedCluster) restart(stores []*cluster.Process) {
	for _, store := range stores {
		store.Kill()
		succeed(z.t, store.Start())
	}
}

func TestZonesDRAutoSync(t *testing.T) {
	z := startZones(t, "eew", cluster.Options{PDConfig: leadersStay, StoreConfig: `raftstore.pd-store-heartbeat-tick-interval = "1s"`})
	client, table := z.rawTable()
	for n := 1; n < 8; n++ {
		succeed(t, z.Split(z.ctx, string(table.Key(n*table.Len()/8))))
	}
	configure := func(settings string) {
		pdAnswer[string](t, z.Cluster, "POST", "v1/config/replication-mode", `{"replication-mode": "dr-auto-sync", "dr-auto-sync": {`+settings+`}}`)
	}
	refusesWrites := func() {
		ctx, cancel := context.WithTimeout(z.ctx, 5*time.Second)
		defer cancel()
		require.Error(t, client.KV.Put(ctx, []byte("k"), []byte("v")), z.replicationStatus())
	}
	configure(`"label-key": "zone", "primary": "e", "dr": "w", "wait-store-timeout": "1h"`)
	z.awaitReplication("sync")
	succeed(t, table.Put(z.ctx, dataset.Span(0, table.Len())))

	west := z.Stores[2]
	succeed(t, z.LeadAll(z.ctx, z.Stores[0]))
	west.Kill()
	refusesWrites()
	restartOnlyPD(t, z.Cluster)
	z.restart(z.Stores[:2])
	refusesWrites()

	configure(`"wait-store-timeout": "5s", "wait-recover-timeout": "1h"`)
	z.awaitReplication("async")
	succeed(t, table.Put(z.ctx, dataset.Span(0, table.Len())))
	succeed(t, z.StartStopped(z.ctx))
	await(t, "the DR site", func() bool { return strings.Contains(z.replicationStatus(), "waiting_for:wait-recover-timeout") })
	configure(`"wait-store-timeout": "1h", "wait-recover-timeout": "0s"`)
	z.awaitReplication("sync")
	succeed(t, z.LeadAll(z.ctx, west))
	succeed(t, table.CheckScans(z.ctx, false))

	pdAnswer[string](t, z.Cluster, "POST", "v1/config/replication-mode", `{"replication-mode": "majority"}`)
	west.Kill()
	succeed(t, table.Put(z.ctx, dataset.Span(0, 10)))
}

func TestZonesKeepTrafficBetweenThemSmall(t *testing.T) {
	z := startZones(t, "abb", cluster.Options{PDConfig: leadersStay, StoreConfig: cluster.NoLoadSplit + `server.grpc-compression-type = "gzip"`})
	metric := func(series string, stores ...*cluster.Process) (total float64) {
		for _, store := range stores {
			value, err := z.Metric(store, series)
			succeed(t, err)
			total += value
		}
		return total
	}
	const (
		input     = `tikv_server_raft_compression_bytes_total{type="input"}`
		output    = `tikv_server_raft_compression_bytes_total{type="output"}`
		snapshots = `tikv_snapshot_limit_generate_bytes{type="kv"}`
	)
	z.place("all", "", "leader:a")
	z.awaitZones("k", "a//")
	client, table := z.rawTable()
	succeed(t, table.Put(z.ctx, dataset.Span(0, table.Len())))
	z.restart(z.Stores)

	z.place("all", "", "leader:a", "voter:b")
	z.awaitZones("k", "a/b/")
	sent := metric(snapshots, z.Stores[0])
	require.Greater(t, metric(input, z.Stores[0]), float64(table.LiveBytes()))
	z.place("all", "", "leader:a", "voter:b", "follower:b")
	z.awaitZones("k", "a/bb/")
	await(t, "a snapshot within zone b", func() bool { return metric(snapshots, z.Stores[1:]...) > float64(table.LiveBytes()) })
	require.Equal(t, sent, metric(snapshots, z.Stores[0]))

	// The second value shrinks by more than a receiver accepts.
	values := [][]byte{bytes.Repeat([]byte("text"), 250_000), make([]byte, 6<<20)}
	for i, value := range values {
		succeed(t, client.KV.Put(z.ctx, []byte{byte('a' + i)}, value))
	}
	require.Greater(t, metric(input, z.Stores[0])-metric(output, z.Stores[0]), 900_000.0)
	pdAnswer[string](t, z.Cluster, "DELETE", "v1/config/placement-rule/all", "")
	for _, store := range z.Stores[1:] {
		succeed(t, z.LeadAll(z.ctx, store))
		succeed(t, table.CheckScans(z.ctx, false))
		got, err := client.BatchGet(z.ctx, [][]byte{{'a'}, {'b'}})
		succeed(t, err)
		require.True(t, bytes.Equal(got[0], values[0]) && bytes.Equal(got[1], values[1]))
	}
}
