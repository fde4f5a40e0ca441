// Regions on the local disk, so that a restarted leader can answer queries before the stores have
// reported.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/mutex.h"
#include "pd/core/region_table.h"

namespace tikv::engine {
class KvEngine;
}

namespace tikv::pd {

// The cache's records, undecoded, to be put into key order.  A RegionTable takes regions several
// times faster in that order than by id, and those decoded in it lie side by side in memory.
// Const methods may run concurrently.
class RegionRecords {
 public:
  void Add(std::string_view record);
  void SortByKey();
  size_t size() const { return entries_.size(); }
  // Up to `limit` regions from record `first` on.  Damaged records are left out.
  std::vector<std::shared_ptr<RegionInfo>> Decode(size_t first, size_t limit) const;

 private:
  struct Entry {
    KeyHead head;             // Of the start key.
    std::string_view record;  // In `blocks_`.
  };

  std::deque<std::string> blocks_;  // None grows beyond its first capacity.
  std::vector<Entry> entries_;
};

// Write-behind: changes gather in memory until Flush.  A cache only: what it lost, heartbeats
// bring again; what it kept too long, their epochs overrule.  Thread-safe.
class RegionCache {
 public:
  explicit RegionCache(std::unique_ptr<engine::KvEngine> engine);
  ~RegionCache();

  void Save(RegionPtr region);
  void Remove(RegionId id);
  // Writes up to `limit` of the changes that have gathered.  May block on the disk.
  absl::Status Flush(size_t limit = SIZE_MAX);
  // How many changes wait for Flush.
  size_t unflushed() const;

  // Appends up to `limit` records to `out`, in the order of their ids.  Their ranges may overlap.
  // `from` is "" or the last result, which is nullopt after the last record.  May block on the
  // disk.
  absl::StatusOr<std::optional<std::string>> Read(const std::string& from, size_t limit,
                                                  RegionRecords* out);
  // Forgets everything, also on disk.
  absl::Status Clear();

 private:
  std::unique_ptr<engine::KvEngine> engine_;
  mutable Mutex mu_;
  absl::btree_map<uint64_t, RegionPtr> dirty_ ABSL_GUARDED_BY(mu_);  // nullptr: to be deleted.
};

}  // namespace tikv::pd
