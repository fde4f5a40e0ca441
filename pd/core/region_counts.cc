#include "pd/core/region_counts.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "lib/base/check.h"

namespace tikv::pd {
namespace {

using PeerStores = std::vector<const StoreFacts*>;
// Whether a peer belongs to a voter set.
using Votes = bool (*)(const metapb::Peer&);

bool WasVoter(const metapb::Peer& peer) {
  return peer.role() == metapb::Voter || peer.role() == metapb::DemotingVoter;
}

void Bump(uint64_t* count, bool applies, int sign) {
  if (!applies) return;
  CHECK(sign > 0 || *count > 0) << "a region was taken away that had not been counted";
  *count += sign;
}

template <class Map, class Key>
void BumpEntry(Map* counts, const Key& key, int sign) {
  const auto it = counts->try_emplace(typename Map::key_type(key), 0).first;
  Bump(&it->second, true, sign);
  if (it->second == 0) counts->erase(it);
}

std::string_view ValueAt(const StoreFacts& store, size_t level) {
  return level < store.location.size() ? std::string_view(store.location[level]) : "";
}

bool HasLiveMajority(const RegionInfo& region, const PeerStores& stores, Votes votes) {
  size_t voters = 0, live = 0;
  for (int i = 0; i < region.meta.peers_size(); ++i) {
    if (!votes(region.meta.peers(i))) continue;
    ++voters;
    live += stores[i]->live;
  }
  return 2 * live > voters;
}

// The value that a majority of at least two voters share; "" when there is none.
std::string_view MajorityValue(const RegionInfo& region, const PeerStores& stores, Votes votes,
                               size_t level) {
  // Boyer and Moore's vote: only the survivor of pairwise cancellation can have a majority.
  std::string_view candidate;
  size_t lead = 0, voters = 0, sharing = 0;
  for (int i = 0; i < region.meta.peers_size(); ++i) {
    if (!votes(region.meta.peers(i))) continue;
    ++voters;
    if (lead == 0) candidate = ValueAt(*stores[i], level);
    candidate == ValueAt(*stores[i], level) ? ++lead : --lead;
  }
  for (int i = 0; i < region.meta.peers_size(); ++i) {
    sharing += votes(region.meta.peers(i)) && ValueAt(*stores[i], level) == candidate;
  }
  return voters >= 2 && 2 * sharing > voters ? candidate : std::string_view();
}

bool AllDiffer(const PeerStores& stores, size_t level) {
  for (size_t i = 0; i < stores.size(); ++i) {
    const std::string_view value = ValueAt(*stores[i], level);
    if (value.empty()) return false;
    for (size_t j = 0; j < i; ++j) {
      if (ValueAt(*stores[j], level) == value) return false;
    }
  }
  return true;
}

void AddLocations(const RegionInfo& region, const PeerStores& stores, int sign,
                  std::vector<RegionCounts::Level>* levels) {
  bool isolated = false;
  for (size_t i = 0; i < levels->size(); ++i) {
    RegionCounts::Level& level = (*levels)[i];
    if (AllDiffer(stores, i)) {
      Bump(&level.isolated, !isolated, sign);
      isolated = true;
      continue;
    }
    const std::string_view incoming = MajorityValue(region, stores, IsVoter, i);
    const std::string_view outgoing = MajorityValue(region, stores, WasVoter, i);
    if (!incoming.empty()) BumpEntry(&level.colocated_on, incoming, sign);
    if (!outgoing.empty() && outgoing != incoming) BumpEntry(&level.colocated_on, outgoing, sign);
    Bump(&level.colocated, !incoming.empty() || !outgoing.empty(), sign);
  }
}

void AddSites(const RegionInfo& region, const PeerStores& stores, int sign, RegionCounts* counts) {
  using BySite = std::array<int, 3>;
  const auto has_both = [](const BySite& n) {
    return n[static_cast<size_t>(Site::kPrimary)] > 0 && n[static_cast<size_t>(Site::kDr)] > 0;
  };
  BySite voters{}, answering{};
  int margin = 0;
  for (int i = 0; i < region.meta.peers_size(); ++i) {
    if (!IsVoter(region.meta.peers(i))) continue;
    ++voters[static_cast<size_t>(stores[i]->site)];
    answering[static_cast<size_t>(stores[i]->site)] += !stores[i]->timed_out;
    margin += stores[i]->timed_out ? -1 : 1;
  }
  if (!has_both(voters)) return;
  Bump(&counts->in_both_sites, true, sign);
  Bump(&counts->site_lost, !has_both(answering) && margin > 0, sign);
  counts->synced.Add(region.synced_state_id, sign);
  counts->stalled.Add(region.stalled_state_id, sign);
}

}  // namespace

void Tally::Add(uint64_t value, int sign) { BumpEntry(&counts_, value, sign); }

uint64_t Tally::AtMost(uint64_t value) const {
  uint64_t sum = 0;
  for (auto it = counts_.begin(); it != counts_.end() && it->first <= value; ++it) {
    sum += it->second;
  }
  return sum;
}

uint64_t Tally::Above(uint64_t value) const {
  uint64_t sum = 0;
  for (auto it = counts_.upper_bound(value); it != counts_.end(); ++it) sum += it->second;
  return sum;
}

void RegionCounts::Add(const RegionInfo& region, const PeerStores& stores, int sign) {
  CHECK(sign == 1 || sign == -1);
  const auto& peers = region.meta.peers();
  CHECK_EQ(stores.size(), static_cast<size_t>(peers.size()));
  const size_t learners = std::count_if(peers.begin(), peers.end(), IsLearner);
  voters.Add(std::count_if(peers.begin(), peers.end(), IsVoter), sign);
  non_learners.Add(stores.size() - learners, sign);
  sizes_mib.Add(region.approximate_size_mib, sign);
  Bump(&with_leader, region.leader.id() != 0, sign);
  Bump(&with_learner, learners > 0, sign);
  Bump(&with_pending_peer, !region.pending_peers.empty(), sign);
  const bool on_down_store = std::ranges::any_of(stores, &StoreFacts::down);
  Bump(&with_down_peer, on_down_store || !region.down_peers.empty(), sign);
  Bump(&with_offline_peer, !std::ranges::all_of(stores, &StoreFacts::up), sign);
  // Outside a joint configuration the two voter sets are the same.
  Bump(&without_quorum,
       !HasLiveMajority(region, stores, IsVoter) || !HasLiveMajority(region, stores, WasVoter),
       sign);
  AddLocations(region, stores, sign, &levels);
  AddSites(region, stores, sign, this);
}

}  // namespace tikv::pd
