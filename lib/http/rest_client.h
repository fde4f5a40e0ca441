// Calls to one REST server over kept connections; answers can be read while they come.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "lib/http/message.h"

namespace tikv::http {

// PEM text, or the file that has it.  New connections take up replaced files, if they are usable.
struct Pem {
  std::string text;
  std::string path;
  bool empty() const { return text.empty() && path.empty(); }
};

// The server and how to speak with it.
struct RestClientOptions {
  std::string base_url;     // "https://10.96.0.1:443"; a path in it comes before every target.
  Pem ca;                   // The only authorities trusted; empty: the system's.
  Pem cert, key;            // Who we are.
  std::string server_name;  // What the server's certificate must name; empty: the URL's host.
  bool verify = true;
  std::string proxy_url;
  // Of a call on whose connection nothing moves.  How long a stream may be silent is for its reader
  // to say.
  std::chrono::seconds timeout{30};
  // Told when replaced files were taken up, or why the old ones stay.  From any thread.
  std::function<void(const absl::Status&)> on_tls_reload;
};

// One call; a plain value.
struct RestRequest {
  std::string method = "GET";
  std::string target;  // "/api/v1/pods?limit=500": percent-encoded.
  Headers headers;
  std::string body;
};

// Takes an answer as it comes.  Calls come one at a time from the client's threads (or, from a
// double, within Stream) and must not block.  OnEnd is the last; OK: the server ended the answer.
class ResponseReceiver {
 public:
  virtual ~ResponseReceiver() = default;
  virtual void OnHead(int status, const Headers& headers) = 0;
  virtual void OnPiece(std::string piece) = 0;
  virtual void OnEnd(absl::Status status) = 0;
};

// An answer under way.  Destroying it closes the connection; calls to the receiver that are on
// their way then may still arrive.
class ResponseStream {
 public:
  virtual ~ResponseStream() = default;
};

// Thread-safe.
class RestClient {
 public:
  virtual ~RestClient() = default;

  // Any complete answer is OK here, whatever its status code.  DeadlineExceeded, Unavailable.
  virtual absl::StatusOr<Response> Fetch(RestRequest request) = 0;
  virtual std::unique_ptr<ResponseStream> Stream(RestRequest request,
                                                 std::shared_ptr<ResponseReceiver> receiver) = 0;
};

// On cpprestsdk, whose few threads all such clients of the process share.  InvalidArgument when the
// URL or a certificate is none.
absl::StatusOr<std::unique_ptr<RestClient>> NewRestClient(RestClientOptions options);

}  // namespace tikv::http
