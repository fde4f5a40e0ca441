// Regions on the local disk, so that a restarted leader can answer queries before the stores have
// reported.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/status/status.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/mutex.h"
#include "pd/core/region.h"

namespace tikv::engine {
class KvEngine;
}

namespace tikv::pd {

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

  // Some of the stored regions, in the order of their ids.  They may overlap.
  struct Page {
    std::vector<std::shared_ptr<RegionInfo>> regions;
    std::optional<std::string> next;  // Where the next page starts; nullopt after the last one.
    absl::Status status;              // An error ends the last page.
  };
  // Reads up to `limit` records.  `from` is "" or a page's `next`.  May block on the disk.
  Page Load(const std::string& from, size_t limit);
  // Forgets everything, also on disk.
  absl::Status Clear();

 private:
  std::unique_ptr<engine::KvEngine> engine_;
  mutable Mutex mu_;
  absl::btree_map<uint64_t, RegionPtr> dirty_ ABSL_GUARDED_BY(mu_);  // nullptr: to be deleted.
};

}  // namespace tikv::pd
