// The I/O thread of a server and what its connections share.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>

#include "lib/http/admission.h"
#include "lib/http/rate_limit.h"
#include "lib/http/server.h"
#include "lib/tls/source.h"

namespace tikv::http {

// Bound to its I/O context by type: asio's default executor is copied in and out of a box at each
// step.
using Socket =
    boost::asio::basic_stream_socket<boost::asio::ip::tcp, boost::asio::io_context::executor_type>;

// Seen by the server without regard to TLS.  All on the I/O thread.
class SessionBase {
 public:
  virtual ~SessionBase() = default;
  virtual void Close() = 0;
};

// Kept alive by every session and sink, so that late answers find an (idle) I/O context.
struct ServerCore {
  explicit ServerCore(ServerOptions o, const Router* r) : options(std::move(o)), router(r) {}

  const ServerOptions options;
  const Router* const router;
  boost::asio::io_context io{1};
  std::optional<tls::Source> tls;
  // On the I/O thread, as all that follows.
  std::unordered_set<SessionBase*> sessions;
  std::list<SessionBase*> waiting;  // Those whose client has yet to say all, the longest first.
  RateLimit rate_limit{options.cores};
  AdmissionQueue admission;
  size_t unfinished_bytes = 0;
  bool closing = false;
};

// Lets a request for `target` wait for its turn; `decided` is told, perhaps at once, whether it is
// to be served.
void AwaitTurn(ServerCore& core, std::string_view target, Callback<bool> decided);

// Begins to serve `socket`; `bytes` were read from it already.
void StartSession(std::shared_ptr<ServerCore> core, Socket socket, std::string bytes,
                  std::string peer, bool tls, std::shared_ptr<ssl_st> session = nullptr);

}  // namespace tikv::http
