// The timestamp below which no transaction can commit any more, by store and for the cluster.
#pragma once

#include <cstdint>
#include <limits>
#include <map>

#include "pd/core/region_table.h"
#include "pd/core/store.h"

namespace tikv::pd {

// Keeps what stores report, in memory only: a new leader answers 0 until they have reported again.
// Clients take both 0 and kNone for "ask the stores". Not thread-safe; Cluster guards it.
class MinResolvedTs {
 public:
  static constexpr uint64_t kNone = std::numeric_limits<uint64_t>::max();

  void Report(StoreId store, uint64_t ts) { reported_[store] = ts; }
  void Forget(StoreId store) { reported_.erase(store); }

  // The store's last report, 0 before the first. kNone for a store that does not count: an unknown
  // one, a tombstone, or one that is known to lead no region, as a store that is down soon is.
  uint64_t OfStore(const StoreTable& stores, const RegionTable& regions, StoreId id) const;
  // The minimum over the stores that count. It never decreases.
  uint64_t OfCluster(const StoreTable& stores, const RegionTable& regions);

 private:
  std::map<StoreId, uint64_t> reported_;
  uint64_t cluster_ = 0;
};

}  // namespace tikv::pd
