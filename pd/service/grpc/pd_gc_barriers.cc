// pdpb.PD: the state of garbage collection and the barriers that hold it back.
#include <limits>

#include "lib/base/status.h"
#include "pd/service/grpc/pd_service.h"

namespace tikv::pd {
namespace {

constexpr int64_t kForever = std::numeric_limits<int64_t>::max();

template <class Info>
void Fill(const std::string& id, const ServiceSafePoint& point, int64_t now_s, Info* out) {
  out->set_barrier_id(id);
  out->set_barrier_ts(point.safe_point);
  out->set_ttl_seconds(point.expired_at_s == kForever ? kForever : point.expired_at_s - now_s);
}

void FillState(const GcScope& scope, int64_t now_s, pdpb::GCState* out) {
  const GcState& gc = scope.state;
  out->mutable_keyspace_scope()->set_keyspace_id(scope.id);
  out->set_is_keyspace_level_gc(!scope.unified());
  out->set_txn_safe_point(gc.txn_safe_point());
  out->set_gc_safe_point(gc.gc_safe_point());
  for (const auto& [id, point] : gc.services()) {
    if (id == GcState::kGcWorker || point.expired_at_s < now_s) continue;
    Fill(id, point, now_s, out->add_gc_barriers());
  }
}

template <class Response>
void Set(Cluster* cluster, GcState::Barrier kind, uint32_t keyspace, const std::string& id,
         uint64_t ts, int64_t ttl_s, Reply<Response> reply) {
  const int64_t now_s = cluster->NowMs() / 1000;
  cluster->safe_points().SetBarrier(
      keyspace, kind, id, ts, ttl_s, now_s,
      [id, now_s, reply = std::move(reply)](absl::StatusOr<ServiceSafePoint> point) mutable {
        if (!point.ok()) return reply.Error(point.status());
        Response r;
        Fill(id, *point, now_s, r.mutable_new_barrier_info());
        reply.Send(std::move(r));
      });
}

template <class Response>
void Delete(Cluster* cluster, GcState::Barrier kind, uint32_t keyspace, const std::string& id,
            Reply<Response> reply) {
  const int64_t now_s = cluster->NowMs() / 1000;
  cluster->safe_points().DeleteBarrier(
      keyspace, kind, id,
      [id, now_s,
       reply = std::move(reply)](absl::StatusOr<std::optional<ServiceSafePoint>> gone) mutable {
        if (!gone.ok()) return reply.Error(gone.status());
        Response r;
        if (gone->has_value()) Fill(id, **gone, now_s, r.mutable_deleted_barrier_info());
        reply.Send(std::move(r));
      });
}

}  // namespace

void PdService::RegisterBarriers(rpc::Server* server) {
  Unary(server, "GetGCState", kOrdinary, &PdService::GetGCState);
  Unary(server, "GetAllKeyspacesGCStates", kOrdinary, &PdService::GetAllKeyspacesGCStates);
  Unary(server, "SetGCBarrier", kOrdinary, &PdService::SetGCBarrier);
  Unary(server, "DeleteGCBarrier", kOrdinary, &PdService::DeleteGCBarrier);
  Unary(server, "SetGlobalGCBarrier", kOrdinary, &PdService::SetGlobalGCBarrier);
  Unary(server, "DeleteGlobalGCBarrier", kOrdinary, &PdService::DeleteGlobalGCBarrier);
}

void PdService::GetGCState(const pdpb::GetGCStateRequest& request,
                           Reply<pdpb::GetGCStateResponse> reply) {
  pdpb::GetGCStateResponse r;
  const int64_t now_s = cluster_->NowMs() / 1000;
  const absl::Status found = cluster_->Read([&](const ClusterState& s) -> absl::Status {
    ASSIGN_OR_RETURN(const GcScope scope,
                     s.gc.Find(s.keyspaces, request.keyspace_scope().keyspace_id()));
    FillState(scope, now_s, r.mutable_gc_state());
    return absl::OkStatus();
  });
  if (!found.ok()) return reply.Error(found);
  SendRead(std::move(reply), std::move(r));
}

void PdService::GetAllKeyspacesGCStates(const pdpb::GetAllKeyspacesGCStatesRequest&,
                                        Reply<pdpb::GetAllKeyspacesGCStatesResponse> reply) {
  pdpb::GetAllKeyspacesGCStatesResponse r;
  const int64_t now_s = cluster_->NowMs() / 1000;
  cluster_->Read([&](const ClusterState& s) {
    for (const GcScope& scope : s.gc.All()) {
      FillState(scope, now_s, r.add_gc_states());
    }
    for (const auto& [id, point] : s.gc.unified().global_barriers()) {
      if (point.expired_at_s >= now_s) Fill(id, point, now_s, r.add_global_gc_barriers());
    }
  });
  SendRead(std::move(reply), std::move(r));
}

void PdService::SetGCBarrier(const pdpb::SetGCBarrierRequest& request,
                             Reply<pdpb::SetGCBarrierResponse> reply) {
  Set(cluster_, GcState::Barrier::kOfKeyspace, request.keyspace_scope().keyspace_id(),
      request.barrier_id(), request.barrier_ts(), request.ttl_seconds(), std::move(reply));
}

void PdService::DeleteGCBarrier(const pdpb::DeleteGCBarrierRequest& request,
                                Reply<pdpb::DeleteGCBarrierResponse> reply) {
  Delete(cluster_, GcState::Barrier::kOfKeyspace, request.keyspace_scope().keyspace_id(),
         request.barrier_id(), std::move(reply));
}

void PdService::SetGlobalGCBarrier(const pdpb::SetGlobalGCBarrierRequest& request,
                                   Reply<pdpb::SetGlobalGCBarrierResponse> reply) {
  Set(cluster_, GcState::Barrier::kGlobal, kNullKeyspace, request.barrier_id(),
      request.barrier_ts(), request.ttl_seconds(), std::move(reply));
}

void PdService::DeleteGlobalGCBarrier(const pdpb::DeleteGlobalGCBarrierRequest& request,
                                      Reply<pdpb::DeleteGlobalGCBarrierResponse> reply) {
  Delete(cluster_, GcState::Barrier::kGlobal, kNullKeyspace, request.barrier_id(),
         std::move(reply));
}

}  // namespace tikv::pd
