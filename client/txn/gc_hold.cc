#include "client/txn/gc_hold.h"

#include "client/txn/errors.h"

namespace tikv::client {
namespace {

absl::Status GcHasPassed(uint64_t ts) {
  return MakeError(TxnError::kTooOld,
                   fmt::format("garbage collection has passed timestamp {}", ts));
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
        const bool passed = Message(set.status()).find("BehindTxnSafePoint") != std::string::npos;
        std::move(done)(passed ? GcHasPassed(ts) : set.status());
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
  pdpb::UpdateServiceGCSafePointRequest request;
  request.set_service_id(name);
  request.set_safe_point(ts);
  request.set_ttl(seconds);
  pdchannel::Call<pdpb::UpdateServiceGCSafePointResponse>(
      *pd, "/pdpb.PD/UpdateServiceGCSafePoint", std::move(request), timeout,
      [hold = *this, ts, seconds, done = std::move(done)](const auto& held) mutable {
        if (!held.ok()) return std::move(done)(held.status());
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
