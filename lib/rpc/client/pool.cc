#include "lib/rpc/client/pool.h"

#include <map>
#include <set>

#include "lib/base/status.h"
#include "lib/rpc/client/connection.h"
#include "lib/rpc/client/shared_tls.h"

namespace tikv::rpc {
namespace {

absl::Status PoolIsClosed() { return Cancelled("the channel pool is being closed"); }

}  // namespace

// Gives each call its connection.  Only Attend is thread-safe; the rest runs on the loop.
class Http2ChannelPool::Router : public std::enable_shared_from_this<Router> {
 public:
  Router(const ChannelPoolOptions& options, LoopExecutor* executor)
      : executor_(executor),
        host_{options, &executor->loop(), SharedTlsSource(options.tls),
              std::bind_front(&Router::OnClosed, this)} {}

  // False once it is closed.
  bool Attend(std::shared_ptr<Http2Call> call) {
    const WakeLater after_unlocking;
    const MutexLock lock(&mutex_);
    if (closed_) return false;
    if (waiting_.empty()) executor_->Post([self = shared_from_this()] { self->Serve(); });
    waiting_.push_back(std::move(call));
    return true;
  }

  void Remove(const std::string& address) {
    const auto found = servers_.find(address);
    if (found == servers_.end()) return;
    Retire(&found->second);
    servers_.erase(address);
  }

  void Close() {
    {
      const MutexLock lock(&mutex_);
      closed_ = true;
      serving_.swap(waiting_);
    }
    while (!connections_.empty()) (*connections_.begin())->Close(PoolIsClosed());
    for (const auto& call : std::exchange(serving_, {})) call->End(PoolIsClosed());
    if (host_.tls != nullptr) ReleaseTlsOfThread();
  }

 private:
  struct Server {
    Http2Connection* connection = nullptr;  // The one for new calls.
    absl::Status failure;                   // Of the last attempt to connect.
    int64_t failed_ns = 0;
    Resolver resolver;
  };

  void Serve() {
    {
      const MutexLock lock(&mutex_);
      serving_.swap(waiting_);
    }
    for (const std::shared_ptr<Http2Call>& call : serving_) {
      if (call->connection() == nullptr && !call->ended()) Start(call);
      if (call->connection() == nullptr) continue;
      to_flush_.push_back(call->connection());
      call->connection()->Update(call.get());
    }
    serving_.clear();
    for (Http2Connection* connection : to_flush_) connection->Flush();
    to_flush_.clear();
  }

  void Start(const std::shared_ptr<Http2Call>& call) {
    const std::string& address = call->spec().address;
    Server& server = servers_[address];
    if (server.connection != nullptr && server.connection->established()) server.failure = {};
    if (server.connection != nullptr && !server.connection->takes_calls()) Retire(&server);
    const int64_t failed_ago =
        server.failure.ok() ? INT64_MAX : Loop::SteadyNanos() - server.failed_ns;
    if (server.connection == nullptr && failed_ago >= Nanos(host_.options.initial_backoff)) {
      server.connection =
          connections_.insert(std::make_shared<Http2Connection>(&host_, address)).first->get();
      server.connection->Connect(server.resolver);
    }
    if (server.connection == nullptr || failed_ago < Nanos(host_.options.max_backoff))
      return call->End(server.failure);
    server.connection->Add(call);
  }

  static void Retire(Server* server) {
    Http2Connection* const connection = std::exchange(server->connection, nullptr);
    if (connection == nullptr) return;
    connection->Retire();
    connection->Flush();
  }

  void OnClosed(Http2Connection* connection, const absl::Status& status) {
    const auto found = servers_.find(connection->address());
    if (found != servers_.end() && found->second.connection == connection) {
      Server& server = found->second;
      server.connection = nullptr;
      server.failure = connection->established() ? absl::OkStatus() : status;
      server.failed_ns = Loop::SteadyNanos();
    }
    connections_.erase(connection->shared_from_this());
  }

