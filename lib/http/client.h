// A simple HTTP/1.1 client: one connection per request.  The same contract on libcurl takes as many
// lines, and adds up to 17 MiB of libraries to the operator's image.  S3 requests do use libcurl.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "lib/base/callback.h"
#include "lib/http/message.h"

namespace tikv::http {

// What all requests of a client share. Replaced files are picked up within a second.
struct ClientOptions {
  std::string ca_path;  // https: whom to trust; empty: the system's store.
  std::string cert_path;
  std::string key_path;
  std::string ca, cert, key;           // The same as PEM texts, in place of files.
  std::vector<std::string> own_names;  // As in tls::Files.
  size_t max_body_bytes = 256 << 20;
  // Told, on the I/O thread, when replaced files were taken up, or why the old ones stay.
  std::function<void(const absl::Status&)> on_tls_reload;
};

// One request; a plain value.
struct ClientRequest {
  std::string method = "GET";
  std::string url;  // "http://127.0.0.1:2379/pd/api/v1/stores"; https too.
  Headers headers;
  std::string body;
  std::chrono::milliseconds timeout{5'000};  // For all of it.
  // If set, it is called on the I/O thread every 100 ms, with whether sending has begun.  An error
  // ends the request, and is its result.
  std::function<absl::Status(bool sent)> still_wanted;
  // If set, it is called likewise once the request is written.  True closes our side of the
  // connection, which is how a proxy passes on that its own client has; an answer can still come.
  std::function<bool()> half_close;
};

// Whether a request with this result failed before any of it was sent, so that repeating it is
// safe.  False for an invalid URL, unusable TLS files and a client that was already closing.
bool NeverSent(const absl::Status& result);

// Thread-safe.  One I/O thread, started by the first asynchronous request.
class Client {
 public:
  explicit Client(ClientOptions options = {});
  ~Client();  // Cancels what is under way and waits for the callbacks.
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Any complete response is OK here, whatever its status code.  DeadlineExceeded, Unavailable
  // (connect, reset), InvalidArgument (URL), ResourceExhausted (body over the bound).
  absl::StatusOr<Response> Fetch(ClientRequest request);
  // As Fetch, without waiting; `done` runs on the I/O thread.
  void FetchAsync(ClientRequest request, Callback<absl::StatusOr<Response>> done);

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace tikv::http
