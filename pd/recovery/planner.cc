#include "pd/recovery/planner.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "lib/base/check.h"
#include "lib/base/range_set.h"

namespace tikv::pd {
namespace {

// Clients may have heard of splits that neither PD nor a survivor knows, and ignore older regions.
constexpr uint64_t kVersionMargin = 1000;

// In a joint state, of the old voters and of the new ones.
bool HasQuorum(const metapb::Region& region,
               const std::function<bool(const metapb::Peer&)>& counts) {
  for (const metapb::PeerRole joint : {metapb::IncomingVoter, metapb::DemotingVoter}) {
    int lead = 0;
    for (const metapb::Peer& peer : region.peers()) {
      if (peer.role() == metapb::Voter || peer.role() == joint) lead += counts(peer) ? 1 : -1;
    }
    if (lead <= 0) return false;
  }
  return true;
}

auto LogOrder(const pdpb::PeerReport& replica) {
  return std::tuple(replica.raft_state().hard_state().term(), replica.raft_state().last_index(),
                    replica.applied_index());
}

bool Overlaps(const DamagedRange& range, const metapb::Region& region) {
  return (range.end.empty() || region.start_key() < range.end) &&
         (region.end_key().empty() || range.start < region.end_key());
}

// The lost regions that have been given some of `region`'s keys.
std::set<uint64_t> LostOwnersIn(const metapb::Region& region, const RecoveryRound& round) {
  std::set<uint64_t> owners;
  for (const DamagedRange& range : round.damaged) {
    if (Overlaps(range, region)) owners.insert(range.region);
  }
  return owners;
}

// `old` is null for an empty region.  False if there are no ids.
bool AddCreate(const DamagedRange& range, const metapb::Region* old, const RegionSource& source,
               std::vector<metapb::Region>* creates) {
  metapb::Region& region = creates->emplace_back(old != nullptr ? *old : metapb::Region());
  region.set_id(source.next_id());
  region.set_start_key(range.start);
  region.set_end_key(range.end);
  region.mutable_region_epoch()->set_conf_ver(1);
  region.mutable_region_epoch()->set_version(
      std::max(region.region_epoch().version(), source.known_version(range)) + kVersionMargin);
  region.clear_peers();
  metapb::Peer& peer = *region.add_peers();
  peer.set_id(source.next_id());
  peer.set_store_id(range.store);
  return region.id() != 0 && peer.id() != 0;
}

// A replica that has missed a split may have the last copy of the keys that were split off.
void AssignGaps(const ReplicaReports& reports, const std::set<uint64_t>& lost, RangeSet gaps,
                RecoveryRound* round) {
  std::multimap<std::pair<uint64_t, uint64_t>, DamagedRange, std::greater<>> by_version;
  for (const auto& [store, replicas] : reports) {
    for (const auto& [id, replica] : replicas) {
      const metapb::Region& region = replica.region_state().region();
      if (lost.contains(id))
        by_version.emplace(std::pair(region.region_epoch().version(), replica.applied_index()),
                           DamagedRange{region.start_key(), region.end_key(), id, store});
    }
  }
  for (const auto& [version, held] : by_version) {
    for (const auto& range : gaps.Remove({held.start, held.end}))
      round->damaged.push_back({range.start, range.end, held.region, held.store});
  }
  const auto emptiest =
      std::ranges::min_element(reports, {}, [](const auto& store) { return store.second.size(); });
  for (const auto& [start, end] : gaps.ranges())
    round->damaged.push_back({start, end, 0, emptiest->first});
}

// A replica gets all its successors in one order, because the store deletes the rest of its data.
// Unless `only` is empty, other regions stay as they are.
void OrderNewRegions(const ReplicaReports& reports, const RegionSource& source,
                     const std::set<uint64_t>& only, RecoveryRound* round) {
  std::map<std::tuple<uint64_t, uint64_t, std::string>, std::vector<const DamagedRange*>> by_origin;
  for (const DamagedRange& range : round->damaged)
    by_origin[{range.region, range.store, range.region == 0 ? range.start : ""}].push_back(&range);
  for (const auto& [origin, ranges] : by_origin) {
    const uint64_t store = ranges.front()->store, region = ranges.front()->region;
    if (!only.empty() && !only.contains(region)) continue;
    pdpb::RecoveryPlan& plan = round->orders[store];
    if (plan.creates_size() >= RecoveryPlanner::kMaxCreatesPerRound) continue;
    const metapb::Region* old =
        region == 0 ? nullptr : &reports.at(store).at(region).region_state().region();
    std::vector<metapb::Region> creates;
    if (!std::ranges::all_of(ranges, [&](const DamagedRange* range) {
          return AddCreate(*range, old, source, &creates);
        }))
      break;
    plan.mutable_creates()->Add(creates.begin(), creates.end());
    if (old != nullptr) *plan.add_updates() = *old;
  }
  for (auto& [store, plan] : round->orders) {
    std::sort(plan.mutable_creates()->begin(), plan.mutable_creates()->end(),
              [](const auto& a, const auto& b) { return a.start_key() < b.start_key(); });
  }
}

}  // namespace

// The surviving replicas of one region.
struct RecoveryPlanner::Group {
  enum class State { kServing, kElecting, kLost };

  const metapb::Region& region() const { return newest->region_state().region(); }
  uint64_t merge_target() const { return newest->region_state().merge_state().target().id(); }

