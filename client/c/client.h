// The client behind tikv.h, and the objects that come from it.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <memory>

#include "client/c/tikv.h"
#include "client/driver/async_raw.h"
#include "client/txn/runtime.h"
#include "client/txn/txn_session.h"

namespace tikv::client {

struct Handle;
using FuturePtr = std::shared_ptr<tikv_future>;

// Futures and other objects keep it alive after Close, so that their calls can fail.  Thread-safe.
class SharedClient {
 public:
  SharedClient(std::shared_ptr<TxnRuntime> runtime, TxnClientOptions options);
  explicit SharedClient(ClientOptions options);

  // One of these two is null.  Use them on the strand, which runs nothing after Close.
  TxnRuntime* txn() const { return txn_.get(); }
  AsyncRaw* raw() const { return raw_.get(); }
  const TxnClientOptions& txn_options() const { return txn_options_; }
  Executor& strand() const { return strand_; }
  const ForkGuard& fork_guard() const { return fork_guard_; }

  absl::Status CheckOpen() const;
  // Close ends the futures that were added and not removed.
  absl::Status Add(const FuturePtr& future);
  void Remove(tikv_future* future);
  // For an object that holds locks or a thread: Close begins with `release`, unless Forget came
  // first.
  void AtClose(const Handle* handle, Task release);
  void Forget(const Handle* handle);
  // Not on the strand.
  void Close();

 private:
  const ForkGuard fork_guard_;
  const std::shared_ptr<TxnRuntime> txn_;
  const std::unique_ptr<AsyncRaw> raw_;
  const TxnClientOptions txn_options_;
  Executor& strand_;
  std::atomic<bool> closed_{false};
  Mutex mutex_;
  absl::flat_hash_set<FuturePtr> pending_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<const Handle*, Task> releases_ ABSL_GUARDED_BY(mutex_);
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;
};

// What the objects of tikv.h have in common.
struct Handle {
  explicit Handle(std::shared_ptr<SharedClient> client) : client(std::move(client)) {}
  virtual ~Handle() = default;
  const ForkGuard& fork_guard() const { return client->fork_guard(); }

  const std::shared_ptr<SharedClient> client;
};

inline void Destroy(const Handle* handle) {
  if (handle != nullptr) DeleteUnlessInherited()(handle);
}

}  // namespace tikv::client

// Its destructor closes the client.
struct tikv_client final : tikv::client::Handle {  // NOLINT(readability-identifier-naming)
  using Handle::Handle;
  ~tikv_client() override;
};
