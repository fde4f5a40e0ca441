#include "pd/schedule/scatter.h"

#include <algorithm>
#include <tuple>

#include "lib/base/status.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/fit.h"

namespace tikv::pd {
namespace {

using StoreCounts = std::map<StoreId, uint64_t>;
using StoreList = std::vector<const StoreInfo*>;

uint64_t CountOn(const StoreCounts& counts, const StoreInfo& store) {
  const auto it = counts.find(store.id());
  return it == counts.end() ? 0 : it->second;
}

bool ListsStore(const StoreList& stores, const StoreInfo* store) {
  return std::ranges::find(stores, store) != stores.end();
}

absl::StatusOr<StoreList> VoterStores(const ClusterView& view, const RegionInfo& region) {
  StoreList stores;
  for (const metapb::Peer& peer : region.meta.peers()) {
    if (!IsVoter(peer)) continue;
    stores.push_back(view.stores.Find(StoreId(peer.store_id())));
    if (stores.back() == nullptr) return FailedPrecondition("store {} not found", peer.store_id());
  }
  return stores;
}

bool MustKeepLeader(const RegionInfo& region, const StoreInfo& store) {
  return store.pause_leader_out && region.leader.store_id() == store.meta.id();
}

// The store for the replica on `from`, while the replicas are as in `fit`. The replica moves
// only to a store that has strictly fewer of the group.
const StoreInfo* PickPeerStore(const ClusterView& view, const RegionInfo& region,
                               const StoreCounts& counts, const StoreInfo& from,
                               const RegionFit& fit) {
  if (MustKeepLeader(region, from) || RegionSourceObstacle(view, from) != nullptr) return &from;
  const auto rank = [&](const StoreInfo& s) {
    return std::tuple(CountOn(counts, s), &s != &from, view.regions.OfStore(s.id()).region_count());
  };
  const StoreInfo* best = &from;
  for (const auto& [id, store] : view.stores.all()) {
    const metapb::Peer* present = region.PeerOn(store.id());
    if (present != nullptr && !IsVoter(*present)) continue;
    if (rank(store) >= rank(*best) || RegionTargetObstacle(view, store) != nullptr) continue;
    if (fit.AllowsMove(from.id(), store)) best = &store;
  }
  return best;
}

// Updates `*fit` with the moves.
StoreList PickPeerStores(const ClusterView& view, const RegionInfo& region,
                         const StoreCounts& counts, StoreList stores, RegionFit* fit) {
  const bool degraded = !region.down_peers.empty() || std::ranges::any_of(stores, [&](auto* s) {
    return s->disconnected(view.now_ms);
  });
  if (degraded) return stores;
  for (const StoreInfo*& store : stores) {
    const StoreInfo* to = PickPeerStore(view, region, counts, *store, *fit);
    if (to != store) *fit = fit->Moved(store->id(), *to);
    store = to;
  }
  return stores;
}

// nullptr if none of the stores can lead. A pending peer may be picked: right after a split, all
// followers are pending for a moment.
const StoreInfo* PickLeaderStore(const ClusterView& view, const RegionInfo& region,
                                 const StoreCounts& counts, const StoreList& stores,
                                 const RegionFit& fit) {
  const auto leads = [&](const StoreInfo& s) { return region.leader.store_id() == s.meta.id(); };
  const auto rank = [&](const StoreInfo& s) {
    return std::pair(CountOn(counts, s), LeaderScore(view, s, leads(s) ? -1 : 0.5));
  };
  const StoreInfo* best = nullptr;
  for (const StoreInfo* store : stores) {
    if (MustKeepLeader(region, *store)) return store;
    const metapb::Peer* peer = region.PeerOn(store->id());
    if (peer != nullptr && region.IsDown(PeerId(peer->id()))) continue;
    if (LeaderTargetObstacle(view, *store) != nullptr || !fit.AllowsLeader(store->id())) continue;
    if (best == nullptr || rank(*store) < rank(*best)) best = store;
  }
  return best;
}

// Where a region's voters and its leader are.
struct Placement {
  StoreList voters;
  StoreId leader;
};

// Adding replicas is not limited, as in upstream PD: scattering is meant for empty regions.
absl::Status CheckRemoveLimits(const ClusterView& view, const RegionInfo& region,
                               const Placement& from, const Placement& to,
                               const OperatorController& operators) {
  for (const StoreInfo* store : from.voters) {
    if (ListsStore(to.voters, store)) continue;
    if (!operators.HasLimit(view, store->id(), StoreWork::kRemove, region)) {
      return FailedPrecondition("the remove-peer limit of store {} is used up", store->meta.id());
    }
    if (!operators.CanSend(view, region)) {
      return FailedPrecondition("store {} is sending snapshots at its limit", from.leader.value);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<Operator> BuildScatter(const ClusterView& view, const RegionPtr& region,
                                      const Placement& from, Placement to) {
  // If no old voter can take over, the builder hands the leadership to the first new one.
  std::partition(to.voters.begin(), to.voters.end(),
                 [&](const StoreInfo* s) { return s->id() == to.leader; });
  OperatorBuilder builder(view, region, kScatterRegion);
  uint32_t kind = kOpAdmin;
  for (const StoreInfo* store : to.voters) {
    if (ListsStore(from.voters, store)) continue;
    builder.AddPeer(store->id());
    kind |= kOpRegion;
  }
  for (const StoreInfo* store : from.voters) {
    if (!ListsStore(to.voters, store)) builder.RemovePeerOn(store->id());
  }
  ASSIGN_OR_RETURN(Operator op, builder.SetLeader(to.leader).Build(kind, "scatter region"));
  op.priority = OperatorPriority::kHigh;
  return op;
}

}  // namespace

absl::StatusOr<bool> Scatterer::Scatter(const ClusterView& view, const RegionPtr& region,
                                        const ScatterOptions& options,
                                        OperatorController* operators) {
  const Operator* running = operators->Running(region->id());
  if (running != nullptr && running->desc == kScatterRegion) return false;
  if (region->leader.id() == 0) {
    return FailedPrecondition("region {} has no leader", region->meta.id());
  }
  Placement from{{}, StoreId(region->leader.store_id())};
  ASSIGN_OR_RETURN(from.voters, VoterStores(view, *region));

  Group& group = FindGroup(options.group, view.now_ms);
  Placement to = from;
  RegionFit fit(view, *region);
  StoreList voters = PickPeerStores(view, *region, group.peers, from.voters, &fit);
  if (const StoreInfo* leader = PickLeaderStore(view, *region, group.leaders, voters, fit)) {
    to = {std::move(voters), leader->id()};
  }
  const bool moves = to.leader != from.leader ||
                     !std::is_permutation(to.voters.begin(), to.voters.end(), from.voters.begin());
  if (moves) {
    if (!options.skip_store_limit) {
      RETURN_IF_ERROR(CheckRemoveLimits(view, *region, from, to, *operators));
    }
    ASSIGN_OR_RETURN(Operator op, BuildScatter(view, region, from, to));
    RETURN_IF_ERROR(operators->Add(view, std::move(op)));
  }
  for (const StoreInfo* store : to.voters) ++group.peers[store->id()];
  ++group.leaders[to.leader];
  return moves;
}

Scatterer::Group& Scatterer::FindGroup(const std::string& name, int64_t now_ms) {
  const size_t key = std::hash<std::string>()(name);
  if (groups_.size() >= kMaxGroups && !groups_.contains(key)) {
    groups_.erase(std::ranges::min_element(groups_, {}, [](auto& g) { return g.second.used_ms; }));
  }
  Group& group = groups_[key];
  if (now_ms - group.used_ms > kGroupTtlMs) group = Group();
  group.used_ms = now_ms;
  return group;
}

}  // namespace tikv::pd
