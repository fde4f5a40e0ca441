// gRPC's mapping to HTTP/2, as our two clients need it.
#pragma once

#include <absl/status/status.h>
#include <nghttp2/nghttp2.h>

#include <optional>
#include <string>
#include <string_view>

#include "lib/rpc/channel.h"

namespace tikv::rpc {

// A client's session whose owner returns flow-control credit by hand.  Null without memory.
// Submit no further settings: Go's net/http may acknowledge two SETTINGS frames with one.
nghttp2_session* NewClientSession(const nghttp2_session_callbacks* callbacks, void* user_data,
                                  uint32_t window_bytes, uint32_t frame_bytes = 16 << 10);

// Where a request goes, and who sends it.
struct RequestTarget {
  bool tls = false;
  std::string_view address;
  std::string_view path;
  std::string_view user_agent;
};

// Returns the stream's id, or nghttp2's negative error.
int32_t SubmitCall(nghttp2_session* session, const RequestTarget& target,
                   const CallOptions& options, const nghttp2_data_provider& body);

// What the headers and trailers of one response say.
class ResponseHeaders {
 public:
  // False once there are too many.
  bool Add(std::string_view name, std::string_view value);
  // Whether the body consists of gRPC messages.
  bool has_messages() const { return http_status_ == 200 && is_grpc_; }
  // The status of a call whose stream has ended with this HTTP/2 error code.
  absl::Status Outcome(std::string_view address, uint32_t error_code, bool between_messages) const;

 private:
  size_t bytes_ = 0;
  int http_status_ = 0;
  bool is_grpc_ = false;
  std::optional<int> grpc_status_;
  std::string grpc_message_;
};

}  // namespace tikv::rpc
