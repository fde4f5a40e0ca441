// StorageMeter: how much each tenant stores, and who is over quota or has too many regions.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "pd/cluster/enforcement.h"

namespace tikv::pd {

// Far over is the quota plus a quarter of it, and plus at least 256 MiB.
enum class QuotaLevel : uint8_t { kWithin, kOver, kFarOver };
// A quota of 0 is no limit.
QuotaLevel QuotaLevelOf(uint64_t bytes, uint64_t quota_bytes);

// With so many regions a tenant may split no more.  Splits by size and load are not limited.
uint64_t RegionLimitOf(uint64_t bytes, uint64_t quota_bytes);

// The sum of a tenant's regions, counting one replica of each.
struct TenantStorage {
  uint64_t bytes = 0, regions = 0;
  QuotaLevel level = QuotaLevel::kWithin;
  bool out_of_regions = false;
};

// Sweeps over the granted ranges at most once a second, a bounded number of regions per tick.
//
// A tenant's figure falls only when all its regions have known sizes, which a new leader learns
// over some time.  Meanwhile it goes by the persisted figures of the tenants that were over quota.
class StorageMeter {
 public:
  static constexpr int64_t kRegionsPerTick = 2'048;

  StorageMeter(Leadership* leader, Enforcement* enforcement)
      : leader_(leader), enforcement_(enforcement) {}

  TenantStorage Of(const LockedState&, const std::string& tenant) const;
  // `over_quota`: bytes by tenant.  REQUIRES: the access table is loaded.
  void Load(const LockedState& state, const std::map<std::string, uint64_t>& over_quota);
  // The access table has had these changes.
  void FollowGrants(const LockedState& state, const GrantChanges& changes, MetaOps* ops);
  void Tick(const LockedState& state);

 private:
  // One tenant's sum, as far as it has come.
  struct Measurement {
    // Adds up to `limit` regions, and returns the work done, which is at least 1.
    int64_t Advance(const RegionTable& table, int64_t limit);

    std::string tenant;
    std::vector<protocol::GrantedRange> left;
    uint64_t bytes = 0, regions = 0;
    bool complete = true;
  };

  // False if there is nothing to measure now.
  bool BeginMeasurement(const LockedState& state);
  void EndMeasurement(const LockedState& state, MetaOps* ops);
  void UpdateLevel(const std::string& tenant, uint64_t quota_bytes, MetaOps* ops);
  void Publish(const LockedState& state);

  Leadership* const leader_;
  Enforcement* const enforcement_;
  std::map<std::string, TenantStorage> tenants_;
  std::optional<Measurement> current_;  // Its tenant has a grant.
  std::string next_tenant_;             // A lower bound; "" between sweeps.
  int64_t next_sweep_ms_ = 0;
  bool changed_ = false;  // Since the last Publish.
};

}  // namespace tikv::pd
