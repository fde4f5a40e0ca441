#include "server/resolved_ts/closed_timestamps.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <functional>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {
namespace {

// Other stores also tell of replicas that this one has yet to get.
constexpr size_t kSpareClaims = 256 << 10;
constexpr size_t kMaxClaimsPerReplica = 16;

Claim OwnClaim(const ReplicaPosition& position, StoreId self) {
  if (position.region == nullptr) return {};
  const auto& members = position.region->peers();
  const auto own = std::ranges::find(members, self.value, &metapb::Peer::store_id);
  if (own == members.end()) return {};
  if (!position.leads) return {own->id(), position.term};
  return {own->id(), position.term, position.region->region_epoch().conf_ver(), position.applied};
}

}  // namespace

void ClosedTimestamps::Receive(StoreId from, std::string_view message) {
  const auto it = neighbours_.find(from.value);
  if (it == neighbours_.end()) return;
  StoreLink& link = it->second.link;
  const size_t most = kSpareClaims + kMaxClaimsPerReplica * replicas_.size();
  const size_t before = link.size();
  link.Receive(message, most - std::min(most, claims_), [this](RegionId id) { Ungroup(id); });
  claims_ = claims_ - before + link.size();
}

std::vector<StoreMessage> ClosedTimestamps::Advance(uint64_t now, uint64_t ts,
                                                    const std::vector<ReplicaPosition>& positions) {
  CHECK_LE(ts, now);
  for (const ReplicaPosition& position : positions) Update(position);
  // Only now: the replicas that have changed must not share in their groups' new timestamps.
  now_ = now;
  ts_ = ts;
  std::erase_if(groups_, [](const auto& group) { return group.second.size == 0; });
  for (auto& [support, group] : groups_) group.ts = std::max(group.ts, TsOf(support));
  for (const RegionId id : std::exchange(changed_, {})) Evaluate(id);
  FindLowest();
  return Flush();
}

void ClosedTimestamps::Update(const ReplicaPosition& position) {
  const RegionId id = position.id;
  const Claim claim = OwnClaim(position, self_);
  auto it = replicas_.find(id.value);
  if (it != replicas_.end() && it->second.claim.peer != claim.peer) {
    Ungroup(id);
    Announce(id, *it->second.region, Claim(), -1);
    waiting_.erase(id);
    changed_.erase(id);
    replicas_.erase(std::exchange(it, replicas_.end()));
  }
  if (claim.peer == 0) return;
  if (it == replicas_.end()) {
    it = replicas_.emplace(id.value, Replica()).first;
    waiting_[id].assumed = lowest_known_;
  }
  Replica& replica = it->second;
  CHECK_GE(position.applied, replica.applied) << "region " << id.value;
  replica.applied = position.applied;
  if (replica.region != position.region) {
    if (replica.region != nullptr) Announce(id, *replica.region, Claim(), -1);
    Announce(id, *position.region, claim, +1);
  } else if (replica.claim != claim) {
    Announce(id, *replica.region, claim, 0);
  } else if (replica.group != nullptr) {
    return;
  }
  replica.region = position.region;
  replica.claim = claim;
  Ungroup(id);
}

// `shared` is added to the number of regions that each member's store shares with this one.
void ClosedTimestamps::Announce(RegionId id, const metapb::Region& region, const Claim& claim,
                                int shared) {
  for (const metapb::Peer& member : region.peers()) {
    if (member.store_id() == self_.value) continue;
    Neighbour& neighbour = neighbours_[member.store_id()];
    CHECK(shared > 0 || neighbour.regions > 0);
    neighbour.regions += static_cast<size_t>(shared);
    if (!neighbour.link.begins_session()) neighbour.link.Queue(id, claim);
  }
}

// Keeps what the replica has closed so far, and has it evaluated again.
void ClosedTimestamps::Ungroup(RegionId id) {
  const auto it = replicas_.find(id.value);
  if (it == replicas_.end()) return;
  changed_.insert(id);
  Replica& replica = it->second;
  if (replica.group == nullptr) return;
  Group& group = std::exchange(replica.group, nullptr)->second;
  CHECK_GT(group.size, 0U);
  --group.size;
  replica.closed = std::max(replica.closed, group.ts);
  waiting_.emplace(id, Wait());
}

void ClosedTimestamps::Evaluate(RegionId id) {
  Replica& replica = replicas_.at(id.value);
  Wait& wait = waiting_.at(id);
  CHECK(replica.group == nullptr);
  if (replica.applied >= wait.index) {
    replica.closed = std::max(replica.closed, std::exchange(wait.ts, 0));
  }
  Support support;
  Claim leader;
  for (const metapb::Peer& member : replica.region->peers()) {
    const Claim claim = ClaimOf(id, replica, member);
    if (claim.index == 0 || claim.term < leader.term) continue;
    leader = claim;
    support.leader = member.store_id();
  }
  if (leader.index == 0 || leader.conf_ver != replica.region->region_epoch().conf_ver()) return;

  const auto count = [&](metapb::PeerRole joint_role, Quorum* quorum) {
    size_t voters = 0;
    for (const metapb::Peer& member : replica.region->peers()) {
      if (member.role() != metapb::PeerRole::Voter && member.role() != joint_role) continue;
      ++voters;
      const Claim claim = ClaimOf(id, replica, member);
      if (claim.peer != 0 && claim.term <= leader.term) quorum->stores.push_back(member.store_id());
    }
    std::ranges::sort(quorum->stores);
    quorum->needed = voters / 2 + 1;
  };
  count(metapb::PeerRole::IncomingVoter, &support.incoming);
  count(metapb::PeerRole::DemotingVoter, &support.outgoing);
  if (support.incoming.stores.size() < support.incoming.needed ||
      support.outgoing.stores.size() < support.outgoing.needed) {
    return;
  }
  const uint64_t ts = TsOf(support);
  if (replica.applied < leader.index) {
    PROBE("resolved ts: a replica has yet to apply its leader's index");
    if (wait.ts == 0) wait = {wait.assumed, leader.index, ts};
    return;
  }
  replica.group = &*groups_.try_emplace(std::move(support), Group{.ts = ts}).first;
  ++replica.group->second.size;
  waiting_.erase(id);
}

