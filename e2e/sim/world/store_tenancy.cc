#include "e2e/sim/world/store_tenancy.h"

#include <chrono>
#include <functional>
#include <utility>

#include "server/node/tenancy.h"
#include "server/raftstore/router/region_map.h"

namespace tikv::sim {

StoreTenancy::StoreTenancy(Dependencies deps)
    : deps_(std::move(deps)),
      table_(deps_.clock, deps_.timers),
      authorizer_(deps_.member_names, deps_.clock, deps_.log),
      sync_({&authorizer_, &table_, deps_.engine, deps_.clock, deps_.pd_strand, deps_.log,
             std::bind_front(&StoreTenancy::CallPd, this)}) {
  gates_.authorizer = &authorizer_;
  gates_.table = &table_;
  gates_.find_region = [this](RegionId id) { return (*deps_.regions)->region_map()->Find(id); };
  gates_.regions_around = [this](const metapb::Region& region, uint64_t known) {
    return (*deps_.regions)->region_map()->Around(region, known);
  };
}

void StoreTenancy::FollowPd(Task then) {
  sync_.Sync([this, then = std::move(then)](const absl::Status& synced) mutable {
    if (synced.ok()) {
      sync_.Start();
      return std::move(then)();
    }
    deps_.pd_strand->PostAfter(
        std::chrono::milliseconds(500),
        [this, then = std::move(then)]() mutable { FollowPd(std::move(then)); });
  });
}

void StoreTenancy::CallPd(replicapb::TenantSyncRequest request,
                          Callback<server::TenantSyncDependencies::Reply> done) {
  request.set_cluster_id(deps_.identity.cluster.value);
  request.set_store_id(deps_.identity.store.value);
  request.set_authenticates(true);
  server::CallTenantSync(deps_.pd, request, std::move(done));
}

}  // namespace tikv::sim
