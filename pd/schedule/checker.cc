#include "pd/schedule/checker.h"

#include <algorithm>

#include "pd/schedule/boundary_repair.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/merge.h"
#include "pd/schedule/rule_checker.h"

namespace tikv::pd {
namespace {

std::optional<Operator> Optional(absl::StatusOr<Operator> op) {
  if (!op.ok()) return std::nullopt;
  return *std::move(op);
}

std::optional<Operator> SplitAtBounds(const ClusterView& view, const RegionInfo& region,
                                      std::vector<std::string> keys, const char* desc) {
  if (keys.empty() || !view.config.schedule().allow_split) return std::nullopt;
  Operator op = SplitAt(view, region, pdpb::USEKEY, std::move(keys), desc, 0);
  op.priority = OperatorPriority::kHigh;
  return op;
}

}  // namespace

bool NeedsRepair(const ClusterView& view, const RegionInfo& region) {
  return region.InJointState() || !region.down_peers.empty() ||
         RegionFit(view, region).Violation().has_value();
}

bool RegionChecker::Known(const std::string& name) {
  static const std::set<std::string>* const kNames = new std::set<std::string>{
      "learner", "replica", "rule", "split", "merge", "joint-state", "priority", "affinity"};
  return kNames->contains(name);
}

bool RegionChecker::Paused(const std::string& name, int64_t now_ms) const {
  auto it = paused_until_ms_.find(name);
  return it != paused_until_ms_.end() && it->second > now_ms;
}

std::optional<Operator> RegionChecker::Check(const ClusterView& view, RegionPtr region) const {
  if (region->leader.id() == 0) return std::nullopt;
  if (const Operator* running = controller_->Running(region->id())) {
    return running->YieldsToRepair(view.now_ms) ? CheckRawBoundaries(view, region) : std::nullopt;
  }
  if (region->InJointState()) {
    if (Paused("joint-state", view.now_ms)) return std::nullopt;
    return LeaveJointState(view, *region);
  }
  const RuleChecker rules(view, *controller_, region, &stores_searched_);
  Result op = CheckDamage(view, region, rules);
  if (!op) op = CheckKeyspaceBounds(view, *region);
  if (!op) op = CheckGrantedBounds(view, *region);
  if (!op) op = CheckRules(view, *region, rules);
  if (!op && !RulesPaused(view.now_ms)) op = rules.RemoveFromFullStore();
  if (!op) op = CheckLeader(view, region);
  // Late, because a rule may name a key at which stores refuse to split: repairs must still run.
  if (!op) op = CheckLabelBounds(view, *region);
  if (!op) op = CheckRawBoundaries(view, region);
  if (!op && !Paused("merge", view.now_ms)) op = CheckMerge(view, *controller_, region);
  return op;
}

RegionChecker::Result RegionChecker::CheckKeyspaceBounds(const ClusterView& view,
                                                         const RegionInfo& region) const {
  if (view.keyspaces == nullptr || Paused("split", view.now_ms)) return std::nullopt;
  return SplitAtBounds(view, region,
                       view.keyspaces->BoundsInside(region.start(), region.end(), kMaxKeysPerSplit),
                       "keyspace-split-region");
}

RegionChecker::Result RegionChecker::CheckGrantedBounds(const ClusterView& view,
                                                        const RegionInfo& region) const {
  if (view.granted == nullptr || Paused("split", view.now_ms)) return std::nullopt;
  return SplitAtBounds(view, region,
                       view.granted->Inside(region.start(), region.end(), kMaxKeysPerSplit),
                       "tenant-split-region");
}

RegionChecker::Result RegionChecker::CheckLabelBounds(const ClusterView& view,
                                                      const RegionInfo& region) const {
  if (view.labels == nullptr || Paused("split", view.now_ms)) return std::nullopt;
  return SplitAtBounds(view, region, view.labels->BoundsInside(region, kMaxKeysPerSplit),
                       "labeler-split-region");
}

RegionChecker::Result RegionChecker::CheckRawBoundaries(const ClusterView& view,
                                                        const RegionPtr& region) const {
  if (!view.decodable || !HasRawBoundary(*region)) return std::nullopt;
  if (Paused("split", view.now_ms) || Paused("merge", view.now_ms)) return std::nullopt;
  return Optional(RepairBoundary(view, *controller_, region));
}

// Elections know nothing of labels, so a leader can turn up on such a store at any time.
RegionChecker::Result RegionChecker::CheckLeader(const ClusterView& view,
                                                 const RegionPtr& region) const {
  const StoreInfo* store = view.stores.Find(StoreId(region->leader.store_id()));
  if (store == nullptr || !view.config.RejectsLeader(*store)) return std::nullopt;
  if (AtLimit(view, "reject-leader-checker", kOpLeader, controller_->Count(kOpLeader),
              view.config.schedule().leader_schedule_limit)) {
    return std::nullopt;
  }
  const metapb::Peer* to = BestLeader(view, *region, nullptr);
  if (to == nullptr) return std::nullopt;
  return Optional(MoveLeader(view, region, StoreId(to->store_id()), "label-reject-leader", 0));
}

bool RegionChecker::RulesPaused(int64_t now_ms) const {
  return Paused("replica", now_ms) || Paused("rule", now_ms);
}

// Not subject to replica-schedule-limit: the operators that use it up may be waiting to refill a
// store, which takes no snapshots in a damaged range until its last replica there is gone.
RegionChecker::Result RegionChecker::CheckDamage(const ClusterView& view, const RegionPtr& region,
                                                 const RuleChecker& rules) const {
  if (!IsDamaged(view, *region, region->leader)) {
    return RulesPaused(view.now_ms) ? std::nullopt : rules.ReplaceDamaged();
  }
  // First, because a damaged leader can neither serve all reads nor send a snapshot.
  const metapb::Peer* to = BestLeader(view, *region, nullptr);
  if (to == nullptr) return std::nullopt;
  Result op = Optional(
      MoveLeader(view, region, StoreId(to->store_id()), "move-damaged-leader", kOpReplica));
  if (op) op->priority = OperatorPriority::kHigh;
  return op;
}

RegionChecker::Result RegionChecker::CheckRules(const ClusterView& view, const RegionInfo& region,
                                                const RuleChecker& rules) const {
  if (rules.Ideal()) return std::nullopt;
  const bool may_repair =
      !RulesPaused(view.now_ms) &&
      !AtLimit(view, "replica-checker", kOpReplica, controller_->Count(kOpReplica),
               view.config.schedule().replica_schedule_limit);
  const bool crosses = rules.fit().crosses_boundary();
  Result op;
  if (crosses && !Paused("split", view.now_ms)) {
    op = SplitAtBounds(view, region, view.rules.index().BoundsInside(region, kMaxKeysPerSplit),
                       "rule-split-region");
  }
  // A split that the store does not carry out must not keep lost replicas from being replaced.
  const auto replicas = rules.fit().replicas();
  const size_t voters = std::ranges::count_if(replicas, &RegionFit::Replica::votes);
  const bool degraded = voters < std::min<size_t>(rules.fit().range().Voters(),
                                                  view.config.replication().max_replicas) ||
                        std::ranges::any_of(replicas, &RegionFit::Replica::failed);
  if (!may_repair || (op && !degraded)) return op;
  Result split = std::exchange(op, std::nullopt);
  if (!Paused("learner", view.now_ms)) op = rules.FixLearners();
  if (!op) op = rules.ReplaceFailed();
  if (!op) op = rules.AddMissing();
  // The rest would act on rules that hold for only a part of the region.
  if (crosses) return op ? op : split;
  if (!op) op = rules.ShedVoter();
  // A store may decline leaders for long, and those transfers must leave room for other repairs.
  if (!op && 2 * controller_->Count(kOpLeader) < view.config.schedule().replica_schedule_limit) {
    op = rules.FixLeader();
  }
  if (!op) op = rules.ImproveIsolation();
  return op;
}

}  // namespace tikv::pd
