#include "pd/core/region_table.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "lib/base/boundaries.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::pd {

void RegionIdSet::HashAppended() const {
  for (size_t i = position_.size(); i < ids_.size(); ++i) {
    const bool fresh = position_.try_emplace(ids_[i], i).second;
    CHECK(fresh) << "region " << ids_[i] << " was appended twice";
  }
}

bool RegionIdSet::Contains(uint64_t id) const {
  HashAppended();
  return position_.contains(id);
}

void RegionIdSet::Insert(uint64_t id) {
  HashAppended();
  auto [it, fresh] = position_.try_emplace(id, ids_.size());
  if (fresh) ids_.push_back(id);
}

void RegionIdSet::Erase(uint64_t id) {
  HashAppended();
  auto it = position_.find(id);
  if (it == position_.end()) return;
  const uint32_t hole = it->second;
  position_.erase(it);
  if (hole + 1 < ids_.size()) {
    ids_[hole] = ids_.back();
    position_[ids_[hole]] = hole;
  }
  ids_.pop_back();
}

namespace {

bool SameRange(const RegionInfo& a, const RegionInfo& b) {
  return a.start() == b.start() && a.end() == b.end();
}

bool SamePeer(const metapb::Peer& a, const metapb::Peer& b) {
  return a.id() == b.id() && a.store_id() == b.store_id() && a.role() == b.role() &&
         a.is_witness() == b.is_witness();
}

bool SamePeers(const RegionInfo& a, const RegionInfo& b) {
  return std::equal(a.meta.peers().begin(), a.meta.peers().end(), b.meta.peers().begin(),
                    b.meta.peers().end(), SamePeer);
}

bool SamePending(const RegionInfo& a, const RegionInfo& b) {
  return std::equal(a.pending_peers.begin(), a.pending_peers.end(), b.pending_peers.begin(),
                    b.pending_peers.end(), SamePeer);
}

bool SameDescriptor(const RegionInfo& a, const RegionInfo& b) {
  const metapb::Region &x = a.meta, &y = b.meta;
  return x.region_epoch().version() == y.region_epoch().version() &&
         x.region_epoch().conf_ver() == y.region_epoch().conf_ver() && SamePeers(a, b) &&
         x.is_in_flashback() == y.is_in_flashback() &&
         x.flashback_start_ts() == y.flashback_start_ts() && !x.has_encryption_meta() &&
         !y.has_encryption_meta();
}

absl::Status Stale(const RegionInfo& region, const RegionInfo& origin) {
  return FailedPrecondition("region is stale: region {} origin {}", Describe(region),
                            Describe(origin));
}

}  // namespace

KeyHead HeadOf(std::string_view key) {
  KeyHead head{};
  if (!key.empty()) std::memcpy(head.data(), key.data(), std::min(key.size(), sizeof(head)));
  for (uint64_t& word : head) word = std::byteswap(word);
  return head;
}

bool RegionTable::Entry::StartsBefore(std::string_view end) const {
  return end.empty() || ByStart()(*this, Probe(end));
}

RegionTable::Ordered::const_iterator RegionTable::Seek(std::string_view key) const {
  auto it = by_key_.upper_bound(Probe(key));
  if (it != by_key_.begin()) {
    auto before = std::prev(it);
    const std::string_view end = before->region->end();
    if (end.empty() || key < end) return before;
  }
  return it;
}

std::vector<RegionPtr> RegionTable::Overlapping(const RegionInfo& region) const {
  std::vector<RegionPtr> out;
  for (auto it = Seek(region.start()); it != by_key_.end(); ++it) {
    if (!it->StartsBefore(region.end())) break;
    out.push_back(it->region);
  }
  return out;
}

