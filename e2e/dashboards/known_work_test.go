package dashboards

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	sst "github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/pingcap/tipb/go-tipb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/txnkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"e2e/process/cluster"
)

// knownWork sends requests without retries to a quiet, encrypted cluster, and expects exact figures.
// Until the restore there is one region, which the first store leads.
type knownWork struct {
	*require.Assertions
	*watch
	client  *txnkv.Client
	conns   []*grpc.ClientConn // Of each store.
	leader  tikvpb.TikvClient
	backups string
}

const knownConfig = cluster.SteadyLeaders + cluster.NoLoadSplit + `
memory-usage-limit = "3GiB"
backup.num-threads = 3
gc.max-write-bytes-per-sec = "1KiB"
readpool.unified.max-thread-count = 5
rocksdb.max-background-jobs = 3
rocksdb.defaultcf.level0-file-num-compaction-trigger = 5
raftstore.region-compact-check-interval = "1s"
pessimistic-txn.wait-for-lock-timeout = "1m"
`

func doKnownWork(t *testing.T, seen *sightings) {
	key, backups := filepath.Join(t.TempDir(), "key"), t.TempDir()
	require.NoError(t, cluster.NewKeyFile(key))
	k := knownWork{Assertions: require.New(t), backups: backups, watch: startWatched(t, seen, cluster.Options{PDs: 1, Stores: 3, Faults: true,
		PDConfig:    "quota-backend-bytes = '1GiB'\nschedule.leader-schedule-limit = 0\ngc = {min-lifetime = '1s', client-wait-time = '100ms'}\n",
		StoreConfig: knownConfig + cluster.Encryption(key) + fmt.Sprintf("backup.allowed-locations = [%q]\n", backups)})}
	var err error
	k.client, err = txnkv.NewClient([]string{k.c.PDAddrs()})
	k.NoError(err)
	defer k.client.Close()
	for _, store := range k.c.Stores {
		conn, err := grpc.NewClient(store.Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
		k.NoError(err)
		defer conn.Close()
		k.conns = append(k.conns, conn)
	}
	k.leader = tikvpb.NewTikvClient(k.conns[0])
	k.NoError(k.c.LeadAll(timeout(t, patience), k.c.Stores[0]))
	for _, step := range []func(){k.settings, k.replicaReads, k.transactions, k.lockWaits, k.refusedCall, k.stalledWrite, k.queries, k.imports,
		k.garbage, k.backupAndRestore, k.labelRules, k.overdueGC} {
		step()
	}
}

func (k knownWork) now() uint64 {
	ts, err := k.client.GetTimestamp(k.t.Context())
	k.NoError(err)
	return ts
}

// on addresses the region's replica on a store.
func (k knownWork) on(store int) *kvrpcpb.Context {
	region, err := k.client.GetPDClient().GetRegion(k.t.Context(), []byte("k"))
	k.NoError(err)
	id, err := k.c.StoreID(k.c.Stores[store])
	k.NoError(err)
	header := &kvrpcpb.Context{RegionId: region.Meta.Id, RegionEpoch: region.Meta.RegionEpoch}
	for _, peer := range region.Meta.Peers {
		if peer.StoreId == id {
			header.Peer = peer
		}
	}
	return header
}

func (k knownWork) ctl(args string) error {
	out, err := exec.Command(filepath.Join(*bin, "tikv-ctl"), strings.Fields("--pd "+k.c.PDAddrs()+" "+args)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (k knownWork) settings() {
	k.equal(figures{
		"tikv_server_memory_quota_bytes":                                            3 * (3 << 30),
		"tikv_backup_thread_pool_size":                                              3 * 3,
		"tikv_config_raftstore name=raft_election_timeout_ticks":                    3 * 100,
		"tikv_config_rocksdb_db name=max_background_jobs":                           3 * 3,
		"tikv_config_rocksdb_cf cf=default name=level0_file_num_compaction_trigger": 3 * 5,
		"tikv_unified_read_pool_thread_count":                                       3 * 5,
		fmt.Sprint("pd_cluster_metadata type=cluster", k.client.GetClusterID()):     1,
		"tikv_encryption_is_initialized":                                            3,
		"tikv_raftstore_region_count type=leader":                                   1,
		"tikv_raftstore_region_count type=region":                                   3,
		"etcd_server_quota_backend_bytes":                                           1 << 30,
		"pd_cluster_status type=store_up_count":                                     3,
		"pd_rule_manager_status type=rule_count":                                    1,
	})
	cluster.Await(k.t, "the size of the key files", func() bool {
		return k.total("tikv_encryption_meta_file_size_bytes") == k.fileBytes(k.c.Opts.Dir, "key.dict")
	})
}

func (k knownWork) fileBytes(dir, suffix string) (sum float64) {
	k.NoError(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if info, err := os.Stat(path); err == nil && strings.HasSuffix(path, suffix) {
			sum += float64(info.Size())
		}
		return nil
	}))
	return sum
}

func (k knownWork) replicaReads() {
	region := float64(k.on(0).RegionId)
	k.equal(figures{
		"tikv_resolved_ts_region_resolve_status type=resolved": 3,
		"tikv_resolved_ts_min_resolved_ts_region":              3 * region,
		"tikv_resolved_ts_min_leader_resolved_ts_region":       region,
		"tikv_resolved_ts_min_follower_safe_ts_region":         2 * region,
	})
	for _, kind := range []string{"follower", "stale"} {
		request := &kvrpcpb.GetRequest{Context: k.on(1), Key: []byte("k"), Version: k.now()}
		request.Context.ReplicaRead, request.Context.StaleRead = kind == "follower", kind == "stale"
		cluster.Await(k.t, "a "+kind+" read", func() bool {
			reply, err := tikvpb.NewTikvClient(k.conns[1]).KvGet(k.t.Context(), request)
			return err == nil && reply.RegionError == nil && k.total("tikv_raftstore_local_read_executed_"+kind+"_read_requests") > 0
		})
	}
}

func rowKey(row uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte("t\x80\x00\x00\x00\x00\x00\x00\x01_r"), row|1<<63)
}

