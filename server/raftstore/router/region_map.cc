#include "server/raftstore/router/region_map.h"

#include <algorithm>

#include "lib/base/boundaries.h"
#include "lib/base/check.h"

namespace tikv::server {
namespace {

// An empty end is no bound.
bool Intersects(const metapb::Region& region, std::string_view start, std::string_view end) {
  return (end.empty() || region.start_key() < end) &&
         (region.end_key().empty() || start < region.end_key());
}

}  // namespace

void RegionMap::Replace(const Region& old, const std::vector<Region>& regions) {
  const MutexLock lock(&mutex_);
  if (old != nullptr && old->peers_size() > 0) EraseRange(*old);
  for (const Region& region : regions) InsertRange(region);
}

void RegionMap::Merge(const metapb::Region& source, const metapb::Region& target,
                      const Region& merged) {
  CHECK_EQ(merged->id(), target.id());
  const MutexLock lock(&mutex_);
  EraseRange(source);
  EraseRange(target);
  InsertRange(merged);
}

void RegionMap::InsertRange(const Region& region) {
  CHECK_GT(region->peers_size(), 0) << "region " << region->id();
  const auto next = Seek(region->start_key());
  CHECK(next == ranges_.end() || !Intersects(**next, region->start_key(), region->end_key()))
      << "region " << region->id() << " overlaps region " << (*next)->id();
  ranges_.insert(region);
  for (const metapb::Peer& peer : region->peers()) ++members_[StoreId(peer.store_id())];
  Stripe& stripe = StripeOf(region->id());
  const MutexLock lock(&stripe.mutex);
  stripe.regions[region->id()] = region;
}

void RegionMap::EraseRange(const metapb::Region& region) {
  const auto it = ranges_.find(std::string_view(region.start_key()));
  CHECK(it != ranges_.end() && (*it)->id() == region.id()) << "region " << region.id();
  for (const metapb::Peer& peer : (*it)->peers()) {
    if (--members_.at(StoreId(peer.store_id())) == 0) members_.erase(StoreId(peer.store_id()));
  }
  Stripe& stripe = StripeOf(region.id());
  const MutexLock lock(&stripe.mutex);
  stripe.regions.erase(region.id());
  ranges_.erase(it);
}

RegionMap::Region RegionMap::Find(RegionId id) const {
  const auto look = [&]() -> Region {
    Stripe& stripe = StripeOf(id.value);
    const MutexLock lock(&stripe.mutex);
    const auto it = stripe.regions.find(id.value);
    return it == stripe.regions.end() ? nullptr : it->second;
  };
  if (Region region = look()) return region;
  const MutexLock lock(&mutex_);  // It may be in the middle of being replaced.
  return look();
}

bool RegionMap::Holds(const metapb::Region& region) const {
  const MutexLock lock(&mutex_);
  const auto it = ranges_.find(std::string_view(region.start_key()));
  return it != ranges_.end() && (*it)->id() == region.id() &&
         (*it)->end_key() == region.end_key() &&
         (*it)->region_epoch().version() == region.region_epoch().version() &&
         (*it)->region_epoch().conf_ver() == region.region_epoch().conf_ver();
}

RegionMap::Ranges::const_iterator RegionMap::Seek(std::string_view key) const {
  const auto after = ranges_.upper_bound(key);
  if (after == ranges_.begin()) return after;
  const auto before = std::prev(after);
  return Intersects(**before, key, "") ? before : after;
}

bool RegionMap::Overlaps(std::string_view start, std::string_view end, RegionId except) const {
  const MutexLock lock(&mutex_);
  return OverlapsLocked(start, end, except);
}

bool RegionMap::OverlapsLocked(std::string_view start, std::string_view end,
                               RegionId except) const {
  for (auto it = Seek(start); it != ranges_.end() && Intersects(**it, start, end); ++it) {
    if ((*it)->id() != except.value) return true;
  }
  return std::ranges::any_of(claims_, [&](const Region& claim) {
    return claim->id() != except.value && Intersects(*claim, start, end);
  });
}

std::vector<metapb::Region> RegionMap::Around(const metapb::Region& region, uint64_t known) const {
  constexpr uint64_t kMost = 9;
  std::vector<metapb::Region> around{region};
  const uint64_t version = region.region_epoch().version();
  if (known > version) return around;
  // A split leaves the old id on the right: what the client does not know of is on the left.
  const uint64_t missed = std::clamp<uint64_t>(version - known, 1, kMost);
  const MutexLock lock(&mutex_);
  auto it = ranges_.lower_bound(std::string_view(region.start_key()));
  while (around.size() <= missed && it != ranges_.begin()) {
    --it;
    if ((*it)->end_key() != around.back().start_key()) break;
    // A transactional client would fail on the whole error.
    if (IsDecodable(region.start_key()) && !IsDecodable((*it)->start_key())) break;
    around.push_back(**it);
  }
  return around;
}

std::vector<RegionId> RegionMap::Intersecting(std::string_view start, std::string_view end) const {
  std::vector<RegionId> ids;
  const MutexLock lock(&mutex_);
  for (auto it = Seek(start); it != ranges_.end() && Intersects(**it, start, end); ++it) {
    ids.emplace_back((*it)->id());
  }
  return ids;
}

bool RegionMap::HasOnlyReplica(std::string_view start, std::string_view end) const {
  const auto votes = [](const metapb::Peer& peer) { return peer.role() != metapb::Learner; };
  const MutexLock lock(&mutex_);
  for (auto it = Seek(start); it != ranges_.end() && Intersects(**it, start, end); ++it) {
    if (std::ranges::count_if((*it)->peers(), votes) == 1) return true;
  }
  return false;
}

std::vector<StoreId> RegionMap::Stores() const {
  std::vector<StoreId> stores;
  const MutexLock lock(&mutex_);
  stores.reserve(members_.size());
  for (const auto& [store, count] : members_) stores.push_back(store);
  return stores;
}

bool RegionMap::HasStore(StoreId store) const {
  const MutexLock lock(&mutex_);
  return members_.contains(store);
}

bool RegionMap::MayClaim(const metapb::Region& region) const {
  const MutexLock lock(&mutex_);
  return MayClaimLocked(region);
}

bool RegionMap::MayClaimLocked(const metapb::Region& region) const {
  const RegionId id(region.id());
  const auto being_cleaned = [&](const Region& range) {
    return Intersects(*range, region.start_key(), region.end_key());
  };
  const auto same_region = [&](const Region& claim) { return claim->id() == id.value; };
  return !OverlapsLocked(region.start_key(), region.end_key(), id) &&
         std::ranges::none_of(cleanups_, being_cleaned) &&
         std::ranges::none_of(claims_, same_region) && !InPhase(id, Phase::kSplitting);
}

bool RegionMap::Claim(const Region& region) {
  const MutexLock lock(&mutex_);
  if (!MayClaimLocked(*region)) return false;
  claims_.push_back(region);
  return true;
}

void RegionMap::Unclaim(RegionId region) {
  const MutexLock lock(&mutex_);
  const size_t erased =
      std::erase_if(claims_, [&](const Region& claim) { return claim->id() == region.value; });
  CHECK_EQ(erased, 1U) << "region " << region.value;
}

void RegionMap::BeginCleanup(const Region& range) {
  const MutexLock lock(&mutex_);
  cleanups_.push_back(range);
}

void RegionMap::EndCleanup(const Region& range) {
  const MutexLock lock(&mutex_);
  const auto it = std::ranges::find(cleanups_, range);
  CHECK(it != cleanups_.end()) << "region " << range->id();
  cleanups_.erase(it);
}

bool RegionMap::InPhase(RegionId region, Phase phase) const {
  const auto it = transitions_.find(region.value);
  return it != transitions_.end() && it->second.phase == phase;
}

void RegionMap::SetPhase(RegionId region, Transition transition) {
  Erase(region);
  if (transition.phase == Phase::kUninitialized) ++uninitialized_;
  if (transition.phase == Phase::kDestroying) ++destroying_;
  transitions_.emplace(region.value, transition);
}

void RegionMap::Erase(RegionId region) {
  if (InPhase(region, Phase::kUninitialized)) --uninitialized_;
  if (InPhase(region, Phase::kDestroying)) --destroying_;
  transitions_.erase(region.value);
}

bool RegionMap::AddUninitialized(RegionId region, PeerId peer) {
  const MutexLock lock(&mutex_);
  // Those being destroyed count too, or messages could create work faster than it is done.
  if (transitions_.contains(region.value) || uninitialized_ + destroying_ >= kMaxUninitialized) {
    return false;
  }
  SetPhase(region, {Phase::kUninitialized, peer});
  return true;
}

size_t RegionMap::uninitialized() const {
  const MutexLock lock(&mutex_);
  return uninitialized_;
}

bool RegionMap::BeginSplit(RegionId child, PeerId peer) {
  const MutexLock lock(&mutex_);
  const auto it = transitions_.find(child.value);
  if (it != transitions_.end() &&
      (it->second.phase != Phase::kUninitialized || it->second.peer != peer)) {
    return false;
  }
  if (std::ranges::any_of(claims_, [&](const Region& r) { return r->id() == child.value; })) {
    return false;
  }
  SetPhase(child, {Phase::kSplitting, peer});
  return true;
}

bool RegionMap::IsSplitting(RegionId child) const {
  const MutexLock lock(&mutex_);
  return InPhase(child, Phase::kSplitting);
}

bool RegionMap::BeginDestroy(RegionId region) {
  const MutexLock lock(&mutex_);
  if (InPhase(region, Phase::kSplitting)) return false;
  CHECK(!InPhase(region, Phase::kDestroying)) << "region " << region.value;
  SetPhase(region, {Phase::kDestroying, PeerId()});
  return true;
}

void RegionMap::EndTransition(RegionId region) {
  const MutexLock lock(&mutex_);
  Erase(region);
}

void RegionMap::RemoveUninitialized(RegionId region) {
  const MutexLock lock(&mutex_);
  if (InPhase(region, Phase::kUninitialized)) Erase(region);
}

}  // namespace tikv::server