absl::Status RegionTable::Check(const RegionInfo& region) const {
  const auto& epoch = region.meta.region_epoch();
  RegionPtr origin = ById(region.id());
  if (origin == nullptr || !SameRange(*origin, region)) {
    for (const RegionPtr& other : Overlapping(region)) {
      if (epoch.version() < other->meta.region_epoch().version()) return Stale(region, *other);
    }
  }
  if (origin == nullptr) return absl::OkStatus();
  const auto& old = origin->meta.region_epoch();
  // A recreated region (unsafe recovery) starts over with epoch 1/1, whatever was known before.
  const bool recreated = epoch.version() == 1 && epoch.conf_ver() == 1;
  if (recreated) return absl::OkStatus();
  if (epoch.version() < old.version() || epoch.conf_ver() < old.conf_ver()) {
    return Stale(region, *origin);
  }
  const bool same_epoch = epoch.version() == old.version() && epoch.conf_ver() == old.conf_ver();
  if (same_epoch && region.term < origin->term) return Stale(region, *origin);
  return absl::OkStatus();
}

RegionTable::Change RegionTable::Put(std::shared_ptr<RegionInfo> region) {
  Change change;
  auto known = by_id_.find(region->meta.id());
  const RegionInfo* origin = known == by_id_.end() ? nullptr : known->second.get();
  change.first_report = region->reported && (origin == nullptr || !origin->reported);
  // Nothing there counts as one MiB: stores of empty regions, too, are to hold equally many.
  const bool measured = region->approximate_size_mib != 0;
  if (!measured) {
    region->approximate_size_mib = origin != nullptr ? origin->approximate_size_mib : 1;
  }
  if (origin != nullptr) {
    if (!measured) region->approximate_keys = origin->approximate_keys;
    if (!measured && SameRange(*origin, *region)) region->measured_bytes = origin->measured_bytes;
    if (origin->reported && region->Covers(*origin)) region->split_at_ms = origin->split_at_ms;
    // Otherwise a large cluster, where some leader is always new, would never be in sync as a
    // whole.
    if (origin->synced_state_id > region->synced_state_id && SamePeers(*origin, *region) &&
        origin->Covers(*region)) {
      region->synced_state_id = origin->synced_state_id;
    }
    region->stalled_state_id = std::max(region->stalled_state_id, origin->stalled_state_id);
    change.leader_changed = origin->leader.id() != region->leader.id();
  } else {
    change.leader_changed = true;
  }
  // The common case, a heartbeat without news: one look-up by id and no re-ordering.
  if (origin != nullptr && SameRange(*origin, *region)) {
    const auto& a = origin->meta.region_epoch();
    const auto& b = region->meta.region_epoch();
    change.meta_changed =
        a.version() != b.version() || a.conf_ver() != b.conf_ver() || !SamePeers(*origin, *region);
    Replace(&known->second, std::move(region));
    return change;
  }
  change.meta_changed = true;
  if (origin != nullptr) Remove(region->id());
  auto next = Seek(region->start());
  while (next != by_key_.end() && next->StartsBefore(region->end())) {
    change.removed.push_back(Remove(next->region->id()));
    next = Seek(region->start());
  }
  Insert(std::move(region), next);
  return change;
}

std::vector<RegionPtr> RegionTable::PutSaved(std::span<std::shared_ptr<RegionInfo>> regions) {
  for (const auto& region : regions) by_id_.prefetch(region->meta.id());
  std::vector<RegionPtr> outdated;
  for (std::shared_ptr<RegionInfo>& region : regions) {
    CHECK(!region->reported);
    if (by_id_.contains(region->meta.id())) continue;
    const auto next = Seek(region->start());
    if (next == by_key_.end() || !next->StartsBefore(region->end())) {
      region->approximate_size_mib = std::max<uint64_t>(1, region->approximate_size_mib);
      Insert(std::move(region), next);
    } else if (std::ranges::any_of(Overlapping(*region), &RegionInfo::reported) ||
               !Check(*region).ok()) {
      outdated.push_back(std::move(region));
    } else {
      for (RegionPtr& gone : Put(std::move(region)).removed) outdated.push_back(std::move(gone));
    }
  }
  return outdated;
}

void RegionTable::Insert(std::shared_ptr<RegionInfo> region, Ordered::const_iterator next) {
  Index(*region, +1);
  AddSizes(*region, +1);
  Count(*region, +1);
  reported_ += region->reported;
  raw_boundaries_ += !IsDecodable(region->start());
  seams_ += SeamsAt(by_key_.insert(next, Entry{HeadOf(region->start()), region}));
  const uint64_t id = region->meta.id();
  by_id_.emplace(id, std::move(region));
  CHECK_EQ(by_id_.size(), by_key_.size()) << "region " << id << " was there already";
}

