// nghttp2's callbacks, and what the peer's answer means to a gRPC call.
#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/rpc/header_field.h"
#include "lib/rpc/stream_client_state.h"
#include "lib/rpc/stream_connection.h"
#include "lib/rpc/wire.h"

namespace tikv::rpc {
namespace {

constexpr size_t kMaxHeaderBytes = 16 << 10;
constexpr size_t kMaxContinuations = 8;
constexpr uint32_t kAnswerWindowBytes = 64 << 10;

// gRPC's table of HTTP/2 error codes.
absl::StatusCode OfReset(uint32_t error_code) {
  switch (error_code) {
    case NGHTTP2_REFUSED_STREAM:
      return absl::StatusCode::kUnavailable;
    case NGHTTP2_CANCEL:
      return absl::StatusCode::kCancelled;
    case NGHTTP2_ENHANCE_YOUR_CALM:
      return absl::StatusCode::kResourceExhausted;
    case NGHTTP2_INADEQUATE_SECURITY:
      return absl::StatusCode::kPermissionDenied;
    default:
      return absl::StatusCode::kInternal;
  }
}

// gRPC's table of HTTP statuses, for answers from something that does not speak gRPC.
absl::StatusCode OfHttp(int status) {
  switch (status) {
    case 400:
      return absl::StatusCode::kInternal;
    case 401:
      return absl::StatusCode::kUnauthenticated;
    case 403:
      return absl::StatusCode::kPermissionDenied;
    case 404:
      return absl::StatusCode::kUnimplemented;
    case 429:
    case 502:
    case 503:
    case 504:
      return absl::StatusCode::kUnavailable;
    default:
      return absl::StatusCode::kUnknown;
  }
}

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
  nghttp2_option* option = nullptr;
  int result = nghttp2_option_new(&option);
  if (result == 0) {
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_max_continuations(option, kMaxContinuations);
    result = nghttp2_session_client_new2(&session_, StreamCallbacks::Table(), this, option);
    nghttp2_option_del(option);
  }
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kAnswerWindowBytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kMaxHeaderBytes},
  };
  if (result != 0 ||
      nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings)) != 0 ||
      !SubmitRequest()) {
    return Finish(Internal("HTTP/2: cannot begin a stream"));
  }
  FlushLocked();
}

bool StreamConnection::SubmitRequest() {
  const std::string timeout = FormatTimeout(options_.timeout);
  std::vector<std::string> encoded;
  encoded.reserve(options_.metadata.size());  // Fields point into it.
  std::vector<nghttp2_nv> fields = {
      HeaderField(":method", "POST"),
      HeaderField(":scheme", client_->tls != nullptr ? "https" : "http"),
      HeaderField(":path", path_),
      HeaderField(":authority", address_),
      HeaderField("te", "trailers"),
      HeaderField("content-type", "application/grpc"),
      HeaderField("user-agent", "tikv-cpp")};
  if (options_.timeout.count() > 0) fields.push_back(HeaderField("grpc-timeout", timeout));
  for (const auto& [key, value] : options_.metadata) {
    if (key.ends_with("-bin")) encoded.push_back(Base64Encode(value));
    fields.push_back(HeaderField(key, key.ends_with("-bin") ? encoded.back() : value));
  }
  nghttp2_data_provider provider{};
  provider.source.ptr = this;
  provider.read_callback = StreamCallbacks::Read;
  stream_id_ =
      nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &provider, nullptr);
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
  header_bytes_ += name.size() + value.size() + kHeaderOverhead;
  if (header_bytes_ > 2 * kMaxHeaderBytes) {  // Headers and trailers.
    Finish(ResourceExhausted("{}: the response headers are too large", address_));
    return NGHTTP2_ERR_CALLBACK_FAILURE;
  }
  if (name == ":status") {
    http_status_ = ParseDecimal<int>(value).value_or(-1);
  } else if (name == "content-type") {
    is_grpc_ = value.starts_with("application/grpc");
  } else if (name == "grpc-status") {
    grpc_status_ = ParseDecimal<int>(value).value_or(-1);
  } else if (name == "grpc-message") {
    grpc_message_ = DecodeMessage(value);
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
  if (end_.has_value() || http_status_ != 200 || !is_grpc_) {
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
  if (grpc_status_.has_value()) {
    const int code = *grpc_status_ >= 0 && *grpc_status_ <= 16 ? *grpc_status_ : 2;
    if (code == 0 && !reader_.AtBoundary()) {
      return Internal("{}: the response ends within a message", address_);
    }
    if (code == 0) return absl::OkStatus();
    return absl::Status(static_cast<absl::StatusCode>(code), grpc_message_);
  }
  if (error_code != NGHTTP2_NO_ERROR) {
    return absl::Status(OfReset(error_code), fmt::format("{}: the stream was reset: {}", address_,
                                                         nghttp2_http2_strerror(error_code)));
  }
  if (http_status_ != 0 && http_status_ != 200) {
    return absl::Status(OfHttp(http_status_),
                        fmt::format("{}: HTTP status {}", address_, http_status_));
  }
  return Unknown("{}: the stream ended without a gRPC status", address_);
}

}  // namespace tikv::rpc
