// Keeps tenants from filling the metadata store, on which the whole cluster depends.
#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>

#include "pd/meta/store/replicated_store.h"
#include "pd/service/guard/needs.h"
#include "protocol/grants.h"

namespace tikv::pd::guard {

inline constexpr size_t kMaxTenantRequestBytes = size_t{2} << 20;
inline constexpr uint64_t kMaxTenantEtcdBytes = 128 << 20;
inline constexpr size_t kMaxTenantLeases = 1'000;
// Streams that are one watch each: those of MetaStorage and of elections.
inline constexpr size_t kMaxTenantWatchStreams = 1'000;

// ResourceExhausted if the request adds to the store, and that is half full, the tenant's etcd
// keys take a sixteenth of `quota_bytes` or kMaxTenantEtcdBytes, or it has too many leases.  Sizes
// are estimates that include old versions, like the quota's own.  Requests that are under way do
// not count.
absl::Status CheckMetadataShare(meta::ReplicatedStore* store, uint64_t quota_bytes,
                                const protocol::Grant& grant, const Needs& needs);

}  // namespace tikv::pd::guard
