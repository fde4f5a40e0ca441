#include "client/driver/batch_stream.h"

#include "lib/base/status.h"

namespace tikv::client {

// Passes the events of one stream on, with the generation that it belongs to.
class BatchStream::Handler final : public rpc::ClientStreamHandler {
 public:
  Handler(std::weak_ptr<BatchStream> owner, uint64_t generation)
      : owner_(std::move(owner)), generation_(generation) {}

  void OnMessage(std::string_view message) override {
    if (auto owner = owner_.lock()) owner->OnMessage(generation_, message);
  }
  void OnDrained() override {
    if (auto owner = owner_.lock()) owner->OnDrained(generation_);
  }
  void OnClosed(const absl::Status& status) override {
    if (auto owner = owner_.lock()) owner->OnClosed(generation_, status);
  }

 private:
  std::weak_ptr<BatchStream> owner_;
  const uint64_t generation_;
};

void BatchStream::Call(StoreTransport::BatchRequest request, std::chrono::milliseconds timeout,
                       Callback<absl::StatusOr<StoreTransport::BatchResponse>> done) {
  std::unique_lock lock(mutex_);
  if (closed_) {
    lock.unlock();
    return std::move(done)(Cancelled("the client is closing"));
  }
  if (stream_ == nullptr) OpenLocked();
  const uint64_t id = next_id_++;
  *queued_.add_requests() = std::move(request);
  queued_.add_request_ids(id);
  waiting_.emplace(id, Waiting{clock_->Now() + timeout, std::move(done)});
  if (!writing_ && answering_ != std::this_thread::get_id()) FlushLocked();
}

void BatchStream::OpenLocked() {
  ++generation_;
  writing_ = false;
  stream_ = channel_->OpenStream("/tikvpb.Tikv/BatchCommands", {},
                                 std::make_unique<Handler>(weak_from_this(), generation_));
}

// A refused message stays unanswered; its commands end with the stream or their deadline.
void BatchStream::FlushLocked() {
  if (queued_.requests_size() == 0 || stream_ == nullptr) return;
  writing_ = true;
  if (queued_.requests_size() <= kMaxPerMessage && queued_.ByteSizeLong() <= kMessageBytes) {
    std::string bytes(queued_.GetCachedSize(), '\0');
    queued_.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(bytes.data()));
    queued_.Clear();
    stream_->Send(std::move(bytes));
    return;
  }
  tikvpb::BatchCommandsRequest message;
  int count = 0;
  for (size_t bytes = 0;
       count < std::min(kMaxPerMessage, queued_.requests_size()) && bytes < kMessageBytes;
       ++count) {
    bytes += queued_.requests(count).ByteSizeLong();
    message.add_requests()->Swap(queued_.mutable_requests(count));
    message.add_request_ids(queued_.request_ids(count));
  }
  queued_.mutable_requests()->DeleteSubrange(0, count);
  queued_.mutable_request_ids()->ExtractSubrange(0, count, nullptr);
  stream_->Send(message.SerializeAsString());
}

void BatchStream::OnDrained(uint64_t generation) {
  std::lock_guard lock(mutex_);
  if (generation != generation_) return;
  writing_ = false;
  FlushLocked();
}

void BatchStream::OnMessage(uint64_t generation, std::string_view bytes) {
  tikvpb::BatchCommandsResponse message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return OnClosed(generation, Unavailable("the store sent a malformed BatchCommands message"));
  }
  std::vector<std::pair<Waiting, int>> answered;
  {
    std::lock_guard lock(mutex_);
    if (generation != generation_) return;
    answering_ = std::this_thread::get_id();
    const int count = std::min(message.responses_size(), message.request_ids_size());
    for (int i = 0; i < count; ++i) {
      auto node = waiting_.extract(message.request_ids(i));
      if (!node.empty()) answered.emplace_back(std::move(node.mapped()), i);
    }
  }
  for (auto& [waiting, i] : answered) {
    std::move(waiting.done)(std::move(*message.mutable_responses(i)));
  }
  std::lock_guard lock(mutex_);
  answering_ = {};
  if (!writing_) FlushLocked();
}

void BatchStream::FailAll(std::unique_lock<std::mutex> lock, const absl::Status& cause) {
  ++generation_;
  std::shared_ptr<rpc::ClientStream> old = std::move(stream_);
  auto lost = std::exchange(waiting_, {});
  queued_.Clear();
  lock.unlock();
  if (old != nullptr) old->Cancel();
  for (auto& [id, waiting] : lost) std::move(waiting.done)(cause);
}

void BatchStream::OnClosed(uint64_t generation, const absl::Status& status) {
  std::unique_lock lock(mutex_);
  if (generation != generation_) return;
  const absl::Status cause =
      absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status)
          ? status
          : Unavailable("the stream to the store broke: {}", Message(status));
  FailAll(std::move(lock), cause);
}

void BatchStream::Expire() {
  std::vector<Waiting> expired;
  {
    std::lock_guard lock(mutex_);
    const MonotonicTime now = clock_->Now();
    for (auto it = waiting_.begin(); it != waiting_.end();) {
      if (it->second.deadline > now) {
        ++it;
        continue;
      }
      expired.push_back(std::move(it->second));
      it = waiting_.erase(it);
    }
  }
  for (Waiting& waiting : expired) {
    std::move(waiting.done)(DeadlineExceeded("the store did not answer in time"));
  }
}

void BatchStream::Close() {
  std::unique_lock lock(mutex_);
  closed_ = true;
  FailAll(std::move(lock), Cancelled("the client is closing"));
}

}  // namespace tikv::client
