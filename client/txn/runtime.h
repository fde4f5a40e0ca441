// A TxnDriver on real threads and connections.
#pragma once

#include <memory>
#include <vector>

#include "client/txn/txn_driver.h"
#include "lib/base/await.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/thread_executor.h"

namespace tikv::client {

// Thread-safe.  Nothing that runs on its strand may own it or call Wait.
class TxnRuntime {
 public:
  // Checks the options, and connects.
  static absl::StatusOr<std::shared_ptr<TxnRuntime>> Connect(const TxnClientOptions& options,
                                                             const TxnTuning& tuning = {});
  // Use Connect.
  TxnRuntime(const TxnClientOptions& options, const TxnTuning& tuning);
  // Gives background work up to the client's timeout to finish.
  ~TxnRuntime();

  TxnDriver& driver() { return driver_; }
  rpc::ChannelPool& channels() { return *pools_.front(); }
  TxnContext* context() { return driver_.context(); }
  StaleTimestamps& stale_timestamps() { return driver_.stale_timestamps(); }
  Executor& strand() { return strand_; }
  Clock& clock() { return clock_; }

  // Runs start(done) on the strand, and blocks until done(result) is called.
  template <class Result, class Start>
  Result Wait(Start start) {
    return Await<Result>([&](auto done) {
      strand_.Post([start = std::move(start), done = std::move(done)]() mutable {
        start(Callback<Result>(std::move(done)));
      });
    });
  }

 private:
  PosixClock clock_;
  ThreadExecutor strand_;
  std::vector<std::unique_ptr<rpc::ChannelPool>> pools_;
  TxnDriver driver_;
};

}  // namespace tikv::client