void RegionTable::Replace(std::shared_ptr<RegionInfo>* stored, std::shared_ptr<RegionInfo> region) {
  const bool unshared = stored->use_count() == 2;  // The two indexes hold it.
  // Copying the pointer synchronizes with the reader that released it last.
  const std::shared_ptr<RegionInfo> before = *stored;
  const bool same_members = SamePeers(*before, *region) && SamePending(*before, *region) &&
                            before->leader.id() == region->leader.id();
  if (!same_members) {
    Index(*before, -1);
    Index(*region, +1);
  }
  if (!same_members || before->approximate_size_mib != region->approximate_size_mib ||
      before->down_peers.empty() != region->down_peers.empty() ||
      before->synced_state_id != region->synced_state_id ||
      before->stalled_state_id != region->stalled_state_id) {
    AddSizes(*before, -1);
    AddSizes(*region, +1);
    Count(*before, -1);
    Count(*region, +1);
  }
  reported_ = reported_ - before->reported + region->reported;
  // Updating in place spares the search by key, and keeps heartbeats from fragmenting the heap.
  if (unshared && SameDescriptor(*before, *region)) {
    static_cast<RegionReport&>(*before) = *region;
    return;
  }
  const auto it = by_key_.find(Probe(region->start()));
  CHECK(it != by_key_.end()) << "region " << region->meta.id() << " is not in key order";
  it->region = region;
  *stored = std::move(region);
}

size_t RegionTable::SeamsAt(Ordered::const_iterator it) const {
  const std::string_view start = it->start(), end = it->region->end();
  const auto next = std::next(it);
  const bool left = it == by_key_.begin() ? start.empty() : std::prev(it)->region->end() == start;
  const bool right = next == by_key_.end() ? end.empty() : next->StartsAt(end);
  return static_cast<size_t>(left) + static_cast<size_t>(right);
}

RegionTable::Split RegionTable::PutSplit(const std::vector<metapb::Region>& parts) {
  Split split;
  // A part keeps the id of the old region: the last one, or the first.
  RegionPtr parent = parts.empty() ? nullptr : ById(RegionId(parts.back().id()));
  if (parent == nullptr && !parts.empty()) parent = ById(RegionId(parts.front().id()));
  if (parent == nullptr) return split;
  for (const metapb::Region& meta : parts) {
    const RegionPtr known = ById(RegionId(meta.id()));
    if (known && known->meta.region_epoch().version() >= meta.region_epoch().version()) continue;
    auto part = std::make_shared<RegionInfo>();
    part->meta = meta;
    if (meta.id() == parent->meta.id()) part->term = parent->term;
    if (!Check(*part).ok()) continue;
    if (const auto* peer = part->PeerOn(StoreId(parent->leader.store_id()))) part->leader = *peer;
    part->approximate_size_mib = std::max<uint64_t>(1, parent->approximate_size_mib / parts.size());
    part->approximate_keys = parent->approximate_keys / parts.size();
    part->synced_state_id = parent->synced_state_id;
    split.added.push_back(part);
    for (RegionPtr& gone : Put(std::move(part)).removed) split.removed.push_back(std::move(gone));
  }
  std::erase_if(split.removed, [&](const RegionPtr& gone) { return ById(gone->id()) != nullptr; });
  return split;
}

RegionPtr RegionTable::Remove(RegionId id) {
  auto it = by_id_.find(id.value);
  if (it == by_id_.end()) return nullptr;
  RegionPtr gone = std::move(it->second);
  by_id_.erase(it);
  const auto place = by_key_.find(Probe(gone->start()));
  CHECK(place != by_key_.end()) << "region " << id << " is not in key order";
  seams_ -= SeamsAt(place);
  by_key_.erase(place);
  Index(*gone, -1);
  AddSizes(*gone, -1);
  Count(*gone, -1);
  reported_ -= gone->reported;
  raw_boundaries_ -= !IsDecodable(gone->start());
  return gone;
}