// prewrite locks ten rows of a table, with values too long for the write column family.
func (k knownWork) prewrite(start uint64) (keys [][]byte, errors []*kvrpcpb.KeyError) {
	request := &kvrpcpb.PrewriteRequest{Context: k.on(0), PrimaryLock: rowKey(0), StartVersion: start, LockTtl: 60_000}
	value := append(binary.AppendVarint([]byte{8, 2, 2}, 1000), bytes.Repeat([]byte("v"), 1000)...)
	for row := range uint64(10) {
		keys = append(keys, rowKey(row))
		request.Mutations = append(request.Mutations, &kvrpcpb.Mutation{Key: rowKey(row), Value: value})
	}
	reply, err := k.leader.KvPrewrite(k.t.Context(), request)
	k.NoError(err)
	k.Nil(reply.RegionError)
	return keys, reply.Errors
}

func (k knownWork) transactions() {
	early := k.now()
	for round := range 4 {
		start := k.now()
		keys, errors := k.prewrite(start)
		k.Empty(errors)
		if round == 0 {
			k.positive("tikv_resolved_ts_lock_heap_bytes", "tikv_resolved_ts_fail_advance_count reason=lock")
		}
		_, err := k.leader.KvCommit(k.t.Context(), &kvrpcpb.CommitRequest{Context: k.on(0), Keys: keys, StartVersion: start, CommitVersion: k.now()})
		k.NoError(err)
	}
	_, errors := k.prewrite(early)
	k.NotEmpty(errors)
	k.equal(figures{
		"tikv_grpc_msg_duration_seconds type=kv_prewrite":                 5,
		"tikv_storage_command_total type=commit":                          4,
		"tikv_scheduler_command_duration_seconds type=commit":             4,
		"tikv_scheduler_stage_total type=prewrite stage=write_finish":     4,
		"tikv_scheduler_kv_command_key_write sum type=prewrite":           40,
		"tikv_storage_mvcc_conflict_counter type=prewrite_write_conflict": 1,
		"tikv_resolved_ts_lock_heap_bytes":                                0,
	})
}

