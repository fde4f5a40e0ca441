// How a request passes the tenant gate and its throttle, and how clients learn of a refusal.
#pragma once

#include <algorithm>
#include <optional>
#include <type_traits>
#include <utility>

#include "server/service/call_recorder.h"
#include "server/service/tenant_scope.h"
#include "server/storage/txn/command.h"
#include "server/tenants/tenant_gate.h"

namespace tikv::server {

static_assert(kMethodCount <= Throttle::kKinds);

// Leaves `gate` empty if the caller may do everything.  `deps` may be null.
void OpenGate(const TenantDependencies* deps, const rpc::CallContext& call,
              std::optional<TenantGate>* gate);

// As TenantGate::Check.  It notes in `call` why the request is refused, or else who pays for it.
TenantVerdict CheckTenantCall(TenantGate* gate, RequestScope* scope, CallTrace* call);
TenantVerdict OverRate(CallTrace* call);
// The one region error that clients pass to their caller at once.
RegionError FatalRegionError(const KeyError& cause);

// The request without the options that could roll back a key of a committed transaction, or a lock
// that has not expired.  For callers with a read-only grant.
kvrpcpb::CheckTxnStatusRequest WithoutForce(kvrpcpb::CheckTxnStatusRequest request);

// `done`, but without the keys of others in the report of a deadlock.  A cycle can pass through the
// transaction of an administrator, or of a name that shares a prefix.
Callback<kvrpcpb::PessimisticLockResponse> HideForeignKeys(
    const access::Caller& caller, Callback<kvrpcpb::PessimisticLockResponse> done);

// Clients retry a failed RPC for a minute, so a refusal goes where they look for final errors.
template <class Response, class Request>
[[gnu::cold, gnu::noinline]] void AnswerWith(TenantVerdict verdict, const Request& request,
                                             Callback<Response> done) {
  Response response;
  if (MayCommit(request) && !verdict.refusal.ok() && request.context().is_retry_request()) {
    verdict.stale = RegionError::StaleCommand();  // An earlier attempt may have succeeded.
    verdict.stale.MarkUndetermined();
  }
  if (verdict.stale) {
    response.set_allocated_region_error(verdict.stale.Release());
  } else if (!verdict.refusal.ok()) {
    KeyError error = ErrorOfRefusal(verdict.refusal);
    // client-go reads no other error of these.  It would take the secondaries for rolled back.
    if constexpr (kIsOneOf<Response, RawPairsResponse, kvrpcpb::RawChecksumResponse,
                           kvrpcpb::CheckSecondaryLocksResponse>) {
      response.set_allocated_region_error(FatalRegionError(error).Release());
    } else {
      SetKeyError(std::move(error), &response);
    }
    if constexpr (requires { request.wake_up_mode(); }) {
      if (request.wake_up_mode() == kvrpcpb::WakeUpModeForceLock) {
        response.add_results()->set_type(kvrpcpb::LockResultFailed);
      }
    }
  }
  std::move(done)(std::move(response));
}

template <class Response, class Request, class Run>
[[gnu::cold, gnu::noinline]] void RunWhenDue(Clock* clock, Request request, CallTrace* call,
                                             Callback<Response> done, Run run) {
  const size_t bytes = request.SpaceUsedLong();
  const std::shared_ptr<Throttle> throttle = call->payer;
  throttle->Wait(
      &call->charge, bytes,
      [clock, request = std::move(request), call, done = std::move(done), run](bool due) mutable {
        // The wait is the tenant's own doing, and no sign of a slow store.
        call->stages.begin = clock->Now();
        call->stages.may_read_inline = false;
        if (!due) return AnswerWith(OverRate(call), request, std::move(done));
        run(request, std::move(done));
      });
}

template <class Request>
double KnownUnits(Method method, const Request& request) {
  constexpr double kRangeUnits = 100;  // These cause work in PD, in compactions and in backups.
  if constexpr (kIsOneOf<Request, kvrpcpb::SplitRegionRequest>) {
    return kRangeUnits * std::max(1, request.split_keys_size());
  } else if constexpr (kIsOneOf<Request, kvrpcpb::DeleteRangeRequest,
                                kvrpcpb::RawDeleteRangeRequest>) {
    return kRangeUnits;
  } else {
    return IsRead(method) ? ReadUnits(0, Duration(0)) : WriteUnits(request.ByteSizeLong());
  }
}

// True: the caller runs the request now.  False: `done` has been taken, and either gets a refusal,
// or is passed to `run_later` with a copy of the request.  Call ChargeTenant with the response.
template <class Response, class Request, class Run>
bool AdmitTenantCall(TenantGate* gate, Clock* clock, const Request& request, CallTrace* call,
                     Callback<Response>* done, Run run_later) {
  RequestScope scope = ScopeOf(call->method, request);
  if (TenantVerdict verdict = CheckTenantCall(gate, &scope, call); !verdict.allowed()) {
    AnswerWith(std::move(verdict), request, std::move(*done));
    return false;
  }
  if constexpr (kIsOneOf<Request, kvrpcpb::PessimisticLockRequest>) {
    if (gate->caller().enforced()) *done = HideForeignKeys(gate->caller(), std::move(*done));
  }
  if (call->payer != nullptr) call->charge.known = KnownUnits(call->method, request);
  if constexpr (kIsOneOf<Request, kvrpcpb::CheckTxnStatusRequest>) {
    if (gate->only_reads()) {
      Request harmless = WithoutForce(request);
      run_later(harmless, std::move(*done));
      return false;
    }
  }
  if (call->payer == nullptr) return true;
  if constexpr (!kSettlesLocks<Request>) {
    if (!call->payer->TryStart(&call->charge, call->stages.begin)) {
      RunWhenDue(clock, request, call, std::move(*done), run_later);
      return false;
    }
  }
  return true;
}

// REQUIRES: the call has a payer.  `bytes` is the size of the response.
template <class Response>
void ChargeTenant(const CallTrace& call, const Response& response, size_t bytes) {
  if (!IsRead(call.method)) return call.payer->Finish(call.charge, call.charge.known);
  if constexpr (requires { response.batch_responses(); }) {
    bytes += response.exec_details_v2().scan_detail_v2().processed_versions_size();
    for (const auto& task : response.batch_responses()) {
      bytes += task.exec_details_v2().scan_detail_v2().processed_versions_size();
    }
  }
  call.payer->Finish(call.charge, ReadUnits(bytes, call.stages.cpu.total()));
}

}  // namespace tikv::server