void RegionTable::SetStores(const std::map<uint64_t, StoreFacts>& stores, size_t levels) {
  for (const auto& [id, facts] : stores) StoreOf(id);
  const StoreFacts unknown;
  std::vector<std::pair<Store*, const StoreFacts*>> changed;
  size_t peers = 0;
  for (const uint64_t id : store_ids_) {
    const auto it = stores.find(id);
    const StoreFacts& facts = it == stores.end() ? unknown : it->second;
    Store& store = StoreOf(id);
    if (store.facts == facts) continue;
    changed.emplace_back(&store, &facts);
    peers += store.regions.region_count();
  }
  if (levels != counts_.levels.size() || peers > size() / 2) {
    for (const auto& [store, facts] : changed) store->facts = *facts;
    counts_ = RegionCounts();
    counts_.levels.resize(levels);
    ForEach([this](const RegionPtr& region) { Count(*region, +1); });
    return;
  }
  std::vector<uint64_t> affected;
  for (const auto& [store, facts] : changed) {
    const StoreRegions& held = store->regions;
    for (const RegionIdSet* set : {&held.leaders, &held.followers, &held.learners}) {
      affected.insert(affected.end(), set->ids().begin(), set->ids().end());
    }
  }
  std::sort(affected.begin(), affected.end());
  affected.erase(std::unique(affected.begin(), affected.end()), affected.end());
  for (const uint64_t id : affected) Count(*by_id_.at(id), -1);
  for (const auto& [store, facts] : changed) store->facts = *facts;
  for (const uint64_t id : affected) Count(*by_id_.at(id), +1);
}

RegionTable::Store& RegionTable::StoreOf(uint64_t id) {
  std::unique_ptr<Store>& store = by_store_[id];
  if (store == nullptr) {
    store = std::make_unique<Store>();
    store_ids_.push_back(id);
  }
  return *store;
}

void RegionTable::Index(const RegionInfo& region, int sign) {
  const uint64_t id = region.meta.id();
  auto update = [&](RegionIdSet& set) {
    if (sign < 0) return set.Erase(id);
    // A malformed region may name a store twice.
    if (set.size() == 0 || set.ids().back() != id) set.Append(id);
  };
  for (const auto& peer : region.meta.peers()) {
    StoreRegions& held = StoreOf(peer.store_id()).regions;
    if (region.leader.id() != 0 && peer.id() == region.leader.id()) {
      update(held.leaders);
    } else if (IsLearner(peer)) {
      update(held.learners);
    } else {
      update(held.followers);
    }
  }
  for (const auto& peer : region.pending_peers) {
    auto store = by_store_.find(peer.store_id());
    if (store != by_store_.end()) update(store->second->regions.pending);
  }
}

void RegionTable::AddSizes(const RegionInfo& region, int sign) {
  const uint64_t size = sign > 0 ? region.approximate_size_mib : -region.approximate_size_mib;
  total_size_mib_ += size;
  for (const auto& peer : region.meta.peers()) {
    StoreRegions& held = StoreOf(peer.store_id()).regions;
    held.region_size_mib += size;
    if (region.leader.id() != 0 && peer.id() == region.leader.id()) held.leader_size_mib += size;
  }
}

void RegionTable::Count(const RegionInfo& region, int sign) {
  peer_stores_.clear();
  for (const auto& peer : region.meta.peers()) {
    peer_stores_.push_back(&FactsOf(StoreId(peer.store_id())));
  }
  counts_.Add(region, peer_stores_, sign);
}

RegionPtr RegionTable::ById(RegionId id) const {
  auto it = by_id_.find(id.value);
  return it == by_id_.end() ? nullptr : it->second;
}

RegionPtr RegionTable::ByKey(std::string_view key) const {
  auto it = Seek(key);
  return it != by_key_.end() && it->region->Contains(key) ? it->region : nullptr;
}

