// pdpb.PD: the state of garbage collection and the barriers that hold it back.
#include <google/protobuf/stubs/common.h>

#include <limits>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/meta/standby_position.h"
#include "pd/service/grpc/pd_service.h"
#include "proto/extension_fields.h"

namespace tikv::pd {
namespace {

constexpr int64_t kForever = std::numeric_limits<int64_t>::max();

template <class Info>
void Fill(const std::string& id, const ServiceSafePoint& point, int64_t now_s, Info* out) {
  // A service's id may be any bytes, but stores cannot parse a string field that is not UTF-8.
  const bool is_text = google::protobuf::internal::IsStructurallyValidUTF8(id);
  out->set_barrier_id(is_text ? id : Hex(id));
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
      std::move(reply).Then([id, now_s](const ServiceSafePoint& point, Response* r) {
        Fill(id, point, now_s, r->mutable_new_barrier_info());
      }));
}

template <class Response>
void Delete(Cluster* cluster, GcState::Barrier kind, uint32_t keyspace, const std::string& id,
            Reply<Response> reply) {
  const int64_t now_s = cluster->NowMs() / 1000;
  cluster->safe_points().DeleteBarrier(
      keyspace, kind, id, std::move(reply).Then([id, now_s](const auto& gone, Response* r) {
        if (gone) Fill(id, *gone, now_s, r->mutable_deleted_barrier_info());
      }));
}

void GetGCState(Cluster* cluster, const pdpb::GetGCStateRequest& request,
                Reply<pdpb::GetGCStateResponse> reply) {
  pdpb::GetGCStateResponse r;
  const int64_t now_s = cluster->NowMs() / 1000;
  const absl::Status found = cluster->Read([&](const ClusterState& s) -> absl::Status {
    ASSIGN_OR_RETURN(const GcScope scope,
                     s.gc.Find(s.keyspaces, request.keyspace_scope().keyspace_id()));
    FillState(scope, now_s, r.mutable_gc_state());
    return absl::OkStatus();
  });
  if (!found.ok()) return reply.Error(found);
  SendRead(cluster, std::move(reply), std::move(r));
}

void GetAllKeyspacesGCStates(Cluster* cluster, const pdpb::GetAllKeyspacesGCStatesRequest&,
                             Reply<pdpb::GetAllKeyspacesGCStatesResponse> reply) {
  pdpb::GetAllKeyspacesGCStatesResponse r;
  const int64_t now_s = cluster->NowMs() / 1000;
  cluster->Read([&](const ClusterState& s) {
    for (const GcScope& scope : s.gc.All()) {
      FillState(scope, now_s, r.add_gc_states());
    }
    for (const auto& [id, point] : s.gc.unified().global_barriers()) {
      if (point.expired_at_s >= now_s) Fill(id, point, now_s, r.add_global_gc_barriers());
    }
  });
  replicapb::StandbyFields standby;
  standby.set_position(meta::ReadStandbyPosition(cluster->host().meta).value_or(0).value_or(0));
  Extend(&r, standby);
  SendRead(cluster, std::move(reply), std::move(r));
}

void SetGCBarrier(Cluster* cluster, const pdpb::SetGCBarrierRequest& request,
                  Reply<pdpb::SetGCBarrierResponse> reply) {
  Set(cluster, GcState::Barrier::kOfKeyspace, request.keyspace_scope().keyspace_id(),
      request.barrier_id(), request.barrier_ts(), request.ttl_seconds(), std::move(reply));
}

void DeleteGCBarrier(Cluster* cluster, const pdpb::DeleteGCBarrierRequest& request,
                     Reply<pdpb::DeleteGCBarrierResponse> reply) {
  Delete(cluster, GcState::Barrier::kOfKeyspace, request.keyspace_scope().keyspace_id(),
         request.barrier_id(), std::move(reply));
}

void SetGlobalGCBarrier(Cluster* cluster, const pdpb::SetGlobalGCBarrierRequest& request,
                        Reply<pdpb::SetGlobalGCBarrierResponse> reply) {
  Set(cluster, GcState::Barrier::kGlobal, kNullKeyspace, request.barrier_id(), request.barrier_ts(),
      request.ttl_seconds(), std::move(reply));
}

void DeleteGlobalGCBarrier(Cluster* cluster, const pdpb::DeleteGlobalGCBarrierRequest& request,
                           Reply<pdpb::DeleteGlobalGCBarrierResponse> reply) {
  Delete(cluster, GcState::Barrier::kGlobal, kNullKeyspace, request.barrier_id(), std::move(reply));
}

}  // namespace

void PdService::RegisterBarriers() {
  Unary("GetGCState", kOrdinary, GetGCState);
  Unary("GetAllKeyspacesGCStates", kOrdinary, GetAllKeyspacesGCStates);
  Unary("SetGCBarrier", kOrdinary, SetGCBarrier);
  Unary("DeleteGCBarrier", kOrdinary, DeleteGCBarrier);
  Unary("SetGlobalGCBarrier", kOrdinary, SetGlobalGCBarrier);
  Unary("DeleteGlobalGCBarrier", kOrdinary, DeleteGlobalGCBarrier);
}

}  // namespace tikv::pd
