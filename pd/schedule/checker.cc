#include "pd/schedule/checker.h"

#include <algorithm>

#include "pd/schedule/builder.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/merge.h"

namespace tikv::pd {
namespace {

std::optional<Operator> Optional(absl::StatusOr<Operator> op) {
  if (!op.ok()) return std::nullopt;
  return *std::move(op);
}

size_t Voters(const RegionInfo& region) {
  return std::count_if(region.meta.peers().begin(), region.meta.peers().end(),
                       [](const auto& p) { return IsVoter(p); });
}

const StoreInfo* StoreOf(const ClusterView& view, const metapb::Peer& peer) {
  return view.stores.Find(StoreId(peer.store_id()));
}

// A voter that does not follow the leader, or nullptr.
const metapb::Peer* UnsoundVoter(const ClusterView& view, const RegionInfo& region) {
  const auto& peers = region.meta.peers();
  auto it = std::find_if(peers.begin(), peers.end(), [&](const auto& p) {
    return IsVoter(p) && p.id() != region.leader.id() && !IsSound(view, region, p);
  });
  return it == peers.end() ? nullptr : &*it;
}

// TiFlash and the like ask for learners of their own, which nobody else may touch.
bool OwnsLearners(const StoreInfo* store) {
  return store != nullptr && !store->Label("engine").empty();
}

std::optional<Operator> SplitAtBounds(const ClusterView& view, const RegionInfo& region,
                                      std::vector<std::string> keys, const char* desc) {
  if (keys.empty() || !view.config.schedule().allow_split) return std::nullopt;
  Operator op = SplitAt(view, region, pdpb::USEKEY, std::move(keys), desc, 0);
  op.priority = OperatorPriority::kHigh;
  return op;
}

// Whether the leader can be sent an order, and a majority of voters can carry it out.
bool CanChange(const ClusterView& view, const RegionInfo& region) {
  const StoreInfo* leader = StoreOf(view, region.leader);
  if (leader == nullptr || leader->disconnected(view.now_ms)) return false;
  const size_t connected = std::ranges::count_if(region.meta.peers(), [&](const metapb::Peer& p) {
    const StoreInfo* store = StoreOf(view, p);
    return IsVoter(p) && store != nullptr && !store->disconnected(view.now_ms);
  });
  return 2 * connected > Voters(region);
}

// Whether every voter differs from all other peers in the coarsest location label.
bool FullyIsolated(const ClusterView& view, const RegionInfo& region) {
  if (view.config.replication().location_labels.empty()) return true;
  const std::string& label = view.config.replication().location_labels.front();
  std::vector<std::string_view> values;
  values.reserve(region.meta.peers_size());
  for (const metapb::Peer& peer : region.meta.peers()) {
    const StoreInfo* store = StoreOf(view, peer);
    const std::string_view value = store == nullptr ? std::string_view() : store->Label(label);
    if (value.empty() || std::ranges::find(values, value) != values.end()) return false;
    values.push_back(value);
  }
  return true;
}

}  // namespace

bool NeedsRepair(const ClusterView& view, const RegionInfo& region) {
  if (Voters(region) != view.config.replication().max_replicas || region.InJointState() ||
      !region.down_peers.empty()) {
    return true;
  }
  return std::ranges::any_of(region.meta.peers(), [&](const metapb::Peer& peer) {
    const StoreInfo* store = StoreOf(view, peer);
    return store == nullptr || !store->up() || IsLost(view, *store) ||
           ReportsDamage(*store, region) || (IsLearner(peer) && !OwnsLearners(store));
  });
}

bool ReplicaChecker::Known(const std::string& name) {
  static const std::set<std::string>* const kNames = new std::set<std::string>{
      "learner", "replica", "rule", "split", "merge", "joint-state", "priority", "affinity"};
  return kNames->contains(name);
}

bool ReplicaChecker::Paused(const std::string& name, int64_t now_ms) const {
  auto it = paused_until_ms_.find(name);
  return it != paused_until_ms_.end() && it->second > now_ms;
}

std::optional<Operator> ReplicaChecker::Check(const ClusterView& view, RegionPtr region) const {
  if (region->leader.id() == 0 || controller_->Running(region->id()) != nullptr) {
    return std::nullopt;
  }
  if (region->InJointState()) {
    if (Paused("joint-state", view.now_ms)) return std::nullopt;
    return LeaveJointState(view, *region);
  }
  Result op = CheckDamage(view, region);
  if (!op) op = CheckKeyspaceBounds(view, *region);
  if (!op) op = CheckReplicas(view, region);
  if (!op) op = CheckLeader(view, region);
  // Late, because a rule may name a key at which stores refuse to split: repairs must still run.
  if (!op) op = CheckLabelBounds(view, *region);
  if (!op && !Paused("merge", view.now_ms)) op = CheckMerge(view, *controller_, region);
  return op;
}

ReplicaChecker::Result ReplicaChecker::CheckKeyspaceBounds(const ClusterView& view,
                                                           const RegionInfo& region) const {
  if (view.keyspaces == nullptr || Paused("split", view.now_ms)) return std::nullopt;
  return SplitAtBounds(view, region,
                       view.keyspaces->BoundsInside(region.start(), region.end(), kMaxKeysPerSplit),
                       "keyspace-split-region");
}

ReplicaChecker::Result ReplicaChecker::CheckLabelBounds(const ClusterView& view,
                                                        const RegionInfo& region) const {
  if (view.labels == nullptr || Paused("split", view.now_ms)) return std::nullopt;
  return SplitAtBounds(view, region, view.labels->BoundsInside(region, kMaxKeysPerSplit),
                       "labeler-split-region");
}

// Elections know nothing of labels, so a leader can turn up on such a store at any time.
ReplicaChecker::Result ReplicaChecker::CheckLeader(const ClusterView& view,
                                                   const RegionPtr& region) const {
  const StoreInfo* store = StoreOf(view, region->leader);
  if (store == nullptr || !view.config.RejectsLeader(*store)) return std::nullopt;
  if (AtLimit(view, "reject-leader-checker", kOpLeader, controller_->Count(kOpLeader),
              view.config.schedule().leader_schedule_limit)) {
    return std::nullopt;
  }
  const metapb::Peer* to = BestLeader(view, *region, nullptr);
  if (to == nullptr) return std::nullopt;
  return Optional(MoveLeader(view, region, StoreId(to->store_id()), "label-reject-leader", 0));
}

ReplicaChecker::Result ReplicaChecker::CheckReplicas(const ClusterView& view,
                                                     const RegionPtr& region) const {
  if (Paused("replica", view.now_ms) || Paused("rule", view.now_ms)) return std::nullopt;
  if (!NeedsRepair(view, *region) && FullyIsolated(view, *region)) return std::nullopt;
  if (AtLimit(view, "replica-checker", kOpReplica, controller_->Count(kOpReplica),
              view.config.schedule().replica_schedule_limit)) {
    return std::nullopt;
  }
  const auto& c = view.config.schedule();
  Result op;
  if (!Paused("learner", view.now_ms)) op = CheckLearner(view, region);
  if (!op && c.remove_down) op = CheckDown(view, region);
  if (!op && c.replace_offline) op = CheckOffline(view, region);
  if (!op) op = CheckCount(view, region);
  if (!op && c.location_replacement) op = CheckLocation(view, region);
  if (op) {
    op->kind |= kOpReplica;
    op->priority = std::max(op->priority, OperatorPriority::kHigh);
  }
  return op;
}

ReplicaChecker::Result ReplicaChecker::CheckLearner(const ClusterView& view,
                                                    const RegionPtr& region) const {
  const bool wanted = Voters(*region) < view.config.replication().max_replicas;
  for (const auto& p : region->meta.peers()) {
    const StoreInfo* store = StoreOf(view, p);
    if (!IsLearner(p) || OwnsLearners(store)) continue;
    const bool gone = store == nullptr || store->removed();
    // It may be catching up; on a store that is gone it never will.
    if (!gone && (region->IsPending(PeerId(p.id())) || region->IsDown(PeerId(p.id())))) continue;
    if (wanted && !gone && store->up() && !IsLost(view, *store)) {
      OperatorBuilder b(view, region, "promote-learner");
      return Optional(b.Promote(StoreId(p.store_id()))
                          .Build(0, fmt::format("promote peer: store [{}]", p.store_id())));
    }
    OperatorBuilder b(view, region, "remove-extra-learner");
    return Optional(b.RemovePeerOn(StoreId(p.store_id()))
                        .Build(kOpRegion, fmt::format("rm peer: store [{}]", p.store_id())));
  }
  return std::nullopt;
}

const StoreInfo* ReplicaChecker::FindTarget(
    const ClusterView& view, const RegionInfo& region, StoreId leaving,
    const std::function<bool(const StoreInfo&)>& allowed) const {
  stores_searched_ += view.stores.all().size();
  return BestTarget(view, region, leaving, [&](const StoreInfo& s) {
    return controller_->HasLimit(view, s.id(), true, region.approximate_size_mib) &&
           !ReportsDamage(s, region) && (!allowed || allowed(s));
  });
}

ReplicaChecker::Result ReplicaChecker::Replace(const ClusterView& view, const RegionPtr& region,
                                               const metapb::Peer& peer,
                                               const std::string& why) const {
  const StoreId from(peer.store_id());
  if (Voters(*region) > view.config.replication().max_replicas || IsLearner(peer)) {
    OperatorBuilder b(view, region, "remove-extra-" + why + "-replica");
    return Optional(
        b.RemovePeerOn(from).Build(kOpRegion, fmt::format("rm peer: store [{}]", from.value)));
  }
  if (!controller_->HasLimit(view, from, false, region->approximate_size_mib)) return std::nullopt;
  // With no other peer to take over, the new one has to lead.
  const bool must_lead =
      peer.id() == region->leader.id() && BestLeader(view, *region, nullptr) == nullptr;
  const StoreInfo* to = FindTarget(view, *region, from, [&](const StoreInfo& s) {
    return !(must_lead && view.config.RejectsLeader(s));
  });
  if (to == nullptr) return std::nullopt;
  return Optional(MovePeer(view, region, from, to->id(), "replace-" + why + "-replica", kOpRegion));
}

ReplicaChecker::Result ReplicaChecker::CheckDown(const ClusterView& view,
                                                 const RegionPtr& region) const {
  const int64_t limit_ms = view.config.schedule().max_store_down_ms;
  for (const auto& down : region->down_peers) {
    const metapb::Peer* peer = region->PeerWith(PeerId(down.peer().id()));
    if (peer == nullptr) continue;
    const StoreInfo* store = StoreOf(view, *peer);
    const bool gone = store == nullptr || store->removed();
    if (!gone && store->silent_ms(view.now_ms) < limit_ms) continue;
    if (!gone && static_cast<int64_t>(down.down_seconds()) * 1000 < limit_ms) continue;
    if (Result op = Replace(view, region, *peer, "down")) return op;
  }
  // An idle region may not report for a long time, so the silence of a store is evidence enough.
  for (const auto& peer : region->meta.peers()) {
    const StoreInfo* store = StoreOf(view, peer);
    if (store == nullptr || !store->up() || !IsLost(view, *store)) continue;
    if (!CanChange(view, *region)) break;
    if (Result op = Replace(view, region, peer, "down")) return op;
  }
  return std::nullopt;
}

ReplicaChecker::Result ReplicaChecker::CheckOffline(const ClusterView& view,
                                                    const RegionPtr& region) const {
  for (const auto& peer : region->meta.peers()) {
    const StoreInfo* store = StoreOf(view, peer);
    if (store == nullptr || store->up()) continue;
    if (Result op = Replace(view, region, peer, "offline")) return op;
  }
  return std::nullopt;
}

ReplicaChecker::Result ReplicaChecker::CheckCount(const ClusterView& view,
                                                  const RegionPtr& region) const {
  const uint64_t wanted = view.config.replication().max_replicas;
  const uint64_t voters = Voters(*region);
  if (voters < wanted && view.config.schedule().make_up) {
    const StoreInfo* to = FindTarget(view, *region, StoreId(), nullptr);
    if (to == nullptr) return std::nullopt;
    OperatorBuilder b(view, region, "make-up-replica");
    return Optional(
        b.AddPeer(to->id()).Build(kOpRegion, fmt::format("add peer: store [{}]", to->meta.id())));
  }
  if (voters > wanted && view.config.schedule().remove_extra) {
    // One that does not work goes first: without a sound one the others may lose the majority.
    const metapb::Peer* worst = UnsoundVoter(view, *region);
    if (worst == nullptr) worst = WorstPeer(view, *region);
    if (worst == nullptr) return std::nullopt;
    const StoreId store(worst->store_id());
    OperatorBuilder b(view, region, "remove-extra-replica");
    return Optional(
        b.RemovePeerOn(store).Build(kOpRegion, fmt::format("rm peer: store [{}]", store.value)));
  }
  return std::nullopt;
}

ReplicaChecker::Result ReplicaChecker::CheckLocation(const ClusterView& view,
                                                     const RegionPtr& region) const {
  if (!region->Healthy() || FullyIsolated(view, *region)) return std::nullopt;
  const metapb::Peer* worst = WorstPeer(view, *region);
  const StoreInfo* from = worst == nullptr ? nullptr : StoreOf(view, *worst);
  if (from == nullptr) return std::nullopt;
  std::vector<const StoreInfo*> others;
  for (const auto& p : region->meta.peers()) {
    if (p.id() != worst->id()) {
      if (const StoreInfo* s = StoreOf(view, p)) others.push_back(s);
    }
  }
  const double now = IsolationScore(view, *from, others);
  const StoreInfo* to = FindTarget(view, *region, from->id(), [&](const StoreInfo& s) {
    return IsolationScore(view, s, others) > now;
  });
  if (to == nullptr) return std::nullopt;
  return Optional(
      MovePeer(view, region, from->id(), to->id(), "move-to-better-location", kOpRegion));
}

}  // namespace tikv::pd