RegionPtr RegionTable::Prev(std::string_view key) const {
  auto it = Seek(key);
  if (it == by_key_.end() || !it->region->Contains(key) || it == by_key_.begin()) return nullptr;
  auto before = std::prev(it);
  return before->region->end() == it->start() ? before->region : nullptr;
}

RegionPtr RegionTable::Next(const RegionInfo& region) const {
  if (region.end().empty()) return nullptr;
  auto it = by_key_.find(Probe(region.end()));
  return it == by_key_.end() ? nullptr : it->region;
}

std::vector<RegionPtr> RegionTable::Scan(std::string_view start, std::string_view end,
                                         int64_t limit) const {
  std::vector<RegionPtr> out;
  for (auto it = Seek(start); it != by_key_.end(); ++it) {
    if (!it->StartsBefore(end)) break;
    if (limit > 0 && static_cast<int64_t>(out.size()) >= limit) break;
    out.push_back(it->region);
  }
  return out;
}

namespace {

bool ValidRanges(const std::vector<KeyRange>& ranges) {
  for (size_t i = 0; i < ranges.size(); ++i) {
    const auto& [start, end] = ranges[i];
    if (!end.empty() && start > end) return false;
    if (i > 0 && (ranges[i - 1].end.empty() || start < ranges[i - 1].end)) return false;
  }
  return true;
}

// OutOfRange unless the regions from `first` on cover [start, end) without a gap.
absl::Status CheckCover(const std::vector<RegionPtr>& regions, size_t first, const KeyRange& range,
                        bool cut_off) {
  std::string_view next = range.start;
  for (size_t i = first; i < regions.size(); ++i) {
    if (!regions[i]->Contains(next)) return OutOfRange("regions are not adjacent");
    next = regions[i]->end();
    if (next.empty()) return absl::OkStatus();
  }
  const bool covered = !range.end.empty() && next >= range.end;
  if (covered || cut_off) return absl::OkStatus();
  return OutOfRange("regions do not reach the end of the range");
}

}  // namespace

absl::StatusOr<std::vector<RegionPtr>> RegionTable::BatchScan(const std::vector<KeyRange>& ranges,
                                                              int64_t limit, bool whole) const {
  if (!ValidRanges(ranges)) return InvalidArgument("invalid key range");
  std::vector<RegionPtr> out;
  for (const KeyRange& range : ranges) {
    const int64_t left = limit > 0 ? limit - static_cast<int64_t>(out.size()) : 0;
    if (limit > 0 && left <= 0) break;
    const bool shared = !out.empty() && out.back()->Contains(range.start);
    // The region that the last range ended in may serve the start of this one too.
    const size_t first = shared ? out.size() - 1 : out.size();
    if (shared) out.pop_back();
    auto found = Scan(range.start, range.end, limit > 0 ? left + (shared ? 1 : 0) : 0);
    out.insert(out.end(), found.begin(), found.end());
    const bool cut_off = limit > 0 && static_cast<int64_t>(out.size()) >= limit;
    if (whole) RETURN_IF_ERROR(CheckCover(out, first, range, cut_off));
  }
  return out;
}

std::vector<KeyRange> RegionTable::Holes() const {
  return Covered() ? std::vector<KeyRange>() : HolesBetween(Scan("", "", 0));
}

std::vector<KeyRange> HolesBetween(const std::vector<RegionPtr>& regions) {
  std::vector<KeyRange> holes;
  std::string_view next;
  for (const RegionPtr& r : regions) {
    if (r->start() != next) holes.push_back({std::string(next), std::string(r->start())});
    next = r->end();
    if (next.empty()) return holes;
  }
  holes.push_back({std::string(next), ""});
  return holes;
}

const StoreRegions& RegionTable::OfStore(StoreId store) const {
  static const StoreRegions* const kNone = new StoreRegions;
  auto it = by_store_.find(store.value);
  return it == by_store_.end() ? *kNone : it->second->regions;
}

const StoreFacts& RegionTable::FactsOf(StoreId store) const {
  static const StoreFacts* const kUnknown = new StoreFacts;
  auto it = by_store_.find(store.value);
  return it == by_store_.end() ? *kUnknown : it->second->facts;
}

}  // namespace tikv::pd
