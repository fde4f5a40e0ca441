#include "pd/cluster/traffic_meter.h"

#include <algorithm>
#include <cmath>

namespace tikv::pd {
namespace {

void AddActivity(const replicapb::TenantActivity& activity, TenantTraffic* traffic) {
  if (std::isfinite(activity.units()) && activity.units() > 0) traffic->units += activity.units();
  traffic->requests += activity.requests();
  traffic->delayed += activity.delayed();
  traffic->refused_for_rights += activity.refused_for_rights();
  traffic->refused_for_rate += activity.refused_for_rate();
  traffic->refused_for_quota += activity.refused_for_quota();
}

}  // namespace

TenantTraffic TrafficMeter::Of(const LockedState&, const std::string& tenant) const {
  const auto found = counts_.find(tenant);
  TenantTraffic traffic = found == counts_.end() ? TenantTraffic() : found->second;
  traffic.units_per_second = shares_.UnitsPerSecond(tenant);
  return traffic;
}

void TrafficMeter::Reset(const LockedState&) {
  counts_.clear();
  shares_ = RateShares();
}

void TrafficMeter::Report(const LockedState& state, const replicapb::TenantSyncRequest& request,
                          replicapb::TenantSyncResponse* response) {
  const double seconds = std::max(request.elapsed_ms(), 1U) / 1000.0;
  RateShares::Demands demands;
  for (const replicapb::TenantActivity& activity : request.activity()) {
    if (state->access.Find(activity.name()) == nullptr) continue;
    AddActivity(activity, &counts_[activity.name()]);
    demands[activity.name()] = {activity.units() / seconds,
                                activity.delayed() > 0 || activity.refused_for_rate() > 0};
  }
  shares_.Report(request.store_id(), demands, leader_->NowMs());
  response->set_default_fraction(shares_.IdleShare());
  for (const auto& [tenant, demand] : demands) {
    const uint64_t rate = state->access.Find(tenant)->rate();
    if (rate == 0) continue;
    replicapb::TenantSyncResponse::Share* share = response->add_shares();
    share->set_name(tenant);
    share->set_fraction(shares_.Share(request.store_id(), tenant, rate));
  }
}

void TrafficMeter::CountRefusal(const LockedState& state, const std::string& tenant) {
  if (state->access.Find(tenant) != nullptr) ++counts_[tenant].refused_for_rights;
}

void TrafficMeter::Expire(const LockedState& state) {
  shares_.Expire(leader_->NowMs());
  std::erase_if(counts_,
                [&](const auto& tenant) { return state->access.Find(tenant.first) == nullptr; });
}

}  // namespace tikv::pd
