// pdpb.PD: garbage collection.
#include <algorithm>
#include <limits>

#include "lib/base/status.h"
#include "pd/cluster/gc_scope.h"
#include "pd/cluster/tidb_keys.h"
#include "pd/service/grpc/pd_service.h"
#include "pd/tso/tso.h"

namespace tikv::pd {
namespace {

absl::Status CheckSafePointV1(Cluster* cluster) {
  if (!cluster->With([](ClusterState& s) { return s.config.blocks_safe_point_v1(); })) {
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

absl::StatusOr<std::map<std::string, uint64_t>> TidbTransactionsOf(Cluster* cluster,
                                                                   uint32_t keyspace) {
  const bool own = cluster->With([&](ClusterState& s) { return s.keyspace_gc.contains(keyspace); });
  return OldestTidbTransactions(cluster->host().meta, own ? keyspace : kNullKeyspace);
}

absl::StatusOr<uint64_t> GcSafePointOf(Cluster* cluster, uint32_t keyspace) {
  return cluster->With([&](ClusterState& s) -> absl::StatusOr<uint64_t> {
    ASSIGN_OR_RETURN(const GcScope scope, GcScope::Of(&s, cluster->keys(), keyspace));
    return scope.state().gc_safe_point();
  });
}

// Answers with `target` once the GC safe point has reached it, or after `left` with the one in
// force.
void AwaitGcSafePoint(Cluster* cluster, uint32_t keyspace, uint64_t target, Duration left,
                      Callback<absl::StatusOr<uint64_t>> done) {
  static constexpr Duration kPause = std::chrono::milliseconds(50);
  cluster->host().executor->PostAfter(kPause, [=, done = std::move(done)]() mutable {
    if (!cluster->serving()) return std::move(done)(Unavailable("not leader"));
    const uint64_t point = std::min(target, GcSafePointOf(cluster, keyspace).value_or(0));
    if (point < target && left > kPause) {
      return AwaitGcSafePoint(cluster, keyspace, target, left - kPause, std::move(done));
    }
    cluster->WhenDurable([point, done = std::move(done)](absl::Status s) mutable {
      s.ok() ? std::move(done)(point) : std::move(done)(std::move(s));
    });
  });
}

// Advances the GC safe point to what `choose` returns under the cluster's lock.  If PD has locks to
// resolve first and that takes long, `done` gets a lower one and PD goes on.
void ChangeGcSafePoint(
    Cluster* cluster, uint32_t keyspace,
    const std::function<absl::StatusOr<uint64_t>(const GcScope&, GcScope::Ops*)>& choose,
    Callback<absl::StatusOr<uint64_t>> done) {
  static constexpr std::chrono::milliseconds kPatience{1'500};  // Clients give up after 2 or 3 s.
  struct Progress {
    uint64_t target = 0;
    bool reached = false;
  };
  const auto progress = std::make_shared<Progress>();
  cluster->Change(
      [&](ClusterState& s) -> absl::StatusOr<GcScope::Ops> {
        ASSIGN_OR_RETURN(const GcScope scope, GcScope::Of(&s, cluster->keys(), keyspace));
        GcScope::Ops ops;
        ASSIGN_OR_RETURN(progress->target, choose(scope, &ops));
        RETURN_IF_ERROR(scope.AdvanceGcForClient(progress->target, &ops).status());
        progress->reached = scope.state().gc_safe_point() == progress->target;
        return ops;
      },
      [=, done = std::move(done)](absl::Status s) mutable {
        if (!s.ok()) return std::move(done)(std::move(s));
        if (progress->reached) return std::move(done)(progress->target);
        AwaitGcSafePoint(cluster, keyspace, progress->target, kPatience, std::move(done));
      });
}

// The callers know no transaction safe point, and some do not look at barriers either.
template <class Response>
void UpdateBothSafePoints(Cluster* cluster, uint32_t keyspace, uint64_t wanted,
                          Reply<Response> reply) {
  const absl::Status has_come = CheckSafePointHasCome(cluster->host().tso, wanted);
  if (!has_come.ok()) return reply.Error(has_come);
  const auto sql = TidbTransactionsOf(cluster, keyspace);
  if (!sql.ok()) return reply.Fail(sql.status());
  ChangeGcSafePoint(
      cluster, keyspace,
      [&](const GcScope& scope, GcScope::Ops* ops) -> absl::StatusOr<uint64_t> {
        if (wanted > scope.state().txn_safe_point()) {
          RETURN_IF_ERROR(scope.AdvanceTxn(wanted, cluster->NowMs() / 1000, *sql, ops).status());
        }
        return std::clamp(wanted, scope.state().gc_safe_point(), scope.state().txn_safe_point());
      },
      [reply = std::move(reply)](absl::StatusOr<uint64_t> point) mutable {
        if (!point.ok()) return reply.Error(point.status());
        Response r;
        r.set_new_safe_point(*point);
        reply.Send(std::move(r));
      });
}

template <class Request, class Response>
void UpdateServiceSafePoint(Cluster* cluster, uint32_t keyspace, const Request& request,
                            Reply<Response> reply) {
  const int64_t now_s = cluster->NowMs() / 1000;
  auto r = std::make_shared<Response>();
  cluster->Change(
      [&](ClusterState& s) -> absl::StatusOr<GcScope::Ops> {
        ASSIGN_OR_RETURN(const GcScope scope, GcScope::Of(&s, cluster->keys(), keyspace));
        GcScope::Ops ops;
        ASSIGN_OR_RETURN(const auto update, scope.UpdateService(request.service_id(), request.ttl(),
                                                                request.safe_point(), now_s, &ops));
        r->set_service_id(update.min_service);
        r->set_ttl(update.min.expired_at_s == std::numeric_limits<int64_t>::max()
                       ? update.min.expired_at_s
                       : update.min.expired_at_s - now_s);
        r->set_min_safe_point(update.min.safe_point);
        return ops;
      },
      [r, reply = std::move(reply)](absl::Status s) mutable {
        if (s.ok()) return reply.Send(*r);
        reply.Fail(absl::IsInvalidArgument(s) ? Unknown("{}", Message(s)) : s);
      });
}

}  // namespace

void PdService::RegisterGc(rpc::Server* server) {
  Unary(server, "GetGCSafePoint", kOrdinary, &PdService::GetGCSafePoint);
  Unary(server, "UpdateGCSafePoint", kOrdinary, &PdService::UpdateGCSafePoint);
  Unary(server, "UpdateServiceGCSafePoint", kOrdinary, &PdService::UpdateServiceGCSafePoint);
  Unary(server, "AdvanceTxnSafePoint", kOrdinary, &PdService::AdvanceTxnSafePoint);
  Unary(server, "AdvanceGCSafePoint", kOrdinary, &PdService::AdvanceGCSafePoint);
  Unary(server, "GetGCSafePointV2", kOrdinary, &PdService::GetGCSafePointV2);
  Unary(server, "UpdateGCSafePointV2", kOrdinary, &PdService::UpdateGCSafePointV2);
  Unary(server, "UpdateServiceSafePointV2", kOrdinary, &PdService::UpdateServiceSafePointV2);
  RegisterBarriers(server);
  Refuse(server, "GetAllGCSafePointV2");
}

void PdService::GetGCSafePoint(const pdpb::GetGCSafePointRequest&,
                               Reply<pdpb::GetGCSafePointResponse> reply) {
  pdpb::GetGCSafePointResponse r;
  r.set_safe_point(cluster_->With([](ClusterState& s) { return SingleGcSafePoint(s); }));
  SendRead(std::move(reply), std::move(r));
}

void PdService::GetGCSafePointV2(const pdpb::GetGCSafePointV2Request& request,
                                 Reply<pdpb::GetGCSafePointV2Response> reply) {
  const absl::StatusOr<uint64_t> point = GcSafePointOf(cluster_, request.keyspace_id());
  if (!point.ok()) return reply.Error(point.status());
  pdpb::GetGCSafePointV2Response r;
  r.set_safe_point(*point);
  SendRead(std::move(reply), std::move(r));
}

void PdService::UpdateGCSafePoint(const pdpb::UpdateGCSafePointRequest& request,
                                  Reply<pdpb::UpdateGCSafePointResponse> reply) {
  if (const absl::Status s = CheckSafePointV1(cluster_); !s.ok()) return reply.Error(s);
  UpdateBothSafePoints(cluster_, kNullKeyspace, request.safe_point(), std::move(reply));
}

void PdService::UpdateGCSafePointV2(const pdpb::UpdateGCSafePointV2Request& request,
                                    Reply<pdpb::UpdateGCSafePointV2Response> reply) {
  UpdateBothSafePoints(cluster_, request.keyspace_id(), request.safe_point(), std::move(reply));
}

void PdService::UpdateServiceGCSafePoint(const pdpb::UpdateServiceGCSafePointRequest& request,
                                         Reply<pdpb::UpdateServiceGCSafePointResponse> reply) {
  if (const absl::Status s = CheckSafePointV1(cluster_); !s.ok()) {
    return reply.Fail(Unknown("{}", Message(s)));
  }
  UpdateServiceSafePoint(cluster_, kNullKeyspace, request, std::move(reply));
}

void PdService::UpdateServiceSafePointV2(const pdpb::UpdateServiceSafePointV2Request& request,
                                         Reply<pdpb::UpdateServiceSafePointV2Response> reply) {
  UpdateServiceSafePoint(cluster_, request.keyspace_id(), request, std::move(reply));
}

void PdService::AdvanceTxnSafePoint(const pdpb::AdvanceTxnSafePointRequest& request,
                                    Reply<pdpb::AdvanceTxnSafePointResponse> reply) {
  const absl::Status has_come = CheckSafePointHasCome(cluster_->host().tso, request.target());
  if (!has_come.ok()) return reply.Error(has_come);
  auto r = std::make_shared<pdpb::AdvanceTxnSafePointResponse>();
  const uint32_t keyspace = request.keyspace_scope().keyspace_id();
  const auto sql = TidbTransactionsOf(cluster_, keyspace);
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
  ChangeGcSafePoint(
      cluster_, request.keyspace_scope().keyspace_id(),
      [&](const GcScope& scope, GcScope::Ops*) {
        r->set_old_gc_safe_point(scope.state().gc_safe_point());
        return request.target();
      },
      [r, reply = std::move(reply)](absl::StatusOr<uint64_t> point) mutable {
        if (!point.ok()) return reply.Error(point.status());
        r->set_new_gc_safe_point(*point);
        reply.Send(*r);
      });
}

}  // namespace tikv::pd
