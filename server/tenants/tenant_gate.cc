#include "server/tenants/tenant_gate.h"

#include <algorithm>
#include <string>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/range_set.h"
#include "lib/base/status.h"
#include "protocol/keyspace.h"
#include "protocol/reason.h"

namespace tikv::server {
namespace {

constexpr char kScanLeavesGrant[] =
    "the scan reaches outside the grant: bound it, or ask for open scans";

RangeSet RawKeysOf(const protocol::Rights& rights, const metapb::Region& region) {
  RangeSet granted;
  for (const protocol::GrantedRange& range : rights.ranges()) {
    if (range.raw) granted.Add({range.start, range.end});
  }
  return granted.Intersection(RangeSet(KeyRange{region.start_key(), region.end_key()}));
}

}  // namespace

TenantGate::TenantGate(const TenantDependencies* deps, access::Caller caller)
    : deps_(*deps), caller_(std::move(caller)) {
  const std::shared_ptr<const TenantLimits> limits = deps->table->Get();
  if (limits == nullptr) return;
  closed_ = limits->closed;
  if (caller_.rights == nullptr) return;
  if (const TenantLimits::Tenant* tenant = limits->Find(caller_.name)) tenant_ = *tenant;
}

TenantVerdict TenantGate::Check(const RequestScope& scope) {
  TenantVerdict verdict = caller_.unrestricted ? TenantVerdict() : CheckRights(scope);
  if (!verdict.allowed()) return verdict;
  if (scope.when_read_only == WhenReadOnly::kSkip && only_reads()) return {.empty = true};
  if (closed_ != nullptr) {
    verdict.refusal = CheckKeyspace(scope, scope.keys.empty() ? scope.lower_bound : scope.keys[0]);
  }
  if (tenant_.quota != QuotaState::kWithin && verdict.refusal.ok())
    verdict.refusal = CheckQuota(scope);
  return scope.split_keys > 0 && verdict.refusal.ok() ? CheckSplit(scope) : std::move(verdict);
}

TenantVerdict TenantGate::CheckRights(const RequestScope& scope) {
  if (caller_.rights == nullptr || scope.admin_only) return Deny(scope, "it needs the role admin");
  if (scope.when_read_only == WhenReadOnly::kRefuse && caller_.rights->grant().read_only()) {
    return Deny(scope, "the grant is read-only");
  }
  // Raw writes to the others could forge locks, on which GC would act as an administrator.
  if (!scope.written_cf.empty() && scope.written_cf != "default") {
    return Deny(scope, "tenants may write only to the default column family");
  }
  for (const RegionVersion& region : scope.more_regions) {
    if (TenantVerdict v = CheckRegion(scope, region); range_ == nullptr || !v.allowed()) return v;
  }
  TenantVerdict verdict = CheckRegion(scope, scope.region);
  if (shared_ != nullptr) return CheckInSharedRegion(scope);
  if (range_ == nullptr || !verdict.allowed()) return verdict;
  return CheckKeys(scope);
}

TenantVerdict TenantGate::CheckRegion(const RequestScope& scope, RegionVersion wanted) {
  if (shared_ != nullptr && scope.raw && region_ == wanted) return {};
  if (range_ == nullptr || region_ != wanted) {
    range_ = nullptr;
    shared_ = nullptr;
    const std::shared_ptr<const metapb::Region> region = deps_.find_region(RegionId(wanted.id));
    // The raftstore must not be left to say so: it may reach that version in the meantime.
    if (region == nullptr || region->region_epoch().version() != wanted.version) {
      if (!caller_.enforced()) return {};
      if (region == nullptr || region->region_epoch().version() < wanted.version) {
        return {.stale = RegionError::RegionNotFound(RegionId(wanted.id))};
      }
      return {.stale = RegionError::EpochNotMatch("the region's range has changed",
                                                  deps_.regions_around(*region, wanted.version))};
    }
    region_ = wanted;
    range_ = caller_.rights->RangeAround(region->start_key(), region->end_key());
    if (range_ == nullptr && scope.raw && !deps_.api_v2 &&
        !RawKeysOf(*caller_.rights, *region).empty()) {
      shared_ = region;
      return {};
    }
    if (range_ == nullptr) return OutsideGrant(scope, *region);
  }
  if (range_->raw == scope.raw) return {.refusal = CheckKeyspace(scope, range_->prefix)};
  range_ = nullptr;
  return Deny(scope, scope.raw ? "the prefix is granted for transactions, not for the raw API"
                               : "the prefix is granted for the raw API, not for transactions");
}

TenantVerdict TenantGate::OutsideGrant(const RequestScope& scope,
                                       const metapb::Region& region) const {
  if (caller_.rights->Overlaps(region.start_key(), region.end_key())) {
    return Deny(scope, "the region is not yet split at the bounds of the grant");
  }
  const std::string& edge = scope.reverse ? region.end_key() : region.start_key();
  if (!scope.scans_from || !IsBound(scope, *scope.scans_from, edge)) {
    return Deny(scope, "the keys are outside the grant");
  }
  if (caller_.rights->grant().open_scans()) {
    if (caller_.enforced()) return {.empty = true};
    return Deny(scope, "an open scan would find nothing outside the grant");
  }
  return Deny(scope, kScanLeavesGrant);
}

TenantVerdict TenantGate::CheckInSharedRegion(const RequestScope& scope) const {
  for (const std::string_view key : scope.keys) {
    if (!caller_.rights->HasKey(key, /*raw=*/true))
      return Deny(scope, "a key is outside the grant");
  }
  if (scope.raw_ranges.empty()) return {};
  RangeSet asked;
  for (const auto& [lower, upper] : scope.raw_ranges) {
    asked.Add({std::string(lower), std::string(upper)});
  }
  asked = asked.Intersection(RangeSet(KeyRange{shared_->start_key(), shared_->end_key()}));
  const RangeSet granted = RawKeysOf(*caller_.rights, *shared_);
  if (asked.Without(granted).empty()) return {};
  if (!scope.scans_from) return Deny(scope, "the range reaches outside the grant");

  const std::string_view from = *scope.scans_from;
  const bool starts_inside = std::ranges::any_of(granted.ranges(), [&](const auto& range) {
    const auto& [start, end] = range;
    if (!scope.reverse) return start <= from && (end.empty() || from < end);
    return from == end || (start < from && (end.empty() || from < end));
  });
  const std::string& near = scope.reverse ? shared_->end_key() : shared_->start_key();
  if (!starts_inside && from != near) return Deny(scope, "the keys are outside the grant");
  // A client that has not got enough here goes on to the next region, and is refused there.
  const std::string& far = scope.reverse ? shared_->start_key() : shared_->end_key();
  const auto [lower, upper] = scope.raw_ranges.front();
  const bool goes_on = !far.empty() && (scope.reverse ? lower < far : upper.empty() || far < upper);
  if (!(starts_inside && goes_on) && !caller_.rights->grant().open_scans()) {
    return Deny(scope, kScanLeavesGrant);
  }
  if (!caller_.enforced()) return Deny(scope, "a scan would find nothing outside the grant");
  const RangeSet allowed = asked.Intersection(granted);
  return {.empty = allowed.empty(), .only = {allowed.ranges().begin(), allowed.ranges().end()}};
}

// Others follow a lock's primary and secondaries, and latches are taken before the region is asked.
TenantVerdict TenantGate::CheckKeys(const RequestScope& scope) const {
  for (const std::string_view key : scope.keys) {
    if (key.starts_with(range_->prefix) || caller_.rights->HasKey(key, scope.raw)) continue;
    return Deny(scope, "a key, or a lock's primary or secondary key, is outside the grant");
  }
  if (const auto& end = scope.deletes_up_to) {
    const bool inside = scope.lower_bound.starts_with(range_->prefix) &&
                        (end->starts_with(range_->prefix) || IsBound(scope, *end, range_->end));
    if (!inside) return Deny(scope, "the range reaches outside the grant");
  }
  return {};
}

absl::Status TenantGate::CheckKeyspace(const RequestScope& scope, std::string_view key) const {
  if (closed_ == nullptr || !deps_.api_v2) return absl::OkStatus();
  const uint32_t id = protocol::KeyspaceOf(key).value_or(UINT32_MAX);
  if (!std::ranges::binary_search(closed_->all, id)) return absl::OkStatus();
  const bool for_admins = scope.when_closed == WhenClosed::kServeAdmins ||
                          (scope.when_closed == WhenClosed::kServePurge &&
                           std::ranges::binary_search(closed_->purged, id));
  if (scope.when_closed == WhenClosed::kServe || (for_admins && !caller_.enforced())) {
    return absl::OkStatus();
  }
  return protocol::WithReason(protocol::Reasons::KEYSPACE_CLOSED,
                              FailedPrecondition("keyspace {} is not enabled", id));
}

absl::Status TenantGate::CheckQuota(const RequestScope& scope) const {
  if (scope.deleted_keys > 0) {
    tenant_.allowance->OnDeletions(scope.deleted_keys);
    tenant_.throttle->CountDeletions(scope.deleted_keys);
    if (tenant_.quota == QuotaState::kOver) return absl::OkStatus();
  }
  if (!scope.adds || (scope.put_bytes > 0 && tenant_.allowance->Take(scope.put_bytes))) {
    return absl::OkStatus();
  }
  tenant_.throttle->CountRefusalForQuota();
  deps_.authorizer->audit().Refusal(caller_, scope.action, "storage quota exceeded");
  return protocol::WithReason(
      protocol::Reasons::QUOTA_EXCEEDED,
      ResourceExhausted("storage quota exceeded: tenant \"{}\" may store {}; delete data, or have "
                        "the quota raised",
                        caller_.name, HumanBytes(caller_.rights->grant().quota_bytes())));
}

TenantVerdict TenantGate::CheckSplit(const RequestScope& scope) const {
  if (!caller_.enforced() || tenant_.throttle == nullptr) return {};
  if (tenant_.out_of_regions) {
    tenant_.throttle->CountRefusalForQuota();
    deps_.authorizer->audit().Refusal(caller_, scope.action, "region limit reached");
    return {.refusal = ResourceExhausted(
                "region limit reached: tenant \"{}\" may split no more; have its quota raised",
                caller_.name)};
  }
  if (tenant_.throttle->TrySplit(scope.split_keys)) return {};
  return {.stale = RegionError::ServerIsBusy("the tenant splits too fast")};
}

TenantVerdict TenantGate::Deny(const RequestScope& scope, std::string_view reason) const {
  return {.refusal = deps_.authorizer->Deny(caller_, scope.action, reason)};
}

bool TenantGate::IsBound(const RequestScope& scope, std::string_view key,
                         std::string_view bound) const {
  const bool literal = key.empty() || (scope.raw && !deps_.api_v2);
  return literal ? key == bound : EncodeMemcomparable(key) == bound;
}

}  // namespace tikv::server
