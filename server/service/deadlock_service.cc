#include "server/service/deadlock_service.h"

#include "lib/rpc/typed.h"

namespace tikv::server {

class DeadlockService::Stream : public rpc::TypedStreamHandler<deadlock::DeadlockRequest> {
 public:
  Stream(DeadlockService* service, rpc::TypedStream<deadlock::DeadlockResponse> out)
      : service_(service), out_(std::move(out)) {}

  void OnMessage(const deadlock::DeadlockRequest& request) override {
    constexpr size_t kMaxUnreadBytes = 1 << 20;
    if (out_.pending_bytes() > kMaxUnreadBytes) return;
    if (const auto found = service_->Apply(request)) out_.Send(*found);
  }
  void OnHalfClose() override { out_.Finish(absl::OkStatus()); }
  void OnClosed(const absl::Status&) override {}

 private:
  DeadlockService* const service_;
  const rpc::TypedStream<deadlock::DeadlockResponse> out_;
};

DeadlockService::DeadlockService(Clock* clock, metrics::Registry* registry)
    : clock_(clock),
      seconds_(registry->AddHistogram("tikv_lock_manager_detect_duration",
                                      "Duration of deadlock detection.",
                                      metrics::ExponentialBounds(0.0001, 2, 20))) {}

void DeadlockService::Register(rpc::Server* server, size_t max_key_bytes) {
  rpc::Stream<deadlock::DeadlockRequest, deadlock::DeadlockResponse>(
      *server, std::string(kDetectPath),
      [this](rpc::TypedStream<deadlock::DeadlockResponse> out, const rpc::CallContext&) {
        return std::make_unique<Stream>(this, std::move(out));
      });
  // A message holds one key.
  server->LimitMessages(std::string(kDetectPath), max_key_bytes + (8 << 10));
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
