// What people and programs tell a cluster to do, by PD's own means.
#include "e2e/sim/world/nemesis.h"
#include "pd/cluster/cluster.h"
#include "pd/meta/store/replicated_store.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/merge.h"

namespace tikv::sim {
namespace {

using pd::ClusterView;
using pd::Operator;
using pd::RegionPtr;

constexpr char kBy[] = "simulation";

RegionPtr AnyRegion(const ClusterView& view, Random* random) {
  const std::vector<RegionPtr> regions = view.regions.Scan("", "", 0);
  return regions.empty() ? nullptr : regions[random->Uniform(regions.size())];
}

// A follower gets the lead.
absl::StatusOr<Operator> Transfer(const ClusterView& view, const RegionPtr& region,
                                  Random* random) {
  const auto& peers = region->meta.peers();
  const metapb::Peer& to = peers[static_cast<int>(random->Uniform(peers.size()))];
  return pd::MoveLeader(view, region, StoreId(to.store_id()), kBy, pd::kOpAdmin);
}

// Somebody else's replica replaces one.
absl::StatusOr<Operator> Move(const ClusterView& view, const RegionPtr& region, Random* random) {
  std::vector<uint64_t> free;
  for (const auto& [id, store] : view.stores.all()) {
    if (store.up() && region->PeerOn(StoreId(id)) == nullptr) free.push_back(id);
  }
  if (free.empty()) return absl::FailedPreconditionError("no store without a replica");
  const auto& peers = region->meta.peers();
  const uint64_t from = peers[static_cast<int>(random->Uniform(peers.size()))].store_id();
  return pd::MovePeer(view, region, StoreId(from), StoreId(free[random->Uniform(free.size())]), kBy,
                      pd::kOpAdmin);
}

absl::StatusOr<Operator> Merge(const ClusterView& view, const RegionPtr& region, Random* random) {
  const std::vector<RegionPtr> pair = view.regions.Scan(region->start(), "", 2);
  if (pair.size() < 2) return absl::FailedPreconditionError("no neighbour");
  const size_t source = random->Uniform(2);
  return pd::MergeInto(view, pair[source], pair[1 - source], kBy, pd::kOpAdmin);
}

absl::StatusOr<Operator> OperatorFor(Fault order, const ClusterView& view, const RegionPtr& region,
                                     Random* random) {
  switch (order) {
    case Fault::kTransferLeader:
      return Transfer(view, region, random);
    case Fault::kSplit:
      return pd::SplitAt(view, *region, pdpb::SCAN, {}, kBy, pd::kOpAdmin);
    case Fault::kMerge:
      return Merge(view, region, random);
    default:
      return Move(view, region, random);
  }
}

}  // namespace

void Nemesis::Order(const ActivePtr& active) {
  const Episode& e = *active->episode;
  Random* const random = &active->random;
  if (e.what == Fault::kAddStore || e.what == Fault::kAddPd) {
    e.what == Fault::kAddStore ? cluster_->AddStore() : cluster_->AddPd();
    return RefreshLinks();
  }
  pd::Cluster* const cluster = cluster_->pd();
  if (cluster == nullptr) return;
  if (e.what == Fault::kResignPd) {
    cluster_->pd_leader()->node.member().store().Resign([](const absl::Status&) {});
    return;
  }
  if (e.what == Fault::kRemoveStore) {
    for (const auto& store : cluster_->stores()) {
      if (std::ranges::count(active->whom, &store->machine) == 0) continue;
      const uint64_t id = store->node.store_id();
      cluster->stores().Remove(StoreId(id), /*destroyed=*/false,
                               [this](const absl::Status& removed) {
                                 if (removed.ok()) cluster_->Count("stores removed");
                               });
    }
    return;
  }
  if (e.what == Fault::kRemovePd) {
    for (const auto& pd : cluster_->pds()) {
      if (std::ranges::count(active->whom, &pd->machine) == 0 || !pd->node.running()) continue;
      pd->removed = true;
      cluster_->pd_leader()->node.member().store().RemoveMember(
          pd->node.member().store().Self().id,
          [this, host = pd.get()](const absl::Status& removed) {
            if (removed.ok()) cluster_->Count("members removed");
            host->removed = removed.ok();
            host->may_be_removed = !removed.ok();
            if (std::exchange(host->start_skipped, false) && !host->removed && !host->down)
              host->Start();
          });
    }
    return;
  }
  for (uint32_t i = 0; i < e.count; ++i) {
    const absl::Status added =
        cluster->operators().Add([&](const ClusterView& view) -> absl::StatusOr<Operator> {
          const RegionPtr region = AnyRegion(view, random);
          if (region == nullptr) return absl::NotFoundError("no region");
          absl::StatusOr<Operator> op = OperatorFor(e.what, view, region, random);
          if (op.ok()) op->priority = pd::OperatorPriority::kUrgent;
          return op;
        });
    if (added.ok()) cluster_->Count("operators");
  }
}

}  // namespace tikv::sim
