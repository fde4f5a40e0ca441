// A TxnDriver on a real thread and connections.
#pragma once

#include <memory>

#include "client/driver/client_thread.h"
#include "client/txn/txn_driver.h"
#include "lib/base/await.h"
#include "lib/base/status.h"

namespace tikv::client {

// Thread-safe.  Nothing that runs on its strand may own it or call Wait.
class TxnRuntime {
 public:
  // Checks the options, and connects.
  static absl::StatusOr<std::shared_ptr<TxnRuntime>> Connect(const TxnClientOptions& options,
                                                             const TxnTuning& tuning = {});
  // The same, but leaves driver().Connect to the caller.
  static absl::StatusOr<std::shared_ptr<TxnRuntime>> Create(const TxnClientOptions& options,
                                                            const TxnTuning& tuning = {});
  // Drains and stops.
  ~TxnRuntime();

  // On the strand.  Gives background work up to the client's timeout to finish.
  void Drain(Callback<absl::Status> done);
  // Drops all work and its callbacks, and destroys the driver.  Idempotent; not on the strand.
  void Stop();

  TxnDriver& driver() { return *driver_; }
  rpc::ChannelPool& channels() { return *thread_.pools().front(); }
  TxnContext* context() { return driver_->context(); }
  StaleTimestamps& stale_timestamps() { return driver_->stale_timestamps(); }
  Executor& strand() { return thread_.strand(); }
  Clock& clock() { return thread_.clock(); }
  const ForkGuard& fork_guard() const { return thread_.fork_guard(); }

  // Runs start(done) on the strand, and blocks until done(result) is called.  `Result` is a Status
  // or a StatusOr.
  template <class Result, class Start>
  Result Wait(Start start) {
    RETURN_IF_ERROR(fork_guard().Check());
    return Await<Result>([&](auto done) {
      strand().Post([start = std::move(start), done = std::move(done)]() mutable {
        start(Callback<Result>(std::move(done)));
      });
    });
  }

 private:
  TxnRuntime(const TxnClientOptions& options, const TxnTuning& tuning);

  ClientThread thread_;
  std::unique_ptr<TxnDriver> driver_;  // Null once stopped.
};

}  // namespace tikv::client
