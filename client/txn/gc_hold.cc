#include "client/txn/gc_hold.h"

#include "client/txn/errors.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

absl::Status GcHasPassed(uint64_t ts) {
  return MakeError(TxnError::kTooOld,
                   fmt::format("garbage collection has passed timestamp {}", ts));
}

absl::Status BarrierStatus(const absl::Status& status, uint64_t ts) {
  if (absl::IsPermissionDenied(status)) {
    return Annotate(status, "a tenant can hold GC only in a keyspace with its own safe points");
  }
  // TiKV's PD and releases up to 0.2.0 declare no reason.
  const bool passed = protocol::DeclaredReason(status) == protocol::Reasons::BELOW_SAFE_POINT ||
                      Message(status).find("BehindTxnSafePoint") != std::string::npos;
  return passed ? GcHasPassed(ts) : status;
}

void SetKeyspaceBarrier(const GcHold& hold, uint32_t keyspace, uint64_t ts, int64_t ttl_seconds,
                        Callback<absl::Status> done) {
  pdpb::SetGCBarrierRequest request;
  request.mutable_keyspace_scope()->set_keyspace_id(keyspace);
  request.set_barrier_id(hold.name);
  request.set_barrier_ts(ts);
  request.set_ttl_seconds(ttl_seconds);
  pdchannel::Call<pdpb::SetGCBarrierResponse>(
      *hold.pd, "/pdpb.PD/SetGCBarrier", std::move(request), hold.timeout,
      [ts, done = std::move(done)](const auto& set) mutable {
        std::move(done)(BarrierStatus(set.status(), ts));
      });
}

void DeleteKeyspaceBarrier(const GcHold& hold, uint32_t keyspace, Callback<absl::Status> done) {
  pdpb::DeleteGCBarrierRequest request;
  request.mutable_keyspace_scope()->set_keyspace_id(keyspace);
  request.set_barrier_id(hold.name);
  pdchannel::Call<pdpb::DeleteGCBarrierResponse>(
      *hold.pd, "/pdpb.PD/DeleteGCBarrier", std::move(request), hold.timeout,
      [done = std::move(done)](const auto& deleted) mutable { std::move(done)(deleted.status()); });
}

void SetGlobalBarrier(const GcHold& hold, uint64_t ts, int64_t ttl_seconds,
                      Callback<absl::Status> done) {
  pdpb::SetGlobalGCBarrierRequest request;
  request.set_barrier_id(hold.name);
  request.set_barrier_ts(ts);
  request.set_ttl_seconds(ttl_seconds);
  pdchannel::Call<pdpb::SetGlobalGCBarrierResponse>(
      *hold.pd, "/pdpb.PD/SetGlobalGCBarrier", std::move(request), hold.timeout,
      [ts, done = std::move(done)](const auto& set) mutable {
        std::move(done)(BarrierStatus(set.status(), ts));
      });
}

// The GC safe point can be above the lowest service safe point.
void ConfirmHold(const GcHold& hold, uint64_t ts, int64_t ttl_seconds,
                 Callback<absl::Status> done) {
  pdchannel::Call<pdpb::GetGCSafePointResponse>(
      *hold.pd, "/pdpb.PD/GetGCSafePoint", pdpb::GetGCSafePointRequest(), hold.timeout,
      [hold, ts, ttl_seconds, done = std::move(done)](const auto& gc) mutable {
        if (!gc.ok()) return std::move(done)(gc.status());
        if (gc->safe_point() > ts) return std::move(done)(GcHasPassed(ts));
        if (!hold.keyspaces) return std::move(done)(absl::OkStatus());
        SetGlobalBarrier(hold, ts, ttl_seconds, std::move(done));
      });
}

}  // namespace

void GcHold::Set(uint64_t ts, Duration ttl, Callback<absl::Status> done) const {
  const int64_t seconds = std::chrono::ceil<std::chrono::seconds>(ttl).count();
  if (own_keyspace && *confined) {
    return SetKeyspaceBarrier(*this, *own_keyspace, ts, seconds, std::move(done));
  }
  pdpb::UpdateServiceGCSafePointRequest request;
  request.set_service_id(name);
  request.set_safe_point(ts);
  request.set_ttl(seconds);
  pdchannel::Call<pdpb::UpdateServiceGCSafePointResponse>(
      *pd, "/pdpb.PD/UpdateServiceGCSafePoint", std::move(request), timeout,
      [hold = *this, ts, seconds, done = std::move(done)](const auto& held) mutable {
        if (absl::IsPermissionDenied(held.status()) && hold.own_keyspace) {
          *hold.confined = true;
          return SetKeyspaceBarrier(hold, *hold.own_keyspace, ts, seconds, std::move(done));
        }
        if (!held.ok()) return std::move(done)(BarrierStatus(held.status(), ts));
        if (held->min_safe_point() > ts) return std::move(done)(GcHasPassed(ts));
        ConfirmHold(hold, ts, seconds, std::move(done));
      });
}

void GcHold::Release(Callback<absl::Status> done) const {
  pdpb::UpdateServiceGCSafePointRequest request;
  request.set_service_id(name);
  pdchannel::Call<pdpb::UpdateServiceGCSafePointResponse>(
      *pd, "/pdpb.PD/UpdateServiceGCSafePoint", std::move(request), timeout,
      [hold = *this, done = std::move(done)](const auto& released) mutable {
        if (absl::IsPermissionDenied(released.status()) && hold.own_keyspace) {
          return DeleteKeyspaceBarrier(hold, *hold.own_keyspace, std::move(done));
        }
        if (!hold.keyspaces) return std::move(done)(released.status());
        pdpb::DeleteGlobalGCBarrierRequest barrier;
        barrier.set_barrier_id(hold.name);
        pdchannel::Call<pdpb::DeleteGlobalGCBarrierResponse>(
            *hold.pd, "/pdpb.PD/DeleteGlobalGCBarrier", std::move(barrier), hold.timeout,
            [status = released.status(), done = std::move(done)](const auto& deleted) mutable {
              std::move(done)(status.ok() ? deleted.status() : status);
            });
      });
}

}  // namespace tikv::client
