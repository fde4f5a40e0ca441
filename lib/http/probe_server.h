// ProbeServer: a program's health checks in plain HTTP, for callers without a certificate.
#pragma once

#include <initializer_list>

#include "lib/http/server.h"

namespace tikv::http {

// Passes GET requests for a few paths on to another router, without their query and headers, and
// serves nothing else.  Thread-safe.
class ProbeServer {
 public:
  // `routes` must outlive it, and its handlers of `paths` must be thread-safe.
  ProbeServer(const Router* routes, std::initializer_list<const char*> paths);

  // Errors name the flag --probe-addr.
  absl::Status Listen(const std::string& address);
  void Stop() { server_.Stop(); }

 private:
  Router router_;
  Server server_;
};

}  // namespace tikv::http
