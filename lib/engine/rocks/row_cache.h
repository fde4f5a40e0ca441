// The present values of keys that are read often.
#pragma once

#include <absl/container/inlined_vector.h>
#include <rocksdb/advanced_cache.h>
#include <rocksdb/cache.h>

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <string_view>

#include "lib/engine/engine.h"

namespace tikv::engine {

// Stands before one column family and saves a get the way through memtables, filters, indexes and
// blocks.  (RocksDB's own row cache cannot be had together with DeleteRange.)
//
// Writers take no lock and erase nothing.  Keys fall into stripes, each with a version that is
// raised before one of its keys is written; a row counts as long as its stripe has the version that
// it had before the row was read.  Thread-safe.
class RowCache {
 public:
  static constexpr Cf kFamily = Cf::kDefault;
  static constexpr size_t kMaxRowBytes = 4 << 10;  // Beyond, finding is little beside sending.
  // One offer in so many is taken: what is read often comes in soon, the rest costs few copies.
  static constexpr unsigned kOffersPerRow = 4;

  // Changes begun in the upper 40 bits, those still under way in the lower 24.
  using Version = uint64_t;

  // Lives from before the database changes until after; meanwhile those keys are not cached.
  class Change : private WriteBatch::Visitor {
   public:
    Change(RowCache* cache, const WriteBatch& batch);
    Change(RowCache* cache, Cf cf);  // Of any key of the family.
    ~Change() override;
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

   private:
    void Put(Cf cf, std::string_view key, std::string_view value) final;
    void Delete(Cf cf, std::string_view key) final;
    void DeleteRange(Cf cf, std::string_view begin, std::string_view end) final;
    void Begin(std::atomic<Version>* version);

    RowCache* const cache_;
    absl::InlinedVector<std::atomic<Version>*, 64> begun_;
  };

  // Shares its memory with `blocks`, which must outlive it.  Holds nothing until it is given room.
  explicit RowCache(rocksdb::Cache* blocks) : blocks_(blocks) {}

  // Rows may take `ratio` of `bytes`, and then those read least recently go.  Blocks have what rows
  // leave, give or take 1 MiB.
  void SetCapacity(size_t bytes, double ratio);
  size_t capacity() const { return capacity_; }  // Of both.
  bool enabled() const { return enabled_.load(std::memory_order_relaxed); }
  const rocksdb::Cache& rows() const { return *rows_; }

  // To be taken before the database is read.
  Version VersionOf(std::string_view key) const;
  // Whether the key's value is here, and then pinned in `value`.
  bool Find(std::string_view key, Version version, PinnedValue* value);
  // `value` was read from the database after `version` was taken.
  void Offer(std::string_view key, Version version, std::string_view value);

 private:
  static constexpr size_t kStripes = 1 << 15;
  static size_t StripeOf(std::string_view key);
  void LeaveRestToBlocks();

  rocksdb::Cache* const blocks_;
  std::mutex sizing_;  // So that the last to size the blocks has seen the last capacity.
  std::atomic<size_t> capacity_{0};
  const std::shared_ptr<rocksdb::Cache> rows_ = rocksdb::NewLRUCache(0, /*num_shard_bits=*/4);
  std::atomic<bool> enabled_{false};
  std::atomic<Version> family_{0};  // Of changes to ranges.
  std::array<std::atomic<Version>, kStripes> stripes_{};
  std::atomic<unsigned> offers_{0};
};

}  // namespace tikv::engine
