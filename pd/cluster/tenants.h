// Tenants: answers the stores' calls about tenants, and describes the tenants to users.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "pd/cluster/parts.h"

namespace tikv::pd {

// One name's grant and usage.
struct GrantStatus {
  const Grant* grant = nullptr;  // Into AccessStatus::table.
  bool ready = false;            // Its regions are split, and no connected store is behind.
  TenantStorage storage;
  TenantTraffic traffic;
};

// Access control at one moment.
struct AccessStatus {
  std::shared_ptr<const AccessTable> table;
  bool ready = false;  // The table is not lost, no connected store is behind, and all `grants` are.
  LaggingStores lagging;
  std::vector<GrantStatus> grants;                 // Ordered by name.
  std::map<uint32_t, std::string> keyspace_names;  // Of those in `grants` that PD knows.
};

// Thread-safe.  Every method takes the cluster's lock.
class Tenants {
 public:
  explicit Tenants(ClusterParts* parts) : parts_(*parts) {}

  // Answers once all that the response shows is durable.  It works under any cluster format, and
  // writes nothing unless it adopts the store's table.
  void Sync(const replicapb::TenantSyncRequest& request,
            Callback<absl::StatusOr<replicapb::TenantSyncResponse>> done);
  // PD itself has refused a call of this name.
  void CountRefusal(std::string_view name);
  // With all grants, or with that of one name if it has any.
  AccessStatus Status(std::optional<std::string_view> only = std::nullopt) const;

 private:
  absl::StatusOr<replicapb::TenantSyncResponse> Answer(const LockedState& state,
                                                       const replicapb::TenantSyncRequest& request);

  ClusterParts& parts_;
};

}  // namespace tikv::pd
