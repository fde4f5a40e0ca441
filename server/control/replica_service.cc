#include "server/control/replica_service.h"

#include <atomic>
#include <memory>

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/debugpb.pb.h"

namespace tikv::server {
namespace {

// Debug's reply has no fields, so it tells a difference as an error.
absl::StatusOr<debugpb::RegionConsistencyCheckResponse> AsDebugReply(
    const absl::StatusOr<replicapb::CheckResponse>& check) {
  RETURN_IF_ERROR(check.status());
  absl::Status incomplete;
  for (const replicapb::ReplicaChecksum& replica : check->replicas()) {
    if (replica.verdict() == replicapb::ReplicaChecksum::NO_ANSWER) {
      incomplete = Unavailable("the replica on store {} did not answer", replica.store_id());
    } else if (replica.verdict() != replicapb::ReplicaChecksum::EQUAL) {
      return DataLoss("the replica on store {} differs from the others or is unreadable",
                      replica.store_id());
    }
  }
  RETURN_IF_ERROR(incomplete);
  return debugpb::RegionConsistencyCheckResponse();
}

// An answer visits all replicas on the Raft threads, so only a few may wait.
void RegisterLeaderViews(rpc::Server* server, ClusterId cluster, RaftStore* regions) {
  constexpr int kMaxWaiting = 8;
  const auto waiting = std::make_shared<std::atomic<int>>(0);
  rpc::Unary<replicapb::LeaderViewsRequest, replicapb::LeaderViewsResponse>(
      *server, "/replicapb.Replicas/GetLeaderViews",
      [=](const replicapb::LeaderViewsRequest& request, const rpc::CallContext&,
          rpc::Responder<replicapb::LeaderViewsResponse> responder) {
        if (request.cluster_id() != cluster.value) {
          return responder.Fail(
              FailedPrecondition("this store belongs to cluster {}", cluster.value));
        }
        if (*waiting >= kMaxWaiting)
          return responder.Fail(ResourceExhausted("too many pending requests"));
        ++*waiting;
        regions->CollectLeaderViews([waiting, responder = std::move(responder)](
                                        std::vector<replicapb::LeaderView> views) mutable {
          replicapb::LeaderViewsResponse response;
          for (replicapb::LeaderView& view : views) *response.add_regions() = std::move(view);
          responder.Reply(response);
          --*waiting;
        });
      });
}

}  // namespace

void RegisterReplicaService(rpc::Server* server, ClusterId cluster, RaftStore* regions) {
  RegisterLeaderViews(server, cluster, regions);
  rpc::Unary<replicapb::CheckRequest, replicapb::CheckResponse>(
      *server, "/replicapb.Replicas/Check",
      [regions](const auto& request, const rpc::CallContext&, auto responder) {
        regions->CheckReplicas(RegionId(request.region_id()),
                               [responder = std::move(responder)](
                                   const absl::StatusOr<replicapb::CheckResponse>& check) mutable {
                                 responder.Finish(check);
                               });
      });
  rpc::Unary<debugpb::RegionConsistencyCheckRequest, debugpb::RegionConsistencyCheckResponse>(
      *server, "/debugpb.Debug/CheckRegionConsistency",
      [regions](const auto& request, const rpc::CallContext&, auto responder) {
        regions->CheckReplicas(RegionId(request.region_id()),
                               [responder = std::move(responder)](
                                   const absl::StatusOr<replicapb::CheckResponse>& check) mutable {
                                 responder.Finish(AsDebugReply(check));
                               });
      });
}

void RegisterSafePointRefresh(rpc::Server* server, SafePointGuard* guard) {
  rpc::Unary<replicapb::RefreshRequest, replicapb::RefreshResponse>(
      *server, "/replicapb.Replicas/RefreshSafePoints",
      [guard](const replicapb::RefreshRequest&, const rpc::CallContext&,
              rpc::Responder<replicapb::RefreshResponse> responder) {
        guard->Refresh([responder = std::move(responder)](absl::Status s) mutable {
          s.ok() ? responder.Reply(replicapb::RefreshResponse()) : responder.Fail(std::move(s));
        });
      });
}

}  // namespace tikv::server
