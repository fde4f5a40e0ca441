#include "pd/cluster/recovery_runner.h"

#include <algorithm>

#include "pd/cluster/rollbacks.h"
#include "protocol/pd_recovery.h"
#include "protocol/reason.h"

namespace tikv::pd {
namespace {

bool WasRebuiltFrom(const ClusterState& state, uint64_t store) {
  return std::ranges::any_of(state.markers, [store](const std::string& marker) {
    return marker.starts_with(protocol::kExpectedStoresMarker) &&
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
      return protocol::WithReason(protocol::Reasons::TEMPORARY,
                                  InvalidArgument("store {} is up and connected", id));
    if (++new_tombstones > kMaxNewTombstones)
      return InvalidArgument(
          "at most {} stores can be removed at a time: name some, abort, and then name all",
          kMaxNewTombstones);
  }
  return absl::OkStatus();
}

std::set<uint64_t> Survivors(const ClusterState& state, const RecoveryRequest& request) {
  std::set<uint64_t> survivors;
  for (const auto& [id, store] : state.stores.all()) {
    if (!store.removed() && !request.failed_stores.contains(id)) survivors.insert(id);
  }
  return survivors;
}

}  // namespace

// Heartbeats are answered only once this change is durable.
void RecoveryRunner::Start(const RecoveryRequest& request, Callback<absl::Status> done) {
  const auto start = [&](const LockedState& state, MetaOps* ops) -> absl::Status {
    RETURN_IF_ERROR(CheckMayStart(*state, request));
    const int64_t now_ms = leader_->NowMs();
    RecoveryRequest checked = request;
    checked.hypothetical = std::ranges::any_of(request.failed_stores, [&](uint64_t id) {
      const StoreInfo* store = state->stores.Find(StoreId(id));
      return store != nullptr && !store->removed() &&
             !store->SilentFor(0, now_ms, state->leader_since_ms);
    });
    recovery_.Start(std::move(checked), Survivors(*state, request), now_ms);
    if (request.dry_run) return absl::OkStatus();
    dispatcher_->CancelAll(state, "unsafe recovery");
    for (const uint64_t id : request.failed_stores) stores_->Destroy(state, StoreId(id), ops);
    std::ranges::move(NewEpochOps(leader_, state), std::back_inserter(*ops));
    return absl::OkStatus();
  };
  leader_->Change(start, std::move(done));
}

absl::Status RecoveryRunner::CheckMayStart(const ClusterState& state,
                                           const RecoveryRequest& request) const {
  if (recovery_.state() == UnsafeRecovery::State::kRunning) {
    return AlreadyExists("unsafe recovery is running");
  }
  RETURN_IF_ERROR(CheckFailedStores(state, request, leader_->NowMs()));
  if (Survivors(state, request).empty()) return InvalidArgument("no store would be left");
  // A failed store may be all that keeps the format low.
  const int format =
      FormatView::Of(state, leader_->host().meta->Members()).Next(request.failed_stores);
  RETURN_IF_ERROR(CheckFeatureFormat("unsafe recovery", kUnsafeRecoveryFormat,
                                     state.stores.UsableFormat(format, request.failed_stores)));
  if (state.config.dr().active() && !request.dry_run) {
    return InvalidArgument(
        "a recovered region begins in one site: set replication-mode to majority first");
  }
  return absl::OkStatus();
}

bool RecoveryRunner::Abort() {
  const LockedState state = leader_->Lock();
  if (recovery_.state() != UnsafeRecovery::State::kRunning) return false;
  recovery_.Fail("aborted", leader_->NowMs());
  return true;
}

void RecoveryRunner::OnStoreHeartbeat(const LockedState& state,
                                      const pdpb::StoreHeartbeatRequest& request,
                                      pdpb::StoreHeartbeatResponse* reply) {
  if (recovery_.state() != UnsafeRecovery::State::kRunning) return;
  if (const absl::Status s = CheckMayGoOn(*state, request.store_report()); !s.ok()) {
    return recovery_.Fail(std::string(Message(s)), leader_->NowMs());
  }
  const auto known_version = [&](const DamagedRange& range) {
    uint64_t version = 0;
    for (const RegionPtr& region : state->regions.Scan(range.start, range.end, 0)) {
      version = std::max(version, region->meta.region_epoch().version());
    }
    return version;
  };
  recovery_.OnStoreHeartbeat(request, leader_->NowMs(),
                             {dispatcher_->View(state).new_id, known_version}, reply);
  // The report of a forced split may have come between two attempts, and would hide a serving
  // region.
  for (const uint64_t id : reply->recovery_plan().tombstones()) regions_->Drop(state, RegionId(id));
  if (recovery_.state() != UnsafeRecovery::State::kFinished || recovery_.request().dry_run) return;
  leader_->Write(state, NewEpochOps(leader_, state));  // A backup may have begun since the start.
  leader_->Warn({fmt::format("unsafe recovery has finished; {} ranges may have lost writes",
                             recovery_.damaged().size())});
  checkers_->RecheckAll(state);
}

absl::Status RecoveryRunner::CheckMayGoOn(const ClusterState& state,
                                          const pdpb::StoreReport& report) const {
  for (const uint64_t id : recovery_.request().failed_stores) {
    const StoreInfo* store = state.stores.Find(StoreId(id));
    if (!recovery_.request().dry_run && store != nullptr && !store->removed()) {
      return FailedPrecondition("the removal of store {} could not be saved", id);
    }
  }
  const uint64_t id = FindUnregistered(state, report);
  if (id == 0) return absl::OkStatus();
  return FailedPrecondition(
      "store {} has not registered since PD was rebuilt: start it, or name it as failed", id);
}

absl::Status AskToRegisterAgain(const ClusterState& state, StoreId id) {
  if (!WasRebuiltFrom(state, id.value)) return absl::OkStatus();
  return NotFound("store {} not found; {}", id.value, protocol::kRegisterAgain);
}

}  // namespace tikv::pd
