#include "server/control/lock_free_regions.h"

#include <atomic>
#include <memory>

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/extensions.pb.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

// Ids and versions of the replicas that have applied every lock that can commit by `ts`.
absl::StatusOr<std::vector<std::pair<RegionId, uint64_t>>> ClosedRegions(
    const LockFreeDependencies& deps, uint64_t ts) {
  std::vector<std::pair<RegionId, uint64_t>> closed;
  const auto it = deps.engine->NewIterator(
      engine::Cf::kRaft,
      {.lower = std::string(kRegionStateFirst), .upper = std::string(kRegionStateLast)});
  raft_serverpb::RegionLocalState state;
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (!state.ParseFromArray(it->value().data(), static_cast<int>(it->value().size()))) continue;
    const RegionId id(state.region().id());
    const metapb::Peer* self = FindPeerOnStore(state.region(), deps.store.value);
    if (self != nullptr && deps.resolver->ClosedTs(id, PeerId(self->id())) >= ts) {
      closed.emplace_back(id, state.region().region_epoch().version());
    }
  }
  RETURN_IF_ERROR(it->status());
  return closed;
}

absl::StatusOr<replicapb::LockFreeResponse> FindLockFree(const LockFreeDependencies& deps,
                                                         uint64_t ts) {
  ASSIGN_OR_RETURN(const auto closed, ClosedRegions(deps, ts));
  // A replica's state stops being Normal before any of its data is deleted.
  const auto snapshot = deps.engine->GetSnapshot();
  replicapb::LockFreeResponse response;
  for (const auto& [id, version] : closed) {
    const auto state = ReadRegionState(*snapshot, id);
    if (!state || state->state() != raft_serverpb::PeerState::Normal ||
        state->region().region_epoch().version() != version)
      continue;
    const auto locks =
        snapshot->NewIterator(engine::Cf::kLock, {.lower = DataKey(state->region().start_key()),
                                                  .upper = DataEndKey(state->region().end_key())});
    locks->SeekToFirst();
    if (locks->Valid() || !locks->status().ok()) continue;
    replicapb::LockFreeResponse::Region* region = response.add_regions();
    region->set_id(id.value);
    region->set_version(version);
  }
  return response;
}

}  // namespace

void RegisterLockFreeRegions(rpc::Server* server, LockFreeDependencies deps) {
  const auto running = std::make_shared<std::atomic<bool>>(false);
  rpc::Unary<replicapb::LockFreeRequest, replicapb::LockFreeResponse>(
      *server, "/replicapb.Replicas/GetLockFreeRegions",
      [=](const replicapb::LockFreeRequest& request, const rpc::CallContext&,
          rpc::Responder<replicapb::LockFreeResponse> responder) {
        if (request.cluster_id() != deps.cluster.value) {
          return responder.Fail(
              FailedPrecondition("this store belongs to cluster {}", deps.cluster.value));
        }
        if (running->exchange(true))
          return responder.Fail(ResourceExhausted("another such request is running"));
        deps.background->Post([=, ts = request.ts(), responder = std::move(responder)]() mutable {
          const auto response = FindLockFree(deps, ts);
          *running = false;
          responder.Finish(response);
        });
      });
}

}  // namespace tikv::server
