#include "lib/engine/rocks/options.h"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/rate_limiter.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/statistics.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <bit>

#include "lib/base/check.h"
#include "lib/engine/rocks/tree_memtable.h"

namespace tikv::engine {
namespace {

constexpr uint64_t kSlowPendingBytes = uint64_t{64} << 30;
constexpr uint64_t kStopPendingBytes = uint64_t{256} << 30;

// The first read after a range deletion fragments all range tombstones of the memtable anew, in
// quadratic time if they overlap.  At this many the memtable is flushed.
constexpr uint32_t kMaxRangeDeletionsInMemtable = 100;

// For a cache that is split into at most 64 shards of equal capacity, none below `min_shard`.
int ShardBits(uint64_t capacity, uint64_t min_shard) {
  return std::bit_width(std::clamp<uint64_t>(capacity / min_shard, 1, 64)) - 1;
}

// RocksDB ignores the filter of a file that was written without an extractor of this name.
class PrefixExtractor final : public rocksdb::SliceTransform {
 public:
  explicit PrefixExtractor(PrefixSize size) : size_(size) {}

  const char* Name() const override { return "tikv.VersionPrefix"; }
  bool InDomain(const rocksdb::Slice& key) const override { return size_(key.ToStringView()) != 0; }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    return {key.data(), size_(key.ToStringView())};
  }

 private:
  const PrefixSize size_;
};

// Only one compaction at a time can empty level 0, so a large machine splits that one.
int Subcompactions(const RocksOptions& options) {
  return std::max(options.background_threads / 4, 1);
}

// Where RocksDB blocks its callers.
int BlockingTrigger(const RocksCfOptions& options) {
  return static_cast<int>(std::min<int64_t>(int64_t{2} * options.level0_stop_trigger, INT32_MAX));
}

const char* RocksNameOf(std::string_view compression) {
  const auto* found =
      std::ranges::find(kCompressions, compression, [](const auto& c) { return c.first; });
  CHECK(found != std::end(kCompressions)) << compression;
  return found->second;
}

void SetCompression(const RocksCfOptions& options, rocksdb::ColumnFamilyOptions* out) {
  const auto type_of = [](const std::string& name) {
    rocksdb::ColumnFamilyOptions parsed;
    CHECK(rocksdb::GetColumnFamilyOptionsFromMap({}, {}, {{"compression", RocksNameOf(name)}},
                                                 &parsed)
              .ok());
    return parsed.compression;
  };
  CHECK(!options.level_compression.empty());
  for (const std::string& name : options.level_compression)
    out->compression_per_level.push_back(type_of(name));
  out->compression_opts.level = 1;  // Upper levels are soon rewritten.
  if (options.bottom_compression.empty()) return;
  out->bottommost_compression = type_of(options.bottom_compression);
  rocksdb::CompressionOptions& bottom = out->bottommost_compression_opts;
  bottom.enabled = true;
  if (out->bottommost_compression != rocksdb::kZSTD || options.dictionary_bytes == 0) return;
  bottom.max_dict_bytes = options.dictionary_bytes;
  bottom.zstd_max_train_bytes = options.dictionary_sample_bytes;
  bottom.use_zstd_dict_trainer = false;  // Samples, and entropy tables made from them.
  // Blocks wait in memory until the dictionary is made.
  bottom.max_dict_buffer_bytes = std::max<uint64_t>(1 << 20, options.dictionary_sample_bytes);
}

}  // namespace

RocksOptions::RocksOptions() {
  for (Cf large : {Cf::kDefault, Cf::kWrite}) {
    RocksCfOptions& o = cf[static_cast<size_t>(large)];
    o.write_buffer_bytes = 64 << 20;
    o.level_compression = {"no", "no", "lz4"};
  }
  for (Cf small : {Cf::kLock, Cf::kRaft}) {
    RocksCfOptions& o = cf[static_cast<size_t>(small)];
    o.write_buffer_bytes = 16 << 20;
    o.level_base_bytes = 128 << 20;
    o.level0_compaction_trigger = 1;  // Their tombstones pile up; the files are small.
  }
}

