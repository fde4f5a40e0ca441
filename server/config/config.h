// The configuration of tikv-server, under TiKV's section and key names.  config_keys.cc says which
// keys work; some that have no effect are fields all the same, because tools expect them in
// GET /config.  Defaults are TiKV's except for Raft timing, which is ten times faster.
#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "lib/config/visitor.h"
#include "lib/encryption/config.h"
#include "lib/log/format.h"
#include "server/storage/raw/raw_codec.h"

namespace tikv::config {
class KeyTable;
}

namespace tikv::server {

using config::Size;

// With a lower limit of open files the store does not start.
inline constexpr uint64_t kMinOpenFiles = 256;

// What the process is granted by the machine, or by its container.
struct MachineLimits {
  uint64_t memory_bytes = uint64_t{1} << 30;
  uint64_t open_files = 1 << 20;
  double cores = 2;
};

// How many file descriptors each of their large users may take.
struct OpenFileShares {
  uint64_t table_files, grpc_connections, status_connections;
};

// The largest parts of the store's memory limit that these may take.
constexpr uint64_t MaxBlockCacheBytes(uint64_t memory) { return memory / 5 * 3; }
constexpr uint64_t MaxMemtableBytes(uint64_t memory) { return memory / 32; }
// The block cache's size for a value of storage.block-cache.capacity.
uint64_t BlockCacheBytes(Size capacity, uint64_t memory);

// [log] and [log.file].
struct LogConfig {
  std::string level = "info";
  std::string format = "text";
  bool enable_timestamp = true;
  struct File {
    std::string filename;
    uint64_t max_size = 300;  // MiB
    uint64_t max_days = 0;
    uint64_t max_backups = 10;
    void Visit(config::Visitor& v);
  } file;
  void Visit(config::Visitor& v);

