#include "pd/core/min_resolved_ts.h"

#include <algorithm>

namespace tikv::pd {

uint64_t MinResolvedTs::OfStore(const StoreTable& stores, const RegionTable& regions,
                                StoreId id) const {
  const StoreInfo* store = stores.Find(id);
  if (store == nullptr || store->removed()) return kNone;
  // Any store may lead a region that has not reported.
  const bool leaders_known = regions.Covered() && regions.reported() == regions.size();
  if (leaders_known && regions.OfStore(id).leaders.size() == 0) return kNone;
  const auto it = reported_.find(id);
  return it == reported_.end() ? 0 : it->second;
}

uint64_t MinResolvedTs::OfCluster(const StoreTable& stores, const RegionTable& regions) {
  uint64_t least = kNone;
  for (const auto& [id, store] : stores.all()) {
    least = std::min(least, OfStore(stores, regions, store.id()));
  }
  if (least != kNone) cluster_ = std::max(cluster_, least);
  return cluster_;
}

}  // namespace tikv::pd
