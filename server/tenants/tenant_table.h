// TenantTable: the limits that are in force on this store.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/access/published.h"
#include "protocol/grants.h"
#include "server/tenants/cleanup_allowance.h"
#include "server/tenants/throttle.h"

namespace tikv::server {

// How a tenant's data compares with its storage quota.
enum class QuotaState : uint8_t { kWithin, kOver, kFarOver };

// Ids of the keyspaces that are not enabled, ascending.
struct ClosedKeyspaces {
  std::vector<uint32_t> all;
  std::vector<uint32_t> purged;  // PD is deleting their data.

  bool operator==(const ClosedKeyspaces&) const = default;
};

// A snapshot of the table.  Immutable but for the throttles and allowances, which later snapshots
// share.
struct TenantLimits {
  struct Tenant {
    std::shared_ptr<Throttle> throttle;
    double rate = 0;  // Of the whole cluster.
    QuotaState quota = QuotaState::kWithin;
    std::shared_ptr<CleanupAllowance> allowance;  // Null while it is within its quota.
    bool out_of_regions = false;
    std::shared_ptr<const protocol::Rights> rights;
  };

  const Tenant* Find(std::string_view name) const {
    const auto found = index.find(name);
    return found == index.end() ? nullptr : found->second;
  }

  std::map<std::string, Tenant, std::less<>> tenants;
  absl::flat_hash_map<std::string_view, const Tenant*> index;  // Of `tenants`, for requests.
  std::shared_ptr<const ClosedKeyspaces> closed;               // Null if there are none.
};

// Rates and quotas apply only in the mode ENFORCE, and the states of keyspaces in every mode.
// The const methods are thread-safe, and the others are for one thread at a time.
class TenantTable {
 public:
  // Delayed requests start on `strand`, which is stopped before the table is destroyed.
  TenantTable(Clock* clock, Executor* strand) : shared_{clock, strand} {}

  bool empty() const { return limits_.empty(); }
  uint64_t stamp() const { return limits_.stamp(); }  // Rises with each Set.
  // Null if there is neither a tenant nor a closed keyspace.
  std::shared_ptr<const TenantLimits> Get() const { return limits_.Get(); }
  // False if the name is a tenant's, and that tenant cannot lock the key.
  bool MayLock(std::string_view name, std::string_view key) const;
  void CountRefusalForRights(std::string_view name) const;

  // New rates take effect with the next SetShares.
  void Set(const replicapb::AccessTable& table, const replicapb::Restrictions& restrictions);
  void SetShares(const replicapb::TenantSyncResponse& response);
  void TakeActivity(replicapb::TenantSyncRequest* request);

 private:
  void Restrict(const replicapb::Restrictions& restrictions, TenantLimits* next) const;

  Throttle::Shared shared_;
  std::shared_ptr<const TenantLimits> current_ = std::make_shared<TenantLimits>();
  access::Published<TenantLimits> limits_;
};

}  // namespace tikv::server
