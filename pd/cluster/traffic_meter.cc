#include "pd/cluster/traffic_meter.h"

#include <algorithm>
#include <cmath>

namespace tikv::pd {
namespace {

void AddActivity(const replicapb::TenantActivity& activity, TenantTraffic* traffic) {
  if (std::isfinite(activity.units()) && activity.units() > 0) traffic->units += activity.units();
  traffic->requests += activity.requests();
  traffic->deleted_keys += activity.deleted_keys();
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
  if (const auto until = in_debt_until_ms_.find(tenant); until != in_debt_until_ms_.end()) {
    traffic.debt_ms = std::max<int64_t>(0, until->second - leader_->NowMs());
  }
  return traffic;
}

void TrafficMeter::Reset(const LockedState&) {
  counts_.clear();
  in_debt_until_ms_.clear();
  shares_ = RateShares();
}

void TrafficMeter::Report(const LockedState& state, const replicapb::TenantSyncRequest& request,
                          replicapb::TenantSyncResponse* response) {
  const double seconds = std::max(request.elapsed_ms(), 1U) / 1000.0;
  RateShares::Demands demands;
  for (const replicapb::TenantActivity& activity : request.activity()) {
    if (state->access.Find(activity.name()) == nullptr) continue;
    AddActivity(activity, &counts_[activity.name()]);
    if (activity.debt_ms() > 0) {
      int64_t& until_ms = in_debt_until_ms_[activity.name()];
      until_ms = std::max(until_ms, leader_->NowMs() + activity.debt_ms());
    }
    demands[activity.name()] = {activity.units() / seconds, activity.delayed() > 0 ||
                                                                activity.refused_for_rate() > 0 ||
                                                                activity.debt_ms() > 0};
  }
  shares_.Report(request.store_id(), demands, leader_->NowMs());
  response->set_default_fraction(shares_.IdleShare());
  for (const auto& [tenant, demand] : demands) {
    const uint64_t rate = state->access.Find(tenant)->rate();
    const uint64_t deleted_keys = counts_[tenant].deleted_keys;
    if (rate == 0 && deleted_keys == 0) continue;
    replicapb::TenantSyncResponse::Share* share = response->add_shares();
    share->set_name(tenant);
    share->set_fraction(rate == 0 ? 1 : shares_.Share(request.store_id(), tenant, rate));
    share->set_deleted_keys(deleted_keys);
  }
}

void TrafficMeter::CountRefusal(const LockedState& state, const std::string& tenant) {
  if (state->access.Find(tenant) != nullptr) ++counts_[tenant].refused_for_rights;
}

void TrafficMeter::Expire(const LockedState& state) {
  shares_.Expire(leader_->NowMs());
  std::erase_if(counts_,
                [&](const auto& tenant) { return state->access.Find(tenant.first) == nullptr; });
  std::erase_if(in_debt_until_ms_, [&](const auto& tenant) {
    const Grant* grant = state->access.Find(tenant.first);
    return grant == nullptr || grant->rate() == 0 || tenant.second <= leader_->NowMs();
  });
}

}  // namespace tikv::pd
