#include "pd/gc/route.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/cluster/state.h"

namespace tikv::pd {

kvrpcpb::Context RegionRoute::Context(uint64_t cluster_id) const {
  kvrpcpb::Context context;
  context.set_cluster_id(cluster_id);
  context.set_region_id(region->meta.id());
  *context.mutable_region_epoch() = region->meta.region_epoch();
  *context.mutable_peer() = region->leader;
  context.set_not_fill_cache(true);
  context.set_request_source("internal_gc");
  return context;
}

std::string RegionRoute::Describe(const char* method) const {
  return fmt::format("{} in region {} at {}", method, region->meta.id(), address);
}

absl::StatusOr<RegionRoute> RouteOf(const ClusterState& s, const std::string& key) {
  const RegionPtr region = s.regions.ByKey(key);
  if (region == nullptr) return Unavailable("no region is known at key {}", Hex(key.substr(0, 64)));
  const StoreInfo* store = s.stores.Find(StoreId(region->leader.store_id()));
  if (store == nullptr) return Unavailable("region {} has no known leader", region->meta.id());
  return RegionRoute{region, store->meta.address()};
}

}  // namespace tikv::pd