  LoopExecutor* const executor_;
  const Http2Connection::Host host_;
  std::map<std::string, Server> servers_;  // By address.
  std::set<std::shared_ptr<Http2Connection>> connections_;
  std::vector<std::shared_ptr<Http2Call>> serving_;
  std::vector<Http2Connection*> to_flush_;

  Mutex mutex_;
  std::vector<std::shared_ptr<Http2Call>> waiting_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

namespace {

class UnaryResponse final : public ClientStreamHandler {
 public:
  UnaryResponse(TaskRunner* runner, Callback<absl::StatusOr<std::string>> done)
      : runner_(runner), done_(std::move(done)) {}

  void OnMessage(std::string_view message) override { message_ = message; }
  void OnClosed(const absl::Status& status) override {
    Task task = [status, message = std::move(message_), done = std::move(done_)]() mutable {
      if (status.ok() && message) return std::move(done)(*std::move(message));
      std::move(done)(status.ok() ? Internal("the server sent no response") : status);
    };
    runner_ == nullptr ? std::move(task)() : runner_->Post(std::move(task));
  }

 private:
  TaskRunner* const runner_;
  Callback<absl::StatusOr<std::string>> done_;
  std::optional<std::string> message_;
};

class Http2Channel final : public Channel {
 public:
  Http2Channel(std::shared_ptr<Http2ChannelPool::Router> router, std::string address)
      : Channel(std::move(address)), router_(std::move(router)) {}

  std::shared_ptr<ClientCall> Unary(std::string_view path, std::string request, CallOptions options,
                                    Callback<absl::StatusOr<std::string>> done) override {
    auto handler =
        std::make_unique<UnaryResponse>(std::exchange(options.runner, nullptr), std::move(done));
    std::shared_ptr<Http2Call> call = NewCall(path, std::move(options), std::move(handler), {});
    if (!call->Send(std::move(request))) call->End(InvalidArgument("the request exceeds 2 GiB"));
    call->HalfClose();
    return Start(std::move(call));
  }

  std::shared_ptr<ClientStream> OpenStream(std::string_view path, CallOptions options,
                                           std::unique_ptr<ClientStreamHandler> handler,
                                           StreamOptions stream) override {
    return CancelWhenDropped<ClientStream>(
        Start(NewCall(path, std::move(options), std::move(handler), stream)));
  }

 private:
  std::shared_ptr<Http2Call> NewCall(std::string_view path, CallOptions options,
                                     std::unique_ptr<ClientStreamHandler> handler,
                                     StreamOptions stream) const {
    CHECK(!options.wait_for_ready);
    return std::make_shared<Http2Call>(Http2Call::Spec{
        address(), std::string(path), std::move(options), std::move(handler),
        stream.max_pending_bytes, std::bind_front(&Http2ChannelPool::Router::Attend, router_)});
  }

  std::shared_ptr<Http2Call> Start(std::shared_ptr<Http2Call> call) const {
    if (!router_->Attend(call)) call->End(PoolIsClosed());
    return call;
  }

  const std::shared_ptr<Http2ChannelPool::Router> router_;
};

}  // namespace

Http2ChannelPool::Http2ChannelPool(const ChannelPoolOptions& options, LoopExecutor* executor)
    : executor_(executor), router_(std::make_shared<Router>(options, executor)) {}

Http2ChannelPool::~Http2ChannelPool() {
  executor_->RunAndWait([this] { router_->Close(); });
}

std::shared_ptr<Channel> Http2ChannelPool::Get(std::string_view address) {
  return std::make_shared<Http2Channel>(router_, WithoutScheme(address));
}

void Http2ChannelPool::Remove(std::string_view address) {
  executor_->Post(
      [router = router_, address = WithoutScheme(address)] { router->Remove(address); });
}

}  // namespace tikv::rpc