func (k knownWork) lockWaits() {
	header, first, second := k.on(0), k.now(), k.now()
	lock := func(ts uint64, key string) []*kvrpcpb.KeyError {
		reply, _ := k.leader.KvPessimisticLock(k.t.Context(), &kvrpcpb.PessimisticLockRequest{Context: header, PrimaryLock: []byte(key),
			Mutations: []*kvrpcpb.Mutation{{Op: kvrpcpb.Op_PessimisticLock, Key: []byte(key)}}, StartVersion: ts, ForUpdateTs: ts,
			MinCommitTs: ts + 1, LockTtl: 60_000})
		return reply.GetErrors()
	}
	release := func(ts uint64, key string) {
		_, err := k.leader.KVPessimisticRollback(k.t.Context(), &kvrpcpb.PessimisticRollbackRequest{Context: header, StartVersion: ts, ForUpdateTs: ts, Keys: [][]byte{[]byte(key)}})
		k.NoError(err)
	}
	k.Empty(lock(first, "a"))
	k.Empty(lock(second, "b"))
	k.equal(figures{"tikv_in_memory_pessimistic_locking": 2})
	waited := make(chan []*kvrpcpb.KeyError, 1)
	go func() { waited <- lock(first, "b") }()
	k.equal(figures{"tikv_lock_wait_queue_entries_gauge_vec": 1, "tikv_scheduler_contex_total": 1,
		"tikv_scheduler_running_commands": 1, "tikv_lock_manager_detect_duration": 1})
	k.NotEmpty(lock(second, "a"))
	release(second, "b")
	<-waited
	release(first, "a")
	k.equal(figures{"tikv_lock_manager_error_counter type=deadlock": 1, "tikv_lock_manager_task_counter type=wait_for": 2,
		"tikv_lock_wait_queue_length sum": 2, "tikv_lock_manager_waiter_lifetime_duration": 2})
	cluster.Await(k.t, "a scrape before a lock is replicated", func() bool {
		ts := k.now()
		k.Empty(lock(ts, "c"))
		defer release(ts, "c")
		return k.total("tikv_pessimistic_lock_memory_size") > 0
	})
	k.equal(figures{"tikv_pessimistic_lock_memory_size": 0})
}

func (k knownWork) refusedCall() {
	_, err := k.leader.KvGet(k.t.Context(), &kvrpcpb.GetRequest{Context: &kvrpcpb.Context{ClusterId: k.client.GetClusterID() + 1}})
	k.Error(err)
	k.equal(figures{"tikv_grpc_msg_fail_total type=kv_get": 1})
}

// stalledWrite shows what is in flight while the followers' disks hang.
func (k knownWork) stalledWrite() {
	fault := func(command string) {
		for _, follower := range k.c.Stores[1:] {
			_, err := follower.Fault("%s", command)
			k.NoError(err)
		}
	}
	request := &kvrpcpb.PrewriteRequest{Context: k.on(0), PrimaryLock: []byte("s"), StartVersion: k.now(), TryOnePc: true,
		Mutations: []*kvrpcpb.Mutation{{Key: []byte("s"), Value: []byte("v")}}}
	fault("hang sync */raft-engine/*")
	go func() { _, _ = k.leader.KvPrewrite(k.t.Context(), request) }()
	k.positive("tikv_scheduler_writing_bytes")
	cluster.Await(k.t, "a higher slow score", func() bool { return k.total("tikv_raftstore_slow_score") > 3 })
	fault("clear")
	k.equal(figures{"tikv_scheduler_writing_bytes": 0})
}

func (k knownWork) queries() {
	const queryRequest, varchar = 103, 15
	plan, err := (&tipb.DAGRequest{OutputOffsets: []uint32{0}, Executors: []*tipb.Executor{
		{TblScan: &tipb.TableScan{Columns: []*tipb.ColumnInfo{{ColumnId: 1, Tp: varchar, Collation: -46}}}}}}).Marshal()
	k.NoError(err)
	replied := 0
	for _, data := range [][]byte{plan, plan, nil} {
		reply, err := k.leader.Coprocessor(k.t.Context(), &coprocessor.Request{Context: k.on(0), Tp: queryRequest, Data: data,
			StartTs: k.now(), Ranges: []*coprocessor.KeyRange{{Start: rowKey(0), End: rowKey(7)}}})
		k.NoError(err)
		replied += len(reply.Data)
	}
	k.equal(figures{"tikv_coprocessor_dag_request_count": 3, "tikv_coprocessor_request_error": 1, "tikv_coprocessor_scan_keys sum": 14,
		"tikv_coprocessor_scan_details": 14, "tikv_coprocessor_response_bytes": float64(replied)})
}

