#include "server/metrics/engine_metrics.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace tikv::server {
namespace {

// How one of the engine's figures is called in the metrics.
struct Name {
  std::string_view stat;
  const char* metric;
  const char* help;
};

constexpr Name kPerFamily[] = {
    {"live-files-size", "tikv_engine_size_bytes", "Size of live files, by column family."},
    {"estimate-pending-compaction-bytes", "tikv_engine_pending_compaction_bytes",
     "Estimated bytes pending compaction."},
    {"num-immutable-mem-table", "tikv_engine_num_immutable_mem_table", "Memtables to flush."},
    {"num-blob-files", "tikv_engine_num_blob_files", "Live blob files."},
    {"live-blob-file-size", "tikv_engine_total_blob_bytes", "Size of live blob files."},
    {"live-blob-file-garbage-size", "tikv_engine_garbage_blob_bytes",
     "Bytes in live blob files that no key refers to."},
    {"estimate-num-keys", "tikv_engine_estimate_num_keys", "Estimated number of keys."},
};

// The same under the names of the original's flow control, by family only.
constexpr Name kPressure[] = {
    {"num-files-at-level0", "tikv_scheduler_l0", "Files in level 0."},
    {"level0-average", "tikv_scheduler_l0_avg", "Recent average number of files in level 0."},
    {"num-immutable-mem-table", "tikv_scheduler_memtable", "Memtables to flush."},
    {"refuses-writes", "tikv_scheduler_throttle_cf",
     "Whether writes are throttled because of this column family."},
};

// RocksDB's counters under the names and types of the original's dashboards.
struct TickerName {
  std::string_view ticker;
  const char* metric;
  const char* type;
};

constexpr TickerName kTickers[] = {
    {"rocksdb.bytes.written", "tikv_engine_flow_bytes", "bytes_written"},
    {"rocksdb.bytes.read", "tikv_engine_flow_bytes", "bytes_read"},
    {"rocksdb.db.iter.bytes.read", "tikv_engine_flow_bytes", "iter_bytes_read"},
    {"rocksdb.wal.bytes", "tikv_engine_flow_bytes", "wal_file_bytes"},
    {"rocksdb.number.keys.written", "tikv_engine_flow_bytes", "keys_written"},
    {"rocksdb.number.keys.read", "tikv_engine_flow_bytes", "keys_read"},
    {"rocksdb.flush.write.bytes", "tikv_engine_flow_bytes", "flush_write_bytes"},
    {"rocksdb.compact.read.bytes", "tikv_engine_compaction_flow_bytes", "bytes_read"},
    {"rocksdb.compact.write.bytes", "tikv_engine_compaction_flow_bytes", "bytes_written"},
    {"rocksdb.memtable.hit", "tikv_engine_memtable_efficiency", "memtable_hit"},
    {"rocksdb.memtable.miss", "tikv_engine_memtable_efficiency", "memtable_miss"},
    {"rocksdb.l0.hit", "tikv_engine_get_served", "get_hit_l0"},
    {"rocksdb.l1.hit", "tikv_engine_get_served", "get_hit_l1"},
    {"rocksdb.l2andup.hit", "tikv_engine_get_served", "get_hit_l2_and_up"},
    {"rocksdb.block.cache.hit", "tikv_engine_cache_efficiency", "block_cache_hit"},
    {"rocksdb.block.cache.miss", "tikv_engine_cache_efficiency", "block_cache_miss"},
    {"rocksdb.block.cache.add", "tikv_engine_cache_efficiency", "block_cache_add"},
    {"rocksdb.block.cache.data.hit", "tikv_engine_cache_efficiency", "block_cache_data_hit"},
    {"rocksdb.block.cache.data.miss", "tikv_engine_cache_efficiency", "block_cache_data_miss"},
    {"rocksdb.block.cache.index.hit", "tikv_engine_cache_efficiency", "block_cache_index_hit"},
    {"rocksdb.block.cache.index.miss", "tikv_engine_cache_efficiency", "block_cache_index_miss"},
    {"rocksdb.block.cache.filter.hit", "tikv_engine_cache_efficiency", "block_cache_filter_hit"},
    {"rocksdb.block.cache.filter.miss", "tikv_engine_cache_efficiency", "block_cache_filter_miss"},
    {"rocksdb.blobdb.cache.hit", "tikv_engine_cache_efficiency", "blob_cache_hit"},
    {"rocksdb.blobdb.cache.miss", "tikv_engine_cache_efficiency", "blob_cache_miss"},
    {"rocksdb.row.cache.hit", "tikv_engine_cache_efficiency", "row_cache_hit"},
    {"rocksdb.row.cache.miss", "tikv_engine_cache_efficiency", "row_cache_miss"},
    {"rocksdb.bloom.filter.useful", "tikv_engine_bloom_efficiency", "bloom_useful"},
    {"rocksdb.last.level.seek.filtered", "tikv_engine_bloom_efficiency",
     "last_level_seek_filtered"},
    {"rocksdb.non.last.level.seek.filtered", "tikv_engine_bloom_efficiency",
     "non_last_level_seek_filtered"},
    {"rocksdb.number.db.seek", "tikv_engine_locate", "number_db_seek"},
    {"rocksdb.number.db.seek.found", "tikv_engine_locate", "number_db_seek_found"},
    {"rocksdb.number.db.next", "tikv_engine_locate", "number_db_next"},
    {"rocksdb.number.db.next.found", "tikv_engine_locate", "number_db_next_found"},
    {"rocksdb.number.db.prev", "tikv_engine_locate", "number_db_prev"},
    {"rocksdb.number.db.prev.found", "tikv_engine_locate", "number_db_prev_found"},
    {"rocksdb.write.self", "tikv_engine_write_served", "write_done_by_self"},
    {"rocksdb.write.other", "tikv_engine_write_served", "write_done_by_other"},
    {"rocksdb.write.wal", "tikv_engine_write_served", "write_with_wal"},
    {"rocksdb.compaction.key.drop.new", "tikv_engine_compaction_key_drop",
     "compaction_key_drop_newer_entry"},
    {"rocksdb.compaction.key.drop.obsolete", "tikv_engine_compaction_key_drop",
     "compaction_key_drop_obsolete"},
    {"rocksdb.compaction.key.drop.range_del", "tikv_engine_compaction_key_drop",
     "compaction_key_drop_range_del"},
};

bool AddTicker(std::string_view name, double value, metrics::Samples* samples) {
  if (!name.starts_with("rocksdb.")) return false;
  for (const TickerName& known : kTickers) {
    if (known.ticker != name) continue;
    samples->AddCounter(known.metric, "RocksDB counter, cumulative since startup.",
                        {{"db", "kv"}, {"type", known.type}}, value);
  }
  if (name == "rocksdb.wal.synced") {
    samples->AddCounter("tikv_engine_wal_file_synced", "Syncs of the write-ahead log.",
                        {{"db", "kv"}}, value);
  }
  return true;
}

// Of one level of a family; false for anything else.
bool AddLevel(std::string_view stat, const std::string& cf, double value,
              metrics::Samples* samples) {
  constexpr std::string_view kFiles = "num-files-at-level", kRatio = "compression-percent-at-level";
  const bool files = stat.starts_with(kFiles);
  if (!files && !stat.starts_with(kRatio)) return false;
  const std::string level(stat.substr(files ? kFiles.size() : kRatio.size()));
  const metrics::Labels labels = {{"db", "kv"}, {"cf", cf}, {"level", level}};
  if (files) {
    samples->AddGauge("tikv_engine_num_files_at_level", "Files by level.", labels, value);
  } else {
    samples->AddGauge("tikv_engine_compression_ratio",
                      "Compression ratio: uncompressed bytes divided by bytes on disk.", labels,
                      value / 100);
  }
  return true;
}

// What slows writes down, or soon will.
void AddPressure(std::string_view stat, const std::string& cf, double value,
                 metrics::Samples* samples) {
  for (const Name& name : kPressure) {
    if (name.stat == stat) samples->AddGauge(name.metric, name.help, {{"cf", cf}}, value);
  }
  if (stat != "estimate-pending-compaction-bytes") return;
  // Dashboards divide by this, and expect a logarithm.
  constexpr double kScale = 10'000'000;
  samples->AddGauge("tikv_scheduler_pending_compaction_bytes",
                    "Base 2 logarithm of the bytes pending compaction.", {{"type", cf}},
                    value < 1 ? 0 : std::log2(value) * kScale);
}

void AddOne(std::string_view stat, const std::string& cf, double value, metrics::Samples* samples) {
  AddPressure(stat, cf, value, samples);
  if (AddLevel(stat, cf, value, samples)) return;
  constexpr std::pair<std::string_view, const char*> kMemory[] = {
      {"cur-size-all-mem-tables", "mem-tables-all"}, {"estimate-table-readers-mem", "readers-mem"}};
  for (const auto& [name, type] : kMemory) {
    if (name != stat) continue;
    samples->AddGauge("tikv_engine_memory_bytes", "Memory usage, by component.",
                      {{"db", "kv"}, {"cf", cf}, {"type", type}}, value);
  }
  for (const Name& name : kPerFamily) {
    if (name.stat != stat) continue;
    const bool size = stat == "live-files-size";
    samples->AddGauge(name.metric, name.help, {{"db", "kv"}, {size ? "type" : "cf", cf}}, value);
  }
}

// tikv_engine_get_micro_seconds{type="get_max"}, but tikv_engine_compaction_time{...}.
std::string LatencyMetric(std::string_view operation) {
  if (operation == "write_wal_micros") return "tikv_engine_write_wal_time_micro_seconds";
  const bool named = operation == "compaction_time" || operation == "sst_read_micros" ||
                     operation.starts_with("num_files") || operation.starts_with("bytes_per");
  return fmt::format("tikv_engine_{}{}", operation, named ? "" : "_micro_seconds");
}

// "event.flush/default", "reason.ManualCompaction/default", "latency.get_max".
bool AddActivity(std::string_view name, double value, metrics::Samples* samples) {
  const size_t dot = name.find('.');
  const std::string_view kind = name.substr(0, dot);
  if (dot == std::string_view::npos) return false;
  const std::string_view rest = name.substr(dot + 1);
  const size_t slash = rest.find('/');
  const std::string what(rest.substr(0, slash));
  const std::string cf(slash == std::string_view::npos ? "" : rest.substr(slash + 1));
  if (kind == "event") {
    samples->AddCounter("tikv_engine_event_total", "Background events of the storage engine.",
                        {{"db", "kv"}, {"cf", cf}, {"type", what}}, value);
  } else if (kind == "reason") {
    samples->AddCounter("tikv_engine_compaction_reason", "Compactions, by reason.",
                        {{"db", "kv"}, {"cf", cf}, {"reason", what}}, value);
  } else if (kind == "corrupt") {
    samples->AddCounter("tikv_engine_compaction_num_corrupt_keys",
                        "Keys that compactions could not read.", {{"db", "kv"}, {"cf", cf}}, value);
  } else if (kind == "flow") {
    const bool flush = what == "flush";
    samples->AddGauge(
        flush ? "tikv_scheduler_flush_flow" : "tikv_scheduler_l0_flow",
        flush ? "Bytes entering level 0 per second." : "Bytes leaving level 0 per second.",
        {{"cf", cf}}, value);
  } else if (kind == "stall") {
    samples->AddGauge("tikv_engine_write_stall_reason", "Write stalls, by reason.",
                      {{"db", "kv"}, {"type", what}}, value);
  } else if (kind == "latency") {
    samples->AddGauge(LatencyMetric(what.substr(0, what.rfind('_'))),
                      "Recent latency of sampled engine operations.",
                      {{"db", "kv"}, {"type", what}}, value);
  } else {
    return false;
  }
  return true;
}

}  // namespace

