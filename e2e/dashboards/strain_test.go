package dashboards

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"e2e/process/cluster"
)

const strainConfig = `
raft-engine.target-file-size = "1MiB"
storage.block-cache.capacity = "1MiB"
# A lower limit takes hold only after a tenth of a second at the earlier one is used up.
rocksdb.rate-bytes-per-sec = "20MiB"
rocksdb.defaultcf.write-buffer-size = "1MiB"
# Compactions have to rewrite the large values, or they would never fall behind.
rocksdb.titan.enabled = false
`

// strain brings three members and three stores into the states that the remaining metrics describe,
// and out of them again.
func (w *watch) strain() {
	client, err := rawkv.NewClientWithOpts(w.t.Context(), strings.Split(w.c.PDAddrs(), ","))
	require.NoError(w.t, err)
	defer client.Close()
	w.pdSettings()
	w.configureStores(`"storage.ttl-check-poll-interval": "1h"`) // Its compactions would empty level 0.
	defer w.configureStores(`"storage.ttl-check-poll-interval": "2s"`)
	w.forwardTimestamps()
	w.replicateToSecondSite()
	w.writing(client, func() {
		w.fillTheLog()
		w.holdCompactions()
	})
	w.loseQuorum(client)
}

func (w *watch) tellPD(path, body string) {
	require.NoError(w.t, w.c.Admin("POST", "/pd/api/v1/"+path, body, nil))
}

func (w *watch) configureStores(settings string) {
	for _, store := range w.c.Stores {
		if store.Running() {
			require.NoError(w.t, cluster.Call("POST", store.Addrs[1], "/config", "{"+settings+"}", nil))
		}
	}
}

func (w *watch) pdSettings() {
	w.tellPD("stores/limit", `{"rate": 70}`)
	w.tellPD("config", `{"schedule.halt-scheduling": "true"}`)
	w.equal(figures{"pd_cluster_store_limit type=add-peer": 3 * 70, "pd_scheduling_allowance_status": 1,
		"tikv_ttl_checker_poll_interval": 3 * 2000})
	w.tellPD("config", `{"schedule.halt-scheduling": "false"}`)
	for allowed, pause := range []string{"600", "0"} {
		w.tellPD("schedulers/balance-leader-scheduler", `{"delay": `+pause+`}`)
		w.equal(figures{"pd_scheduler_status kind=balance-leader-scheduler": float64(allowed)})
	}
}

func (w *watch) forwardTimestamps() {
	for _, member := range w.c.PDs {
		conn, err := grpc.NewClient(member.Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
		require.NoError(w.t, err)
		defer conn.Close()
		pd := pdpb.NewPDClient(conn)
		members, err := pd.GetMembers(w.t.Context(), &pdpb.GetMembersRequest{})
		require.NoError(w.t, err)
		stream, err := pd.Tso(metadata.AppendToOutgoingContext(w.t.Context(), "pd-forwarded-host", members.Leader.ClientUrls[0]))
		require.NoError(w.t, err)
		require.NoError(w.t, stream.Send(&pdpb.TsoRequest{Header: &pdpb.RequestHeader{ClusterId: members.Header.ClusterId}, Count: 1}))
		_, err = stream.Recv()
		require.NoError(w.t, err)
	}
	w.equal(figures{"pd_server_tso_forward_stream_total": 2})
}

func (w *watch) replicateToSecondSite() {
	for i, site := range []string{"e", "e", "w"} {
		id, err := w.c.StoreID(w.c.Stores[i])
		require.NoError(w.t, err)
		w.tellPD(fmt.Sprintf("store/%d/label", id), fmt.Sprintf(`{"site": %q}`, site))
	}
	w.tellPD("config/replication-mode", `{"replication-mode": "dr-auto-sync", "dr-auto-sync": {"label-key": "site", "primary": "e", "dr": "w"}}`)
	w.equal(figures{"pd_replication_dr_state": 1, "pd_replication_dr_recover_progress": 1, "pd_replication_dr_recovered_region": 1})
	w.tellPD("config/replication-mode", `{"replication-mode": "majority"}`)
	w.equal(figures{"pd_replication_dr_state": 0})
}

// writing overwrites and reads 8 MiB of values for as long as `meanwhile` runs.
func (w *watch) writing(client *rawkv.Client, meanwhile func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer cancel()
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			value := make([]byte, 64<<10)
			_, _ = rand.Read(value)
			attempt, giveUp := context.WithTimeout(ctx, time.Second)
			_ = client.Put(attempt, fmt.Append(nil, "z", i*37%128), value) // Some are to be refused.
			_, _ = client.Get(attempt, fmt.Append(nil, "z", i%128))
			giveUp()
			time.Sleep(5 * time.Millisecond) // Leaves the scrapes some CPU.
		}
	})
	meanwhile()
}

