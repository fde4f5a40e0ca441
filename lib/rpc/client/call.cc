#include "lib/rpc/client/call.h"

#include <algorithm>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/rpc/client/connection.h"

namespace tikv::rpc {

bool Http2Call::Send(std::string message) {
  {
    const MutexLock lock(&mutex_);
    const size_t pending = body_.size() - body_read_;
    if (ended_ || cancelled_ || half_closed_ || message.size() > INT32_MAX) return false;
    if (pending > 0 && pending + message.size() > spec_.max_pending_bytes) return false;
    if (body_read_ > pending) body_.erase(0, std::exchange(body_read_, 0));
    char prefix[MessageReader::kPrefixBytes];
    FillPrefix(message.size(), prefix);
    body_.append(prefix, sizeof(prefix)).append(message);
  }
  AskForAttention();
  return true;
}

void Http2Call::HalfClose() {
  {
    const MutexLock lock(&mutex_);
    half_closed_ = true;
  }
  AskForAttention();
}

void Http2Call::Cancel() {
  {
    const MutexLock lock(&mutex_);
    cancelled_ = true;
  }
  AskForAttention();
}

size_t Http2Call::pending_bytes() const {
  const MutexLock lock(&mutex_);
  return body_.size() - body_read_;
}

bool Http2Call::ended() const {
  const MutexLock lock(&mutex_);
  return ended_;
}

void Http2Call::AskForAttention() {
  {
    const MutexLock lock(&mutex_);
    if (ended_ || std::exchange(has_asked_, true)) return;
  }
  spec_.attend(shared_from_this());
}

void Http2Call::Attach(Http2Connection* connection, int32_t stream_id) {
  connection_ = connection;
  stream_id_ = stream_id;
}

Http2Call::News Http2Call::TakeNews() {
  const MutexLock lock(&mutex_);
  has_asked_ = false;
  return {cancelled_, undelivered_ == 0 ? std::exchange(withheld_bytes_, 0) : 0};
}

ssize_t Http2Call::ReadBody(uint8_t* buffer, size_t size, uint32_t* flags) {
  constexpr size_t kKeptBytes = 256 << 10;
  {
    const MutexLock lock(&mutex_);
    if (body_.empty() && !half_closed_) return NGHTTP2_ERR_DEFERRED;
    size = body_.copy(reinterpret_cast<char*>(buffer), size, body_read_);
    body_read_ += size;
    if (body_read_ < body_.size()) return static_cast<ssize_t>(size);
    body_.capacity() > kKeptBytes ? Free(&body_) : body_.clear();
    body_read_ = 0;
    if (half_closed_) *flags |= NGHTTP2_DATA_FLAG_EOF;
  }
  // What a handler without a runner sends now leaves with the same system call.
  if ((*flags & NGHTTP2_DATA_FLAG_EOF) == 0)
    Tell([self = shared_from_this()] { self->spec_.handler->OnDrained(); });
  return static_cast<ssize_t>(size);
}

absl::StatusOr<size_t> Http2Call::OnData(std::string_view bytes) {
  if (!response_.has_messages()) return bytes.size();
  bool plain = true;
  const auto deliver = [&](std::string_view message, std::string* owned, bool compressed) {
    plain = !compressed;
    if (plain) Deliver(message, owned);
    return plain;
  };
  RETURN_IF_ERROR(reader_.Feed(bytes, INT32_MAX, deliver).status());
  if (!plain) return Internal("{}: unexpected compressed response", spec_.address);
  const MutexLock lock(&mutex_);
  withheld_bytes_ += bytes.size();
  return undelivered_ == 0 ? std::exchange(withheld_bytes_, 0) : 0;
}

void Http2Call::Deliver(std::string_view message, std::string* owned) {
  if (spec_.options.runner == nullptr) return spec_.handler->OnMessage(message);
  {
    const MutexLock lock(&mutex_);
    ++undelivered_;
  }
  Tell([self = shared_from_this(),
        kept = owned != nullptr ? std::move(*owned) : std::string(message)] {
    self->spec_.handler->OnMessage(kept);
    self->OnDelivered();
  });
}

void Http2Call::OnDelivered() {
  {
    const MutexLock lock(&mutex_);
    if (--undelivered_ > 0 || withheld_bytes_ < Http2Connection::kWindowBytes / 4) return;
  }
  AskForAttention();
}

void Http2Call::Tell(Task task) const {
  TaskRunner* const runner = spec_.options.runner;
  runner == nullptr ? std::move(task)() : runner->Post(std::move(task));
}

absl::Status Http2Call::Outcome(uint32_t error_code) const {
  return response_.Outcome(spec_.address, error_code, reader_.AtBoundary());
}

void Http2Call::OnTimer() {
  Http2Connection* const connection = connection_;
  connection->Reset(stream_id_, DeadlineExceeded("{} did not answer in time", spec_.address));
  connection->Flush();
}

void Http2Call::End(absl::Status status) {
  {
    const MutexLock lock(&mutex_);
    if (std::exchange(ended_, true)) return;
    Free(&body_);
    body_read_ = 0;
  }
  connection_ = nullptr;
  reader_.Clear();
  Tell([self = shared_from_this(), status = std::move(status)] {
    self->spec_.handler->OnClosed(status);
  });
}

}  // namespace tikv::rpc