void CollectEngine(const engine::KvEngine& engine, Clock* clock, metrics::Samples* samples) {
  double stopped = 0;
  double cache = 0;
  std::map<std::string, double, std::less<>> whole;  // The same for each family.
  for (const auto& [name, value] : engine.Stats()) {
    if (AddTicker(name, static_cast<double>(value), samples)) continue;
    if (AddActivity(name, static_cast<double>(value), samples)) continue;
    const size_t slash = name.find('/');
    const std::string_view stat = std::string_view(name).substr(0, slash);
    if (stat == "block-cache-usage") cache = static_cast<double>(value);
    if (stat == "is-write-stopped") stopped += static_cast<double>(value);
    if (slash == std::string::npos) continue;
    if (stat == "num-snapshots") whole["tikv_engine_num_snapshots"] = static_cast<double>(value);
    if (stat == "oldest-snapshot-time") {
      const double age = static_cast<double>(clock->Wall().seconds()) - static_cast<double>(value);
      whole["tikv_engine_oldest_snapshot_duration"] = value == 0 ? 0 : std::max(0.0, age);
    }
    if (stat == "num-running-flushes") {
      whole["tikv_engine_num_running_flushes"] = static_cast<double>(value);
    }
    if (stat == "num-running-compactions") {
      whole["tikv_engine_num_running_compactions"] = static_cast<double>(value);
    }
    AddOne(stat, name.substr(slash + 1), static_cast<double>(value), samples);
  }
  for (const auto& [name, value] : whole) {
    samples->AddGauge(name, "Current value for the whole storage engine.", {{"db", "kv"}}, value);
  }
  // One cache serves all families.
  samples->AddGauge("tikv_engine_block_cache_size_bytes", "Block cache usage in bytes.",
                    {{"db", "kv"}, {"cf", "all"}}, cache);
  samples->AddGauge("tikv_engine_write_stall", "Column families in which writes are stalled.",
                    {{"db", "kv"}, {"type", "write_stall_stop"}}, stopped);
}

