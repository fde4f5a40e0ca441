#include "server/service/tenant_calls.h"

#include "lib/base/status.h"

namespace tikv::server {

void OpenGate(const TenantDependencies* deps, const rpc::CallContext& call,
              std::optional<TenantGate>* gate) {
  gate->reset();
  if (deps == nullptr || !deps->active()) return;
  if (!gate->emplace(deps, deps->authorizer->Identify(call)).restricts()) gate->reset();
}

TenantVerdict CheckTenantCall(TenantGate* gate, RequestScope* scope, CallTrace* call) {
  if (call->stages.restore_fence != 0) {  // Its token is no secret: PD shows it with the region.
    scope->admin_only = true;
    scope->when_closed = WhenClosed::kServeAdmins;
  }
  TenantVerdict verdict = gate->Check(*scope);
  call->refusal = verdict.refusal;
  call->scan_only = verdict.only;
  if (scope->may_commit && !call->refusal.ok() && !absl::IsPermissionDenied(call->refusal)) {
    call->stages.refusal_unless_repeated = &call->refusal;
    verdict = {};
  }
  if (verdict.allowed() && gate->throttle() != nullptr) {
    call->payer = gate->throttle();
    if (gate->caller().enforced()) call->stages.tenant = call->payer->tenant();
    call->stages.cpu = CpuMeter(gate->thread_cpu_time());
    call->charge.kind = static_cast<uint8_t>(call->method);
  }
  return verdict;
}

TenantVerdict OverRate(CallTrace* call) {
  constexpr char kReason[] = "the tenant is over its rate limit";
  call->payer = nullptr;
  // The Python client takes any region error of a raw scan for its end.
  if (call->method == Method::kRawScan) call->refusal = absl::ResourceExhaustedError(kReason);
  return {.stale = RegionError::ServerIsBusy(kReason)};
}

RegionError FatalRegionError(const KeyError& cause) {
  auto error = std::make_unique<errorpb::Error>();
  error->set_message(cause.abort());
  protocol::DeclareReason(error.get(), protocol::ReasonOf(cause, cause.abort()));
  error->mutable_raft_entry_too_large();
  return RegionError(std::move(error));
}

kvrpcpb::CheckTxnStatusRequest WithoutForce(kvrpcpb::CheckTxnStatusRequest request) {
  request.set_verify_is_primary(true);
  request.set_force_sync_commit(false);
  request.DiscardUnknownFields();  // An observer's push fails the commits of some clients.
  // The end of time.  Storage refuses other timestamps of the future.
  if (request.current_ts() >= uint64_t{INT64_MAX}) request.set_current_ts(0);
  return request;
}

Callback<kvrpcpb::PessimisticLockResponse> HideForeignKeys(
    const access::Caller& caller, Callback<kvrpcpb::PessimisticLockResponse> done) {
  return [rights = caller.rights,
          done = std::move(done)](kvrpcpb::PessimisticLockResponse response) mutable {
    for (KeyError& error : *response.mutable_errors()) {
      if (!error.has_deadlock()) continue;
      kvrpcpb::Deadlock& cycle = *error.mutable_deadlock();
      if (!rights->HasKey(cycle.deadlock_key(), /*raw=*/false)) cycle.clear_deadlock_key();
      auto& chain = *cycle.mutable_wait_chain();
      const auto foreign = [&](const auto& wait) { return !rights->HasKey(wait.key(), false); };
      chain.erase(std::remove_if(chain.begin(), chain.end(), foreign), chain.end());
    }
    std::move(done)(std::move(response));
  };
}

}  // namespace tikv::server
