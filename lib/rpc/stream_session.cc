// nghttp2's callbacks, and what the peer's answer means to a gRPC call.
#include <algorithm>

#include "lib/base/status.h"
#include "lib/rpc/header_field.h"
#include "lib/rpc/stream_client_state.h"
#include "lib/rpc/stream_connection.h"

namespace tikv::rpc {
namespace {

constexpr uint32_t kAnswerWindowBytes = 64 << 10;

}  // namespace

struct StreamCallbacks {
  static StreamConnection& Self(void* user_data) {
    return *static_cast<StreamConnection*>(user_data);
  }
  static int Header(nghttp2_session*, const nghttp2_frame*, const uint8_t* name, size_t name_size,
                    const uint8_t* value, size_t value_size, uint8_t, void* user_data) {
    return Self(user_data).OnHeader(View(name, name_size), View(value, value_size));
  }
  static int FrameReceived(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    Self(user_data).OnFrame(*frame);
    return 0;
  }
  static int DataChunk(nghttp2_session* session, uint8_t, int32_t stream_id, const uint8_t* data,
                       size_t size, void* user_data) {
    nghttp2_session_consume_connection(session, size);
    if (stream_id == Self(user_data).stream_id_) Self(user_data).OnData(View(data, size));
    return 0;
  }
  static int StreamClosed(nghttp2_session*, int32_t stream_id, uint32_t error_code,
                          void* user_data) {
    if (stream_id == Self(user_data).stream_id_) Self(user_data).OnStreamClosed(error_code);
    return 0;
  }
  static int SendData(nghttp2_session*, nghttp2_frame*, const uint8_t* frame_header, size_t size,
                      nghttp2_data_source*, void* user_data) {
    return Self(user_data).SendData(frame_header, size);
  }
  static ssize_t Read(nghttp2_session*, int32_t, uint8_t*, size_t size, uint32_t* flags,
                      nghttp2_data_source* source, void*) {
    return Self(source->ptr).ProvideData(size, flags);
  }
  // As much as the peer allows: fewer frames.
  static ssize_t FrameSize(nghttp2_session*, uint8_t, int32_t, int32_t connection_window,
                           int32_t stream_window, uint32_t max_frame, void*) {
    return std::min<int64_t>(max_frame, std::min(connection_window, stream_window));
  }

  static const nghttp2_session_callbacks* Table() {
    static const nghttp2_session_callbacks* table = [] {
      nghttp2_session_callbacks* t = nullptr;
      nghttp2_session_callbacks_new(&t);
      nghttp2_session_callbacks_set_on_header_callback(t, Header);
      nghttp2_session_callbacks_set_on_frame_recv_callback(t, FrameReceived);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(t, DataChunk);
      nghttp2_session_callbacks_set_on_stream_close_callback(t, StreamClosed);
      nghttp2_session_callbacks_set_send_data_callback(t, SendData);
      nghttp2_session_callbacks_set_data_source_read_length_callback(t, FrameSize);
      return t;
    }();
    return table;
  }
};

void StreamConnection::OpenSession() {
  state_ = State::kOpen;
  session_ = NewClientSession(StreamCallbacks::Table(), this, kAnswerWindowBytes);
  if (session_ == nullptr || !SubmitRequest()) {
    return Finish(Internal("HTTP/2: cannot begin a stream"));
  }
  FlushLocked();
}

bool StreamConnection::SubmitRequest() {
  nghttp2_data_provider provider{};
  provider.source.ptr = this;
  provider.read_callback = StreamCallbacks::Read;
  stream_id_ = SubmitCall(session_, {client_->tls != nullptr, address_, path_, "tikv-cpp"},
                          options_, provider);
  return stream_id_ > 0;
}

void StreamConnection::Receive(std::string_view bytes) {
  const ssize_t n = nghttp2_session_mem_recv(
      session_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  if (end_.has_value()) return;
  if (n < 0) {
    return Finish(Unavailable("{}: HTTP/2 protocol error from the peer: {}", address_,
                              nghttp2_strerror(static_cast<int>(n))));
  }
  FlushLocked();
  if (!end_.has_value() && nghttp2_session_want_read(session_) == 0 &&
      nghttp2_session_want_write(session_) == 0) {
    Finish(Unavailable("{}: the connection ended", address_));
  }
}

int StreamConnection::OnHeader(std::string_view name, std::string_view value) {
  if (!response_.Add(name, value)) {
    Finish(ResourceExhausted("{}: the response headers are too large", address_));
    return NGHTTP2_ERR_CALLBACK_FAILURE;
  }
  return 0;
}

void StreamConnection::OnFrame(const nghttp2_frame& frame) {
  switch (frame.hd.type) {
    case NGHTTP2_SETTINGS:
      if ((frame.hd.flags & NGHTTP2_FLAG_ACK) == 0 && !std::exchange(settled_, true)) Schedule();
      return;
    case NGHTTP2_GOAWAY:
      return OnGoAway(frame.goaway);
    case NGHTTP2_HEADERS:
    case NGHTTP2_DATA:
      // The call is over when the peer has said all, whether we have or not.
      if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
        answered_ = true;
        Finish(Outcome(NGHTTP2_NO_ERROR));
      }
      return;
    default:
      return;
  }
}

// The stream goes on, unless the peer says that it never saw it: then nghttp2 closes it.
void StreamConnection::OnGoAway(const nghttp2_goaway& frame) {
  const std::string_view why = View(frame.opaque_data, frame.opaque_data_len);
  if (frame.error_code == NGHTTP2_ENHANCE_YOUR_CALM && why == "too_many_pings") {
    client_->OnTooManyPings(address_);
  }
}

void StreamConnection::OnData(std::string_view bytes) {
  unconsumed_ += bytes.size();
  if (end_.has_value() || !response_.has_messages()) {
    return Consumed(std::exchange(unconsumed_, 0));
  }
  std::vector<std::string> messages;
  absl::StatusOr<size_t> fed = reader_.Feed(
      bytes, client_->options.max_answer_bytes,
      [&](std::string_view message, std::string* owned, bool compressed) {
        if (compressed) {
          Finish(Internal("{}: unexpected compressed response", address_));
          return false;
        }
        messages.push_back(owned != nullptr ? std::move(*owned) : std::string(message));
        return true;
      });
  if (!fed.ok()) return Finish(fed.status());
  // Credit goes back when the handler has had the messages; for one that is incomplete at once, as
  // its size is bounded.
  if (messages.empty()) return Consumed(std::exchange(unconsumed_, 0));
  Tell([self = shared_from_this(), messages = std::move(messages),
        bytes = std::exchange(unconsumed_, 0)] {
    for (const std::string& message : messages) self->handler_->OnMessage(message);
    {
      std::lock_guard lock(self->mutex_);
      self->Consumed(bytes);
    }
    self->Flush();
  });
}

void StreamConnection::Consumed(size_t bytes) {
  if (session_ != nullptr) nghttp2_session_consume_stream(session_, stream_id_, bytes);
}

void StreamConnection::OnStreamClosed(uint32_t error_code) { Finish(Outcome(error_code)); }

absl::Status StreamConnection::Outcome(uint32_t error_code) const {
  return response_.Outcome(address_, error_code, reader_.AtBoundary());
}

}  // namespace tikv::rpc
