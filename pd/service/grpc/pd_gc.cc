// pdpb.PD: garbage collection.
#include <limits>

#include "lib/base/status.h"
#include "pd/cluster/gc_scope.h"
#include "pd/cluster/tidb_keys.h"
#include "pd/service/grpc/pd_service.h"
#include "pd/tso/tso.h"

namespace tikv::pd {
namespace {

absl::Status CheckSafePointV1(const Config& config) {
  if (!config.blocks_safe_point_v1()) return absl::OkStatus();
  return InvalidArgument("this safe point API is disabled by pd-server.block-safe-point-v1");
}

// A safe point never goes back, and stores refuse every transaction below it.
absl::Status CheckSafePointHasCome(tso::Tso* clock, uint64_t point) {
  constexpr int64_t kMaxSkewMs = 60'000;  // Some callers derive it from their own clock.
  ASSIGN_OR_RETURN(const tso::Timestamp now, clock->Allocate(1));
  if (tso::Timestamp::Decompose(point).physical <= now.physical + kMaxSkewMs) {
    return absl::OkStatus();
  }
  return InvalidArgument("the safe point {} is in the future: PD's current timestamp is {}", point,
                         now.Compose());
}

}  // namespace

void PdService::RegisterGc(rpc::Server* server) {
  Unary(server, "GetGCSafePoint", kOrdinary, &PdService::GetGCSafePoint);
  Unary(server, "UpdateGCSafePoint", kOrdinary, &PdService::UpdateGCSafePoint);
  Unary(server, "UpdateServiceGCSafePoint", kOrdinary, &PdService::UpdateServiceGCSafePoint);
  Unary(server, "AdvanceTxnSafePoint", kOrdinary, &PdService::AdvanceTxnSafePoint);
  Unary(server, "AdvanceGCSafePoint", kOrdinary, &PdService::AdvanceGCSafePoint);
  RegisterBarriers(server);
  for (const char* name : {"GetGCSafePointV2", "UpdateGCSafePointV2", "UpdateServiceSafePointV2",
                           "GetAllGCSafePointV2"}) {
    Refuse(server, name);
  }
}

void PdService::GetGCSafePoint(const pdpb::GetGCSafePointRequest&,
                               Reply<pdpb::GetGCSafePointResponse> reply) {
  pdpb::GetGCSafePointResponse r;
  r.set_safe_point(cluster_->With([](ClusterState& s) { return SingleGcSafePoint(s); }));
  SendRead(std::move(reply), std::move(r));
}

void PdService::UpdateGCSafePoint(const pdpb::UpdateGCSafePointRequest& request,
                                  Reply<pdpb::UpdateGCSafePointResponse> reply) {
  const absl::Status has_come = CheckSafePointHasCome(cluster_->host().tso, request.safe_point());
  if (!has_come.ok()) return reply.Error(has_come);
  auto r = std::make_shared<pdpb::UpdateGCSafePointResponse>();
  cluster_->Change(
      [&](ClusterState& s) -> absl::StatusOr<std::vector<meta::Op>> {
        RETURN_IF_ERROR(CheckSafePointV1(s.config));
        const uint64_t now = s.gc.UpdateGcSafePoint(request.safe_point());
        r->set_new_safe_point(now);
        return std::vector<meta::Op>{
            meta::Op::Put(cluster_->keys().GcSafePoint(), std::to_string(now)),
            meta::Op::Put(cluster_->keys().TxnSafePoint(), std::to_string(s.gc.txn_safe_point()))};
      },
      [r, reply = std::move(reply)](absl::Status s) mutable {
        s.ok() ? reply.Send(*r) : reply.Error(s);
      });
}

void PdService::UpdateServiceGCSafePoint(const pdpb::UpdateServiceGCSafePointRequest& request,
                                         Reply<pdpb::UpdateServiceGCSafePointResponse> reply) {
  const int64_t now_s = cluster_->NowMs() / 1000;
  auto r = std::make_shared<pdpb::UpdateServiceGCSafePointResponse>();
  const std::string key = cluster_->keys().ServiceSafePoints() + request.service_id();
  cluster_->Change(
      [&](ClusterState& s) -> absl::StatusOr<std::vector<meta::Op>> {
        RETURN_IF_ERROR(CheckSafePointV1(s.config));
        ASSIGN_OR_RETURN(auto update, s.gc.UpdateService(request.service_id(), request.ttl(),
                                                         request.safe_point(), now_s));
        r->set_service_id(update.min_service);
        r->set_ttl(update.min.expired_at_s == std::numeric_limits<int64_t>::max()
                       ? update.min.expired_at_s
                       : update.min.expired_at_s - now_s);
        r->set_min_safe_point(update.min.safe_point);
        std::vector<meta::Op> ops;
        for (const std::string& id : s.gc.DropExpiredServices(now_s)) {
          ops.push_back(meta::Op::Delete(cluster_->keys().ServiceSafePoints() + id));
        }
        if (!update.changed) return ops;
        auto it = s.gc.services().find(request.service_id());
        if (it == s.gc.services().end()) {
          ops.push_back(meta::Op::Delete(key));
          return ops;
        }
        ops.push_back(ServiceSafePointOp(key, it->first, it->second));
        return ops;
      },
      [r, reply = std::move(reply)](absl::Status s) mutable {
        if (s.ok()) return reply.Send(*r);
        reply.Fail(absl::IsInvalidArgument(s) ? Unknown("{}", Message(s)) : s);
      });
}

void PdService::AdvanceTxnSafePoint(const pdpb::AdvanceTxnSafePointRequest& request,
                                    Reply<pdpb::AdvanceTxnSafePointResponse> reply) {
  const absl::Status has_come = CheckSafePointHasCome(cluster_->host().tso, request.target());
  if (!has_come.ok()) return reply.Error(has_come);
  auto r = std::make_shared<pdpb::AdvanceTxnSafePointResponse>();
  const uint32_t keyspace = request.keyspace_scope().keyspace_id();
  const bool own =
      cluster_->With([&](ClusterState& s) { return s.keyspace_gc.contains(keyspace); });
  const auto sql = OldestTidbTransactions(cluster_->host().meta, own ? keyspace : kNullKeyspace);
  if (!sql.ok()) return reply.Fail(sql.status());
  cluster_->Change(
      [&](ClusterState& s) -> absl::StatusOr<GcScope::Ops> {
        ASSIGN_OR_RETURN(const GcScope scope, GcScope::Of(&s, cluster_->keys(), keyspace));
        GcScope::Ops ops;
        ASSIGN_OR_RETURN(auto advance,
                         scope.AdvanceTxn(request.target(), cluster_->NowMs() / 1000, *sql, &ops));
        r->set_old_txn_safe_point(advance.old_point);
        r->set_new_txn_safe_point(advance.new_point);
        r->set_blocker_description(advance.blocker);
        return ops;
      },
      [r, reply = std::move(reply)](absl::Status s) mutable {
        s.ok() ? reply.Send(*r) : reply.Error(s);
      });
}

void PdService::AdvanceGCSafePoint(const pdpb::AdvanceGCSafePointRequest& request,
                                   Reply<pdpb::AdvanceGCSafePointResponse> reply) {
  auto r = std::make_shared<pdpb::AdvanceGCSafePointResponse>();
  cluster_->Change(
      [&](ClusterState& s) -> absl::StatusOr<std::vector<meta::Op>> {
        ASSIGN_OR_RETURN(const GcScope scope,
                         GcScope::Of(&s, cluster_->keys(), request.keyspace_scope().keyspace_id()));
        GcScope::Ops ops;
        ASSIGN_OR_RETURN(uint64_t old, scope.AdvanceGc(request.target(), &ops));
        r->set_old_gc_safe_point(old);
        r->set_new_gc_safe_point(request.target());
        return ops;
      },
      [r, reply = std::move(reply)](absl::Status s) mutable {
        s.ok() ? reply.Send(*r) : reply.Error(s);
      });
}

}  // namespace tikv::pd
