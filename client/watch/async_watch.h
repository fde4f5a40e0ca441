// A watch without threads.  Watcher runs it on a TxnRuntime, the simulator on its own executors.
//
//   DriverCluster cluster(&driver);  // driver_cluster.h; `driver` is a connected TxnDriver.
//   AsyncWatch watch({&strand, &clock, &pool, &cluster, driver.context()->codec, &files, &random},
//                    {.start = "a", .end = "b"});
//   watch.Start([](absl::Status status) { ... watch.Next(...) ... });
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/watch/context.h"

namespace tikv::client {

// client/watcher.h describes options, events and errors.  Use it on the strand.  Destroy it there,
// even from one of its callbacks, or after the strand has stopped, but before the pool of channels.
// Pending callbacks are then dropped.
class AsyncWatch {
 public:
  enum class Keys { kTransactional, kRaw };
  using Events = absl::StatusOr<std::vector<WatchEvent>>;

  // For raw keys, the context has a RawCodec, and only the options' range and memory count.
  AsyncWatch(const WatchContext& context, WatchOptions options, Keys keys = Keys::kTransactional);
  ~AsyncWatch();

  // Checks the options, fixes the starting position and takes the GC hold.  Fails if PD does not
  // answer; later failures of that kind are retried.  Call it once.
  void Start(Callback<absl::Status> done);
  // Calls back with at least one event, or with the final error, and never before it returns.
  // REQUIRES: Start has succeeded, and no other Next is pending.
  void Next(Callback<Events> done);
  std::string Obstacle() const;

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace tikv::client
