#include "pd/cluster/stop_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <unordered_set>
#include <utility>

namespace tikv::pd {
namespace {

replicapb::LeaderView LastReportedView(const RegionInfo& region) {
  replicapb::LeaderView view;
  view.set_region_id(region.meta.id());
  for (const metapb::PeerRole joint_role : {metapb::IncomingVoter, metapb::DemotingVoter}) {
    replicapb::VoterSet* voters = view.add_voter_sets();
    for (const metapb::Peer& peer : region.meta.peers()) {
      if (peer.role() == metapb::Voter || peer.role() == joint_role)
        voters->add_stores(peer.store_id());
    }
  }
  for (const metapb::Peer& peer : region.pending_peers) view.add_lagging(peer.store_id());
  for (const pdpb::PeerStats& down : region.down_peers)
    view.add_unavailable(down.peer().store_id());
  return view;
}

}  // namespace

void StopCheck::AddViews(replicapb::LeaderViewsResponse response) {
  for (replicapb::LeaderView& view : *response.mutable_regions())
    regions_.push_back({std::move(view)});
}

void StopCheck::Complete(const std::vector<RegionPtr>& regions) {
  std::unordered_set<uint64_t> led;
  for (const Region& region : regions_) led.insert(region.view.region_id());
  for (const RegionPtr& region : regions) {
    if (led.contains(region->meta.id())) continue;
    regions_.push_back({LastReportedView(*region),
                        region->reported && legacy_.contains(region->leader.store_id())});
  }
  for (size_t i = 0; i < regions_.size(); ++i) {
    for (const replicapb::VoterSet& voters : regions_[i].view.voter_sets()) {
      for (const uint64_t store : voters.stores()) by_store_[store].push_back(i);
    }
  }
}

std::string StopCheck::Obstacle(const Region& region, const replicapb::VoterSet& voters,
                                const std::set<uint64_t>& stopping) const {
  if (!region.led) {
    std::string reason = "it has no leader that answers";
    for (const uint64_t store : voters.stores()) {
      if (const auto it = unreachable_.find(store); it != unreachable_.end())
        reason += fmt::format("; PD cannot ask store {}: {}", store, it->second);
    }
    return reason;
  }
  std::vector<std::string> faults;
  int left = 0;
  for (const uint64_t store : voters.stores()) {
    if (stopping.contains(store)) continue;
    if (unreachable_.contains(store) || std::ranges::count(region.view.unavailable(), store) > 0) {
      faults.push_back(fmt::format("; store {} is unavailable", store));
    } else if (std::ranges::count(region.view.lagging(), store) > 0) {
      faults.push_back(fmt::format("; store {} is behind", store));
    } else {
      ++left;
    }
  }
  if (2 * left > voters.stores_size()) return "";
  return fmt::format("{} of {} voters would be left{}", left, voters.stores_size(),
                     fmt::join(faults, ""));
}

StopVerdict StopCheck::Judge(const std::set<uint64_t>& stopping, bool ignore_unreplicated,
                             const std::set<uint64_t>& reserved) const {
  StopVerdict verdict;
  std::set<uint64_t> gone = reserved;
  gone.insert(stopping.begin(), stopping.end());
  std::unordered_set<uint64_t> blocking;
  bool lists_leaderless = false;
  for (const uint64_t store : stopping) {
    const auto affected = by_store_.find(store);
    if (affected == by_store_.end()) continue;
    for (const size_t i : affected->second) {
      const Region& region = regions_[i];
      for (const replicapb::VoterSet& voters : region.view.voter_sets()) {
        if (ignore_unreplicated && voters.stores_size() < 3) continue;
        std::string reason = Obstacle(region, voters, gone);
        if (reason.empty()) continue;
        blocking.insert(region.view.region_id());
        if (!region.led && !std::exchange(lists_leaderless, true) &&
            verdict.reasons.size() == StopVerdict::kMaxListed)
          verdict.reasons.erase(verdict.reasons.begin());
        if (verdict.reasons.size() < StopVerdict::kMaxListed)
          verdict.reasons.insert({region.view.region_id(), {std::move(reason), !region.led}});
      }
    }
  }
  verdict.blocking = blocking.size();
  return verdict;
}

}  // namespace tikv::pd
