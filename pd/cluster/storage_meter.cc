#include "pd/cluster/storage_meter.h"

#include <algorithm>
#include <utility>

namespace tikv::pd {

QuotaLevel QuotaLevelOf(uint64_t bytes, uint64_t quota_bytes) {
  constexpr uint64_t kMinHeadroomBytes = 256 << 20;
  if (quota_bytes == 0 || bytes < quota_bytes) return QuotaLevel::kWithin;
  const uint64_t headroom = std::max(quota_bytes / 4, kMinHeadroomBytes);
  return bytes - quota_bytes < headroom ? QuotaLevel::kOver : QuotaLevel::kFarOver;
}

uint64_t RegionLimitOf(uint64_t bytes, uint64_t quota_bytes) {
  constexpr uint64_t kFreeRegions = 1'024, kBytesPerRegion = 32 << 20;
  return kFreeRegions + std::max(bytes, quota_bytes) / kBytesPerRegion;
}

TenantStorage StorageMeter::Of(const LockedState&, const std::string& tenant) const {
  const auto found = tenants_.find(tenant);
  return found == tenants_.end() ? TenantStorage() : found->second;
}

void StorageMeter::Load(const LockedState& state,
                        const std::map<std::string, uint64_t>& over_quota) {
  tenants_.clear();
  current_.reset();
  next_tenant_.clear();
  next_sweep_ms_ = 0;
  for (const auto& [tenant, bytes] : over_quota) {
    if (const Grant* grant = state->access.Find(tenant)) {
      tenants_[tenant] = {.bytes = bytes, .level = QuotaLevelOf(bytes, grant->quota_bytes())};
    }
  }
  Publish(state);
}

void StorageMeter::FollowGrants(const LockedState& state, const GrantChanges& changes,
                                MetaOps* ops) {
  if (current_ && changes.contains(current_->tenant)) current_.reset();
  for (const auto& [tenant, grant] : changes) {
    UpdateLevel(tenant, grant ? grant->quota_bytes() : 0, ops);
    if (!grant) tenants_.erase(tenant);
    // The persisted figure may be below the new quota, although the present one is not.
    if (const TenantStorage storage = Of(state, tenant); storage.level != QuotaLevel::kWithin) {
      ops->push_back(
          meta::Op::Put(leader_->keys().OverQuota() + tenant, std::to_string(storage.bytes)));
    }
  }
  Publish(state);
}

void StorageMeter::Tick(const LockedState& state) {
  MetaOps ops;
  for (int64_t budget = kRegionsPerTick; budget > 0 && (current_ || BeginMeasurement(state));) {
    budget -= current_->Advance(state->regions, budget);
    if (current_->left.empty()) EndMeasurement(state, &ops);
  }
  if (changed_) Publish(state);
  if (!ops.empty()) leader_->Write(state, std::move(ops));
}

int64_t StorageMeter::Measurement::Advance(const RegionTable& table, int64_t limit) {
  if (left.empty()) return 1;
  protocol::GrantedRange& range = left.back();
  const std::vector<RegionPtr> page = table.Scan(range.start, range.end, limit);
  for (const RegionPtr& region : page) {
    // One that is yet to be split holds others' data too.
    const bool inside =
        region->start() >= range.start && (range.end.empty() || !region->Contains(range.end));
    complete = complete && inside && region->start() == range.start && region->measured_bytes != 0;
    range.start = region->end();
    if (!inside) continue;
    ++regions;
    if (region->measured_bytes > 1) bytes += region->measured_bytes;  // An empty one reports 1.
  }
  const bool at_end = range.start.empty() || (!range.end.empty() && range.start >= range.end);
  if (page.empty()) complete = false;
  if (page.empty() || at_end) left.pop_back();
  return std::max<int64_t>(std::ssize(page), 1);
}

bool StorageMeter::BeginMeasurement(const LockedState& state) {
  constexpr int64_t kSweepIntervalMs = 1'000;
  if (next_tenant_.empty()) {
    if (leader_->NowMs() < next_sweep_ms_) return false;
    next_sweep_ms_ = leader_->NowMs() + kSweepIntervalMs;
  }
  const Grant* grant = state->access.FirstFrom(next_tenant_);
  next_tenant_ = grant == nullptr ? "" : grant->name() + '\0';
  if (grant == nullptr) return false;
  current_ = Measurement{grant->name(), protocol::RegionRangesOf(*grant, state->decodable())};
  return true;
}

void StorageMeter::EndMeasurement(const LockedState& state, MetaOps* ops) {
  TenantStorage& storage = tenants_[current_->tenant];
  storage.bytes = current_->complete ? current_->bytes : std::max(storage.bytes, current_->bytes);
  storage.regions = current_->regions;
  UpdateLevel(current_->tenant, state->access.Find(current_->tenant)->quota_bytes(), ops);
  current_.reset();
}

void StorageMeter::UpdateLevel(const std::string& tenant, uint64_t quota_bytes, MetaOps* ops) {
  TenantStorage& storage = tenants_[tenant];
  const QuotaLevel level = QuotaLevelOf(storage.bytes, quota_bytes);
  const bool out_of_regions = storage.regions >= RegionLimitOf(storage.bytes, quota_bytes);
  changed_ |= std::exchange(storage.out_of_regions, out_of_regions) != out_of_regions;
  if (std::exchange(storage.level, level) == level) return;
  changed_ = true;
  const std::string key = leader_->keys().OverQuota() + tenant;
  ops->push_back(level == QuotaLevel::kWithin ? meta::Op::Delete(key)
                                              : meta::Op::Put(key, std::to_string(storage.bytes)));
}

void StorageMeter::Publish(const LockedState& state) {
  changed_ = false;
  std::vector<std::string> over, far_over, out_of_regions;
  for (const auto& [tenant, storage] : tenants_) {
    if (storage.level != QuotaLevel::kWithin) over.push_back(tenant);
    if (storage.level == QuotaLevel::kFarOver) far_over.push_back(tenant);
    if (storage.out_of_regions) out_of_regions.push_back(tenant);
  }
  enforcement_->SetOverQuota(state, over, far_over, out_of_regions);
}

}  // namespace tikv::pd
