#include "client/txn/tso_stream.h"

#include <algorithm>
#include <vector>

#include "lib/base/status.h"

namespace tikv::client {
namespace {

constexpr size_t kMaxTimestampsPerRequest = 10'000;
constexpr std::chrono::milliseconds kTsoWatchPeriod{100};
// A stream that has not answered by then is replaced.
constexpr std::chrono::seconds kTsoAttemptTimeout{3};

}  // namespace

class TsoStream::Handler final : public pdchannel::PdStreamHandler {
 public:
  explicit Handler(TsoStream* owner) : owner_(owner) {}
  void OnOpen() override { owner_->Send(); }
  void OnMessage(std::string_view message) override { owner_->OnMessage(message); }
  void OnBroken(const absl::Status& reason) override { owner_->OnBroken(reason); }

 private:
  TsoStream* const owner_;
};

void TsoStream::Next(Callback<absl::StatusOr<uint64_t>> done) {
  waiters_.push_back({clock_->Now() + timeout_, std::move(done)});
  Watch();
  Send();
}

void TsoStream::Send() {
  if (requested_ > 0 || waiters_.empty()) return;
  if (stream_ == nullptr) stream_ = channel_.open(std::make_unique<Handler>(this));
  const size_t count = std::min(waiters_.size(), kMaxTimestampsPerRequest);
  pdpb::TsoRequest request;
  request.mutable_header()->set_cluster_id(channel_.cluster_id().value);
  request.set_count(static_cast<uint32_t>(count));
  if (!stream_->Send(request.SerializeAsString())) return;
  requested_ = count;
  expired_ = 0;
  requested_at_ = clock_->Now();
}

void TsoStream::OnMessage(std::string_view message) {
  if (requested_ == 0) return;
  pdpb::TsoResponse response;
  absl::Status status = rpc::ParseMessage(message, "/pdpb.PD/Tso", &response);
  status.Update(pdchannel::HeaderStatus(response.header()));
  if (!status.ok()) return OnBroken(status);
  // The reply carries the largest timestamp of the batch.
  const uint64_t last = (static_cast<uint64_t>(response.timestamp().physical()) << kLogicalBits) +
                        static_cast<uint64_t>(response.timestamp().logical());
  if (response.count() != requested_ || last < requested_ || last - requested_ < newest_) {
    return OnBroken(Internal("PD sent {} timestamps up to {} when asked for {} after {}",
                             response.count(), last, requested_, newest_));
  }
  newest_ = last;
  last_failure_ = absl::OkStatus();
  // Only who asked before the request was sent may have one.  `requested_` stays set meanwhile, so
  // that the callbacks' own requests leave together.
  for (size_t left = requested_ - expired_; left > 0; --left) {
    Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    std::move(waiter.done)(last - left + 1);
  }
  requested_ = 0;
  Send();
}

// The next request is sent when a stream opens, or at the next check.
void TsoStream::OnBroken(const absl::Status& reason) {
  requested_ = 0;
  last_failure_ = reason;
}

void TsoStream::Watch() {
  if (std::exchange(watching_, true)) return;
  strand_->PostAfter(kTsoWatchPeriod, [this] { CheckTimeouts(); });
}

void TsoStream::CheckTimeouts() {
  const MonotonicTime now = clock_->Now();
  if (requested_ > 0 && now - requested_at_ >= kTsoAttemptTimeout) {
    stream_ = nullptr;
    OnBroken(Unavailable("PD did not answer"));
  }
  std::vector<Waiter> late;
  for (; !waiters_.empty() && waiters_.front().deadline <= now; waiters_.pop_front()) {
    late.push_back(std::move(waiters_.front()));
    if (expired_ < requested_) ++expired_;
  }
  watching_ = false;
  if (!waiters_.empty()) Watch();
  Send();
  for (Waiter& waiter : late) {
    std::move(waiter.done)(DeadlineExceeded(
        "no timestamp from PD in time: {}",
        last_failure_.ok() ? std::string_view("no leader answers") : Message(last_failure_)));
  }
}

}  // namespace tikv::client