  log::Style style() const { return {.json = format == "json", .timestamps = enable_timestamp}; }
};

// [server].
struct ServerConfig {
  std::string addr = "127.0.0.1:20160";
  std::string advertise_addr;
  std::string advertise_peer_addr;  // Empty: other stores use advertise_addr too.
  std::string status_addr = "127.0.0.1:20180";
  std::string advertise_status_addr;
  uint64_t grpc_concurrency = 2;  // Event loops.
  uint64_t background_thread_count = 2;
  uint64_t grpc_concurrent_stream = 1024;
  uint64_t max_connections = 0;  // 0: follows the memory.
  uint64_t grpc_raft_conn_num = 1;
  // The original has 2 MiB; what waits there is of no use when clients have given up.
  Size grpc_stream_initial_window_size = Size::KiB(256);
  std::string grpc_compression_type = "none";
  uint64_t grpc_min_message_size_to_compress = 4096;
  Duration grpc_keepalive_time = std::chrono::seconds(10);
  Duration grpc_keepalive_timeout = std::chrono::seconds(3);
  uint64_t concurrent_send_snap_limit = 32;
  uint64_t concurrent_recv_snap_limit = 32;
  Size snap_io_max_bytes_per_sec = Size::MiB(100);
  Duration graceful_shutdown_timeout = std::chrono::seconds(8);
  std::map<std::string, std::string> labels;
  void Visit(config::Visitor& v);
};

// [storage] and [storage.block-cache].
struct StorageConfig {
  std::string data_dir = "./";
  std::string engine = "raft-kv";
  uint32_t api_version = 1;
  bool enable_ttl = false;
  std::string key_kinds = "both";
  uint64_t max_key_size = 8 << 10;
  Duration ttl_check_poll_interval = std::chrono::hours(12);
  uint64_t scheduler_concurrency = 2048;
  uint64_t scheduler_worker_pool_size = 2;
  Size scheduler_pending_write_threshold = Size::MiB(100);
  Size reserve_space = Size::GiB(5);       // 0: the disk is not watched.
  Size reserve_raft_space = Size::GiB(1);  // Where the raft log has a disk of its own.
  struct BlockCache {
    Size capacity;  // 0: a quarter of the memory.
    double row_ratio = 0.25;
    void Visit(config::Visitor& v, uint64_t machine_memory);
  } block_cache;
  void Visit(config::Visitor& v, uint64_t machine_memory);
};

// [pd].
struct PdConfig {
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  Duration retry_interval = std::chrono::milliseconds(300);
  Duration update_interval = std::chrono::minutes(10);
  void Visit(config::Visitor& v);
};

// [raftstore].
struct RaftstoreSection {
  bool prevote = true;
  Size capacity;  // 0: the disk's.
  Duration raft_base_tick_interval = std::chrono::milliseconds(100);
  uint32_t raft_heartbeat_ticks = 2;
  uint32_t raft_election_timeout_ticks = 10;
  Duration raft_store_max_leader_lease = std::chrono::milliseconds(895);
  Size raft_entry_max_size = Size::MiB(8);
  Duration raft_log_gc_tick_interval = std::chrono::seconds(3);
  uint64_t merge_max_log_gap = 10;
  uint64_t raft_log_gc_threshold = 50;
  uint64_t raft_log_gc_count_limit = 196'608;
  Size raft_log_gc_size_limit = Size::MiB(192);
  Duration split_region_check_tick_interval = std::chrono::seconds(10);
  Size region_split_check_diff;  // 0: derived from the region's size.
  Duration region_compact_check_interval = std::chrono::seconds(10);  // 0: never.
  Duration pd_heartbeat_tick_interval = std::chrono::minutes(1);
  Duration pd_report_min_resolved_ts_interval = std::chrono::seconds(1);
  Duration pd_store_heartbeat_tick_interval = std::chrono::seconds(10);
  Duration max_peer_down_duration = std::chrono::minutes(10);
  Duration peer_stale_state_check_interval = std::chrono::minutes(1);
  Duration consistency_check_interval = std::chrono::days(7);
  uint64_t notify_capacity = 40'960;
  uint64_t store_pool_size = 1;
  uint64_t apply_pool_size = 1;
  uint64_t snap_generator_pool_size = 1;
  bool hibernate_regions = true;
  void Visit(config::Visitor& v);
};

// [coprocessor]: the size of regions, as in TiKV, and the session variables that TiDB does not
// send.
struct CoprocessorConfig {
  bool split_region_on_table = false;
  uint64_t batch_split_limit = 10;
  Size region_split_size = Size::MiB(256);
  // 0: follows from region_split_size; see NodeConfig::Effective.
  Size region_max_size;
  uint64_t region_max_keys = 0;
  uint64_t region_split_keys = 0;
  std::string sql_mode = "STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE";
  uint32_t default_week_format = 0;
  void Visit(config::Visitor& v);
};

// The engine's name for a compression of table files, from any of TiKV's spellings.
std::string CompressionName(const std::string& given, std::string_view if_disabled);

// [rocksdb.defaultcf] and its siblings.
struct RocksCfConfig {
  Size write_buffer_size = Size::MiB(32);
  uint32_t max_write_buffer_number = 5;
  Size block_size = Size::KiB(8);
  Size max_bytes_for_level_base = Size::MiB(512);
  Size target_file_size_base;  // 0: follows the disk.
  uint32_t level0_file_num_compaction_trigger = 4;
  uint32_t level0_slowdown_writes_trigger = 20;
  uint32_t level0_stop_writes_trigger = 36;
  bool disable_auto_compactions = false;
  std::vector<std::string> compression_per_level = std::vector<std::string>(7, "lz4");
  std::string bottommost_level_compression = "zstd";
  uint32_t bottommost_zstd_compression_dict_size = 16 << 10;
  uint32_t bottommost_zstd_compression_sample_size = 256 << 10;
  Duration ttl{0}, periodic_compaction_seconds{0};
  void Visit(config::Visitor& v);
};

// [rocksdb.defaultcf].  TiKV's keys for Titan configure RocksDB's own blob files.
struct DefaultCfConfig : RocksCfConfig {
  struct Titan {
    Size min_blob_size = Size::KiB(2);
    std::string blob_file_compression = "zstd";
    double discardable_ratio = 0.25;
    std::string blob_run_mode = "normal";
    void Visit(config::Visitor& v);
  } titan;
  void Visit(config::Visitor& v);
};

// [rocksdb].
struct RocksConfig {
  uint32_t max_background_jobs = 3;
  int32_t max_open_files = 4096;  // -1: as many as there is room for.
  Size max_total_wal_size = Size::GiB(1);
  Size rate_bytes_per_sec;
  std::string memtable = "btree";
  struct Titan {
    bool enabled = true;
    void Visit(config::Visitor& v);
  } titan;
  DefaultCfConfig defaultcf;
  RocksCfConfig lockcf, writecf, raftcf;
  void Visit(config::Visitor& v);
};

// [raft-engine].
struct RaftEngineConfig {
  bool enable = true;
  std::string dir;  // "": below the data folder.
  Size target_file_size = Size::MiB(16);
  Size purge_threshold;  // 0: follows the disk.
  void Visit(config::Visitor& v);
};

// [security].
struct SecurityConfig {
  std::string ca_path, cert_path, key_path;
  std::vector<std::string> cert_allowed_cn, cert_allowed_san;
  std::vector<std::string> member_cn;
  std::string redact_info_log = "false";  // Or "true" or "marker".
  encryption::Config encryption;
  void Visit(config::Visitor& v);
};

// [readpool.unified].
struct ReadPoolConfig {
  struct Unified {
    uint64_t min_thread_count = 1;
    uint64_t max_thread_count = 2;
    uint64_t max_tasks_per_worker = 2000;
    void Visit(config::Visitor& v);
  } unified;
  void Visit(config::Visitor& v);
};

// [import].
struct ImportConfig {
  uint64_t num_threads = 4;
  void Visit(config::Visitor& v);
};

// [backup].
struct BackupConfig {
  std::vector<std::string> allowed_locations;
  uint64_t num_threads = 2;
  Size sst_max_size = Size::MiB(96);

