// Leadership: what all parts of the leader share.  One term, one lock and one order of writes.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/callback.h"
#include "lib/base/status.h"
#include "lib/env/random.h"
#include "pd/cluster/keys.h"
#include "pd/cluster/metrics.h"
#include "pd/cluster/state.h"
#include "pd/cluster/writer.h"
#include "pd/port/host.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// Holds the cluster's lock, which guards the state of all parts, and reads that state.  A method
// that takes one requires the lock.  Only Leadership makes them, so services cannot call those.
class LockedState {
 public:
  const ClusterState& operator*() const { return *state_; }
  const ClusterState* operator->() const { return state_; }

 private:
  friend class Leadership;
  LockedState(std::unique_lock<std::mutex> lock, const ClusterState* state)
      : lock_(std::move(lock)), state_(state) {}

  std::unique_lock<std::mutex> lock_;
  const ClusterState* state_;
};

// Thread-safe.  A change takes effect in memory under the lock, is written in that order, and is
// answered once it is durable.  So what a caller was told survives a failover.
class Leadership {
 public:
  static absl::Status NotLeader() { return Unavailable("not leader"); }

  // `state` and what the host names must outlive this object.  `on_failed_write` runs on the
  // executor; nothing more is written until ResumeWrites.
  Leadership(const Host& host, const ClusterState* state, std::function<void()> on_failed_write);

  const Host& host() const { return host_; }
  ClusterMetrics* metrics() const { return metrics_.get(); }  // May be null.
  const Keys& keys() const { return *keys_; }                 // REQUIRES: InitKeys has run.
  // Milliseconds since 1970, steady within a term: a step of the wall clock neither makes stores
  // look dead nor delays what is due.
  int64_t NowMs() const;
  void Warn(const std::vector<std::string>& sentences) const;
  void Report(std::string_view what, std::string_view why) const;

  uint64_t term() const { return term_; }              // 0 unless the state of this term is loaded.
  bool serving() const;                                // Has a term, and holds the lease.
  bool bootstrapped() const { return bootstrapped_; }  // Meaningless without a term.
  void set_bootstrapped(const LockedState&, bool value) { bootstrapped_ = value; }

  // A term begins with these three, in this order.  The parts load their state before the last.
  void InitKeys();
  void RestartClock(const LockedState& state);
  void Serve(const LockedState&, uint64_t term) { term_ = term; }
  void StopServing() { term_ = 0; }

  LockedState Lock() const { return {std::unique_lock(mu_), state_}; }
  std::optional<LockedState> TryLock() const;
  const int64_t& since_ms(const LockedState&) const { return since_ms_; }
  Random* random(const LockedState&) { return &random_; }
  // It has no ids to give out, so no operator that adds a peer can be built from it.
  ClusterView View(const LockedState& state);

  // See MetaWriter::Write.  `done` may be null.
  void Write(const LockedState&, MetaOps ops, Callback<absl::Status> done = nullptr) {
    writer_.Write(term_, std::move(ops), std::move(done));
  }
  void ResumeWrites(const LockedState&) { writer_.Recover(); }
  // OK once every earlier change is durable: inside the call if nothing is being written.
  void WhenDurable(Callback<absl::Status> done) { writer_.Settle(std::move(done)); }
  // A refusal waits for earlier writes too, because one of them may be its reason.
  void AnswerWhenDurable(absl::Status status, Callback<absl::Status> done);

  // Runs `change` under the lock, and writes what it appends unless it fails.
  void Change(absl::FunctionRef<absl::Status(const LockedState&, MetaOps*)> change,
              Callback<absl::Status> done);
  // The same for a `change` that returns absl::StatusOr<T>.
  template <class T, class F>
  void Change(F change, Callback<absl::StatusOr<T>> done) {
    const auto result = std::make_shared<absl::StatusOr<T>>();
    Change(
        [&](const LockedState& state, MetaOps* ops) {
          *result = change(state, ops);
          return result->status();
        },
        [result, done = std::move(done)](absl::Status status) mutable {
          if (!status.ok()) *result = std::move(status);
          std::move(done)(std::move(*result));
        });
  }

 private:
  const Host host_;
  const ClusterState* const state_;
  const std::unique_ptr<ClusterMetrics> metrics_;
  MetaWriter writer_;
  std::optional<Keys> keys_;
  std::atomic<uint64_t> term_{0};
  std::atomic<bool> bootstrapped_{false};
  std::atomic<int64_t> wall_ahead_nanos_;  // Of the monotonic clock.

  mutable std::mutex mu_;
  int64_t since_ms_ = 0;
  Random random_;
};

}  // namespace tikv::pd
