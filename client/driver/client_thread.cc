#include "client/driver/client_thread.h"

#include <absl/strings/cord.h>
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>

#include "lib/base/status.h"
#include "lib/rpc/client/pool.h"
#include "lib/rpc/client/shared_tls.h"
#include "lib/rpc/resolver.h"

namespace tikv::client {
namespace {

constexpr char kForkPayload[] = "tikv.client/Forked";

// How many forks lie between the program's start and this process.  getpid would cost a system
// call each time.
std::atomic<uint64_t> fork_depth{0};

[[gnu::constructor]] void CountForks() {
  pthread_atfork(nullptr, nullptr, [] { ++fork_depth; });
}

}  // namespace

ForkGuard::ForkGuard() : forks_(fork_depth) {}

bool ForkGuard::inherited() const { return forks_ != fork_depth.load(std::memory_order_relaxed); }

absl::Status ForkGuard::Check() const {
  if (!inherited()) return absl::OkStatus();
  absl::Status status = FailedPrecondition(
      "this client was connected before a fork; the child process must connect on its own");
  status.SetPayload(kForkPayload, absl::Cord());
  return status;
}

bool IsForkError(const absl::Status& status) { return status.GetPayload(kForkPayload).has_value(); }

absl::Status ClientThread::Check(const std::vector<std::string>& pd_endpoints,
                                 const tls::Files& tls) {
  if (pd_endpoints.empty()) return InvalidArgument("no PD endpoint given");
  if (std::ranges::none_of(pd_endpoints,
                           [](auto& each) { return rpc::ParseHostPort(each).ok(); })) {
    return Annotate(rpc::ParseHostPort(pd_endpoints.front()).status(), "PD endpoint");
  }
  int spare[2];  // The event loop takes as many, and cannot do without.
  if (pipe2(spare, O_CLOEXEC) != 0) return ErrnoStatus(errno, "cannot start a client");
  for (const int fd : spare) close(fd);
  return rpc::CheckSharedTls(tls);
}

ClientThread::ClientThread(const tls::Files& tls, int connections_per_store)
    : executor_(std::make_unique<rpc::LoopExecutor>("tikv-client")),
      pools_(std::max(1, connections_per_store)) {
  for (auto& pool : pools_)
    pool = std::make_unique<rpc::Http2ChannelPool>(rpc::ChannelPoolOptions{.tls = tls},
                                                   executor_.get());
}

ClientThread::~ClientThread() = default;

Executor& ClientThread::strand() { return *executor_; }

std::vector<rpc::ChannelPool*> ClientThread::pools() const {
  std::vector<rpc::ChannelPool*> pointers;
  pointers.reserve(pools_.size());
  for (const auto& pool : pools_) pointers.push_back(pool.get());
  return pointers;
}

void ClientThread::Stop(Task close_driver) {
  if (pools_.empty()) return;
  executor_->Stop();
  executor_->RunAndWait(std::move(close_driver));
  pools_.clear();
  executor_->Join();
}

}  // namespace tikv::client
