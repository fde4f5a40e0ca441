// Cluster's part in recovering from lost stores and from a lost PD.
#include <algorithm>

#include "lib/base/status.h"
#include "lib/pdchannel/pd_recovery.h"
#include "pd/cluster/cluster.h"
#include "pd/cluster/format.h"

namespace tikv::pd {
namespace {

bool WasRebuiltFrom(const ClusterState& state, uint64_t store) {
  return std::ranges::any_of(state.markers, [store](const std::string& marker) {
    return marker.starts_with(pdchannel::kExpectedStoresMarker) &&
           marker.find(fmt::format(",{},", store)) != std::string::npos;
  });
}

// A store with replicas that a rebuilt PD still waits for, and that nobody has called lost; or 0.
uint64_t FindUnregistered(const ClusterState& state, const pdpb::StoreReport& report) {
  for (const pdpb::PeerReport& replica : report.peer_reports()) {
    for (const metapb::Peer& peer : replica.region_state().region().peers()) {
      const uint64_t id = peer.store_id();
      if (state.stores.Find(StoreId(id)) == nullptr && WasRebuiltFrom(state, id) &&
          !state.recovery.request().failed_stores.contains(id))
        return id;
    }
  }
  return 0;
}

absl::Status CheckFailedStores(const ClusterState& state, const RecoveryRequest& request,
                               int64_t now_ms) {
  constexpr size_t kMaxNewTombstones = 120;  // They take one transaction.
  size_t new_tombstones = 0;
  for (const uint64_t id : request.failed_stores) {
    const StoreInfo* store = state.stores.Find(StoreId(id));
    if (store == nullptr && WasRebuiltFrom(state, id)) continue;
    if (store == nullptr) return InvalidArgument("store {} doesn't exist", id);
    if (store->removed() || request.dry_run) continue;
    if (!store->SilentFor(0, now_ms, state.leader_since_ms))
      return InvalidArgument("store {} is up and connected", id);
    if (++new_tombstones > kMaxNewTombstones)
      return InvalidArgument(
          "at most {} stores can be removed at a time: name some, abort, and then name all",
          kMaxNewTombstones);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::set<uint64_t>> Survivors(const ClusterState& state,
                                             const RecoveryRequest& request) {
  std::set<uint64_t> survivors;
  for (const auto& [id, store] : state.stores.all()) {
    if (store.removed() || request.failed_stores.contains(id)) continue;
    survivors.insert(id);
  }
  if (survivors.empty()) return InvalidArgument("no store would be left");
  return survivors;
}

std::vector<meta::Op> NewHistoryOps(int64_t now_ms, Random* random) {
  std::vector<meta::Op> ops;
  for (const auto& [key, value] : pdchannel::NewHistoryRecords(now_ms, random->Next())) {
    ops.push_back(meta::Op::Put(key, value));
  }
  return ops;
}

}  // namespace

// Heartbeats are answered only once this change is durable, so no store acts while a failed one
// could still come back.
void Cluster::StartUnsafeRecovery(const RecoveryRequest& request, Done done) {
  const auto start = [&](ClusterState& state) -> absl::StatusOr<std::vector<meta::Op>> {
    if (state.recovery.state() == UnsafeRecovery::State::kRunning)
      return AlreadyExists("unsafe recovery is running");
    RETURN_IF_ERROR(CheckFailedStores(state, request, NowMs()));
    ASSIGN_OR_RETURN(const std::set<uint64_t> survivors, Survivors(state, request));
    // A failed store may be all that keeps the format low.
    const int format = NextFormat(state, host_.meta->Members(), request.failed_stores);
    RETURN_IF_ERROR(CheckFeatureFormat("unsafe recovery", kUnsafeRecoveryFormat,
                                       state.stores.UsableFormat(format, request.failed_stores)));
    if (state.config.dr().active() && !request.dry_run) {
      return InvalidArgument(
          "a recovered region begins in one site: set replication-mode to majority first");
    }
    RecoveryRequest checked = request;
    checked.hypothetical = std::ranges::any_of(request.failed_stores, [&](uint64_t id) {
      const StoreInfo* store = state.stores.Find(StoreId(id));
      return store != nullptr && !store->removed() &&
             !store->SilentFor(0, NowMs(), state.leader_since_ms);
    });
    state.recovery.Start(std::move(checked), survivors, NowMs());
    std::vector<meta::Op> ops;
    if (request.dry_run) return ops;
    while (!state.operators.running().empty()) {
      RETURN_IF_ERROR(state.operators.Cancel(state.operators.running().begin()->first, NowMs(),
                                             "unsafe recovery"));
    }
    for (const uint64_t id : request.failed_stores) {
      if (state.stores.Find(StoreId(id)) == nullptr) continue;
      metapb::Store& store = state.stores.FindMutable(StoreId(id))->meta;
      if (store.state() == metapb::Tombstone) continue;
      store.set_state(metapb::Tombstone);
      store.set_node_state(metapb::Removed);
      store.set_physically_destroyed(true);
      ops.push_back(meta::Op::Put(keys_->Store(id), store.SerializeAsString()));
    }
    std::ranges::move(NewHistoryOps(NowMs(), &random_), std::back_inserter(ops));
    return ops;
  };
  Change(start, std::move(done));
}

void Cluster::AdvanceRecovery(const pdpb::StoreHeartbeatRequest& request,
                              pdpb::StoreHeartbeatResponse* reply) {
  UnsafeRecovery& recovery = state_.recovery;
  for (const uint64_t id : recovery.request().failed_stores) {
    const StoreInfo* store = state_.stores.Find(StoreId(id));
    if (!recovery.request().dry_run && store != nullptr && !store->removed()) {
      return recovery.Fail(fmt::format("the removal of store {} could not be saved", id), NowMs());
    }
  }
  if (const uint64_t id = FindUnregistered(state_, request.store_report()); id != 0) {
    return recovery.Fail(
        fmt::format(
            "store {} has not registered since PD was rebuilt: start it, or name it as failed", id),
        NowMs());
  }
  const auto known_version = [this](const DamagedRange& range) {
    uint64_t version = 0;
    for (const RegionPtr& region : state_.regions.Scan(range.start, range.end, 0))
      version = std::max(version, region->meta.region_epoch().version());
    return version;
  };
  recovery.OnStoreHeartbeat(request, NowMs(), {View().new_id, known_version}, reply);
  // The report of a forced split may have come between two attempts, and would hide a serving
  // region.
  for (const uint64_t id : reply->recovery_plan().tombstones()) {
    const std::lock_guard routing(routing_mu_);
    if (state_.regions.Remove(RegionId(id)) != nullptr && cache_ != nullptr)
      cache_->Remove(RegionId(id));
  }
  if (recovery.state() != UnsafeRecovery::State::kFinished || recovery.request().dry_run) return;
  // A backup may have begun since the start.
  writer_.Write(term_, NewHistoryOps(NowMs(), &random_), nullptr);
  Warn({fmt::format("unsafe recovery has finished; {} ranges may have lost writes",
                    recovery.damaged().size())});
  state_.patrol.Recheck();
}

absl::Status Cluster::AskToRegisterAgain(StoreId id) const {
  return WasRebuiltFrom(state_, id.value)
             ? NotFound("store {} not found; {}", id.value, pdchannel::kRegisterAgain)
             : absl::OkStatus();
}

}  // namespace tikv::pd