// fillTheLog keeps a store away for so long that it needs a snapshot.
func (w *watch) fillTheLog() {
	away := w.c.Stores[2]
	w.configureStores(`"raftstore.raft-log-gc-count-limit": 1000, "server.snap-io-max-bytes-per-sec": "2MiB"`)
	away.Kill()
	w.positive("tikv_raft_entries_evict_bytes", "raft_engine_rotate_log_duration_seconds")
	w.configureStores(`"raftstore.raft-log-gc-count-limit": 200`)
	w.positive("raft_engine_purge_duration_seconds", "raft_engine_recycled_file_count", "raft_engine_background_rewrite_bytes")
	require.NoError(w.t, away.Start())
	await(timeout(w.t, patience), w.t, "the store's return", away, "\ntikv_server_info{")
	w.positive("tikv_raftstore_snapshot_traffic_total")
	w.configureStores(`"server.snap-io-max-bytes-per-sec": "100MiB", "split.qps-threshold": 1, "split.detect-times": 1, "split.sample-threshold": 1`)
	w.positive("tikv_load_base_split_event", "tikv_scheduler_flush_flow", "tikv_scheduler_l0_flow", "tikv_engine_sst_read_micros")
	w.configureStores(`"split.qps-threshold": 0`)
}

// holdCompactions lets level 0 grow, and then starves its compaction of bandwidth.
func (w *watch) holdCompactions() {
	const triggers = `"rocksdb.defaultcf.level0-slowdown-writes-trigger": %d, "rocksdb.defaultcf.level0-stop-writes-trigger": %d`
	w.configureStores(`"rocksdb.defaultcf.disable-auto-compactions": true`)
	w.equal(figures{"tikv_engine_num_running_compactions": 0})
	for _, store := range w.c.Stores {
		cluster.Await(w.t, "files in level 0", func() bool {
			files, _ := w.c.Metric(store, `tikv_scheduler_l0{cf="default"}`)
			return files >= 10
		})
	}
	w.configureStores(`"rocksdb.rate-bytes-per-sec": "256KiB"`)
	w.positive("tikv_engine_num_running_flushes", "tikv_engine_num_immutable_mem_table")
	w.configureStores(`"rocksdb.defaultcf.disable-auto-compactions": false, ` + fmt.Sprintf(triggers, 4, 8))
	w.positive("tikv_engine_pending_compaction_bytes", "tikv_engine_write_stall_reason", "tikv_raftstore_process_busy")
	w.equal(figures{"tikv_engine_num_running_compactions": 3, "tikv_scheduler_throttle_cf": 3, "tikv_scheduler_discard_ratio": 3 * 10_000_000})
	w.configureStores(`"rocksdb.rate-bytes-per-sec": "100MiB", ` + fmt.Sprintf(triggers, 20, 36))
}

func (w *watch) loseQuorum(client *rawkv.Client) {
	w.configureStores(`"raftstore.peer-stale-state-check-interval": "5s"`)
	w.c.Stores[1].Kill()
	w.c.Stores[2].Kill()
	w.writing(client, func() {
		w.positive("tikv_raftstore_leader_missing", "tikv_raftstore_check_stale_peer", "tikv_pd_validate_peer_total")
	})
	require.NoError(w.t, w.c.StartStopped(timeout(w.t, patience)))
}
