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

void DeadlockService::Register(rpc::Server* server) {
  rpc::Stream<deadlock::DeadlockRequest, deadlock::DeadlockResponse>(
      *server, std::string(kDetectPath),
      [this](rpc::TypedStream<deadlock::DeadlockResponse> out, const rpc::CallContext&) {
        return std::make_unique<Stream>(this, std::move(out));
      });
  constexpr size_t kMaxMessageBytes = 16 << 10;  // Holds one key.
  server->LimitMessages(std::string(kDetectPath), kMaxMessageBytes);
}

void DeadlockService::SetLongestWait(Duration wait) {
  const std::lock_guard lock(mutex_);
  graph_.SetLife(wait);
}

std::optional<deadlock::DeadlockResponse> DeadlockService::Apply(
    const deadlock::DeadlockRequest& request) {
  const std::lock_guard lock(mutex_);
  return graph_.Apply(request, clock_->Now());
}

}  // namespace tikv::server
