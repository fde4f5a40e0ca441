// deadlock.Deadlock: the cluster's wait-for graph.  Every store serves it; stores tell their waits
// to the one that leads the first region.
#pragma once

#include <mutex>

#include "lib/metrics/metrics.h"
#include "lib/rpc/server.h"
#include "server/storage/locks/wait_for_graph.h"

namespace tikv::server {

inline constexpr std::string_view kDetectPath = "/deadlock.Deadlock/Detect";

// Thread-safe.  Must outlive the server it registers with, and its arguments it.
class DeadlockService {
 public:
  DeadlockService(Clock* clock, metrics::Registry* registry);

  void Register(rpc::Server* server, size_t max_key_bytes = 8 << 10);
  void SetLockRights(WaitForGraph::LockRights may_lock);
  // How long stores let a request wait at most.
  void SetLongestWait(Duration wait);

 private:
  std::optional<deadlock::DeadlockResponse> Apply(const deadlock::DeadlockRequest& request);

  Clock* const clock_;
  metrics::Histogram& seconds_;
  std::mutex mutex_;
  WaitForGraph graph_;  // Guarded by mutex_.
};

}  // namespace tikv::server