void CollectRaftLog(const raftlog::LogStats& stats, metrics::Samples* samples) {
  samples->AddGauge("raft_engine_log_file_count", "Files of the Raft log.", {{"type", "append"}},
                    static_cast<double>(stats.segments));
  samples->AddGauge("raft_engine_recycled_file_count", "Recycled Raft log files ready for reuse.",
                    {{"type", "append"}}, static_cast<double>(stats.spare_segments));
  samples->AddCounter("tikv_raft_entries_evict_bytes", "Bytes of Raft entries evicted from memory.",
                      {}, static_cast<double>(stats.evicted_bytes));
  samples->AddGauge("raft_engine_log_entry_count", "Entries in the Raft log.", {{"type", "append"}},
                    static_cast<double>(stats.entries));
  samples->AddGauge("tikv_server_mem_trace_sum", "Memory usage, by component.",
                    {{"name", "raftstore-raft_entries"}}, static_cast<double>(stats.cache_bytes));
  samples->AddGauge("raft_engine_memory_usage", "Memory used by cached Raft entries.", {},
                    static_cast<double>(stats.cache_bytes));
  samples->AddCounter("tikv_raft_log_rewritten_bytes_total",
                      "Bytes rewritten from old Raft log files.", {},
                      static_cast<double>(stats.rewritten_bytes));
  samples->AddCounter("tikv_engine_flow_bytes", "RocksDB counter, cumulative since startup.",
                      {{"db", "raft"}, {"type", "wal_file_bytes"}},
                      static_cast<double>(stats.written_bytes));
  samples->AddGauge("tikv_engine_size_bytes", "Size of live files, by column family.",
                    {{"db", "raft"}, {"type", "default"}},
                    static_cast<double>(stats.disk_bytes + stats.retired_bytes));
  constexpr const char* kFetches = "tikv_raftstore_entry_fetches";
  samples->AddCounter(kFetches, "Entries read from the Raft log.", {{"type", "cache"}},
                      static_cast<double>(stats.cache_hits));
  samples->AddCounter(kFetches, "Entries read from the Raft log.", {{"type", "async-fetch"}},
                      static_cast<double>(stats.cache_misses));
}

}  // namespace tikv::server
