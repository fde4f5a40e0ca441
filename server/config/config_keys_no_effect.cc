#include "server/config/config_keys_no_effect.h"

namespace tikv::server {
namespace {

using config::KeyRule;
using config::NoEffect;

constexpr char kNoTitan[] = "RocksDB's own blob files replace Titan, in `rocksdb.defaultcf` only";
constexpr char kNoRaftDb[] = "the Raft log is not kept in RocksDB; see [raft-engine]";
constexpr char kFixedRocksOption[] = "the store chooses this RocksDB option itself";

std::vector<KeyRule> IneffectiveProcessKeys() {
  return {
      NoEffect(
          "{abort-on-panic,panic-when-unexpected-key-or-data}",
          "a violated invariant always aborts the process, and bad data only fails the request"),
      NoEffect("enable-io-snoop", "disk I/O is not traced", {"false"}),
      NoEffect("log-rotation-timespan", "logs are rotated by size", {"0s"}),
      NoEffect("memory-usage-high-water",
               "requests are rejected once memory use reaches 7/8 of memory-usage-limit"),
      NoEffect("memory.{enable-heap-profiling,profiling-sample-per-bytes,"
               "enable-thread-exclusive-arena}",
               "the allocator is tcmalloc, with fixed settings"),
      NoEffect("metric.{job,interval,address}", "metrics are not pushed; scrape /metrics", {""}),
      NoEffect("pd.{retry-max-count,retry-log-every,update-interval}",
               "the store reconnects whenever it loses the PD leader, and retries indefinitely",
               {"-1"}),
      NoEffect("pd.enable-forwarding", "requests go to PD's leader directly", {"false"}),
  };
}

std::vector<KeyRule> IneffectiveRequestKeys() {
  return {
      NoEffect("server.grpc-gzip-compression-level", "the store always uses the fastest level",
               {"1"}),
      NoEffect("server.{grpc-memory-pool-quota,max-grpc-send-msg-len,"
               "reject-messages-on-memory-ratio}",
               "gRPC's buffers are bounded by shares of memory-usage-limit"),
      NoEffect("server.{grpc-raft-conn-num,raft-client-grpc-send-msg-buffer,"
               "raft-client-queue-size,raft-client-max-backoff,"
               "raft-client-initial-reconnect-backoff,raft-msg-max-batch-size}",
               "there is one connection to each other store, with fixed limits"),
      NoEffect("server.{status-thread-pool-size,stats-concurrency}",
               "these thread counts are fixed"),
      NoEffect("server.{enable-request-batch,request-batch-enable-cross-command,"
               "request-batch-wait-duration,heavy-load-threshold,heavy-load-wait-duration}",
               "requests and replies that are ready together are always batched"),
      NoEffect("server.{snap-max-total-size,snap-min-ingest-size}",
               "snapshots are streamed from the engine and bounded by storage.reserve-space"),
      NoEffect("server.forward-max-connections-per-address",
               "forwarded calls share one connection to each store"),
      NoEffect("server.{simplify-metrics,health-feedback-interval,inspect-network-interval}",
               "metrics and health feedback are not tunable"),
      NoEffect(
          "server.end-point-{recursion-limit,stream-channel-size,batch-row-limit,"
          "stream-batch-row-limit,enable-batch-if-possible,request-max-handle-duration,"
          "max-concurrency,max-bg-concurrency,perf-level,memory-quota,slow-log-threshold,"
          "concurrency,stack-size,max-tasks}",
          "the coprocessor sizes its batches itself and has fixed limits; see docs/develop/sql.md"),
      NoEffect("coprocessor-v2.coprocessor-plugin-directory",
               "coprocessor plugins are not supported"),
      NoEffect("readpool.unified.{min-thread-count,stack-size,auto-adjust-pool-size,cpu-threshold}",
               "the read pool is sized by max-thread-count alone"),
      NoEffect("readpool.{storage,coprocessor}.use-unified-pool", "all reads use the unified pool",
               {"true"}),
      NoEffect("readpool.{storage,coprocessor}.{high-concurrency,normal-concurrency,"
               "low-concurrency,max-tasks-per-worker-high,max-tasks-per-worker-normal,"
               "max-tasks-per-worker-low,stack-size}",
               "all reads use the unified pool"),
      NoEffect("quota.{background-cpu-time,background-write-bandwidth,background-read-bandwidth,"
               "background-iops-limit,enable-auto-tune}",
               "there are no background requests", {"0", "0B", "0KiB", "false"}),
      NoEffect("resource-control.enabled", "there are no resource groups", {"false"}),
      NoEffect("resource-control.{priority-ctl-strategy,bg-cpu-throttle-threshold,"
               "fg-cpu-throttle-threshold,bg-compaction-pressure-threshold,bg-write-io-ceiling,"
               "bg-write-io-floor,enable-fair-scheduling,enable-read-admission-control,"
               "enable-write-admission-control,historical-usage-window-mins,baseline-burst-pct,"
               "admission-max-delayed-count}",
               "there are no resource groups"),
      NoEffect("resource-metering.{receiver-address,report-receiver-interval,"
               "max-resource-groups,precision,enable-network-io-collection}",
               "resource usage is not metered"),
  };
}

std::vector<KeyRule> IneffectiveStorageKeys() {
  return {
      NoEffect("storage.engine", "all regions share one RocksDB", {"raft-kv"}),
      NoEffect("storage.{scheduler-concurrency,scheduler-worker-pool-size,"
               "scheduler-pending-write-threshold,memory-quota,txn-status-cache-capacity}",
               "the transaction scheduler has fixed limits and no dedicated threads"),
      NoEffect("storage.enable-async-apply-prewrite", "a prewrite is answered after it is applied",
               {"false"}),
      NoEffect("storage.background-error-recovery-window",
               "the repair of a damaged table file has no time limit"),
      NoEffect("storage.block-cache.shared", "all column families share the cache", {"true"}),
      NoEffect("storage.block-cache.{num-shard-bits,strict-capacity-limit,high-pri-pool-ratio,"
               "low-pri-pool-ratio,memory-allocator}",
               kFixedRocksOption),
      NoEffect("storage.flow-control.enable",
               "writes are always throttled when compaction is behind", {"true"}),
      NoEffect("storage.flow-control.{soft-pending-compaction-bytes-limit,"
               "hard-pending-compaction-bytes-limit,memtables-threshold,l0-files-threshold}",
               "writes are throttled by the level0 triggers of the column families"),
      NoEffect("storage.io-rate-limit.{max-bytes-per-sec,mode,strict}",
               "there is no global disk I/O limit; see rocksdb.rate-bytes-per-sec",
               {"0", "0B", "0KiB", "0MB"}),
      NoEffect("storage.io-rate-limit.{foreground-read,foreground-write,flush,"
               "level-zero-compaction,compaction,replication,load-balance,gc,import,export,"
               "other}-priority",
               "disk I/O has no priorities"),
      NoEffect("storage.max-ts.{max-drift,cache-sync-interval,action-on-invalid-update}",
               "a timestamp ahead of PD's is always refused"),
      NoEffect("pessimistic-txn.enabled", "pessimistic transactions are always served", {"true"}),
      NoEffect("pessimistic-txn.{in-memory-peer-size-limit,in-memory-instance-size-limit}",
               "a store keeps at most 16 MiB of pessimistic locks in memory"),
      Works("gc.batch-keys", "most keys whose old versions are deleted in one Raft entry"),
      Works("gc.max-write-bytes-per-sec",
            "limit on the deletions that garbage collection replicates; 0: none"),
      NoEffect(
          "{storage.gc-ratio-threshold,gc.ratio-threshold,gc.num-threads}",
          "one thread collects all garbage in the files that were written since the last pass"),
      NoEffect("gc.{enable-compaction-filter,compaction-filter-skip-version-check}",
               "garbage is collected through Raft, not by compaction", {"false"}),
      NoEffect("gc.auto-compaction.{check-interval,tombstones-num-threshold,"
               "tombstones-percent-threshold,redundant-rows-threshold,"
               "redundant-rows-percent-threshold,bottommost-level-force,mvcc-read-aware-enabled,"
               "mvcc-scan-threshold,mvcc-read-weight}",
               "the store decides by itself which ranges are worth compacting"),
      NoEffect("causal-ts.{renew-interval,renew-batch-min-size,renew-batch-max-size,"
               "alloc-ahead-buffer}",
               "raw values carry no timestamps from PD"),
      NoEffect("in-memory-engine.{enable,capacity,evict-threshold,stop-load-threshold,"
               "gc-run-interval,load-evict-interval,mvcc-amplification-threshold,"
               "cross-check-interval}",
               "there is no in-memory engine", {"false"}),
  };
}

std::vector<KeyRule> IneffectiveRaftKeys() {
  return {
      NoEffect("raftstore.prevote", "pre-vote is always on", {"true"}),
      NoEffect("raftstore.sync-log", "the Raft log is always synced", {"true"}),
      NoEffect("raftstore.raftdb-path", kNoRaftDb, {""}),
      NoEffect("raftstore.{store,apply}-{max-batch-size,reschedule-duration,"
               "low-priority-pool-size}",
               "Raft and apply threads take all that is queued"),
      NoEffect("raftstore.{store-io-pool-size,store-io-notify-capacity,notify-capacity,"
               "messages-per-tick,future-poll-size,local-read-batch-size,early-apply,"
               "apply-yield-duration,apply-yield-write-size,cmd-batch,"
               "cmd-batch-concurrent-ready-max-count,raft-write-size-limit,"
               "raft-write-batch-size-hint,raft-write-wait-duration,adaptive-batch-enabled,"
               "adaptive-high-qps-threshold,io-reschedule-concurrent-max-count,"
               "io-reschedule-hotpot-duration,raft-msg-flush-interval,"
               "max-apply-unpersisted-log-limit,min-pending-apply-region-count}",
               "there is one log writer, and each stage batches whatever is waiting"),
      NoEffect("raftstore.{raft-min-election-timeout-ticks,raft-max-election-timeout-ticks,"
               "raft-max-size-per-msg,raft-max-inflight-msgs,"
               "raft-read-index-retry-interval-ticks,follower-read-max-log-gap,"
               "raft-reject-transfer-leader-duration,leader-transfer-max-log-lag,"
               "check-leader-lease-interval,renew-leader-lease-advance-duration,"
               "allow-remove-leader,unreachable-backoff,check-long-uncommitted-interval,"
               "long-uncommitted-base-threshold}",
               "this Raft parameter is fixed"),
      NoEffect("raftstore.{raft-log-compact-sync-interval,raft-log-reserve-max-ticks,"
               "raft_log_reserve_max_ticks,raft-engine-purge-interval,max-manual-flush-rate,"
               "raft-entry-cache-life-time,max-entry-cache-warmup-duration,"
               "evict-cache-on-memory-ratio}",
               "the log is truncated by the raft-log-gc keys and raft-engine.purge-threshold"),
      NoEffect("raftstore.{max-leader-missing-duration,abnormal-leader-missing-duration,"
               "gc-peer-check-interval,clean-stale-peer-delay,clean-stale-ranges-tick,"
               "region-worker-tick-interval,use-delete-range}",
               "stale replicas are found by peer-stale-state-check-interval and removed at once"),
      NoEffect("raftstore.{snap-mgr-gc-tick-interval,snap-gc-timeout,snap-wait-split-duration,"
               "snap-apply-batch-size,snap-apply-copy-symlink,"
               "max-snapshot-file-raw-size}",
               "snapshots are tuned by the snap keys of [server] only"),
      NoEffect("raftstore.region-compact-{check-step,min-tombstones,"
               "tombstones-percent,min-redundant-rows,redundant-rows-percent}",
               "the store decides by itself when to compact deleted data"),
      NoEffect("raftstore.{lock-cf-compact-interval,lock-cf-compact-bytes-threshold,"
               "periodic-full-compact-start-times,periodic-full-compact-start-max-cpu,"
               "check-then-compact-force-bottommost-level,check-then-compact-top-n,"
               "compaction-filter-enabled}",
               "there are no scheduled compactions of whole column families"),
      NoEffect("raftstore.merge-check-tick-interval", "merges are checked at every Raft tick"),
      NoEffect("raftstore.right-derive-when-split",
               "the last part of a split keeps the region's id", {"true"}),
      NoEffect("raftstore.{disk-hang-timeout,inspect-interval,inspect-kvdb-interval,"
               "inspect-network-interval,inspect-cpu-util-thd,slow-trend-unsensitive-cause,"
               "slow-trend-unsensitive-result,slow-trend-network-io-factor}",
               "slow disks are detected with fixed thresholds"),
      NoEffect("raftstore.{report-region-flow-interval,perf-level,waterfall-metrics,dev-assert}",
               "statistics and assertions are not tunable"),
      NoEffect("raftstore.{request-voter-replicated-index-interval,"
               "check-peers-availability-interval,check-request-snapshot-interval,"
               "enable-v2-compatible-learner,enable-partitioned-raft-kv-compatible-learner}",
               "there are no witnesses and no TiFlash learners", {"false"}),
      NoEffect("raftstore.{reactive-memory-lock-tick-interval,reactive-memory-lock-timeout-tick}",
               "in-memory pessimistic locks are resumed a second after a failed leader transfer"),
      NoEffect("coprocessor.{consistency-check-method,perf-level}",
               "replicas are always compared by a checksum of all their keys and values"),
      NoEffect("{raftstore.report-region-buckets-tick-interval,coprocessor.enable-region-bucket,"
               "coprocessor.region-bucket-size,"
               "coprocessor.region-size-threshold-for-approximate,"
               "coprocessor.prefer-approximate-bucket,"
               "coprocessor.region-bucket-merge-size-ratio}",
               "regions have no buckets", {"false"}),
      NoEffect("split.{grpc-thread-cpu-overload-threshold-ratio,"
               "unified-read-pool-thread-cpu-overload-threshold-ratio,"
               "region-cpu-overload-threshold-ratio,size-threshold,key-threshold}",
               "only requests and bytes per second make a region split by load"),
      NoEffect("raft-engine.enable", kNoRaftDb, {"true"}),
      NoEffect("raft-engine.{recovery-mode,recovery-read-block-size,recovery-threads}",
               "recovery drops a torn last write and fails on any other corruption",
               {"tolerate-tail-corruption"}),
      NoEffect("raft-engine.{batch-compression-threshold,compression-level,bytes-per-sync,"
               "format-version,memory-limit,enable-log-recycle,prefill-for-recycle,"
               "prefill-limit,purge-rewrite-threshold,purge-rewrite-garbage-ratio,spill-dir}",
               "the Raft log is this store's own implementation, without this option"),
  };
}

// What [rocksdb] and [raftdb] have in common, and what their column families have.
#define DB_OPTIONS                                                                            \
  "{wal-recovery-mode,wal-ttl-seconds,wal-size-limit,wal-bytes-per-sync,bytes-per-sync,"      \
  "max-background-flushes,max-sub-compactions,max-manifest-file-size,enable-statistics,"      \
  "stats-dump-period,compaction-readahead-size,info-log-level,info-log-max-size,"             \
  "info-log-roll-time,info-log-keep-log-file-num,info-log-dir,writable-file-max-buffer-size," \
  "use-direct-io-for-flush-and-compaction,enable-pipelined-write,enable-unordered-write,"     \
  "allow-concurrent-memtable-write,enable-snapshot-sequence-number-check}"
#define CF_OPTIONS                                                                              \
  "{disable-block-cache,cache-index-and-filter-blocks,pin-l0-filter-and-index-blocks,"          \
  "use-bloom-filter,optimize-filters-for-hits,optimize-filters-for-memory,whole-key-filtering," \
  "bloom-filter-bits-per-key,block-based-bloom-filter,ribbon-filter-above-level,"               \
  "read-amp-bytes-per-bit,"                                                                     \
  "write-buffer-limit,min-write-buffer-number-to-merge,max-compaction-bytes,compaction-pri,"    \
  "dynamic-level-bytes,num-levels,max-bytes-for-level-multiplier,compaction-style,"             \
  "disable-write-stall,soft-pending-compaction-bytes-limit,"                                    \
  "hard-pending-compaction-bytes-limit,force-consistency-checks,prop-size-index-distance,"      \
  "prop-keys-index-distance,enable-doubly-skiplist,enable-compaction-guard,"                    \
  "compaction-guard-min-output-file-size,compaction-guard-max-output-file-size,"                \
  "prepopulate-block-cache,format-version,checksum,max-compactions}"

std::vector<KeyRule> IneffectiveRocksKeys() {
  return {
      NoEffect("rocksdb.wal-dir", "RocksDB's write-ahead log is always in the data directory",
               {""}),
      NoEffect("rocksdb." DB_OPTIONS, kFixedRocksOption),
      NoEffect("rocksdb.{rate-limiter-refill-period,rate-limiter-mode,rate-limiter-auto-tuned,"
               "auto-tuned,enable-multi-batch-write,write-buffer-limit,write-buffer-stall-ratio,"
               "write-buffer-flush-oldest-first,track-and-verify-wals-in-manifest}",
               kFixedRocksOption),
      NoEffect("rocksdb.{default,lock,write,raft}cf." CF_OPTIONS, kFixedRocksOption),
      NoEffect("rocksdb.{default,lock,write,raft}cf.block-cache-size",
               "all column families share one cache; set storage.block-cache.capacity"),
      NoEffect("raftdb.titan.enabled", kNoTitan, {"false"}),
      NoEffect("{rocksdb.lock,rocksdb.write,rocksdb.raft,raftdb.default}cf.titan."
               "{min-blob-size,blob-run-mode,blob-file-compression,discardable-ratio}",
               kNoTitan),
      NoEffect("{rocksdb,raftdb}.titan.{dirname,disable-gc,max-background-gc,"
               "purge-obsolete-files-period}",
               kNoTitan, {"false"}),
      NoEffect("{rocksdb.default,rocksdb.lock,rocksdb.write,rocksdb.raft,"
               "raftdb.default}cf.titan.{zstd-dict-size,"
               "shared-blob-cache,blob-cache-size,min-gc-batch-size,max-gc-batch-size,"
               "merge-small-file-threshold,level-merge,"
               "range-merge,max-sorted-runs,gc-merge-rewrite,sample-ratio}",
               kNoTitan),
      NoEffect("raftdb.{wal-dir,create-if-missing,max-background-jobs,max-open-files,"
               "max-total-wal-size}",
               kNoRaftDb),
      NoEffect("raftdb." DB_OPTIONS, kNoRaftDb),
      NoEffect("raftdb.defaultcf.{block-size,block-cache-size,write-buffer-size,"
               "max-write-buffer-number,max-bytes-for-level-base,target-file-size-base,"
               "level0-file-num-compaction-trigger,level0-slowdown-writes-trigger,"
               "level0-stop-writes-trigger,disable-auto-compactions,compression-per-level,"
               "bottommost-level-compression,bottommost-zstd-compression-dict-size,"
               "bottommost-zstd-compression-sample-size,ttl,periodic-compaction-seconds}",
               kNoRaftDb),
      NoEffect("raftdb.defaultcf." CF_OPTIONS, kNoRaftDb),
  };
}

#undef DB_OPTIONS
#undef CF_OPTIONS

// Of services that this store does not offer; their calls are refused.
std::vector<KeyRule> IneffectiveServiceKeys() {
  return {
      NoEffect("raftstore.cleanup-import-sst-interval",
               "staged import files are removed after ingestion, or after 30 minutes without use"),
      NoEffect("import.stream-channel-window",
               "an import stream is paused when 256 KiB are queued"),
      NoEffect("import.import-mode-timeout",
               "import mode changes no settings, and always ends after ten minutes"),
      NoEffect("import.memory-use-ratio", "log backups cannot be restored"),
      NoEffect("backup.{enable-auto-tune,auto-tune-remain-threads,auto-tune-refresh-interval}",
               "backup threads run at the lowest CPU priority instead"),
      NoEffect("backup.{batch-size,io-thread-size,s3-multi-part-size}",
               "each backup thread streams one region at a time, in parts of 8 MiB"),
      NoEffect("backup.{gcp-v2-enable,gcp_v2_enable,hadoop.home,hadoop.linux-user}",
               "backups go to folders and S3 buckets only"),
      NoEffect("log-backup.{enable,min-ts-interval,max-flush-interval,num-threads,gcp-v2-enable,"
               "gcp_v2_enable,temp-path,file-size-limit,temp-file-memory-quota,"
               "initial-scan-pending-memory-quota,initial-scan-rate-limit,"
               "initial-scan-concurrency,s3-multi-part-size}",
               "there is no log backup", {"false"}),
      NoEffect("cdc.{min-ts-interval,hibernate-regions-compatible,incremental-scan-threads,"
               "incremental-scan-concurrency,incremental-scan-concurrency-limit,"
               "incremental-scan-speed-limit,incremental-fetch-speed-limit,"
               "incremental-scan-ts-filter-ratio,tso-worker-threads,"
               "old-value-cache-memory-quota,old-value-cache-size}",
               "change feeds follow resolved-ts.advance-ts-interval, scan on one thread as fast as "
               "their consumers read, and have no cache"),
      NoEffect("resolved-ts.{scan-lock-pool-size,memory-quota,"
               "incremental-scan-concurrency,memory-quota-active-check-interval,"
               "memory-quota-exceeded-backoff-duration}",
               "locks are tracked by one thread, in 16 MiB"),
  };
}

}  // namespace

std::vector<KeyRule> KeysWithoutEffect() {
  std::vector<KeyRule> all;
  for (const auto& part :
       {IneffectiveProcessKeys(), IneffectiveRequestKeys(), IneffectiveStorageKeys(),
        IneffectiveRaftKeys(), IneffectiveRocksKeys(), IneffectiveServiceKeys()}) {
    all.insert(all.end(), part.begin(), part.end());
  }
  return all;
}

}  // namespace tikv::server