Claim ClosedTimestamps::ClaimOf(RegionId id, const Replica& replica,
                                const metapb::Peer& member) const {
  const Claim claim = member.store_id() == self_.value
                          ? replica.claim
                          : neighbours_.at(member.store_id()).link.ClaimOf(id);
  return claim.peer == member.id() ? claim : Claim();
}

// Never in the future, whatever another store says.
uint64_t ClosedTimestamps::TsOf(uint64_t store) const {
  return store == self_.value ? ts_ : std::min(now_, neighbours_.at(store).link.ts());
}

uint64_t ClosedTimestamps::TsOf(const Quorum& quorum) const {
  CHECK(quorum.needed > 0 && quorum.needed <= quorum.stores.size());
  absl::InlinedVector<uint64_t, 7> timestamps;
  for (const uint64_t store : quorum.stores) timestamps.push_back(TsOf(store));
  std::ranges::sort(timestamps, std::greater());
  return timestamps[quorum.needed - 1];
}

uint64_t ClosedTimestamps::TsOf(const Support& support) const {
  return std::min({TsOf(support.leader), TsOf(support.incoming), TsOf(support.outgoing)});
}

void ClosedTimestamps::FindLowest() {
  uint64_t assumed = ts_;
  lowest_known_ = ts_;
  for (const auto& [support, group] : groups_) lowest_known_ = std::min(lowest_known_, group.ts);
  for (const auto& [id, wait] : waiting_) {
    const uint64_t closed = replicas_.at(id.value).closed;
    if (closed == 0) {
      assumed = std::min(assumed, wait.assumed);
    } else {
      lowest_known_ = std::min(lowest_known_, closed);
    }
  }
  lowest_ = std::max(lowest_, std::min(lowest_known_, assumed));
}

std::vector<StoreMessage> ClosedTimestamps::Flush() {
  std::erase_if(neighbours_, [this](const auto& entry) {
    if (entry.second.regions == 0) claims_ -= entry.second.link.size();
    return entry.second.regions == 0;
  });
  if (std::ranges::any_of(neighbours_,
                          [](const auto& n) { return n.second.link.begins_session(); })) {
    for (const auto& [region, replica] : replicas_) {
      for (const metapb::Peer& member : replica.region->peers()) {
        if (member.store_id() == self_.value) continue;
        StoreLink& link = neighbours_.at(member.store_id()).link;
        if (link.begins_session()) link.Queue(RegionId(region), replica.claim);
      }
    }
  }
  std::vector<StoreMessage> messages;
  for (auto& [store, neighbour] : neighbours_) {
    for (std::string& bytes : neighbour.link.Flush(ts_, now_)) {
      messages.push_back({StoreId(store), std::move(bytes)});
    }
  }
  return messages;
}

uint64_t ClosedTimestamps::Of(RegionId region, PeerId peer) const {
  const auto it = replicas_.find(region.value);
  if (it == replicas_.end() || it->second.claim.peer != peer.value) return 0;
  const Replica& replica = it->second;
  return std::max(replica.closed, replica.group == nullptr ? 0 : replica.group->second.ts);
}

ClosedTimestamps::Laggard ClosedTimestamps::FindLaggard() const {
  Laggard laggard;
  uint64_t lowest = ts_;
  for (const auto& [region, replica] : replicas_) {
    const RegionId id(region);
    uint64_t closed = Of(id, PeerId(replica.claim.peer));
    if (closed == 0 && replica.group == nullptr) closed = waiting_.at(id).assumed;
    if (closed >= lowest) continue;
    lowest = closed;
    laggard = {id, StoreId()};
    if (replica.group == nullptr) continue;
    const Support& support = replica.group->first;
    const auto ts_of = [this](uint64_t store) { return TsOf(store); };
    laggard.store = StoreId(TsOf(support.leader) <= closed
                                ? support.leader
                                : std::ranges::min(support.incoming.stores, {}, ts_of));
  }
  return laggard;
}

ClosedTimestamps::Summary ClosedTimestamps::Summarize() const {
  Summary summary;
  for (const auto& [region, replica] : replicas_) {
    const uint64_t ts = Of(RegionId(region), PeerId(replica.claim.peer));
    ++(ts == 0 ? summary.unclosed : summary.closed);
    if (ts == 0) continue;
    const bool leads = replica.claim.conf_ver != 0;
    for (Lowest* lowest : {&summary.any, leads ? &summary.leader : &summary.follower}) {
      if (lowest->ts == 0 || ts < lowest->ts) *lowest = {RegionId(region), ts};
    }
  }
  return summary;
}

}  // namespace tikv::server
