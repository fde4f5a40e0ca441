#include "pd/schedule/merge.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "pd/schedule/boundary_repair.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/checker.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/fit.h"
#include "pd/schedule/hot_statistics.h"
#include "protocol/keyspace.h"

namespace tikv::pd {
namespace {

absl::Status CheckMergeFormat(const ClusterView& view) {
  return CheckFeatureFormat("merging regions", kMergeFormat,
                            view.stores.UsableFormat(view.cluster_format));
}

bool AreAdjacent(const RegionInfo& a, const RegionInfo& b) {
  return (!a.end().empty() && a.end() == b.start()) || (!b.end().empty() && b.end() == a.start());
}

// Whether PD itself would split the two apart again.
bool HaveFixedBoundary(const ClusterView& view, const RegionInfo& a, const RegionInfo& b) {
  CHECK(AreAdjacent(a, b));
  const std::string_view key = std::max(a.start(), b.start());
  return view.rules.index().IsBound(key) ||
         (view.keyspaces != nullptr && view.keyspaces->IsBound(key)) ||
         (view.granted != nullptr && view.granted->Contains(key)) ||
         (view.labels != nullptr && view.labels->IsBound(key));
}

// The prefix of the TiDB table in which the region starts; "" outside of tables.
std::string TablePrefix(const ClusterView& view, const RegionInfo& region) {
  constexpr size_t kTableBytes = 9;
  std::string_view start = region.start();
  std::string key = DecodeMemcomparable(&start).value_or("");
  if (view.keyspaces != nullptr && key.starts_with(protocol::kTxnKeyMode))
    key.erase(0, protocol::kKeyspacePrefixBytes);
  return key.starts_with('t') && key.size() >= kTableBytes ? key.substr(0, kTableBytes) : "";
}

// Whether the merged region would stay clear of the size at which its stores split it.
bool FitTogether(const ClusterView& view, const RegionInfo& source, const RegionInfo& target) {
  if (source.measured_bytes == 1) return true;  // It is empty.
  const auto fits = [](uint64_t a, uint64_t b, uint64_t split_above) {
    const uint64_t most = split_above - split_above / 6;  // Sizes are estimates, and they lag.
    return a <= most && b <= most - a;
  };
  return std::ranges::all_of(target.meta.peers(), [&](const metapb::Peer& peer) {
    const StoreInfo* store = view.stores.Find(StoreId(peer.store_id()));
    return store != nullptr &&
           fits(source.measured_bytes, target.measured_bytes,
                store->AnnouncedSetting("region-max-size", 384 << 20)) &&
           fits(source.approximate_keys, target.approximate_keys,
                store->AnnouncedSetting("region-max-keys", 3'840'000));
  });
}

bool IsMeasuredAndOld(const ClusterView& view, const RegionInfo& region) {
  return region.reported && region.measured_bytes != 0 &&
         view.now_ms - region.split_at_ms >= view.config.schedule().split_merge_interval_ms;
}

// The parts of a load-based split look cold until a store heartbeat has covered some of their life.
bool MayBeHot(const ClusterView& view, const RegionInfo& region) {
  constexpr int64_t kObservedMs = 1'000;
  const StoreInfo* store = view.stores.Find(StoreId(region.leader.store_id()));
  return store == nullptr || store->heartbeat_ms() < region.split_at_ms + kObservedMs ||
         (view.hot != nullptr && view.hot->Find(region.id()) != nullptr);
}

// Why the region can be neither source nor target, as a word for metrics; nullptr if it can.
const char* MergeObstacle(const ClusterView& view, const OperatorController& running,
                          const RegionInfo& region) {
  if (running.Running(region.id()) != nullptr) return "has-operator";
  if (view.Pinned(region) || (view.labels != nullptr && view.labels->DeniesMerging(region))) {
    return "denied";
  }
  if (region.meta.is_in_flashback()) return "flashback";
  if (view.decodable && HasRawBoundary(region)) return "raw-boundary";
  if (NeedsRepair(view, region)) return "abnormal-replica";
  const auto sound = [&](const metapb::Peer& peer) { return IsSound(view, region, peer); };
  if (!std::ranges::all_of(region.meta.peers(), sound)) return "special-peer";
  return MayBeHot(view, region) ? "hot-region" : nullptr;
}

// Whether the stores may give and take the peers that have to move.
bool CanMoveTo(const ClusterView& view, const OperatorController& running, const RegionInfo& source,
               const RegionInfo& target) {
  // Without placement rules, learners belong to another engine.
  const auto movable = [&](const metapb::Peer& p) {
    return !IsLearner(p) || view.rules.customized();
  };
  const auto may_give = [&](const metapb::Peer& peer) {
    const StoreId id(peer.store_id());
    return target.PeerOn(id) != nullptr ||
           (movable(peer) && running.HasLimit(view, id, StoreWork::kRemove, source));
  };
  const auto may_take = [&](const metapb::Peer& peer) {
    const StoreId id(peer.store_id());
    if (source.PeerOn(id) != nullptr) return true;
    const StoreInfo* store = view.stores.Find(id);
    return store != nullptr && movable(peer) && RegionTargetObstacle(view, *store) == nullptr &&
           running.HasLimit(view, id, StoreWork::kAdd, source);
  };
  return std::ranges::all_of(source.meta.peers(), may_give) &&
         std::ranges::all_of(target.meta.peers(), may_take);
}

// The source's data gets the target's placement, which may be waiting for a better store.
bool KeepsIsolation(const ClusterView& view, const RegionInfo& source, const RegionInfo& target) {
  return RegionFit(view, target).TotalIsolation() >= RegionFit(view, source).TotalIsolation();
}

RegionPtr PickMergeTarget(const ClusterView& view, const OperatorController& running,
                          const RegionInfo& source) {
  const ScheduleConfig& config = view.config.schedule();
  const auto qualifies = [&](const RegionPtr& target) {
    return target != nullptr && IsMeasuredAndOld(view, *target) &&
           !HaveFixedBoundary(view, source, *target) &&
           (config.cross_table_merge || TablePrefix(view, source) == TablePrefix(view, *target)) &&
           MergeObstacle(view, running, *target) == nullptr && FitTogether(view, source, *target) &&
           KeepsIsolation(view, source, *target) && CanMoveTo(view, running, source, *target);
  };
  RegionPtr first = view.regions.Next(source);
  RegionPtr second = config.one_way_merge ? nullptr : view.regions.Prev(source.start());
  if (first && second && second->measured_bytes < first->measured_bytes) first.swap(second);
  if (qualifies(first)) return first;
  return qualifies(second) ? second : nullptr;
}

}  // namespace

absl::StatusOr<Operator> MergeInto(const ClusterView& view, RegionPtr source, RegionPtr target,
                                   std::string desc, uint32_t kind) {
  CHECK(source != nullptr && target != nullptr);
  const uint64_t from = source->meta.id(), to = target->meta.id();
  if (!AreAdjacent(*source, *target)) {
    return FailedPrecondition("[PD:region:ErrRegionNotAdjacent]two regions are not adjacent");
  }
  RETURN_IF_ERROR(CheckMergeFormat(view));
  if (HaveFixedBoundary(view, *source, *target)) {
    return FailedPrecondition(
        "the boundary of a keyspace, a grant, a placement rule or a label rule separates regions "
        "{} and {}",
        from, to);
  }
  if (target->InJointState()) return FailedPrecondition("region {} is in joint state", to);
  OperatorBuilder builder(view, std::move(source), std::move(desc));
  return builder.MergeWith(std::move(target))
      .Build(kind, fmt::format("merge: region {} to {}", from, to));
}

std::optional<Operator> CheckMerge(const ClusterView& view, const OperatorController& running,
                                   const RegionPtr& region) {
  const ScheduleConfig& config = view.config.schedule();
  if (config.merge_schedule_limit == 0 || !IsMeasuredAndOld(view, *region) ||
      region->approximate_size_mib > config.max_merge_region_size ||
      region->approximate_keys > config.max_merge_region_keys) {
    return std::nullopt;
  }
  const size_t operators = running.Count(kOpMerge);
  CHECK_EQ(operators % 2, 0U) << "a merge has lost one of its operators";
  if (AtLimit(view, "merge-checker", kOpMerge, operators / 2, config.merge_schedule_limit)) {
    return std::nullopt;
  }
  const auto skip = [&](std::string_view why) {
    if (view.observer != nullptr) view.observer->OnMergeCheck(why);
    return std::nullopt;
  };
  if (const char* obstacle = MergeObstacle(view, running, *region)) return skip(obstacle);
  RegionPtr target = PickMergeTarget(view, running, *region);
  if (target == nullptr) return skip("no-target");
  if (!CheckMergeFormat(view).ok()) return skip("old-store");
  absl::StatusOr<Operator> op = MergeInto(view, region, std::move(target), "merge-region", 0);
  if (!op.ok()) return skip("create-operator-fail");
  return *std::move(op);
}

}  // namespace tikv::pd
