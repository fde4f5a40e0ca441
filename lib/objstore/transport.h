// HTTP for object storage and its credentials.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <memory>
#include <string>

#include "lib/env/posix/sleep.h"
#include "lib/http/message.h"

namespace tikv::objstore {

// One request.  It does not own its body.
struct HttpRequest {
  std::string method;
  std::string url;
  std::map<std::string, std::string> headers;  // With lower-case names.  Empty ones are left out.
  std::string_view body;
  std::chrono::seconds max_silence{60};
  bool direct = false;  // Never through a proxy.
};

// Sends a request once, and follows no redirect.  Thread-safe.
class Transport {
 public:
  virtual ~Transport() = default;
  // Blocks.  Any whole response of up to 16 MiB is OK.  Errors: Cancelled, Unavailable, and
  // InvalidArgument for what will not pass.  They quote no header, and no proxy's password.
  virtual absl::StatusOr<http::Response> Send(const HttpRequest& request,
                                              const CancelCheck& cancelled) = 0;
};

// How to reach servers, and whom to trust.
struct TransportOptions {
  std::string http_proxy, https_proxy, no_proxy;
  std::string ca_bundle;           // If set, the only CAs.
  std::string ca_file, ca_folder;  // Each replaces that default of OpenSSL.
};

// On libcurl.  It keeps connections for later requests, and works on the callers' threads.
std::unique_ptr<Transport> NewCurlTransport(TransportOptions options);

}  // namespace tikv::objstore
