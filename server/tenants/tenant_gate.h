// TenantGate: decides whether a caller's request may reach its region.
#pragma once

#include <absl/status/status.h>

#include <functional>
#include <memory>
#include <vector>

#include "lib/access/authorizer.h"
#include "proto/metapb.pb.h"
#include "server/port/region_error.h"
#include "server/tenants/request_scope.h"
#include "server/tenants/tenant_table.h"

namespace tikv::server {

// What all gates of a store share.  Everything is thread-safe, and outlives them.
struct TenantDependencies {
  access::Authorizer* authorizer = nullptr;
  const TenantTable* table = nullptr;
  bool api_v2 = false;
  // As RegionMap's Find and Around.
  std::function<std::shared_ptr<const metapb::Region>(RegionId)> find_region;
  std::function<std::vector<metapb::Region>(const metapb::Region&, uint64_t)> regions_around;

  Duration (*thread_cpu_time)() = nullptr;  // Null: reads are not charged for their time.

  // False: every request is allowed, so no gate is needed.
  bool active() const { return authorizer->enabled() || !table->empty(); }
  // Rises with each change of rights or limits.  While it is 0, no gate is needed.
  uint64_t stamp() const { return authorizer->stamp() + table->stamp(); }
};

// At most one of the fields is set.
struct TenantVerdict {
  absl::Status refusal;  // Final.
  RegionError stale;     // The client must look the region up again.
  bool empty = false;    // An open scan that finds nothing here, or WhenReadOnly::kSkip.
  PlainRanges only;      // A raw scan is allowed, but of these parts alone.  They ascend.

  bool allowed() const { return refusal.ok() && !stale && !empty; }
};

// Judges one caller's requests by the rights and limits as of its construction.  A tenant's
// request must name a region within one granted range; the raftstore then keeps it inside that
// region.  Under API V1, regions cannot always end at a raw prefix (lib/base/boundaries.h), so a
// raw request to a region that has other keys too is judged by its keys and ranges.  The gate holds
// only its caller's part of the tables, so an idle stream can keep it.  Not thread-safe.
class TenantGate {
 public:
  TenantGate(const TenantDependencies* deps, access::Caller caller);

  const access::Caller& caller() const { return caller_; }
  // Null unless the caller is a tenant.
  const std::shared_ptr<Throttle>& throttle() const { return tenant_.throttle; }
  auto thread_cpu_time() const { return deps_.thread_cpu_time; }
  // False: Check allows everything.
  bool restricts() const { return !caller_.unrestricted || closed_ != nullptr; }
  // Whether the caller is held to a read-only grant.
  bool only_reads() const {
    return caller_.enforced() && caller_.rights != nullptr && caller_.rights->grant().read_only();
  }
  TenantVerdict Check(const RequestScope& scope);

 private:
  TenantVerdict CheckRights(const RequestScope& scope);
  // Sets `range_` or `shared_`, or else leaves both null.
  TenantVerdict CheckRegion(const RequestScope& scope, RegionVersion wanted);
  TenantVerdict OutsideGrant(const RequestScope& scope, const metapb::Region& region) const;
  TenantVerdict CheckInSharedRegion(const RequestScope& scope) const;
  TenantVerdict CheckKeys(const RequestScope& scope) const;
  absl::Status CheckKeyspace(const RequestScope& scope, std::string_view key) const;
  absl::Status CheckQuota(const RequestScope& scope) const;
  TenantVerdict CheckSplit(const RequestScope& scope) const;
  TenantVerdict Deny(const RequestScope& scope, std::string_view reason) const;
  bool IsBound(const RequestScope& scope, std::string_view key, std::string_view bound) const;

  const TenantDependencies& deps_;
  const access::Caller caller_;
  TenantLimits::Tenant tenant_;                    // Empty unless the caller is one.
  std::shared_ptr<const ClosedKeyspaces> closed_;  // May be null.
  // The last region that was checked, and the granted range that holds it, if any.
  RegionVersion region_;
  const protocol::GrantedRange* range_ = nullptr;
  std::shared_ptr<const metapb::Region> shared_;  // Or the region, if raw prefixes cover a part.
};

}  // namespace tikv::server
