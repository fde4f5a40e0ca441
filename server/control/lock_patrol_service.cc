#include "server/control/lock_patrol_service.h"

#include <utility>

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/extensions.pb.h"

namespace tikv::server {

void RegisterLockPatrol(rpc::Server* server, ClusterId cluster, Resolver* resolver) {
  rpc::Unary<replicapb::PatrolRequest, replicapb::PatrolResponse>(
      *server, kLockPatrolPath,
      [=](const replicapb::PatrolRequest& request, const rpc::CallContext&,
          rpc::Responder<replicapb::PatrolResponse> responder) {
        if (request.cluster_id() != cluster.value) {
          return responder.Fail(
              FailedPrecondition("this store belongs to cluster {}", cluster.value));
        }
        if (resolver == nullptr) return responder.Reply({});
        resolver->Patrol(request,
                         [responder = std::move(responder)](
                             const absl::StatusOr<replicapb::PatrolResponse>& report) mutable {
                           responder.Finish(report);
                         });
      });
}

}  // namespace tikv::server
