#include "server/service/deadlock_service.h"

#include "lib/rpc/typed.h"

namespace tikv::server {

DeadlockService::DeadlockService(Clock* clock, metrics::Registry* registry)
    : clock_(clock),
      seconds_(registry->AddHistogram("tikv_lock_manager_detect_duration",
                                      "Duration of deadlock detection.",
                                      metrics::ExponentialBounds(0.0001, 2, 20))) {}

void DeadlockService::Register(rpc::Server* server, size_t max_key_bytes) {
  rpc::EachMessage<deadlock::DeadlockRequest, deadlock::DeadlockResponse>(
      *server, std::string(kDetectPath), rpc::AtHalfClose::kFinish,
      [this](const deadlock::DeadlockRequest& request, const auto& out) {
        constexpr size_t kMaxUnreadBytes = 1 << 20;
        if (out.pending_bytes() > kMaxUnreadBytes) return;
        if (const auto found = Apply(request)) out.Send(*found);
      });
  // A message holds one key.
  server->LimitMessages(std::string(kDetectPath), max_key_bytes + (8 << 10));
}

void DeadlockService::SetLockRights(WaitForGraph::LockRights may_lock) {
  const std::lock_guard lock(mutex_);
  graph_.SetLockRights(std::move(may_lock));
}

void DeadlockService::SetLongestWait(Duration wait) {
  const std::lock_guard lock(mutex_);
  graph_.SetLife(wait);
}

std::optional<deadlock::DeadlockResponse> DeadlockService::Apply(
    const deadlock::DeadlockRequest& request) {
  const std::lock_guard lock(mutex_);
  const MonotonicTime begin = clock_->Now();
  std::optional<deadlock::DeadlockResponse> found = graph_.Apply(request, begin);
  if (request.tp() == deadlock::Detect) {
    seconds_.Observe(clock_->Now() - begin);
  }
  return found;
}

}  // namespace tikv::server
