#include "server/node/engine_options.h"

#include <algorithm>
#include <chrono>

namespace tikv::server {
namespace {

using std::chrono::duration_cast;
using std::chrono::milliseconds;

// Each flush and compaction takes time in proportion to the number of files.
uint64_t TargetFileBytes(const RocksCfConfig& config, uint64_t disk) {
  if (const uint64_t set = config.target_file_size_base.bytes; set != 0) return set;
  return std::clamp(disk / 20'000, Size::MiB(8).bytes, Size::MiB(256).bytes);
}

// Enough for the busiest memtable to fill: a transaction logs a short value twice.
uint64_t MaxReferencedBytes(const NodeConfig& config, const engine::RocksOptions& options) {
  uint64_t bytes = 4 * config.raft_engine.target_file_size.bytes;
  for (const engine::RocksCfOptions& cf : options.cf)
    bytes = std::max(bytes, 3 * cf.write_buffer_bytes);
  return std::min(bytes, options.max_wal_bytes);
}

engine::RocksCfOptions CfOptionsOf(const RocksCfConfig& config, uint64_t memory, uint64_t disk) {
  engine::RocksCfOptions out;
  out.write_buffer_bytes = std::min(config.write_buffer_size.bytes, MaxMemtableBytes(memory));
  out.max_write_buffers = static_cast<int>(config.max_write_buffer_number);
  out.block_bytes = config.block_size.bytes;
  out.level_base_bytes = config.max_bytes_for_level_base.bytes;
  out.target_file_bytes = TargetFileBytes(config, disk);
  out.level0_compaction_trigger = static_cast<int>(config.level0_file_num_compaction_trigger);
  out.level0_slowdown_trigger = static_cast<int>(config.level0_slowdown_writes_trigger);
  out.level0_stop_trigger = static_cast<int>(config.level0_stop_writes_trigger);
  out.disable_auto_compactions = config.disable_auto_compactions;
  out.level_compression.clear();
  for (const std::string& name : config.compression_per_level)
    out.level_compression.push_back(CompressionName(name, "no"));
  out.bottom_compression = CompressionName(config.bottommost_level_compression, "");
  out.dictionary_bytes = config.bottommost_zstd_compression_dict_size;
  out.dictionary_sample_bytes = config.bottommost_zstd_compression_sample_size;
  out.upper_file_lifetime = std::chrono::ceil<std::chrono::seconds>(config.ttl);
  out.file_lifetime = std::chrono::ceil<std::chrono::seconds>(config.periodic_compaction_seconds);
  return out;
}

// A compaction needs room for its output before it frees its input, which may be all of level 0
// and the level below, or 25 files.  The write-ahead log grows again after each flush.
void FitToDisk(uint64_t disk, engine::RocksOptions* options) {
  if (disk >= kSmallDiskBytes) return;
  options->blobs.enabled = false;   // Their garbage lingers, and freeing it takes more room.
  const uint64_t room = disk / 20;  // A quarter of the usual reserve.
  options->max_wal_bytes = std::min<uint64_t>(options->max_wal_bytes, room);
  for (engine::RocksCfOptions& cf : options->cf) {
    cf.write_buffer_bytes = std::min<uint64_t>(cf.write_buffer_bytes, room / 8);
    cf.level_base_bytes = std::min<uint64_t>(cf.level_base_bytes, room);
    cf.target_file_bytes = std::min<uint64_t>(cf.target_file_bytes, room / 25);
  }
}

// The same for the sizes that follow the memory, on a disk of any size.
void FitDefaultsToDisk(const NodeConfig& config, uint64_t disk, engine::RocksOptions* options) {
  NodeConfig defaults;
  defaults.SetMachine(config.machine);
  const RocksCfConfig& sizes = defaults.rocksdb.writecf;
  for (engine::RocksCfOptions& cf : options->cf) {
    if (cf.write_buffer_bytes == sizes.write_buffer_size.bytes)
      cf.write_buffer_bytes = std::min(cf.write_buffer_bytes, disk / 160);
    if (cf.level_base_bytes == sizes.max_bytes_for_level_base.bytes)
      cf.level_base_bytes = std::min(cf.level_base_bytes, disk / 20);
  }
}

// Snapshots share the rate, and fail after ten minutes.  Too many at once would all fail.
uint64_t SnapshotsAtOnce(const NodeConfig& config, uint64_t limit) {
  constexpr uint64_t kSeconds = 300;
  const uint64_t rate = config.server.snap_io_max_bytes_per_sec.bytes;
  const uint64_t each = config.coprocessor.region_max_size.bytes / kSeconds + 1;
  return rate == 0 ? limit : std::min(limit, std::max<uint64_t>(rate / each, 1));
}

uint64_t MaxLogBytes(const NodeConfig& config, uint64_t disk) {
  if (const uint64_t set = config.raft_engine.purge_threshold.bytes; set != 0) return set;
  if (disk == 0) return RaftStoreConfig().max_log_bytes;
  const uint64_t granted = config.raftstore.capacity.bytes;
  if (granted != 0 && config.raft_engine.dir.empty()) disk = std::min(disk, granted);
  return std::clamp(disk / 10, std::min(disk / 4, uint64_t{256} << 20), uint64_t{32} << 30);
}

}  // namespace

engine::RocksOptions RocksOptionsOf(const NodeConfig& config, uint64_t memory, uint64_t disk) {
  engine::RocksOptions out;
  out.dir = JoinPath(config.storage.data_dir, "db");
  out.block_cache_bytes = BlockCacheBytes(config.storage.block_cache.capacity, memory);
  out.row_cache_ratio = config.storage.block_cache.row_ratio;
  // One flushes, and a manual compaction can take another for hours.  Level 0 needs the third.
  out.background_threads = std::max(static_cast<int>(config.rocksdb.max_background_jobs), 3);
  out.max_open_files = static_cast<int>(config.open_file_shares().table_files);
  out.max_wal_bytes = config.rocksdb.max_total_wal_size.bytes;
  out.compaction_bytes_per_sec = config.rocksdb.rate_bytes_per_sec.bytes;
  const auto set = [&](engine::Cf cf, const RocksCfConfig& from) {
    out.cf[static_cast<size_t>(cf)] = CfOptionsOf(from, memory, disk);
    out.cf[static_cast<size_t>(cf)].skip_list = config.rocksdb.memtable == "skiplist";
  };
  set(engine::Cf::kDefault, config.rocksdb.defaultcf);
  set(engine::Cf::kLock, config.rocksdb.lockcf);
  set(engine::Cf::kWrite, config.rocksdb.writecf);
  set(engine::Cf::kRaft, config.rocksdb.raftcf);
  const DefaultCfConfig::Titan& titan = config.rocksdb.defaultcf.titan;
  const bool writes_blobs = titan.blob_run_mode == "normal" || titan.blob_run_mode == "kNormal";
  out.blobs = {.enabled = config.rocksdb.titan.enabled && writes_blobs,
               .min_value_bytes = titan.min_blob_size.bytes,
               .compression = titan.blob_file_compression,
               .garbage_ratio = titan.discardable_ratio,
               .drain = titan.blob_run_mode == "fallback" || titan.blob_run_mode == "kFallback"};
  if (disk != 0) {
    FitDefaultsToDisk(config, disk, &out);
    FitToDisk(disk, &out);
  }
  out.max_referenced_bytes = MaxReferencedBytes(config, out);
  return out;
}

raftlog::Options RaftLogOptionsOf(const NodeConfig& config) {
  raftlog::Options out;
  out.dir = config.raft_engine.dir.empty() ? JoinPath(config.storage.data_dir, "raft-engine")
                                           : config.raft_engine.dir;
  out.segment_bytes = config.raft_engine.target_file_size.bytes;
  out.cache_bytes = std::clamp(config.memory_limit() / 1024, out.cache_bytes, Size::MiB(256).bytes);
  return out;
}

RaftStoreConfig RaftStoreConfigOf(const NodeConfig& config, uint64_t memory, uint64_t disk) {
  const RaftstoreSection& from = config.raftstore;
  RaftStoreConfig out;
  out.tick_interval = duration_cast<milliseconds>(from.raft_base_tick_interval);
  out.heartbeat_ticks = static_cast<int>(from.raft_heartbeat_ticks);
  out.election_ticks = static_cast<int>(from.raft_election_timeout_ticks);
  out.lease = duration_cast<milliseconds>(from.raft_store_max_leader_lease);
  out.hibernate = from.hibernate_regions;
  out.max_entry_bytes = from.raft_entry_max_size.bytes;
  out.log_gc_interval = duration_cast<milliseconds>(from.raft_log_gc_tick_interval);
  out.merge_max_log_gap = from.merge_max_log_gap;
  out.log_gc_threshold = from.raft_log_gc_threshold;
  out.log_gc_count_limit = from.raft_log_gc_count_limit;
  out.log_gc_size_limit = from.raft_log_gc_size_limit.bytes;
  out.max_log_bytes = MaxLogBytes(config, disk);
  out.max_log_entries = memory / 256;  // About a tenth of the memory.
  out.consistency_check_interval = duration_cast<milliseconds>(from.consistency_check_interval);
  out.split_check_interval = duration_cast<milliseconds>(from.split_region_check_tick_interval);
  out.split_check_diff = from.region_split_check_diff.bytes;
  out.region_split_bytes = config.coprocessor.region_split_size.bytes;
  out.region_max_bytes = config.coprocessor.region_max_size.bytes;
  out.region_split_keys = config.coprocessor.region_split_keys;
  out.region_max_keys = config.coprocessor.region_max_keys;
  out.max_split_batch = config.coprocessor.batch_split_limit;
  out.split_on_table = config.coprocessor.split_region_on_table;
  out.leader_missing_check = duration_cast<milliseconds>(from.peer_stale_state_check_interval);
  out.region_heartbeat_interval = duration_cast<milliseconds>(from.pd_heartbeat_tick_interval);
  out.store_heartbeat_interval = duration_cast<milliseconds>(from.pd_store_heartbeat_tick_interval);
  out.max_peer_down = duration_cast<milliseconds>(from.max_peer_down_duration);
  out.snapshot_dir = JoinPath(config.storage.data_dir, "snap");
  out.max_sending_snapshots = SnapshotsAtOnce(config, config.server.concurrent_send_snap_limit);
  out.max_receiving_snapshots = SnapshotsAtOnce(config, config.server.concurrent_recv_snap_limit);
  out.compress =
      !config.server.grpc_compression_type.empty() && config.server.grpc_compression_type != "none";
  out.compress_from_bytes = config.server.grpc_min_message_size_to_compress;
  out.snapshot_bytes_per_second = config.server.snap_io_max_bytes_per_sec.bytes;
  out.max_inbox_bytes = std::min<uint64_t>(out.max_inbox_bytes, memory / 16);
  out.shutdown_transfer_timeout =
      duration_cast<milliseconds>(config.server.graceful_shutdown_timeout / 2);
  return out;
}

}  // namespace tikv::server
