#include "lib/rpc/server.h"

#include <google/protobuf/stubs/logging.h>
#include <unistd.h>

#include <csignal>
#include <thread>

#include "lib/base/await.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/rpc/connection.h"
#include "lib/rpc/listener.h"
#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

// After the first GOAWAY, how long requests already on their way may still start.
constexpr std::chrono::milliseconds kGoawayGrace{200};
constexpr std::chrono::milliseconds kDrainPoll{5};
// Of the connections, so many (at least one) make room when the limit is reached.
constexpr size_t kEvictFraction = 100;
// Beyond the limit by this share new connections are refused at once.
constexpr size_t kOverflowFraction = 50;

// The most that are let in while others make room.
size_t WithOverflow(size_t limit) { return limit + limit / kOverflowFraction + 1; }

// Makes room on one loop: what lingers goes for good, the oldest idle ones are told to go.  `ip`:
// only those of one peer; "": of all.
void EvictOldestIdle(Loop* loop, ServerStats* stats, const std::string& ip) {
  std::vector<Connection*> idle, lingering;
  size_t all = 0;
  for (Connection* c : loop->connections()) {
    if (!ip.empty() && c->peer_ip() != ip) continue;
    ++all;
    if (c->lingering()) {
      lingering.push_back(c);
    } else if (c->idle()) {
      idle.push_back(c);
    }
  }
  for (Connection* c : lingering) c->Close();
  const size_t n = std::min(idle.size(), std::max<size_t>(1, all / kEvictFraction));
  std::partial_sort(
      idle.begin(), idle.begin() + static_cast<long>(n), idle.end(),
      [](Connection* a, Connection* b) { return a->last_activity_ns() < b->last_activity_ns(); });
  for (size_t i = 0; i < n; ++i) {
    stats->evicted_idle.fetch_add(1, std::memory_order_relaxed);
    idle[i]->GoAway();
  }
}

}  // namespace

// The loops and listeners of a server; declared in server.h only as what a Server owns.
struct Server::Impl {
  explicit Impl(ServerOptions options)
      : shared(std::make_shared<ServerState>(std::move(options))) {}

  absl::Status LoadTls();
  void StartLoops();
  void OnAccept(int fd, std::string peer, std::string ip);
  void EvictEverywhere(const std::string& ip);  // On loop 0, as the next two.
  size_t HeldBy(const std::string& ip);
  bool Admit(const std::string& ip);
  void RunOnLoop(Loop& loop, Task task);
  void CloseListeners();

  std::shared_ptr<ServerState> shared;
  std::vector<std::unique_ptr<Loop>> loops;
  std::vector<std::unique_ptr<Listener>> listeners;  // Touched on loop 0 only.
  size_t next_loop = 0;                              // Likewise.
  std::atomic<size_t> evicting{0};                   // Other loops that have yet to make room.
  std::mutex mutex;
  bool started = false;  // Guarded by mutex.
  bool stopped = false;
};

Server::Server(ServerOptions options) : impl_(std::make_unique<Impl>(std::move(options))) {
  // OpenSSL writes without MSG_NOSIGNAL.
  std::signal(SIGPIPE, SIG_IGN);
  // protobuf would write a line to stderr for each message with bad UTF-8.
  google::protobuf::SetLogHandler(nullptr);
  CHECK_GE(impl_->shared->options.loops, 1);
}

Server::~Server() { Stop(); }

void Server::RegisterUnary(std::string path, UnaryHandler handler) {
  impl_->shared->methods[std::move(path)] = Method{.unary = std::move(handler)};
}

void Server::RegisterStream(std::string path, StreamFactory factory) {
  impl_->shared->methods[std::move(path)] = Method{.stream = std::move(factory)};
}

void Server::RegisterRefusal(std::string path, const absl::Status& status) {
  RegisterStream(std::move(path), [status](ServerStream stream, const CallContext&) {
    stream.Finish(status);
    return nullptr;
  });
}

void Server::LimitMessages(std::string_view path, size_t max_bytes) {
  impl_->shared->methods.find(path)->second.max_message_bytes = max_bytes;
}

void Server::SetHttpHandler(std::function<void(HandedOver)> handler) {
  impl_->shared->http_handler = std::move(handler);
}

const ServerStats& Server::stats() const { return impl_->shared->stats; }

std::shared_ptr<ServerState> Server::state() const { return impl_->shared; }

void ObserveMethods(Server* server,
                    const std::function<std::unique_ptr<MethodObserver>(const std::string& path,
                                                                        bool unary)>& make) {
  for (auto& [path, method] : server->state()->methods) {
    method.observer = make(path, method.unary != nullptr);
  }
}

absl::Status Server::Impl::LoadTls() {
  const auto on_reload = [state = shared.get()](const absl::Status& status) {
    ++(status.ok() ? state->stats.tls_reloads : state->stats.tls_reload_errors);
    if (state->options.on_tls_reload) state->options.on_tls_reload(status);
  };
  auto source = std::make_unique<tls::Source>(tls::SourceOptions{.files = shared->options.tls,
                                                                 .side = tls::Side::kServer,
                                                                 .prepare = PrepareForTransport,
                                                                 .on_reload = on_reload});
  RETURN_IF_ERROR(source->Current().status());
  shared->tls = std::move(source);
  return absl::OkStatus();
}

void Server::Impl::StartLoops() {
  for (int i = 0; i < shared->options.loops; ++i) {
    loops.push_back(std::make_unique<Loop>(fmt::format("{}-{}", shared->options.thread_name, i),
                                           shared->options.spin));
    loops.back()->Start();
    std::lock_guard lock(shared->mutex);
    shared->loops.emplace_back(loops.back()->mailbox(), loops.back().get());
  }
}

