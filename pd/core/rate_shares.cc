#include "pd/core/rate_shares.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace tikv::pd {

void RateShares::Report(uint64_t store, Demands demands, int64_t now_ms) {
  // Bounded multiples of 1/256 add up exactly, so the running sums do not drift.
  constexpr double kMaxUnits = 1e9, kSteps = 256;
  for (auto& [tenant, demand] : demands) {
    double& units = demand.units_per_second;
    units = units > 0 ? std::round(std::min(units, kMaxUnits) * kSteps) / kSteps : 0;
  }
  StoreReport& report = reports_[store];
  Count(demands, +1);
  Count(report.demands, -1);
  report = {std::move(demands), now_ms};
}

void RateShares::Expire(int64_t now_ms) {
  constexpr int64_t kSilentMs = 5'000;
  std::erase_if(reports_, [&](const auto& report) {
    const bool silent = now_ms - report.second.at_ms >= kSilentMs;
    if (silent) Count(report.second.demands, -1);
    return silent;
  });
}

double RateShares::Share(uint64_t store, const std::string& tenant, uint64_t rate) const {
  constexpr double kHeadroom = 1.2;
  constexpr double kFloor = 0.03;  // Of an even share.
  const Demand& own = reports_.at(store).demands.at(tenant);
  const auto& [satisfied, throttled] = totals_.at(tenant);
  const auto whole = static_cast<double>(rate);
  const double even = whole / (satisfied.stores + throttled.stores);

  const double claim = kHeadroom * own.units_per_second + kFloor * even;
  const double claims = kHeadroom * satisfied.units + kFloor * even * satisfied.stores;
  const double granted = std::min(claims, even * satisfied.stores);
  const double left = whole - granted;
  double units = 0;
  if (own.throttled) {
    units = left * (own.units_per_second + even) / (throttled.units + even * throttled.stores);
  } else {
    units = granted * claim / claims + (throttled.stores == 0 ? left / satisfied.stores : 0);
  }
  return std::clamp(units, kFloor * even, whole) / whole;
}

double RateShares::IdleShare() const {
  return reports_.empty() ? 1 : 1 / static_cast<double>(reports_.size());
}

double RateShares::UnitsPerSecond(const std::string& tenant) const {
  const auto found = totals_.find(tenant);
  return found == totals_.end() ? 0 : found->second.satisfied.units + found->second.throttled.units;
}

void RateShares::Count(const Demands& demands, int sign) {
  for (const auto& [tenant, demand] : demands) {
    Totals& totals = totals_[tenant];
    Sum& sum = demand.throttled ? totals.throttled : totals.satisfied;
    sum.stores += sign;
    sum.units += sign * demand.units_per_second;
    if (totals.satisfied.stores + totals.throttled.stores == 0) totals_.erase(tenant);
  }
}

}  // namespace tikv::pd
