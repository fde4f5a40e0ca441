// An HTTP/1.1 server on Boost.Beast with one I/O thread of its own.
//
//   Router router;  router.Handle("GET", "/status", ...);
//   Server server(options, &router);
//   server.Listen("127.0.0.1:20180");          // Its own port, and / or
//   server.Adopt(fd, bytes, peer);              // connections that lib/rpc handed over.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "lib/http/router.h"
#include "lib/tls/files.h"

struct ssl_st;

namespace tikv::http {

// Replaced files are taken up by connections that come later; ones that do not load leave the old
// ones in use.  A connection is closed at its first request after its certificate has expired.
using TlsFiles = tls::Files;

// What a server may be told; every bound ends in a status code or a closed connection.
struct ServerOptions {
  std::string thread_name = "http-server";
  TlsFiles tls;
  // How many the process may use, which bounds how often a route is served (rate_limit.h).
  std::function<double()> cores = [] { return 1.0; };
  size_t max_header_bytes = 8 << 10;  // Above: 431.
  size_t max_body_bytes = 16 << 20;   // Above: 413.
  // Above, the one goes that has been waiting for its client's request for longest.
  size_t max_connections = 4096;
  size_t max_unfinished_bytes = 256 << 20;  // Of bodies under way, together.  Above: 503.
  std::chrono::seconds header_timeout{10};
  std::chrono::seconds body_timeout{30};   // For the whole body.
  std::chrono::seconds write_timeout{30};  // Without progress.
  std::chrono::seconds idle_timeout{120};  // Between requests.
};

// Thread-safe.  The router must outlive it and be complete before the first connection.
class Server {
 public:
  Server(ServerOptions options, const Router* router);
  ~Server();  // Stops.
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Starts serving on "host:port"; returns the port.  AlreadyExists when it is taken.
  absl::StatusOr<int> Listen(const std::string& address);
  // Serves a connected socket, which it owns from now on, after the `bytes` read from it so far.
  // With `tls`, it does the handshake unless `session` has.
  void Adopt(int fd, std::string bytes, std::string peer, bool tls = false,
             std::shared_ptr<ssl_st> session = nullptr);
  // Closes all connections and joins the thread.  Responders still held do nothing from here on.
  void Stop();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace tikv::http
