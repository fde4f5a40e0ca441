#include "lib/http/probe_server.h"

#include "lib/base/status.h"

namespace tikv::http {

ProbeServer::ProbeServer(const Router* routes, std::initializer_list<const char*> paths)
    : server_({.thread_name = "probe-server", .max_body_bytes = 1 << 10, .max_connections = 16},
              &router_) {
  for (const char* path : paths) {
    router_.Handle("GET", path, [routes, path](const Request&, Responder responder) {
      Request request;
      request.method = "GET";
      request.target = path;
      routes->Route(std::move(request), std::move(responder));
    });
  }
}

absl::Status ProbeServer::Listen(const std::string& address) {
  return Annotate(server_.Listen(address).status(), "--probe-addr");
}

}  // namespace tikv::http
