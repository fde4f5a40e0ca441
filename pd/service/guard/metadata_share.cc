#include "pd/service/guard/metadata_share.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/meta/mvcc/layout.h"
#include "pd/service/guard/confinement.h"

namespace tikv::pd::guard {
namespace {

absl::StatusOr<uint64_t> EtcdBytesOf(const engine::KvEngine& kv, const protocol::Grant& grant) {
  uint64_t bytes = 0;
  for (const std::string& prefix : EtcdPrefixesOf(grant)) {
    const std::string end = PrefixEnd(prefix);
    const std::string stored_end =
        end.empty() ? std::string(1, meta::kDataPrefix + 1) : meta::DataKeyPrefix(end);
    ASSIGN_OR_RETURN(const engine::RangeEstimate size,
                     kv.Estimate(engine::Cf::kDefault, meta::DataKeyPrefix(prefix), stored_end));
    bytes += size.bytes;
  }
  return bytes;
}

}  // namespace

absl::Status CheckMetadataShare(meta::ReplicatedStore* store, uint64_t quota_bytes,
                                const protocol::Grant& grant, const Needs& needs) {
  if (!needs.grows) return absl::OkStatus();
  if (needs.new_lease && store->machine().lease_owners().Count(grant.name()) >= kMaxTenantLeases) {
    return ResourceExhausted("a tenant may have at most {} leases", kMaxTenantLeases);
  }
  ASSIGN_OR_RETURN(const engine::RangeEstimate all,
                   store->engine().Estimate(engine::Cf::kDefault, {}, {}));
  if (all.bytes > quota_bytes / 2) {
    return ResourceExhausted(
        "metadata quota exceeded: PD keeps half of quota-backend-bytes for the cluster");
  }
  const uint64_t share = std::min(quota_bytes / 16, kMaxTenantEtcdBytes);
  if (needs.writes.empty() || all.bytes <= share) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t own, EtcdBytesOf(store->engine(), grant));
  if (own <= share) return absl::OkStatus();
  return ResourceExhausted(
      "metadata quota exceeded: a tenant's etcd keys and their old versions may take {}",
      HumanBytes(share));
}

}  // namespace tikv::pd::guard
