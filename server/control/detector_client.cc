#include "server/control/detector_client.h"

#include "lib/base/status.h"
#include "server/service/deadlock_service.h"

namespace tikv::server {

class DetectorClient::Answers : public rpc::ClientStreamHandler {
 public:
  explicit Answers(DetectorClient* client) : client_(client), strand_(client->strand_) {}

  void OnMessage(std::string_view message) override {
    strand_->Post([client = client_, message = std::string(message)] {
      deadlock::DeadlockResponse found;
      if (found.ParseFromString(message)) client->on_deadlock_(std::move(found));
    });
  }
  void OnClosed(const absl::Status&) override {}  // The next Send finds out.

 private:
  DetectorClient* const client_;
  Executor* const strand_;
};

void DetectorClient::Tell(const deadlock::DeadlockRequest& request) {
  if (!locating_ && clock_->Now() >= located_until_) Locate();
  if (!locating_) return Send(request.SerializeAsString());
  if (untold_.size() < kMaxUntold) untold_.push_back(request.SerializeAsString());
}

void DetectorClient::Locate() {
  locating_ = true;
  pd_->GetRegion("", [this](absl::StatusOr<PdRegion> first) {
    strand_->Post([this, leader = first.ok() ? first->leader : std::nullopt] {
      if (!leader) return OnLocated(NotFound("the first region has no leader"));
      addresses_.Find(StoreId(leader->store_id()),
                      std::bind_front(&DetectorClient::OnLocated, this));
    });
  });
}

void DetectorClient::OnLocated(const absl::StatusOr<std::string>& address) {
  locating_ = false;
  located_until_ = clock_->Now() + kAskPdEvery;
  if (address.ok() && (stream_ == nullptr || *address != address_)) {
    address_ = *address;
    stream_ = streams_->Open(address_, kDetectPath, {}, std::make_unique<Answers>(this));
  }
  for (std::string& message : std::exchange(untold_, {})) Send(std::move(message));
}

void DetectorClient::Send(std::string message) {
  if (stream_ != nullptr && !stream_->Send(std::move(message))) stream_ = nullptr;
}

}  // namespace tikv::server
