// What this store does with each of TiKV's configuration keys.
// docs/reference/configuration-store.md is generated from this table:
// tikv-server --config-info markdown.
#include "lib/config/key_table.h"
#include "server/config/config.h"
#include "server/config/config_keys_no_effect.h"

namespace tikv::server {
namespace {

using config::KeyRule;
using config::Renamed;
using config::Unsafe;
using config::Works;

std::vector<KeyRule> WorkingProcessKeys() {
  return {
      Works("memory-usage-limit",
            "memory limit of the process, as a size or a percentage such as \"75%\"; 0: 75% of the "
            "machine's memory"),
      Works("slow-log-threshold",
            "requests slower than this are logged with the time of each stage; 0 disables the slow "
            "log"),
      Works("slow-log-file", "file for the slow log; empty: the main log"),
      Works("log.level", "debug, info, warn, error or fatal"),
      Works("log.format", "text, or json for one object per line"),
      Works("log.enable-timestamp", "start each log line with a timestamp"),
      Works("log.file.filename", "log file; empty: standard error"),
      Works("log.file.max-size", "size in MiB at which the log file is rotated"),
      Works("log.file.max-days", "days to keep rotated log files; 0: no limit"),
      Works("log.file.max-backups", "number of rotated log files to keep; 0: no limit"),
      Works("log-rotation-size", "older form of `log.file.max-size`, as a size; 0: not used"),

      Works("server.addr", "listen address for clients and other stores"),
      Works("server.advertise-addr",
            "host:port advertised to PD and clients; empty: `server.addr`"),
      Works("server.advertise-peer-addr",
            "host:port at which other stores reach `server.addr`; empty: `server.advertise-addr`"),
      Works("server.status-addr",
            "HTTP listen address for status, metrics and configuration; empty: disabled"),
      Works("server.advertise-status-addr",
            "status host:port advertised to PD; empty: `server.status-addr`"),
      Works("server.grpc-concurrency",
            "gRPC event loop threads; the default follows the CPU quota"),
      Works("server.background-thread-count",
            "threads for size checks, range deletes and debug requests, at least 2; the default "
            "follows the "
            "CPU quota"),
      Works("server.grpc-concurrent-stream", "maximum concurrent calls per connection"),
      Works("server.max-connections",
            "maximum connections to the gRPC port; 0: [follows the memory](limits.md)"),
      Works("server.grpc-stream-initial-window-size", "HTTP/2 flow control window of each stream"),
      Works("server.grpc-compression-type",
            "`gzip` or `deflate`: compress Raft messages and snapshots [for other "
            "zones](../operate/zones.md#traffic-between-zones) with gzip"),
      Works("server.grpc-min-message-size-to-compress",
            "the smallest batch of Raft messages to compress, in bytes"),
      Works("server.grpc-keepalive-time", "idle time after which a connection is pinged"),
      Works("server.grpc-keepalive-timeout",
            "a connection that does not answer the ping is closed after this time"),
      Works("server.concurrent-send-snap-limit",
            "maximum snapshots sent at once; further ones are queued"),
      Works(
          "server.concurrent-recv-snap-limit",
          "maximum snapshots received at once; further ones are rejected, and the sender retries"),
      Works(
          "server.snap-io-max-bytes-per-sec",
          "[bandwidth limit](../operate/scaling.md#how-fast-data-moves) for sending snapshots, and "
          "again for receiving them; a low one also "
          "limits them to as many at once as finish in five minutes; 0: no limit"),
      Works("server.graceful-shutdown-timeout",
            "time allowed at shutdown to transfer leaders and drain requests"),
      Works("server.labels", "store labels, such as zone and host, that PD uses to place replicas"),

      Works("storage.data-dir", "directory for all of the store's data"),
      Works("storage.api-version", "1 or 2; cannot be changed after the first start"),
      Works("storage.enable-ttl",
            "allow raw values to have a TTL; required by API V2; cannot be changed after the first "
            "start"),
      Works("storage.key-kinds",
            "which keys may be written: both, raw or txn; keys of the other kind can still be "
            "read, and raw ones deleted"),
      Works("storage.max-key-size",
            "maximum key size in bytes; longer keys are rejected with KeyTooLarge"),
      Works("storage.ttl-check-poll-interval",
            "how often expired values are purged from data that compaction does not otherwise "
            "reach; `0s`: never"),
      Works("storage.reserve-space",
            "disk space to keep free by rejecting writes; 0 disables the check"),
      Works("storage.reserve-raft-space",
            "like `storage.reserve-space`, for the Raft log's disk if it is a separate one"),
      Works("storage.block-cache.capacity",
            "block cache size, or a percentage of the machine's memory; 0: 25% of "
            "`memory-usage-limit`; capped at 60% of that limit"),
      Works("storage.block-cache.row-ratio",
            "share of the block cache (up to 0.75) used as a row cache, which serves point reads "
            "of hot rows of up to 4 KiB on the leader; 0 disables it"),

      Works("quota.foreground-cpu-time",
            "CPU limit in millicores for requests on the event loops and in the read pool; 0: no "
            "limit"),
      Works("quota.foreground-write-bandwidth",
            "limit on write request bytes per second; 0: no limit"),
      Works("quota.foreground-read-bandwidth",
            "limit on read response bytes per second; 0: no limit"),
      Works("quota.max-delay-duration",
            "maximum time that a quota may delay a response; 0: one minute"),

      Works("split.qps-threshold",
            "reads and writes per second from which a region is split by load; 0: never"),
      Works("split.byte-threshold", "the same in bytes read and written per second; 0: never"),
      Works("split.detect-times", "seconds for which a region must stay above a threshold"),
      Works("split.sample-num", "requests per second that are kept to choose the split key"),
      Works("split.sample-threshold", "kept requests needed to choose a split key; at most 1,024"),
      Works("split.split-balance-score",
            "bound on the difference between the two sides' requests, as a share of their sum"),
      Works("split.split-contained-score",
            "bound on the share of requests that span the split key"),

      Works("pd.endpoints", "addresses of the PD members"),
      Works("pd.retry-interval", "maximum delay between attempts to reach PD"),
  };
}

std::vector<KeyRule> WorkingRegionKeys() {
  return {
      Works("raftstore.capacity", "disk capacity reported to PD; 0: the actual disk size"),
      Works("raftstore.raft-base-tick-interval",
            "length of a Raft tick, the unit of Raft timeouts"),
      Works("raftstore.raft-heartbeat-ticks", "ticks between a leader's heartbeats"),
      Works("raftstore.raft-election-timeout-ticks",
            "a follower starts an election after one to two times this many ticks without hearing "
            "from the leader"),
      Works("raftstore.raft-store-max-leader-lease",
            "how long a leader may serve reads without contacting its followers; lowered, with a "
            "warning, to stay below the election timeout"),
      Works("raftstore.raft-entry-max-size",
            "maximum size of a Raft entry; larger requests are rejected with RaftEntryTooLarge"),
      Works("raftstore.raft-log-gc-tick-interval", "interval between Raft log truncations"),
      Works("raftstore.merge-max-log-gap", "entries that a replica may lag when a merge begins"),
      Works("raftstore.raft-log-gc-threshold", "minimum number of entries to truncate at once"),
      Works("raftstore.raft-log-gc-count-limit",
            "number of entries that a replica may lag behind before it needs a snapshot"),
      Works("raftstore.raft-log-gc-size-limit", "like `raft-log-gc-count-limit`, in bytes"),
      Works("raftstore.split-region-check-tick-interval",
            "interval between checks for regions to split"),
      Works("raftstore.region-split-check-diff",
            "bytes written to a region before its size is checked; 0: derived from its size"),
      Works("raftstore.region-compact-check-interval",
            "interval between checks for deleted and expired data to compact; 0: never"),
      Works("raftstore.pd-heartbeat-tick-interval",
            "interval between heartbeats to PD for an unchanged region"),
      Works("resolved-ts.enable", "advance the timestamps up to which followers serve stale reads"),
      Works("resolved-ts.advance-ts-interval",
            "how often they advance; they lag by about three intervals"),
      Works("cdc.sink-memory-quota",
            "memory of all change feeds; at most an eighth of the memory limit is used"),
      Works("raftstore.pd-report-min-resolved-ts-interval",
            "how often the store's safe timestamp is reported to PD; 0: never"),
      Works("raftstore.pd-store-heartbeat-tick-interval",
            "interval between store heartbeats to PD"),
      Works("raftstore.store-pool-size",
            "Raft threads, 1 to 256; the default follows the CPU quota; an online change is "
            "accepted, but takes effect at the next start"),
      Works("raftstore.apply-pool-size",
            "apply threads, 1 to 256; the default follows the CPU quota; an online change is "
            "accepted, but takes effect at the next start"),
      Works("raftstore.snap-generator-pool-size",
            "threads that send and receive snapshots, 1 to 64; the default follows the CPU quota; "
            "an online change is accepted, but takes effect at the next start"),
      Works("raftstore.hibernate-regions", "idle regions neither tick nor send heartbeats"),
      Works("raftstore.max-peer-down-duration",
            "an unresponsive replica is reported as down after this time"),
      Works("raftstore.consistency-check-interval",
            "each region's replicas are compared about once in this time; 0s: never"),
      Works("raftstore.peer-stale-state-check-interval",
            "a replica that has had no leader for this long asks PD whether it was removed"),

      Works("coprocessor.sql-mode",
            "the `sql_mode` of [pushed-down expressions](../develop/sql.md#sql-mode), which TiDB "
            "does not send"),
      Works("coprocessor.default-week-format",
            "the `default_week_format` of pushed-down expressions, from 0 to 7"),
      Works("coprocessor.region-split-size", "target size of the regions created by a split"),
      Works("coprocessor.region-max-size",
            "regions larger than this are split; 0: 1.5 times `region-split-size`"),
      Works("coprocessor.region-split-keys",
            "target number of keys in the regions created by a split; 0: 10,000 per MiB of "
            "`region-split-size`"),
      Works("coprocessor.region-max-keys",
            "regions with more keys than this are split; 0: 1.5 times `region-split-keys`"),
      Works("coprocessor.batch-split-limit", "maximum number of regions created by one split"),
      Works("coprocessor.split-region-on-table",
            "split regions where a TiDB table begins, whatever their size; TiDB already does this "
            "for new tables by default"),

  };
}

std::vector<KeyRule> WorkingStorageKeys() {
  return {
      Works("rocksdb.max-background-jobs",
            "maximum concurrent flushes and compactions; the default follows the CPU quota"),
      Works("rocksdb.max-open-files",
            "maximum open SST and blob files; the default follows the memory, up to 65,536; -1: as "
            "many as "
            "the process's open file limit allows"),
      Works("rocksdb.max-total-wal-size",
            "total write-ahead log size above which idle column families are flushed"),
      Works("rocksdb.rate-bytes-per-sec",
            "write bandwidth limit for flushes and compactions; 0: no limit"),
      Works("rocksdb.{default,lock,write,raft}cf.write-buffer-size",
            "size of a memtable, at most 1/32 of `memory-usage-limit`; for `defaultcf` and "
            "`writecf` the default follows the memory, up to 256MiB"),
      Works("rocksdb.{default,lock,write,raft}cf.max-write-buffer-number",
            "number of memtables at which writes stall"),
      Works("rocksdb.{default,lock,write,raft}cf.block-size",
            "size of an SST block, the unit of reading and caching"),
      Works("rocksdb.{default,lock,write,raft}cf.max-bytes-for-level-base",
            "target size of level 1; the default is at least four default memtables"),
      Works("rocksdb.{default,lock,write,raft}cf.target-file-size-base",
            "target size of an SST or blob file; 0: 1/20,000 of the disk, between 8MiB and 256MiB"),
      Works("rocksdb.{default,lock,write,raft}cf.level0-file-num-compaction-trigger",
            "number of level 0 files that triggers a compaction"),
      Works("rocksdb.{default,lock,write,raft}cf.level0-slowdown-writes-trigger",
            "number of level 0 files at which writes are slowed down"),
      Works("rocksdb.{default,lock,write,raft}cf.level0-stop-writes-trigger",
            "number of level 0 files at which writes are stopped"),
      Works("rocksdb.{default,lock,write,raft}cf.disable-auto-compactions",
            "disable RocksDB's automatic compactions"),
      Works("rocksdb.{default,lock,write,raft}cf.compression-per-level",
            "[compression](../operate/disk-space.md) of level 0 and of each level in use below it: "
            "no, snappy, lz4, lz4hc or zstd; the last item repeats"),
      Works("rocksdb.{default,lock,write,raft}cf.bottommost-level-compression",
            "compression of the last level, and of moved and restored data; `disable`: as in "
            "`compression-per-level`"),
      Works("rocksdb.{default,lock,write,raft}cf.bottommost-zstd-compression-dict-size",
            "bytes of the zstd dictionary in each such file; 0: none"),
      Works("rocksdb.{default,lock,write,raft}cf.bottommost-zstd-compression-sample-size",
            "bytes of data from which a dictionary is made"),
      Works("rocksdb.{default,lock,write,raft}cf.ttl",
            "age at which a file above the last level is compacted; `0s`: never"),
      Works("rocksdb.{default,lock,write,raft}cf.periodic-compaction-seconds",
            "age at which any table file is rewritten; `0s`: never"),
      Works(
          "rocksdb.memtable",
          "`btree`, or `skiplist` for RocksDB's own, which takes more CPU; the files are the same"),
      Works("rocksdb.titan.enabled",
            "keep [large values](../operate/large-values.md) in blob files, on a disk of at least "
            "10GiB"),
      Works("rocksdb.defaultcf.titan.min-blob-size", "smallest value that goes to a blob file"),
      Works("rocksdb.defaultcf.titan.blob-run-mode",
            "`read-only` writes no new blob files; `fallback` also moves all values back into "
            "table files"),
      Works("rocksdb.defaultcf.titan.blob-file-compression",
            "compression of each value in a blob file: no, snappy, lz4, lz4hc or zstd"),
      Works("rocksdb.defaultcf.titan.discardable-ratio",
            "share of garbage in all blob files together above which the oldest are rewritten"),

      Works("raft-engine.dir",
            "directory of the Raft log; empty: `raft-engine` in the data directory"),
      Works("raft-engine.target-file-size", "size of a Raft log segment file"),
      Works("raft-engine.purge-threshold",
            "total Raft log size above which old, applied entries are purged; a replica that still "
            "needs many of them gets a snapshot; 0: a tenth of the disk, between 256MiB and 32GiB "
            "but at most a quarter"),

      Works("pessimistic-txn.wait-for-lock-timeout",
            "maximum time that one request waits for a lock before the client has to retry"),
      Works("pessimistic-txn.wake-up-delay-duration",
            "when a lock is released, only the oldest waiter is woken; the next one follows after "
            "this long unless the key is locked again"),
      Works("pessimistic-txn.{in-memory,pipelined}",
            "while both are true, a pessimistic lock is granted from the leader's memory and "
            "replicated only if it is held for 500 ms or before a leader transfer or split"),

      Works("security.ca-path",
            "CA certificate that peer certificates must be signed by; empty: no certificate is "
            "requested"),
      Works("security.cert-path", "this store's certificate; empty: no TLS"),
      Works("security.key-path", "private key of this store's certificate"),
      Works("security.cert-allowed-cn",
            "certificate names that may connect; both this and cert-allowed-san empty: all"),
      Works("security.cert-allowed-san",
            "subject alternative names (URI, DNS or IP) that may connect too"),
      Works("security.member-cn",
            "certificate names that may send Raft messages and snapshots; empty: all"),
      Works("security.redact-info-log",
            "true: omit user keys from logs and traces; \"marker\": wrap them in ‹ and ›"),
  };
}

std::vector<KeyRule> WorkingPoolKeys() {
  return {
      Works(
          "import.num-threads",
          "threads for bulk imports, and as many for downloads; the default follows the CPU quota"),
      Works("backup.allowed-locations",
            "folders and S3 URLs below which backups may be written and read; empty: none"),
      Works("backup.num-threads",
            "threads for backups, from 1 to 256; the default follows the CPU quota"),
      Works("backup.sst-max-size", "size of a backup's files before compression, at least 64KiB"),
      Works("readpool.unified.max-thread-count",
            "threads for long reads and those that wait for the disk; the default follows the CPU "
            "quota"),
      Works("readpool.unified.max-tasks-per-worker",
            "maximum queued reads per thread; further ones are rejected with ServerIsBusy"),
  };
}

std::vector<KeyRule> UnsafeKeys() {
  return {
      Unsafe("rocksdb.create-if-missing", "an empty data directory always creates a new store",
             {"true"}),
  };
}

std::vector<KeyRule> OlderSpellings() {
  return {
      Renamed("log-level", "log.level"),
      Renamed("log-file", "log.file.filename"),
      Renamed("log-format", "log.format"),
      Renamed("server.snap-max-write-bytes-per-sec", "server.snap-io-max-bytes-per-sec"),
      Renamed("raftstore.region-max-size", "coprocessor.region-max-size"),
      Renamed("raftstore.region-split-size", "coprocessor.region-split-size"),
  };
}

std::vector<KeyRule> AllKeyRules() {
  std::vector<KeyRule> all;
  for (const std::vector<KeyRule>& part :
       {WorkingProcessKeys(), WorkingRegionKeys(), WorkingStorageKeys(), WorkingPoolKeys(),
        UnsafeKeys(), OlderSpellings(), KeysWithoutEffect(), encryption::Config::KeyRules()}) {
    all.insert(all.end(), part.begin(), part.end());
  }
  return all;
}

}  // namespace

const config::KeyTable& NodeConfig::Keys() {
  static const config::KeyTable keys(AllKeyRules());
  return keys;
}

}  // namespace tikv::server
