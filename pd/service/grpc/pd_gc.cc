// pdpb.PD: garbage collection.
#include <limits>

#include "lib/base/percent.h"
#include "lib/base/status.h"
#include "pd/service/grpc/pd_service.h"
#include "pd/tso/tso.h"

namespace tikv::pd {
namespace {

absl::Status CheckSafePointV1(Cluster* cluster) {
  if (!cluster->Read([](const ClusterState& s) { return s.config.blocks_safe_point_v1(); })) {
    return absl::OkStatus();
  }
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

using GcAdvance = SafePointRegistry::GcAdvance;

// The callers know no transaction safe point, and some do not look at barriers either.
template <class Response>
void UpdateBothSafePoints(Cluster* cluster, uint32_t keyspace, uint64_t wanted,
                          Reply<Response> reply) {
  const absl::Status has_come = CheckSafePointHasCome(cluster->host().tso, wanted);
  if (!has_come.ok()) return reply.Error(has_come);
  const auto sql = cluster->safe_points().TidbTransactions(keyspace);
  if (!sql.ok()) return reply.Fail(sql.status());
  cluster->safe_points().AdvanceBoth(
      keyspace, wanted, *sql, std::move(reply).Then([](const GcAdvance& advance, Response* r) {
        r->set_new_safe_point(advance.new_point);
      }));
}

template <class Request, class Response>
void UpdateServiceSafePoint(Cluster* cluster, uint32_t keyspace, const Request& request,
                            Reply<Response> reply) {
  const int64_t now_s = cluster->NowMs() / 1000;
  cluster->safe_points().UpdateService(
      keyspace, request.service_id(), request.ttl(), request.safe_point(), now_s,
      [now_s, reply = std::move(reply)](absl::StatusOr<GcState::ServiceUpdate> update) mutable {
        const absl::Status& s = update.status();
        if (!s.ok()) return reply.Fail(absl::IsInvalidArgument(s) ? Unknown("{}", Message(s)) : s);
        const int64_t expires_s = update->min.expired_at_s;
        Response r;
        r.set_service_id(update->min_service);
        r.set_ttl(expires_s == std::numeric_limits<int64_t>::max() ? expires_s : expires_s - now_s);
        r.set_min_safe_point(update->min.safe_point);
        reply.Send(std::move(r));
      });
}

void GetGCSafePoint(Cluster* cluster, const pdpb::GetGCSafePointRequest&,
                    Reply<pdpb::GetGCSafePointResponse> reply) {
  pdpb::GetGCSafePointResponse r;
  r.set_safe_point(cluster->Read([](const ClusterState& s) { return s.SingleGcSafePoint(); }));
  SendRead(cluster, std::move(reply), std::move(r));
}

void GetGCSafePointV2(Cluster* cluster, const pdpb::GetGCSafePointV2Request& request,
                      Reply<pdpb::GetGCSafePointV2Response> reply) {
  const absl::StatusOr<uint64_t> point = cluster->safe_points().GcSafePoint(request.keyspace_id());
  if (!point.ok()) return reply.Error(point.status());
  pdpb::GetGCSafePointV2Response r;
  r.set_safe_point(*point);
  SendRead(cluster, std::move(reply), std::move(r));
}

void UpdateGCSafePoint(Cluster* cluster, const pdpb::UpdateGCSafePointRequest& request,
                       Reply<pdpb::UpdateGCSafePointResponse> reply) {
  if (const absl::Status s = CheckSafePointV1(cluster); !s.ok()) return reply.Error(s);
  UpdateBothSafePoints(cluster, kNullKeyspace, request.safe_point(), std::move(reply));
}

void UpdateGCSafePointV2(Cluster* cluster, const pdpb::UpdateGCSafePointV2Request& request,
                         Reply<pdpb::UpdateGCSafePointV2Response> reply) {
  UpdateBothSafePoints(cluster, request.keyspace_id(), request.safe_point(), std::move(reply));
}

void UpdateServiceGCSafePoint(Cluster* cluster,
                              const pdpb::UpdateServiceGCSafePointRequest& request,
                              Reply<pdpb::UpdateServiceGCSafePointResponse> reply) {
  if (const absl::Status s = CheckSafePointV1(cluster); !s.ok()) {
    return reply.Fail(Unknown("{}", Message(s)));
  }
  UpdateServiceSafePoint(cluster, kNullKeyspace, request, std::move(reply));
}

void UpdateServiceSafePointV2(Cluster* cluster,
                              const pdpb::UpdateServiceSafePointV2Request& request,
                              Reply<pdpb::UpdateServiceSafePointV2Response> reply) {
  UpdateServiceSafePoint(cluster, request.keyspace_id(), request, std::move(reply));
}

void AdvanceTxnSafePoint(Cluster* cluster, const pdpb::AdvanceTxnSafePointRequest& request,
                         Reply<pdpb::AdvanceTxnSafePointResponse> reply) {
  const absl::Status has_come = CheckSafePointHasCome(cluster->host().tso, request.target());
  if (!has_come.ok()) return reply.Error(has_come);
  const uint32_t keyspace = request.keyspace_scope().keyspace_id();
  const auto sql = cluster->safe_points().TidbTransactions(keyspace);
  if (!sql.ok()) return reply.Fail(sql.status());
  cluster->safe_points().AdvanceTxn(
      keyspace, request.target(), *sql,
      std::move(reply).Then([](const GcState::TxnAdvance& advance, auto* r) {
        r->set_old_txn_safe_point(advance.old_point);
        r->set_new_txn_safe_point(advance.new_point);
        // It may name a service, whose id need not be UTF-8.
        r->set_blocker_description(
            PercentEncode(advance.blocker, [](char c) { return c >= ' ' && c <= '~'; }));
      }));
}

void AdvanceGCSafePoint(Cluster* cluster, const pdpb::AdvanceGCSafePointRequest& request,
                        Reply<pdpb::AdvanceGCSafePointResponse> reply) {
  cluster->safe_points().AdvanceGc(request.keyspace_scope().keyspace_id(), request.target(),
                                   std::move(reply).Then([](const GcAdvance& advance, auto* r) {
                                     r->set_old_gc_safe_point(advance.old_point);
                                     r->set_new_gc_safe_point(advance.new_point);
                                   }));
}

}  // namespace

void PdService::RegisterGc() {
  Unary("GetGCSafePoint", kOrdinary, GetGCSafePoint);
  Unary("UpdateGCSafePoint", kOrdinary, UpdateGCSafePoint);
  Unary("UpdateServiceGCSafePoint", kOrdinary, UpdateServiceGCSafePoint);
  Unary("AdvanceTxnSafePoint", kOrdinary, AdvanceTxnSafePoint);
  Unary("AdvanceGCSafePoint", kOrdinary, AdvanceGCSafePoint);
  Unary("GetGCSafePointV2", kOrdinary, GetGCSafePointV2);
  Unary("UpdateGCSafePointV2", kOrdinary, UpdateGCSafePointV2);
  Unary("UpdateServiceSafePointV2", kOrdinary, UpdateServiceSafePointV2);
  Refuse("GetAllGCSafePointV2");
}

}  // namespace tikv::pd