func (k knownWork) imports() {
	header, importer := k.on(0), sst.NewImportSSTClient(k.conns[0])
	stream, err := importer.Write(k.t.Context())
	k.NoError(err)
	k.NoError(stream.Send(&sst.WriteRequest{Chunk: &sst.WriteRequest_Meta{
		Meta: &sst.SSTMeta{Uuid: []byte(rand.Text()[:16]), RegionId: header.RegionId, RegionEpoch: header.RegionEpoch}}}))
	k.NoError(stream.Send(&sst.WriteRequest{Chunk: &sst.WriteRequest_Batch{Batch: &sst.WriteBatch{CommitTs: k.now(),
		Pairs: []*sst.Pair{{Key: []byte("i1"), Value: []byte("one")}, {Key: []byte("i2"), Value: []byte("two")}}}}}))
	k.equal(figures{"tikv_import_rpc_count type=write": 1, "tikv_import_local_write_keys": 2, "tikv_import_local_write_bytes": 10})
	staged, err := stream.CloseAndRecv()
	k.NoError(err)
	for _, store := range []int{1, 0} { // The follower refuses.
		_, err = sst.NewImportSSTClient(k.conns[store]).MultiIngest(k.t.Context(), &sst.MultiIngestRequest{Context: k.on(store), Ssts: staged.Metas})
		k.NoError(err)
	}
	k.equal(figures{"tikv_import_rpc_count": 0, "tikv_import_rpc_duration": 3, "tikv_import_ingest_duration": 1, "tikv_import_error_counter": 1})
}

func (k knownWork) garbage() {
	k.NoError(k.ctl("gc run --to 0s --force"))
	k.positive("tikv_gcworker_autogc_processed_regions") // The rate limit makes the pass last.
	k.equal(figures{"tikv_gcworker_gc_keys cf=write": 30, "tikv_gcworker_gc_keys cf=default": 30,
		"tikv_storage_mvcc_gc_delete_versions": 10, "tikv_storage_mvcc_gc_delete_versions sum": 30,
		"tikv_gcworker_gc_tasks_vec": 1, "tikv_gcworker_gc_task_duration_vec": 1})
	k.positive("tikv_auto_compaction_duration_seconds type=compact")
	k.NoError(k.ctl("gc run --to 0s --force"))
	k.equal(figures{"tikv_storage_gc_skipped_counter": 1})
}

func (k knownWork) backupAndRestore() {
	k.NoError(k.ctl("backup create " + k.backups))
	k.equal(figures{"tikv_backup_range_size_bytes sum": k.fileBytes(k.backups, ".sst"), "tikv_backup_error_counter error=other": 0})
	k.Error(k.ctl("backup create " + k.t.TempDir())) // Not among the allowed locations.
	k.positive("tikv_backup_error_counter error=other")
	k.NoError(k.ctl("restore --prefix i --to-prefix j " + k.backups))
	k.positive("tikv_import_download_bytes sum", "tikv_import_download_duration type=read")
}

func (k knownWork) labelRules() {
	before := k.total("pd_region_label_status type=range_count")
	k.NoError(k.c.Admin("POST", "/pd/api/v1/config/region-label/rule", `{"id": "r", "labels": [{"key": "a", "value": "b"}],
		"rule_type": "key-range", "data": [{"start_key": "", "end_key": ""}]}`, nil))
	k.equal(figures{"pd_region_label_status type=range_count": before + 1})
}

func (k knownWork) overdueGC() {
	k.equal(figures{"pd_gc_overdue_seconds": 0})
	hold := func(ttl time.Duration) {
		//lint:ignore SA1019 PD serves both this call and the barriers that replace it.
		_, err := k.client.GetPDClient().UpdateServiceGCSafePoint(k.t.Context(), "test", int64(ttl.Seconds()), k.now())
		k.NoError(err)
	}
	hold(time.Hour)
	k.NoError(k.c.Admin("POST", "/pd/api/v1/config", `{"gc.lifetime": "1s"}`, nil))
	k.positive("pd_gc_runs_total", "pd_gc_overdue_seconds")
	hold(0)
	k.equal(figures{"pd_gc_overdue_seconds": 0})
}