absl::StatusOr<int> Server::Listen(const std::string& address) {
  std::lock_guard lock(impl_->mutex);
  if (impl_->stopped) return FailedPrecondition("the server was stopped");
  if (!impl_->started && impl_->shared->options.tls.enabled()) RETURN_IF_ERROR(impl_->LoadTls());
  ASSIGN_OR_RETURN(int fd, ListenOn(address));
  int port = BoundPort(fd);
  if (!impl_->started) impl_->StartLoops();
  impl_->started = true;
  Impl* impl = impl_.get();
  Loop* loop = impl->loops[0].get();
  impl->RunOnLoop(*loop, [impl, loop, fd] {
    impl->listeners.push_back(std::make_unique<Listener>(
        loop, fd, &impl->shared->stats,
        [impl](int accepted, std::string peer, std::string ip) {
          impl->OnAccept(accepted, std::move(peer), std::move(ip));
        },
        [impl] { impl->EvictEverywhere(""); }));
  });
  return port;
}

// Runs `task` on the loop and waits for it.
void Server::Impl::RunOnLoop(Loop& loop, Task task) {
  if (loop.InThread()) return std::move(task)();
  Await<bool>([&](auto done) {
    const bool posted = loop.mailbox()->Post(Task([&task, done] {
      std::move(task)();
      done(true);
    }));
    if (!posted) done(false);
  });
}

// The caller's loop makes room at once: others may be slow to come to it, and who connects next
// must not be refused for that.  They do one round at a time: a burst of connections must not evict
// more than it needs.
void Server::Impl::EvictEverywhere(const std::string& ip) {
  EvictOldestIdle(loops[0].get(), &shared->stats, ip);
  if (evicting.load() != 0) return;
  evicting = loops.size() - 1;
  for (auto& loop : loops) {
    if (loop->InThread()) continue;
    bool posted = loop->mailbox()->Post(Task([this, loop = loop.get(), ip] {
      EvictOldestIdle(loop, &shared->stats, ip);
      --evicting;
    }));
    if (!posted) --evicting;
  }
}

size_t Server::Impl::HeldBy(const std::string& ip) {
  std::lock_guard lock(shared->mutex);
  const auto it = shared->connections_by_peer.find(ip);
  return it == shared->connections_by_peer.end() ? 0 : it->second;
}

// Whether a new connection is welcome; then it is counted.  Who is at a limit loses idle ones
// first: strangers behind the same address must not shut each other out by sleeping.
bool Server::Impl::Admit(const std::string& ip) {
  const ServerLimits& limits = shared->options.limits;
  const ServerStats::Counter& total = shared->stats.connections;
  if (total.load(std::memory_order_relaxed) >= limits.max_connections) {
    EvictEverywhere("");
    if (total.load(std::memory_order_relaxed) >= WithOverflow(limits.max_connections)) return false;
  }
  if (HeldBy(ip) >= limits.max_connections_per_peer) {
    EvictEverywhere(ip);
    if (HeldBy(ip) >= WithOverflow(limits.max_connections_per_peer)) return false;
  }
  std::lock_guard lock(shared->mutex);
  ++shared->connections_by_peer[ip];
  shared->stats.connections.fetch_add(1, std::memory_order_relaxed);
  return true;
}

void Server::Impl::OnAccept(int fd, std::string peer, std::string ip) {
  if (!Admit(ip)) {
    shared->stats.refused_connections.fetch_add(1, std::memory_order_relaxed);
    close(fd);
    return;
  }
  // When another loop is too slow to make room, it gets no more: the room that this one makes for
  // it would never do.
  const size_t to = evicting.load() != 0 ? 0 : next_loop++ % loops.size();
  Loop* loop = loops[to].get();
  Task adopt([this, loop, fd, peer = std::move(peer), ip = std::move(ip)]() mutable {
    loop->Adopt(std::make_unique<Connection>(shared, loop, fd, std::move(peer), std::move(ip)));
  });
  if (loop->InThread()) return std::move(adopt)();
  if (!loop->mailbox()->Post(std::move(adopt))) close(fd);
}

void Server::Impl::CloseListeners() {
  if (!loops.empty()) RunOnLoop(*loops[0], [this] { listeners.clear(); });
}

void Server::Drain(std::chrono::milliseconds timeout) {
  {
    std::lock_guard lock(impl_->mutex);
    if (!impl_->started || impl_->stopped) return;
  }
  const auto until = std::chrono::steady_clock::now() + timeout;
  impl_->CloseListeners();
  auto tell_all = [this](void (Connection::*step)()) {
    for (auto& loop : impl_->loops) {
      impl_->RunOnLoop(*loop, [loop = loop.get(), step] {
        for (Connection* c : std::vector<Connection*>(loop->connections())) (c->*step)();
      });
    }
  };
  tell_all(&Connection::BeginDrain);
  std::this_thread::sleep_for(std::min(timeout, kGoawayGrace));
  tell_all(&Connection::FinishDrain);
  while (stats().connections.load() > 0 && std::chrono::steady_clock::now() < until) {
    std::this_thread::sleep_for(kDrainPoll);
  }
  Stop();
}

void Server::Stop() {
  {
    std::lock_guard lock(impl_->mutex);
    if (std::exchange(impl_->stopped, true) || !impl_->started) return;
  }
  impl_->CloseListeners();
  for (auto& loop : impl_->loops) loop->Stop();
}

}  // namespace tikv::rpc
