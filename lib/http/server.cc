#include "lib/http/server.h"

#include <pthread.h>
#include <unistd.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <thread>

#include "lib/base/status.h"
#include "lib/http/core.h"

namespace tikv::http {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using Error = boost::system::error_code;
using ListeningSocket = asio::basic_socket_acceptor<tcp, Socket::executor_type>;

// Out of file descriptors: try again a little later.
constexpr std::chrono::milliseconds kAcceptRetry{100};
// Handlers run one after the other for so long, however much there is to accept and to read.
constexpr std::chrono::milliseconds kTurn{1};
// More than are served in a turn, or a flood would wait in the kernel, where nobody refuses it.
constexpr int kAcceptsPerTurn = 64;
// Requests that wait for their route's rate go on together, with one wake-up.
using HoldStep = std::chrono::duration<int64_t, std::centi>;

// Accepts until the socket is closed.
class Acceptor : public std::enable_shared_from_this<Acceptor> {
 public:
  Acceptor(std::shared_ptr<ServerCore> core, ListeningSocket socket)
      : core_(std::move(core)), socket_(std::move(socket)), retry_(core_->io) {}

  void Accept() {
    socket_.async_accept([self = shared_from_this()](Error error, Socket socket) {
      self->OnAccept(error, std::move(socket));
    });
  }
  void Close() {
    Error ignored;
    socket_.close(ignored);
    retry_.cancel();
  }

 private:
  void OnAccept(Error error, Socket socket) {
    if (!socket_.is_open()) return;
    if (error == asio::error::connection_aborted) return Accept();
    if (error) {
      retry_.expires_after(kAcceptRetry);
      retry_.async_wait([self = shared_from_this()](Error e) {
        if (!e && self->socket_.is_open()) self->Accept();
      });
      return;
    }
    Start(std::move(socket));
    for (int i = 1; i < kAcceptsPerTurn; ++i) {
      Socket next = socket_.accept(error);
      if (error) break;
      Start(std::move(next));
    }
    Accept();
  }

  void Start(Socket socket) {
    Error error;
    const tcp::endpoint from = socket.remote_endpoint(error);
    if (error) return;
    const std::string ip = from.address().to_string();
    std::string peer =
        fmt::format("{}:{}", from.address().is_v6() ? "[" + ip + "]" : ip, from.port());
    StartSession(core_, std::move(socket), {}, std::move(peer), core_->options.tls.enabled());
  }

  std::shared_ptr<ServerCore> core_;
  ListeningSocket socket_;
  asio::steady_timer retry_;
};

absl::StatusOr<tcp::endpoint> Resolve(asio::io_context& io, const std::string& address) {
  size_t colon = address.rfind(':');
  if (colon == std::string::npos) return InvalidArgument("address {}: expected host:port", address);
  std::string host = address.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (host.empty()) host = "0.0.0.0";
  Error error;
  auto found =
      tcp::resolver(io).resolve(host, address.substr(colon + 1), tcp::resolver::passive, error);
  if (error || found.empty()) return InvalidArgument("address {}: {}", address, error.message());
  return found.begin()->endpoint();
}

absl::StatusOr<ListeningSocket> Bind(asio::io_context& io, const std::string& address) {
  ASSIGN_OR_RETURN(tcp::endpoint endpoint, Resolve(io, address));
  ListeningSocket acceptor(io);
  Error error;
  acceptor.open(endpoint.protocol(), error);
  if (error == asio::error::address_family_not_supported && endpoint.address().is_unspecified()) {
    endpoint = tcp::endpoint(tcp::v4(), endpoint.port());  // "[::]" on a kernel without IPv6.
    acceptor.open(endpoint.protocol(), error);
  }
  if (!error) acceptor.set_option(ListeningSocket::reuse_address(true), error);
  if (!error && endpoint.address().is_v6()) acceptor.set_option(asio::ip::v6_only(false), error);
  if (!error) acceptor.non_blocking(true, error);
  // Else accept() waits for the next client when one has left, non-blocking or not.
  if (!error) acceptor.set_option(ListeningSocket::enable_connection_aborted(true), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(asio::socket_base::max_listen_connections, error);
  if (error == asio::error::address_in_use) {
    return AlreadyExists("address {} is already in use", address);
  }
  if (error) return Unavailable("listen on {}: {}", address, error.message());
  return acceptor;
}

// Between two turns the sockets are read: it is in the queue that requests should wait, where
// their age and number are known.
void TakeTurns(ServerCore& core) {
  asio::post(core.io, [&core] {
    auto now = std::chrono::steady_clock::now();
    for (const auto end = now + kTurn; now < end && !core.admission.empty();) {
      core.admission.AdmitOne(now);
      now = std::chrono::steady_clock::now();
    }
    if (!core.admission.empty()) TakeTurns(core);
  });
}

void Enqueue(ServerCore& core, std::string_view route, Callback<bool> decided) {
  if (core.admission.empty()) TakeTurns(core);
  core.admission.Add(route, std::chrono::steady_clock::now(), std::move(decided));
}

}  // namespace

void AwaitTurn(ServerCore& core, std::string_view target, Callback<bool> decided) {
  const std::string_view route = core.router->PatternOf(target);
  const auto now = std::chrono::steady_clock::now();
  const std::optional<RateLimit::Time> turn = core.rate_limit.Reserve(route, now);
  if (!turn) return std::move(decided)(false);
  if (*turn == now) return Enqueue(core, route, std::move(decided));
  auto timer = std::make_shared<asio::steady_timer>(core.io, std::chrono::ceil<HoldStep>(*turn));
  timer->async_wait([&core, route, timer, decided = std::move(decided)](Error) mutable {
    Enqueue(core, route, std::move(decided));
  });
}

struct Server::Impl {
  std::shared_ptr<ServerCore> core;
  asio::executor_work_guard<asio::io_context::executor_type> work;
  std::thread thread;
  std::vector<std::shared_ptr<Acceptor>> acceptors;  // On the I/O thread.

