#include "lib/rpc/client_headers.h"

#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/rpc/header_field.h"
#include "lib/rpc/wire.h"

namespace tikv::rpc {
namespace {

constexpr size_t kMaxHeaderBytes = 16 << 10;
constexpr size_t kMaxContinuations = 8;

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

nghttp2_session* NewClientSession(const nghttp2_session_callbacks* callbacks, void* user_data,
                                  uint32_t window_bytes, uint32_t frame_bytes) {
  nghttp2_option* option = nullptr;
  if (nghttp2_option_new(&option) != 0) return nullptr;
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_max_continuations(option, kMaxContinuations);
  nghttp2_session* session = nullptr;
  const int result = nghttp2_session_client_new2(&session, callbacks, user_data, option);
  nghttp2_option_del(option);
  if (result != 0) return nullptr;
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window_bytes},
      {NGHTTP2_SETTINGS_MAX_FRAME_SIZE, frame_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kMaxHeaderBytes},
  };
  if (nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings, std::size(settings)) == 0)
    return session;
  nghttp2_session_del(session);
  return nullptr;
}

int32_t SubmitCall(nghttp2_session* session, const RequestTarget& target,
                   const CallOptions& options, const nghttp2_data_provider& body) {
  const std::string timeout = FormatTimeout(options.timeout);
  std::vector<std::string> encoded;
  encoded.reserve(options.metadata.size());  // Fields point into it.
  std::vector<nghttp2_nv> fields = {HeaderField(":method", "POST"),
                                    HeaderField(":scheme", target.tls ? "https" : "http"),
                                    HeaderField(":path", target.path),
                                    HeaderField(":authority", target.address),
                                    HeaderField("te", "trailers"),
                                    HeaderField("content-type", "application/grpc"),
                                    HeaderField("user-agent", target.user_agent)};
  if (options.timeout.count() > 0) fields.push_back(HeaderField("grpc-timeout", timeout));
  for (const auto& [key, value] : options.metadata) {
    if (key.ends_with("-bin")) encoded.push_back(Base64Encode(value));
    fields.push_back(HeaderField(key, key.ends_with("-bin") ? encoded.back() : value));
  }
  return nghttp2_submit_request(session, nullptr, fields.data(), fields.size(), &body, nullptr);
}

bool ResponseHeaders::Add(std::string_view name, std::string_view value) {
  bytes_ += name.size() + value.size() + kHeaderOverhead;
  if (bytes_ > 2 * kMaxHeaderBytes) return false;  // Headers and trailers.
  if (name == ":status") {
    http_status_ = ParseDecimal<int>(value).value_or(-1);
  } else if (name == "content-type") {
    is_grpc_ = value.starts_with("application/grpc");
  } else if (name == "grpc-status") {
    grpc_status_ = ParseDecimal<int>(value).value_or(-1);
  } else if (name == "grpc-message") {
    grpc_message_ = DecodeMessage(value);
  }
  return true;
}

absl::Status ResponseHeaders::Outcome(std::string_view address, uint32_t error_code,
                                      bool between_messages) const {
  if (grpc_status_.has_value()) {
    const int code = *grpc_status_ >= 0 && *grpc_status_ <= 16 ? *grpc_status_ : 2;
    if (code == 0 && !between_messages) {
      return Internal("{}: the response ends within a message", address);
    }
    if (code == 0) return absl::OkStatus();
    return absl::Status(static_cast<absl::StatusCode>(code), grpc_message_);
  }
  if (error_code != NGHTTP2_NO_ERROR) {
    return absl::Status(OfReset(error_code), fmt::format("{}: the stream was reset: {}", address,
                                                         nghttp2_http2_strerror(error_code)));
  }
  if (http_status_ != 0 && http_status_ != 200) {
    return absl::Status(OfHttp(http_status_),
                        fmt::format("{}: HTTP status {}", address, http_status_));
  }
  return Unknown("{}: the stream ended without a gRPC status", address);
}

}  // namespace tikv::rpc