int64_t CompactionRate(const RocksOptions& options) {
  constexpr uint64_t kNoLimit = uint64_t{10} << 30;
  constexpr uint64_t kLeast = 256 << 10;  // Below, its shares of a moment would round to nothing.
  const uint64_t rate = options.compaction_bytes_per_sec;
  return static_cast<int64_t>(rate == 0 ? kNoLimit : std::clamp(rate, kLeast, kNoLimit));
}

double PressureOf(const RocksCfOptions& options, uint64_t files, uint64_t pending_bytes) {
  if (options.disable_auto_compactions) return 0;  // Whoever loads much wants it so.
  const auto between = [](double value, double slow, double stop) {
    const double from = (slow + stop) / 2;
    return value < stop ? std::max(0.0, (value - from) / (stop - from)) : 1.0;
  };
  return std::max(
      between(static_cast<double>(files), options.level0_slowdown_trigger,
              options.level0_stop_trigger),
      between(static_cast<double>(pending_bytes), static_cast<double>(kSlowPendingBytes),
              static_cast<double>(kStopPendingBytes)));
}

OptionChanges ChangeableDbOptions(const RocksOptions& options) {
  return {{"max_background_jobs", std::to_string(options.background_threads)},
          {"max_subcompactions", std::to_string(Subcompactions(options))},
          {"max_open_files", std::to_string(options.max_open_files)},
          {"max_total_wal_size", std::to_string(options.max_wal_bytes)}};
}

OptionChanges ChangeableCfOptions(const RocksCfOptions& options) {
  return {{"write_buffer_size", std::to_string(options.write_buffer_bytes)},
          {"max_write_buffer_number", std::to_string(options.max_write_buffers)},
          {"max_bytes_for_level_base", std::to_string(options.level_base_bytes)},
          {"target_file_size_base", std::to_string(options.target_file_bytes)},
          {"blob_file_size", std::to_string(options.target_file_bytes)},
          {"ttl", std::to_string(options.upper_file_lifetime.count())},
          {"periodic_compaction_seconds", std::to_string(options.file_lifetime.count())},
          {"level0_file_num_compaction_trigger", std::to_string(options.level0_compaction_trigger)},
          {"level0_slowdown_writes_trigger", std::to_string(options.level0_slowdown_trigger)},
          {"level0_stop_writes_trigger", std::to_string(BlockingTrigger(options))}};
}

OptionChanges ChangeableBlobOptions(const RocksBlobOptions& options) {
  return {{"enable_blob_files", options.enabled ? "true" : "false"},
          {"min_blob_size", std::to_string(options.min_value_bytes)},
          {"blob_compression_type", RocksNameOf(options.compression)}};
}

// A block larger than its shard is never cached, and a large file's filter takes megabytes.
std::shared_ptr<rocksdb::Cache> NewBlockCache(const RocksOptions& options) {
  rocksdb::LRUCacheOptions cache;
  cache.capacity = options.block_cache_bytes;
  cache.num_shard_bits = ShardBits(options.block_cache_bytes, 16 << 20);
  // Blobs enter below this pool, so those that are read once do not evict blocks of many keys.
  cache.low_pri_pool_ratio = 0.4;
  return cache.MakeSharedCache();
}