  std::set<uint64_t> stores;
  const pdpb::PeerReport* newest = nullptr;  // Has applied the most.
  const pdpb::PeerReport* best = nullptr;    // Would win an election.
  uint64_t best_store = 0;
  bool has_leader = false;
  bool installing = false;
  bool may_still_elect = false;  // Its time for that is not up.
  State state = State::kServing;
};

std::map<uint64_t, RecoveryPlanner::Group> RecoveryPlanner::Classify(const ReplicaReports& reports,
                                                                     int64_t now_ms) {
  std::map<uint64_t, Group> groups;
  for (const auto& [store, replicas] : reports) {
    for (const auto& [id, replica] : replicas) {
      Group& group = groups[id];
      group.stores.insert(store);
      group.has_leader |= replica.is_force_leader();
      group.installing |= replica.region_state().state() == raft_serverpb::Applying;
      if (group.newest == nullptr || replica.applied_index() > group.newest->applied_index())
        group.newest = &replica;
      if (group.best == nullptr || LogOrder(replica) > LogOrder(*group.best)) {
        group.best = &replica;
        group.best_store = store;
      }
    }
  }
  for (auto& [id, group] : groups) Judge(reports, now_ms, &group);
  // A source that has committed its merge stays frozen, unless its target takes the keys.
  for (auto& [id, group] : groups) {
    if (!group.newest->has_commit_merge()) continue;
    const auto target = groups.find(group.merge_target());
    group.state = target == groups.end() || target->second.state == Group::State::kLost
                      ? Group::State::kLost
                      : Group::State::kElecting;
  }
  return groups;
}

void RecoveryPlanner::Judge(const ReplicaReports& reports, int64_t now_ms, Group* group) {
  const metapb::Region& region = group->region();
  const History fresh{region.region_epoch().conf_ver(), now_ms};
  History& history = history_.try_emplace(region.id(), fresh).first->second;
  if (history.conf_ver != fresh.conf_ver) history = fresh;
  history.had_leader |= group->has_leader;

  const auto survives = [&](const metapb::Peer& peer) { return reports.contains(peer.store_id()); };
  const auto is_rival = [&](const metapb::Peer& peer) {
    return peer.store_id() != group->best_store && group->stores.contains(peer.store_id());
  };
  if (!HasQuorum(region, survives)) {
    group->state = Group::State::kLost;
  } else if (!history.had_leader) {
    // The members that the survivors know of may be out of date, or may never have got their data.
    group->may_still_elect = now_ms - history.since_ms < kElectionPatienceMs;
    const bool hopeless =
        !group->may_still_elect && !HasQuorum(region, is_rival) && region.peers_size() > 1;
    group->state = hopeless ? Group::State::kLost : Group::State::kElecting;
  }
}

RecoveryRound RecoveryPlanner::Plan(const ReplicaReports& reports, int64_t now_ms,
                                    const RegionSource& source) {
  CHECK(!reports.empty());
  const std::map<uint64_t, Group> groups = Classify(reports, now_ms);
  // 1. Each key belongs to the region that serves it, or else to the newest that has it.  A forced
  // split may never have been committed, so its version does not count against a serving region.
  std::multimap<std::pair<bool, uint64_t>, const Group*, std::greater<>> by_rank;
  std::set<uint64_t> lost;
  for (const auto& [id, group] : groups) {
    by_rank.emplace(
        std::pair(group.state == Group::State::kServing, group.region().region_epoch().version()),
        &group);
    if (group.state == Group::State::kLost) lost.insert(id);
  }
  RecoveryRound round;
  RangeSet unowned = RangeSet::All();
  std::vector<const Group*> obsolete;
  std::set<uint64_t> held_back, replace_first;
  for (const auto& [rank, group] : by_rank) {
    const metapb::Region& region = group->region();
    const std::vector<KeyRange> owned = unowned.Remove({region.start_key(), region.end_key()});
    if (group->state == Group::State::kServing) continue;
    if (owned.empty()) {
      if (group->state == Group::State::kLost) obsolete.push_back(group);
      if (group->may_still_elect && !LostOwnersIn(region, round).empty())
        round.electing.push_back(region.id());
      continue;
    }
    if (group->state == Group::State::kElecting || group->installing)
      round.electing.push_back(region.id());
    if (group->state != Group::State::kLost) continue;
    // 2. The best replica of a lost region applies its whole log, which may change ranges.  A split
    // in a stale log would outrank newer regions that do not serve, so those go first.
    if (group->best->applied_index() < group->best->raft_state().last_index()) {
      const bool owns_all = owned.front() == KeyRange{region.start_key(), region.end_key()};
      std::set<uint64_t> newer = owns_all ? std::set<uint64_t>() : LostOwnersIn(region, round);
      if (newer.empty()) {
        round.orders[group->best_store].mutable_force_leader()->add_enter_force_leaders(
            region.id());
      } else {
        held_back.insert(region.id());
        replace_first.merge(newer);
      }
    }
    for (const auto& range : owned)
      round.damaged.push_back({range.start, range.end, region.id(), group->best_store});
  }
  AssignGaps(reports, lost, std::move(unowned), &round);
  std::ranges::sort(round.damaged, {}, &DamagedRange::start);
  if (!round.electing.empty()) round.orders.clear();
  if (!round.orders.empty() || !round.electing.empty()) return round;

  // 3. New regions take over.  4. Only when all of them serve do the other replicas go.
  for (const uint64_t id : held_back) replace_first.erase(id);
  CHECK_EQ(replace_first.empty(), held_back.empty());  // The newest waits for none.
  // A target's log can pass its merge only while the source is there.
  const auto is_needed = [&](uint64_t id) {
    return held_back.contains(groups.at(id).merge_target());
  };
  if (!std::ranges::all_of(replace_first, is_needed)) std::erase_if(replace_first, is_needed);
  OrderNewRegions(reports, source, replace_first, &round);
  if (!round.damaged.empty()) return round;
  for (const Group* group : obsolete) {
    for (const uint64_t store : group->stores)
      round.orders[store].add_tombstones(group->region().id());
  }
  return round;
}

}  // namespace tikv::pd
