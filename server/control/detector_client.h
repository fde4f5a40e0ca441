// DetectorClient: tells the store that looks for deadlocks who waits here.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/executor.h"
#include "lib/rpc/stream_client.h"
#include "proto/deadlock.pb.h"
#include "server/pdclient/pd_client.h"
#include "server/raftstore/transport/store_addresses.h"

namespace tikv::server {

// That store leads the first region, and may be this one.  PD is asked for it only while there is
// something to tell.  What cannot be told is dropped: see WaitForGraph.  Lives on `strand`, which
// is stopped before it goes and outlives `streams`.
class DetectorClient {
 public:
  static constexpr std::chrono::seconds kAskPdEvery{1};
  static constexpr size_t kMaxUntold = 4096;  // While PD is asked.

  DetectorClient(PdClient* pd, rpc::StreamClient* streams, Clock* clock, Executor* strand,
                 std::function<void(deadlock::DeadlockResponse)> on_deadlock)
      : pd_(pd),
        streams_(streams),
        clock_(clock),
        strand_(strand),
        addresses_(pd, strand),
        on_deadlock_(std::move(on_deadlock)) {}

  void Tell(const deadlock::DeadlockRequest& request);

 private:
  class Answers;

  void Locate();
  void OnLocated(const absl::StatusOr<std::string>& address);
  void Send(std::string message);

  PdClient* const pd_;
  rpc::StreamClient* const streams_;
  Clock* const clock_;
  Executor* const strand_;
  StoreAddresses addresses_;
  const std::function<void(deadlock::DeadlockResponse)> on_deadlock_;
  MonotonicTime located_until_;
  bool locating_ = false;
  std::vector<std::string> untold_;
  std::string address_;
  std::shared_ptr<rpc::OutgoingStream> stream_;
};

}  // namespace tikv::server
