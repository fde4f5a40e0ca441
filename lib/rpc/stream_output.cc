// From Queue to the socket.
#include <sys/epoll.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/rpc/stream_client_state.h"
#include "lib/rpc/stream_connection.h"

namespace tikv::rpc {
namespace {

// Of one write.  The rest follows when the socket is writable again, on the loop.
constexpr size_t kWriteBytes = 512 << 10;
// What a queue that has run empty keeps.
constexpr size_t kKeptBytes = 1 << 20;
// Of IOV_MAX, which is 1024.  Frames of DATA may be tiny when the peer's window is.
constexpr size_t kMaxPieces = 1000;
constexpr size_t kPrefix = MessageReader::kPrefixBytes;

void Empty(std::string* buffer) {
  buffer->clear();
  if (buffer->capacity() > kKeptBytes) Free(buffer);
}

}  // namespace

// Whether there is room for one more message of `bytes`.
bool StreamConnection::Admit(size_t bytes) {
  if (state_ == State::kClosed || end_.has_value() || cancelled_ || half_closed_) return false;
  const size_t pending = PendingLocked();
  return (pending == 0 || pending + bytes <= max_pending_) && bytes - kPrefix <= UINT32_MAX;
}

bool StreamConnection::Queue(std::string* framed) {
  std::lock_guard lock(mutex_);
  if (!Admit(framed->size())) return false;
  FillPrefix(framed->size() - kPrefix, framed->data(), /*compressed=*/framed->front() == 1);
  if (QueuedLocked() == 0) {
    out_.clear();
    out_at_ = 0;
    out_.swap(*framed);
  } else {
    out_.append(*framed);
    framed->clear();
  }
  return true;
}

bool StreamConnection::Send(std::string message) {
  {
    std::lock_guard lock(mutex_);
    if (!Admit(kPrefix + message.size())) return false;
    char prefix[kPrefix];
    FillPrefix(message.size(), prefix);
    out_.append(prefix, kPrefix).append(message);
  }
  Flush();
  return true;
}

void StreamConnection::Flush() {
  bool for_loop;
  {
    std::lock_guard lock(mutex_);
    FlushLocked();
    for_loop = end_.has_value() || !told_.empty();
  }
  if (for_loop) PostToLoop();
}

void StreamConnection::HalfClose() {
  {
    std::lock_guard lock(mutex_);
    half_closed_ = true;
  }
  Flush();
}

size_t StreamConnection::pending_bytes() const {
  std::lock_guard lock(mutex_);
  return PendingLocked();
}

bool StreamConnection::WriteIsFull() const {
  return gather_.bytes() >= kWriteBytes || gather_.pieces() >= kMaxPieces;
}

void StreamConnection::FlushLocked() {
  if (end_.has_value() || state_ == State::kClosed) return;
  if (state_ == State::kOpen && leftover_.empty()) {
    if (deferred_ && (QueuedLocked() > 0 || half_closed_)) {
      deferred_ = false;
      nghttp2_session_resume_data(session_, stream_id_);
    }
    while (!WriteIsFull()) {
      const uint8_t* bytes = nullptr;
      const ssize_t n = nghttp2_session_mem_send(session_, &bytes);
      if (n < 0) return Finish(Internal("HTTP/2: {}", nghttp2_strerror(static_cast<int>(n))));
      if (n == 0) break;
      gather_.Copy({reinterpret_cast<const char*>(bytes), static_cast<size_t>(n)});
    }
    more_ = WriteIsFull();
    WriteGathered();
  }
  if (PendingLocked() > 0) {
    waited_ = true;
  } else if (std::exchange(waited_, false) && !half_closed_) {
    Tell([self = shared_from_this()] { self->handler_->OnDrained(); });
  }
}

void StreamConnection::WriteGathered() {
  if (!gather_.empty()) {
    if (client_->tls != nullptr) {
      gather_.Flatten(out_, 0, &leftover_);
      if (!WriteLeftover()) return;
    } else {
      const long n = transport_->Write(gather_.Pieces(out_));
      if (n == Transport::kClosed) return Finish(Unavailable("{}: the connection broke", address_));
      const size_t sent = n > 0 ? static_cast<size_t>(n) : 0;
      if (sent < gather_.bytes()) gather_.Flatten(out_, sent, &leftover_);
    }
    gather_.Clear();
  }
  if (QueuedLocked() == 0) {
    Empty(&out_);
    out_at_ = 0;
  } else if (out_at_ > kKeptBytes && out_at_ > out_.size() / 2) {
    out_.erase(0, out_at_);
    out_at_ = 0;
  }
  UpdateInterest();
}

// As much as the socket takes (TLS takes a record at a time).  False when the connection broke.
bool StreamConnection::WriteLeftover() {
  while (leftover_at_ < leftover_.size()) {
    const long n = transport_->Write(std::string_view(leftover_).substr(leftover_at_));
    if (n == Transport::kAgain) return true;
    if (n < 0) {
      Finish(Unavailable("{}: the connection broke", address_));
      return false;
    }
    leftover_at_ += static_cast<size_t>(n);
  }
  Empty(&leftover_);
  leftover_at_ = 0;
  return true;
}

// On the loop.
void StreamConnection::OnWritable() {
  const size_t before = leftover_.size() - leftover_at_;
  if (!WriteLeftover()) return;
  if (leftover_.size() - leftover_at_ < before) last_progress_ns_ = client_->loop.now_ns();
  more_ = false;
  FlushLocked();
  if (!end_.has_value()) UpdateInterest();
}

void StreamConnection::UpdateInterest() {
  const bool want = !leftover_.empty() || more_ || transport_->read_wants_write();
  if (want == want_write_) return;
  want_write_ = want;
  client_->loop.Rewatch(transport_->fd(), want ? EPOLLIN | EPOLLOUT : EPOLLIN, this);
}

// Tells a peer that still listens that nothing more will come.  Best effort.  REQUIRES: kClosed, so
// that no DATA gets in between.
void StreamConnection::SayGoodbye() {
  if (session_ == nullptr || !leftover_.empty() || !transport_->handshaken()) return;
  if (!answered_ || !half_closed_ || QueuedLocked() > 0) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream_id_, NGHTTP2_CANCEL);
  }
  nghttp2_session_terminate_session(session_, NGHTTP2_NO_ERROR);
  std::string last;
  const uint8_t* bytes = nullptr;
  for (ssize_t n; (n = nghttp2_session_mem_send(session_, &bytes)) > 0;) {
    last.append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(n));
  }
  if (!last.empty()) transport_->Write(last);
}

// nghttp2 asks how much goes into the next DATA frame.
long StreamConnection::ProvideData(size_t max_bytes, uint32_t* flags) {
  const size_t queued = QueuedLocked();
  if (queued == 0 && !half_closed_) {
    deferred_ = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  const size_t n = std::min(max_bytes, queued);
  *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (half_closed_ && n == queued) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return static_cast<long>(n);
}

int StreamConnection::SendData(const uint8_t* frame_header, size_t bytes) {
  constexpr size_t kFrameHeaderBytes = 9;
  if (state_ == State::kClosed) return NGHTTP2_ERR_CALLBACK_FAILURE;  // See SayGoodbye.
  if (WriteIsFull()) return NGHTTP2_ERR_WOULDBLOCK;
  gather_.Copy({reinterpret_cast<const char*>(frame_header), kFrameHeaderBytes});
  gather_.Refer(out_at_, bytes);
  out_at_ += bytes;
  return 0;
}

}  // namespace tikv::rpc