rocksdb::DBOptions ToDbOptions(const RocksOptions& options) {
  rocksdb::DBOptions db;
  db.create_if_missing = true;
  db.create_missing_column_families = true;
  db.max_background_jobs = options.background_threads;
  db.max_subcompactions = Subcompactions(options);
  db.max_open_files = options.max_open_files;
  // Each shard rounds its capacity up, so many shards would exceed a small limit.
  db.table_cache_numshardbits = ShardBits(static_cast<uint64_t>(options.max_open_files), 256);
  db.max_total_wal_size = options.max_wal_bytes;
  // Steady write-back instead of bursts that would delay the raft log's fdatasync.
  db.bytes_per_sync = 1 << 20;
  db.wal_bytes_per_sync = 1 << 20;
  // After a crash the raft log replays what the WAL lost: the state at any moment will do.
  db.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  // A file with blanked blocks has fewer entries than its properties say (damaged_blocks.h).
  db.compaction_verify_record_count = !options.tolerate_damage;
  db.avoid_unnecessary_blocking_io = true;
  db.skip_stats_update_on_db_open = true;
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  db.max_log_file_size = 16 << 20;
  // The log is not encrypted, and its notes on compactions have keys in them.
  if (options.keys != nullptr) db.info_log_level = rocksdb::WARN_LEVEL;
  db.keep_log_file_num = 4;
  db.statistics = rocksdb::CreateDBStatistics();
  db.statistics->set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers);
  // Also without a limit: it may be given one later.  Not auto-tuned, since the tuner keeps to the
  // limit that it was created with and would undo that change.
  db.rate_limiter.reset(rocksdb::NewGenericRateLimiter(CompactionRate(options)));
  return db;
}

rocksdb::ColumnFamilyOptions ToCfOptions(Cf cf, const RocksCfOptions& options,
                                         const std::shared_ptr<rocksdb::Cache>& block_cache,
                                         PrefixSize prefix) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = block_cache;
  table.block_size = options.block_bytes;
  table.checksum = rocksdb::kXXH3;
  table.format_version = 5;  // Part of our on-disk format; RocksDB's default is newer.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // Behind a restart keys are read one by one.  But restarts hardly compress, and the default
  // family has most of the data and few keys in a block.
  table.block_restart_interval = cf == Cf::kDefault ? 16 : 4;
  table.max_auto_readahead_size = 0;           // See readahead.h.
  table.cache_index_and_filter_blocks = true;  // Else their memory has no bound.
  table.cache_index_and_filter_blocks_with_high_priority = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.whole_key_filtering = prefix == nullptr;
  if (cf == Cf::kDefault || cf == Cf::kWrite) {
    // Once indexes and filters outgrow the cache, a miss reads one block of them and not megabytes.
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    table.partition_filters = true;
  }

  rocksdb::ColumnFamilyOptions o;
  o.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  if (prefix != nullptr) o.prefix_extractor = std::make_shared<PrefixExtractor>(prefix);
  if (!options.skip_list) o.memtable_factory = NewTreeMemtableFactory();
  o.write_buffer_size = options.write_buffer_bytes;
  // Most keys that are read are in no memtable.
  o.memtable_whole_key_filtering = table.whole_key_filtering;
  o.memtable_prefix_bloom_size_ratio = 0.02;
  o.memtable_max_range_deletions = kMaxRangeDeletionsInMemtable;
  o.max_write_buffer_number = options.max_write_buffers;
  SetCompression(options, &o);
  o.ttl = options.upper_file_lifetime.count();
  o.periodic_compaction_seconds = options.file_lifetime.count();
  o.level_compaction_dynamic_level_bytes = true;
  // RocksDB would rewrite every file that reaches the bottom by a move or an ingestion, only to
  // clear its sequence numbers.  The Reclaimer finds the files that do hold garbage.  Files of
  // locks hold little else, and slow every transaction until they are rewritten.
  if (cf == Cf::kDefault || cf == Cf::kWrite) o.bottommost_file_compaction_delay = UINT32_MAX;
  o.max_bytes_for_level_base = options.level_base_bytes;
  o.target_file_size_base = options.target_file_bytes;
  o.blob_file_size = options.target_file_bytes;
  if (cf == kBlobFamily) o.blob_cache = block_cache;
  o.level0_file_num_compaction_trigger = options.level0_compaction_trigger;
  o.level0_slowdown_writes_trigger = options.level0_slowdown_trigger;
  o.level0_stop_writes_trigger = BlockingTrigger(options);
  o.soft_pending_compaction_bytes_limit = kSlowPendingBytes;
  o.hard_pending_compaction_bytes_limit = 2 * kStopPendingBytes;
  o.disable_auto_compactions = options.disable_auto_compactions;
  return o;
}

}  // namespace tikv::engine