  void Visit(config::Visitor& v);
};

// [gc].
struct GcConfig {
  double ratio_threshold = 1.1;
  uint64_t batch_keys = 512;
  Size max_write_bytes_per_sec;
  bool enable_compaction_filter = false;
  void Visit(config::Visitor& v);
};

// [pessimistic-txn].
struct PessimisticTxnConfig {
  Duration wait_for_lock_timeout = std::chrono::seconds(1);
  Duration wake_up_delay_duration = std::chrono::milliseconds(20);
  bool pipelined = true;
  bool in_memory = true;
  void Visit(config::Visitor& v);
};

// [resolved-ts].
struct ResolvedTsConfig {
  bool enable = true;
  Duration advance_ts_interval = std::chrono::milliseconds(400);
  void Visit(config::Visitor& v);
};

// [cdc].
struct CdcConfig {
  Size sink_memory_quota = Size::MiB(512);
  void Visit(config::Visitor& v);
};

// [split]: splitting by load.
struct SplitConfig {
  uint64_t qps_threshold = 3000;
  Size byte_threshold = Size::MiB(30);
  double split_balance_score = 0.25;
  double split_contained_score = 0.5;
  uint64_t detect_times = 10;
  uint64_t sample_num = 20;
  uint64_t sample_threshold = 100;
  void Visit(config::Visitor& v);
};

// [quota].
struct QuotaConfig {
  uint64_t foreground_cpu_time = 0;
  Size foreground_write_bandwidth, foreground_read_bandwidth;
  Duration max_delay_duration = std::chrono::milliseconds(500);
  void Visit(config::Visitor& v);
};

// [resource-control].
struct ResourceControlConfig {
  bool enabled = true;
  void Visit(config::Visitor& v);
};

// All of it.
struct NodeConfig {
  MachineLimits machine;  // Not a key: see SetMachine.
  Size memory_usage_limit;
  Size log_rotation_size;                                 // An older form of log.file.max_size.
  std::string slow_log_file;                              // "": the log.
  Duration slow_log_threshold = std::chrono::seconds(1);  // 0: none is slow.
  LogConfig log;
  ServerConfig server;
  StorageConfig storage;
  PdConfig pd;
  RaftstoreSection raftstore;
  CoprocessorConfig coprocessor;
  RocksConfig rocksdb;
  RaftEngineConfig raft_engine;
  SecurityConfig security;
  ReadPoolConfig readpool;
  ImportConfig importer;
  BackupConfig backup;
  GcConfig gc;
  PessimisticTxnConfig pessimistic_txn;
  ResolvedTsConfig resolved_ts;
  CdcConfig cdc;
  SplitConfig split;
  QuotaConfig quota;
  ResourceControlConfig resource_control;

  NodeConfig();  // Gives the lock and raft families their own sizes.
  // Also sets the thread counts and sizes that suit the machine, so call it before any key is read.
  void SetMachine(const MachineLimits& limits);
  void Visit(config::Visitor& v);
  static const config::KeyTable& Keys();
  // What concerns several fields, in one sentence.
  absl::Status Validate() const;
  // Fills what is left open: advertised addresses, and what older keys stand for.
  void Complete();

  // This configuration with the values that follow from others: limits of regions, the cache's
  // size, a safe lease.
  NodeConfig Effective() const;
  // A sentence for each value that cannot be used as it is given.
  std::vector<std::string> Adjustments() const;
  uint64_t memory_limit() const;  // In bytes.
  OpenFileShares open_file_shares() const;
  ApiVersion api() const;
};

}  // namespace tikv::server
