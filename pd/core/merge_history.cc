#include "pd/core/merge_history.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"

namespace tikv::pd {

MergeHistory::Record MergeHistory::Add(const RegionInfo& source, const RegionInfo& target) {
  CHECK(target.Covers(source));
  const uint64_t sequence = sources_.empty() ? 0 : sources_.rbegin()->first + 1;
  std::string value;
  PutBig64(&value, sequence);
  PutBig64(&value, source.meta.id());
  PutBig64(&value, target.meta.region_epoch().version());
  value += source.start();
  Load(value);
  return {sequence % kSlots, std::move(value)};
}

void MergeHistory::Load(std::string_view value) {
  constexpr size_t kIdAt = 8, kVersionAt = 16, kKeyAt = 24;
  if (value.size() < kKeyAt) return;
  const RegionId source(GetBig64(value.substr(kIdAt)));
  if (!sources_.emplace(GetBig64(value), source).second) return;
  losses_[source] = {std::string(value.substr(kKeyAt)), GetBig64(value.substr(kVersionAt))};
  if (sources_.size() > kSlots) losses_.erase(sources_.extract(sources_.begin()).mapped());
  CHECK_LE(losses_.size(), kSlots);
}

bool MergeHistory::Outdates(const RegionInfo& region) const {
  const auto it = losses_.find(region.id());
  return it != losses_.end() && region.Contains(it->second.key) &&
         region.meta.region_epoch().version() < it->second.version;
}

}  // namespace tikv::pd