  explicit Impl(std::shared_ptr<ServerCore> c)
      : core(std::move(c)), work(core->io.get_executor()) {}
};

Server::Server(ServerOptions options, const Router* router)
    : impl_(std::make_shared<Impl>(std::make_shared<ServerCore>(std::move(options), router))) {
  if (const TlsFiles& files = impl_->core->options.tls; files.enabled()) {
    impl_->core->tls.emplace(tls::SourceOptions{.files = files, .side = tls::Side::kServer});
  }
  impl_->thread = std::thread([core = impl_->core] {
    pthread_setname_np(pthread_self(), core->options.thread_name.substr(0, 15).c_str());
    core->io.run();
  });
}

Server::~Server() { Stop(); }

absl::StatusOr<int> Server::Listen(const std::string& address) {
  if (impl_->core->tls) RETURN_IF_ERROR(impl_->core->tls->Current().status());
  ASSIGN_OR_RETURN(ListeningSocket socket, Bind(impl_->core->io, address));
  int port = socket.local_endpoint().port();
  auto acceptor = std::make_shared<Acceptor>(impl_->core, std::move(socket));
  asio::post(impl_->core->io, [impl = impl_, acceptor] {
    impl->acceptors.push_back(acceptor);
    acceptor->Accept();
  });
  return port;
}

void Server::Adopt(int fd, std::string bytes, std::string peer, bool tls,
                   std::shared_ptr<ssl_st> session) {
  auto socket = std::make_shared<Socket>(impl_->core->io);
  Error error;
  socket->assign(peer.starts_with('[') ? tcp::v6() : tcp::v4(), fd, error);
  if (error) {
    close(fd);
    return;
  }
  asio::post(impl_->core->io,
             [core = impl_->core, socket, bytes = std::move(bytes), peer = std::move(peer), tls,
              session = std::move(session)]() mutable {
               StartSession(core, std::move(*socket), std::move(bytes), std::move(peer), tls,
                            std::move(session));
             });
}

// Closes everything and lets the thread run out of work: what it still runs are the cancellations.
void Server::Stop() {
  if (!impl_->thread.joinable()) return;
  asio::post(impl_->core->io, [impl = impl_] {
    impl->core->closing = true;
    for (auto& acceptor : impl->acceptors) acceptor->Close();
    impl->acceptors.clear();
    auto sessions =
        std::vector<SessionBase*>(impl->core->sessions.begin(), impl->core->sessions.end());
    for (SessionBase* session : sessions) {
      if (impl->core->sessions.contains(session)) session->Close();
    }
    impl->work.reset();
  });
  impl_->thread.join();
}

}  // namespace tikv::http
