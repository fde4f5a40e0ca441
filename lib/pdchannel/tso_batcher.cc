#include "lib/pdchannel/tso_batcher.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <vector>

#include "protocol/timestamp.h"

namespace tikv::pdchannel {
namespace {

constexpr char kTsoPath[] = "/pdpb.PD/Tso";
constexpr size_t kMaxTimestampsPerRequest = 10'000;
constexpr std::chrono::milliseconds kTsoWatchPeriod{100};
// A stream that has not answered by then is replaced.
constexpr std::chrono::seconds kTsoAttemptTimeout{3};

}  // namespace

class TsoBatcher::Handler final : public PdStreamHandler {
 public:
  explicit Handler(std::weak_ptr<TsoBatcher> owner) : owner_(std::move(owner)) {}
  void OnOpen() override {
    if (auto owner = owner_.lock()) owner->OnOpen();
  }
  void OnMessage(std::string_view message) override {
    if (auto owner = owner_.lock()) owner->OnMessage(message);
  }
  void OnBroken(const absl::Status& reason) override {
    if (auto owner = owner_.lock()) owner->OnBroken(reason);
  }

 private:
  const std::weak_ptr<TsoBatcher> owner_;
};

TsoBatcher::Channel TsoBatcher::Channel::Of(PdChannel* channel) {
  return {std::bind_front(&PdChannel::OpenStream, channel, kTsoPath),
          std::bind_front(&PdChannel::cluster_id, channel)};
}

void TsoBatcher::Next(Callback<absl::StatusOr<uint64_t>> done) {
  {
    const MutexLock lock(&mutex_);
    if (waiters_.size() < options_.max_waiting) {
      const auto& timeout = options_.timeout;
      waiters_.push_back({timeout ? timeout->clock->Now() + timeout->limit : MonotonicTime::Max(),
                          std::move(done)});
      Watch();
      return Send();
    }
  }
  std::move(done)(Unavailable("too many pending timestamp requests"));
}

void TsoBatcher::Send() {
  if (requested_ > 0 || waiters_.empty()) return;
  if (stream_ == nullptr) stream_ = channel_.open(std::make_unique<Handler>(weak_from_this()));
  const size_t count = std::min(waiters_.size(), kMaxTimestampsPerRequest);
  pdpb::TsoRequest request;
  request.mutable_header()->set_cluster_id(channel_.cluster_id().value);
  request.set_count(static_cast<uint32_t>(count));
  if (!stream_->Send(rpc::SerializeBytes(request))) return;
  requested_ = count;
  expired_ = 0;
  if (options_.timeout) requested_at_ = options_.timeout->clock->Now();
}

void TsoBatcher::OnOpen() {
  const MutexLock lock(&mutex_);
  Send();
}

absl::StatusOr<uint64_t> TsoBatcher::ReadReply(std::string_view message) const {
  pdpb::TsoResponse response;
  RETURN_IF_ERROR(rpc::ParseMessage(message, kTsoPath, &response));
  RETURN_IF_ERROR(HeaderStatus(response.header()));
  const uint64_t last =
      (static_cast<uint64_t>(response.timestamp().physical()) << protocol::kLogicalBits) +
      static_cast<uint64_t>(response.timestamp().logical());
  if (response.count() != requested_ || last < requested_ ||
      (options_.timeout && last - requested_ < newest_)) {
    return Internal("PD sent {} timestamps up to {} when asked for {} after {}", response.count(),
                    last, requested_, newest_);
  }
  return last;
}

void TsoBatcher::OnMessage(std::string_view message) {
  absl::StatusOr<uint64_t> last;
  absl::InlinedVector<Waiter, 8> answered;
  {
    const MutexLock lock(&mutex_);
    if (requested_ == 0) return;
    last = ReadReply(message);
    if (!last.ok() && options_.timeout) return Abandon(last.status());
    newest_ = last.value_or(newest_);
    last_failure_ = absl::OkStatus();
    // Only who asked before the request was sent may have one.
    for (size_t i = expired_; i < requested_; ++i, waiters_.pop_front()) {
      answered.push_back(std::move(waiters_.front()));
    }
  }
  // `requested_` stays set meanwhile, so that the callbacks' own requests leave together.
  size_t left = answered.size();
  for (Waiter& waiter : answered) {
    last.ok() ? std::move(waiter.done)(*last - --left)
              : std::move(waiter.done)(Unavailable("PD sent an invalid timestamp reply"));
  }
  const MutexLock lock(&mutex_);
  requested_ = 0;
  Send();
}

void TsoBatcher::OnBroken(const absl::Status& reason) {
  const MutexLock lock(&mutex_);
  Abandon(reason);
}

// The next request is sent when a stream opens, or at the next check.
void TsoBatcher::Abandon(const absl::Status& reason) {
  requested_ = 0;
  last_failure_ = reason;
}

void TsoBatcher::Watch() {
  if (!options_.timeout || std::exchange(watching_, true)) return;
  options_.timeout->strand->PostAfter(kTsoWatchPeriod, [weak = weak_from_this()] {
    if (auto self = weak.lock()) self->CheckTimeouts();
  });
}

void TsoBatcher::CheckTimeouts() {
  const MonotonicTime now = options_.timeout->clock->Now();
  std::vector<Waiter> late;
  absl::Status cause;
  {
    const MutexLock lock(&mutex_);
    if (requested_ > 0 && now - requested_at_ >= kTsoAttemptTimeout) {
      stream_ = nullptr;
      Abandon(Unavailable("PD did not answer"));
    }
    for (; !waiters_.empty() && waiters_.front().deadline <= now; waiters_.pop_front()) {
      late.push_back(std::move(waiters_.front()));
      if (expired_ < requested_) ++expired_;
    }
    watching_ = false;
    if (!waiters_.empty()) Watch();
    Send();
    cause = last_failure_;
  }
  for (Waiter& waiter : late) {
    std::move(waiter.done)(
        DeadlineExceeded("no timestamp from PD in time: {}",
                         cause.ok() ? std::string_view("no leader answers") : Message(cause)));
  }
}

}  // namespace tikv::pdchannel
