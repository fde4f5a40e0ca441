// The future behind tikv.h.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/c/client.h"
#include "client/c/convert.h"
#include "client/watcher.h"
#include "lib/env/posix/parker.h"

namespace tikv::client {

// What a call gives.  The views point into the other fields.
struct CallResult {
  CallResult() = default;
  explicit CallResult(std::optional<std::string> value) : value(std::move(value)) {}
  explicit CallResult(std::vector<KeyValue> found);
  explicit CallResult(std::vector<WatchEvent> happened);
  explicit CallResult(CommitResult commit) : number(static_cast<int64_t>(commit.commit_ts)) {}
  explicit CallResult(SwapResult swap) : value(std::move(swap.previous)), number(swap.swapped) {}
  explicit CallResult(std::optional<std::chrono::seconds> ttl) : number(ttl ? ttl->count() : -1) {}
  explicit CallResult(std::unique_ptr<Handle> handle) : handle(std::move(handle)) {}

  std::optional<std::string> value;
  int64_t number = 0;
  std::vector<KeyValue> pairs;
  std::vector<tikv_pair> pair_views;
  std::vector<WatchEvent> events;
  std::vector<tikv_watch_event> event_views;
  std::vector<tikv_watch_row> row_views;
  std::unique_ptr<Handle> handle;
};

// How a call is given up.
struct Abandonment {
  std::weak_ptr<TxnSession> session;  // Is interrupted, and then ends the call.
  bool undetermined = false;          // It is a commit or a swap.
};

// One call's outcome.  The first Finish counts.  Thread-safe.
class Future {
 public:
  // Each returns a reference for the user, who gives it back with Release.
  static tikv_future* Failed(const absl::Status& status);
  // Calls start(future), unless `handle` is null or its client is closed.
  static tikv_future* Start(const Handle* handle, Abandonment abandonment, auto start) {
    const FuturePtr future = Create(handle, std::move(abandonment));
    if (IsPending(future)) start(future);
    return future.get();
  }
  // Whether this thread is within a user's callback.
  static bool InCallback();
  void Release();

  void Finish(const absl::Status& status, CallResult result = {});
  template <class T>
  void Finish(absl::StatusOr<T> result) {
    result.ok() ? Finish(absl::OkStatus(), CallResult(*std::move(result)))
                : Finish(result.status());
  }
  // On the strand.
  void Interrupt(const absl::Status& why);
  // Ends the call, whatever becomes of its work.
  void Abandon(const absl::Status& why);
  void Cancel();
  void SetTimeout(std::chrono::milliseconds timeout);
  absl::Status WhenReady(Task task);

  bool ready() const { return ready_.load(std::memory_order_acquire) || inherited(); }
  const std::atomic<bool>* ready_flag() const { return &ready_; }
  // Returns ready().  Duration::max() waits for as long as it takes.
  bool Wait(Duration limit);
  // REQUIRES: ready().
  tikv_code code() const { return ready_ ? code_ : TIKV_FORKED; }
  const char* message();
  // Empty unless the call has succeeded.
  const CallResult& result() const;
  template <class T>
  T* Take() {
    if (!ready_ || code_ != TIKV_OK || inherited()) return nullptr;
    const MutexLock lock(&mutex_);
    return dynamic_cast<T*>(result_.handle.get()) ? static_cast<T*>(result_.handle.release())
                                                  : nullptr;
  }

 private:
  static FuturePtr Create(const Handle* handle, Abandonment abandonment);
  static bool IsPending(const FuturePtr& future);
  bool inherited() const { return client_ != nullptr && client_->fork_guard().inherited(); }

  FuturePtr users_reference_;
  std::shared_ptr<SharedClient> client_;  // Null if it has failed from the start.
  Abandonment abandonment_;
  std::atomic<bool> ready_{false};
  // These three are written under the mutex, before `ready_`.
  tikv_code code_ = TIKV_OK;
  std::string message_;
  CallResult result_;
  Parker waiters_;

  Mutex mutex_;
  bool has_callback_ ABSL_GUARDED_BY(mutex_) = false;
  Task callback_ ABSL_GUARDED_BY(mutex_);
  TimerId timeout_ ABSL_GUARDED_BY(mutex_) = TimerId::kNone;
};

}  // namespace tikv::client

// Its name in C.
struct tikv_future final : tikv::client::Future {};  // NOLINT(readability-identifier-naming)

namespace tikv::client {

// The driver's callback for a call.
inline auto Finishing(FuturePtr future) {
  return [future = std::move(future)](auto result) { future->Finish(std::move(result)); };
}

inline StopFlag StopFlagOf(const FuturePtr& future) { return {future, future->ready_flag()}; }

// Calls start(future) on the client's strand.
tikv_future* StartOnStrand(const Handle* handle, auto start, Abandonment abandonment = {}) {
  return Future::Start(handle, std::move(abandonment), [&](const FuturePtr& future) {
    handle->client->strand().Post([future, start = std::move(start)]() mutable { start(future); });
  });
}

}  // namespace tikv::client
