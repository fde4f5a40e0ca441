// TrafficMeter: the tenants' requests as the stores report them, and the stores' shares of rates.
#pragma once

#include <map>
#include <string>

#include "pd/cluster/leadership.h"
#include "pd/core/rate_shares.h"

namespace tikv::pd {

// The counts begin with this leader's term.
struct TenantTraffic {
  uint64_t refused() const { return refused_for_rights + refused_for_rate + refused_for_quota; }

  double units_per_second = 0;
  int64_t debt_ms = 0;  // How long it takes to pay off the largest debt on any store.
  double units = 0;
  uint64_t deleted_keys = 0;  // While it was over its quota.
  uint64_t requests = 0, delayed = 0;
  uint64_t refused_for_rights = 0, refused_for_rate = 0, refused_for_quota = 0;
};

// Ignores names without a grant.  Nothing is persisted.
class TrafficMeter {
 public:
  explicit TrafficMeter(Leadership* leader) : leader_(leader) {}

  TenantTraffic Of(const LockedState&, const std::string& tenant) const;
  void Reset(const LockedState&);
  // Counts the request's activity, and fills in the response's shares.
  void Report(const LockedState& state, const replicapb::TenantSyncRequest& request,
              replicapb::TenantSyncResponse* response);
  void CountRefusal(const LockedState& state, const std::string& tenant);
  // Forgets silent stores and revoked names.
  void Expire(const LockedState& state);

 private:
  Leadership* const leader_;
  std::map<std::string, TenantTraffic> counts_;  // Without units_per_second and debt_ms.
  std::map<std::string, int64_t> in_debt_until_ms_;
  RateShares shares_;
};

}  // namespace tikv::pd
