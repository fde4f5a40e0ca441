// The data of the in-memory engine: its families, and the moments at which readers look at them.
#pragma once

#include <absl/functional/function_ref.h>

#include <array>
#include <memory>
#include <shared_mutex>

#include "lib/engine/engine.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/engine/mem/versions.h"

namespace tikv::engine {

// Thread-safe.  Outlives its snapshots and iterators: a process that closes RocksDB under their
// feet crashes or worse, here it stops.
class Store {
 public:
  explicit Store(MemOptions options) : options_(std::move(options)) {}
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  // Changes as WriteBatch lays them out; they become visible together.
  void Apply(std::string_view changes);

  // Readers of now; a snapshot's own readers look at its moment.
  absl::StatusOr<bool> Get(Cf cf, std::string_view key, PinnedValue* value,
                           const ReadOptions& options) const {
    return GetAt(UINT64_MAX, cf, key, value, options);
  }
  std::unique_ptr<Iterator> NewIterator(Cf cf, IteratorOptions options) const;
  std::shared_ptr<const Snapshot> NewSnapshot() const;

  // See MemOptions::stall.
  void Stall(MemWait wait) const {
    if (options_.stall) options_.stall(wait);
  }

 private:
  class Cursor;
  class Moment;
  class MemSnapshot;
  class Writer;

  const Versions& family(Cf cf) const { return families_[static_cast<size_t>(cf)]; }
  absl::StatusOr<bool> GetAt(uint64_t sequence, Cf cf, std::string_view key, PinnedValue* value,
                             const ReadOptions& options) const;
  // OK, or what a read answers that must not go to the disk.
  absl::Status TryCache(bool cache_only) const;

  const MemOptions options_;
  mutable std::shared_mutex mutex_;
  mutable std::array<Versions, kCfCount> families_;  // Readers that leave tidy up.
  uint64_t sequence_ = 1;
  mutable Moments moments_;
};

}  // namespace tikv::engine
