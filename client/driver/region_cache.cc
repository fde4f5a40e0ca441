#include "client/driver/region_cache.h"

namespace tikv::client {
namespace {

bool Overlap(const Region& a, const Region& b) {
  return (a.end.empty() || b.start < a.end) && (b.end.empty() || a.start < b.end);
}

bool Newer(const Region& a, const Region& b) {
  const auto& x = a.meta.region_epoch();
  const auto& y = b.meta.region_epoch();
  return x.version() > y.version() ||
         (x.version() == y.version() && a.meta.id() == b.meta.id() && x.conf_ver() > y.conf_ver());
}

}  // namespace

RegionPtr RegionCache::Find(std::string_view key, bool before) const {
  std::lock_guard lock(mutex_);
  const bool last = before && key.empty();
  const auto next = last     ? by_start_.end()
                    : before ? by_start_.lower_bound(key)
                             : by_start_.upper_bound(key);
  if (next == by_start_.begin()) return nullptr;
  const RegionPtr& region = std::prev(next)->second;
  if (region->end.empty()) return region;
  return !last && (before ? key <= region->end : key < region->end) ? region : nullptr;
}

void RegionCache::Insert(RegionPtr region) {
  std::lock_guard lock(mutex_);
  auto first = by_start_.upper_bound(region->start);
  if (first != by_start_.begin() && Overlap(*std::prev(first)->second, *region)) --first;
  auto end = first;
  for (; end != by_start_.end() && Overlap(*end->second, *region); ++end) {
    if (Newer(*end->second, *region)) return;
  }
  by_start_.erase(first, end);
  RegionPtr& slot = by_start_[region->start];
  slot = std::move(region);
}

void RegionCache::Invalidate(const RegionPtr& region) {
  std::lock_guard lock(mutex_);
  const auto it = by_start_.find(region->start);
  if (it != by_start_.end() && it->second == region) by_start_.erase(it);
}

bool RegionCache::SwitchLeader(const RegionPtr& region, const metapb::Peer& leader) {
  for (const metapb::Peer& peer : region->meta.peers()) {
    if (peer.id() != leader.id()) continue;
    auto changed = std::make_shared<Region>(*region);
    changed->leader = peer;
    std::lock_guard lock(mutex_);
    const auto it = by_start_.find(region->start);
    if (it != by_start_.end() && it->second == region) it->second = std::move(changed);
    return true;
  }
  return false;
}

}  // namespace tikv::client
