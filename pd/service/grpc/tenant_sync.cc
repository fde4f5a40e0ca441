// replicapb.Tenants: stores fetch the access table, and report what tenants do.
#include "pd/service/grpc/pd_service.h"
#include "protocol/grants.h"

namespace tikv::pd {
namespace {

void SyncTenants(Cluster* cluster, const replicapb::TenantSyncRequest& request,
                 rpc::Responder<replicapb::TenantSyncResponse> responder) {
  if (!cluster->serving()) return responder.Fail(Leadership::NotLeader());
  const absl::Status ours = CheckClusterId(cluster->cluster_id(), request.cluster_id());
  if (!ours.ok()) return responder.Fail(ours);
  cluster->tenants().Sync(
      request, [responder = std::move(responder)](
                   absl::StatusOr<replicapb::TenantSyncResponse> response) mutable {
        response.ok() ? responder.Reply(*response) : responder.Fail(response.status());
      });
}

}  // namespace

void PdService::RegisterTenantSync() {
  server_->RegisterUnary(
      protocol::kTenantSyncPath, [this](rpc::UnaryCall& call, rpc::RawResponder raw) {
        replicapb::TenantSyncRequest request;
        if (!Admit(kLeader, call, &raw, &request)) return;
        rpc::Responder<replicapb::TenantSyncResponse> responder(std::move(raw));
        if (!Defers(kLeader, call.request().size())) {
          return SyncTenants(cluster_, request, std::move(responder));
        }
        cluster_->host().executor->Post(
            [this, request = std::move(request), responder = std::move(responder)]() mutable {
              --deferred_;
              SyncTenants(cluster_, request, std::move(responder));
            });
      });
}

}  // namespace tikv::pd
