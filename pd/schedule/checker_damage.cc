// What ReplicaChecker does about replicas whose stores report damaged data.
#include <algorithm>

#include "pd/schedule/builder.h"
#include "pd/schedule/checker.h"
#include "pd/schedule/filter.h"

namespace tikv::pd {
namespace {

std::optional<Operator> AsRepair(absl::StatusOr<Operator> op) {
  if (!op.ok()) return std::nullopt;
  op->kind |= kOpReplica;
  op->priority = OperatorPriority::kHigh;
  return *std::move(op);
}

}  // namespace

// Not subject to replica-schedule-limit: the operators that use it up may be waiting to refill a
// store, which takes no snapshots in a damaged range until its last replica there is gone.
ReplicaChecker::Result ReplicaChecker::CheckDamage(const ClusterView& view,
                                                   const RegionPtr& region) const {
  const auto& peers = region->meta.peers();
  const auto damaged = std::ranges::find_if(
      peers, [&](const metapb::Peer& peer) { return IsDamaged(view, *region, peer); });
  if (damaged == peers.end()) return std::nullopt;
  // First, because a damaged leader can neither serve all reads nor send a snapshot.
  if (IsDamaged(view, *region, region->leader)) {
    const metapb::Peer* to = BestLeader(view, *region, nullptr);
    if (to == nullptr) return std::nullopt;
    return AsRepair(MoveLeader(view, region, StoreId(to->store_id()), "move-damaged-leader", 0));
  }
  if (Paused("replica", view.now_ms) || Paused("rule", view.now_ms)) return std::nullopt;
  // A replacement keeps the old replica until the new one has read a whole copy.
  if (Result op = Replace(view, region, *damaged, "damaged")) return AsRepair(*std::move(op));
  const StoreId store(damaged->store_id());
  const auto undamaged = [&](const StoreInfo& spare) { return !ReportsDamage(spare, *region); };
  if (BestTarget(view, *region, store, undamaged) != nullptr) return std::nullopt;  // Store limit.
  // Nothing has verified the other copies, and most of this one can still be read.
  const auto stays = [&](const metapb::Peer& peer) { return IsVoter(peer) && &peer != &*damaged; };
  if (IsVoter(*damaged) && std::ranges::count_if(peers, stays) < 2) return std::nullopt;
  // The builder refuses this unless most of the other voters are sound.
  OperatorBuilder builder(view, region, "remove-damaged-replica");
  return AsRepair(builder.RemovePeerOn(store).Build(
      kOpRegion, fmt::format("rm peer: store [{}]", store.value)));
}

}  // namespace tikv::pd
