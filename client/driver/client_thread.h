// ClientThread: the one thread of a client, with its connections.
#pragma once

#include <absl/status/status.h>

#include <memory>
#include <vector>

#include "lib/env/executor.h"
#include "lib/env/posix/clock.h"
#include "lib/rpc/channel.h"

namespace tikv::rpc {
class LoopExecutor;
}

namespace tikv::client {

// Remembers the process that made it.  A child inherits a client's memory but not its thread, and
// perhaps a locked mutex.  It must therefore neither use nor destroy anything of that client.
class ForkGuard {
 public:
  ForkGuard();
  bool inherited() const;
  // FailedPrecondition if it is inherited.
  absl::Status Check() const;

 private:
  uint64_t forks_;
};

bool IsForkError(const absl::Status& status);

// Destroys the object, unless its fork_guard() is inherited.
struct DeleteUnlessInherited {
  void operator()(auto* object) const {
    if (!object->fork_guard().inherited()) delete object;
  }
};

// Thread-safe, except for Stop.
class ClientThread {
 public:
  // What must hold before one is made: some endpoint is well-formed, the TLS files
  // are usable, and the process has descriptors left.
  static absl::Status Check(const std::vector<std::string>& pd_endpoints, const tls::Files& tls);

  ClientThread(const tls::Files& tls, int connections_per_store);
  ~ClientThread();

  Executor& strand();
  Clock& clock() { return clock_; }
  // One for each connection to a store.
  std::vector<rpc::ChannelPool*> pools() const;
  const ForkGuard& fork_guard() const { return fork_guard_; }

  // Stops the strand, runs `close_driver` on the thread, ends all calls, and joins.  Tasks that are
  // posted later are dropped.  Only the first call does anything.  Not from the thread itself.
  void Stop(Task close_driver);

 private:
  ForkGuard fork_guard_;
  PosixClock clock_;
  const std::unique_ptr<rpc::LoopExecutor> executor_;
  std::vector<std::unique_ptr<rpc::ChannelPool>> pools_;
};

// `options`: ClientOptions or TxnClientOptions.
tls::Files TlsFilesOf(const auto& options) {
  return {options.ca_path, options.cert_path, options.key_path};
}

}  // namespace tikv::client
