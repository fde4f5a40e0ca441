// The logs of tikv-ctl's pods, which have their progress and results.
#pragma once

#include "lib/env/clock.h"
#include "operator/kube/client.h"
#include "operator/reconcile/reconcile.h"

namespace tikv_operator::node {

// For one cluster.  Reads a log every few seconds while it grows, and once at its end.  Not
// thread-safe.
class JobLogs {
 public:
  // Fills Observed::logs.  A job that has ended is missing until its last lines have been read.
  void Read(kube::Client* client, tikv::Clock* clock, reconcile::Observed* seen);

 private:
  struct Log {
    std::optional<std::string> text;
    tikv::MonotonicTime next_read;
    bool ended = false;
  };
  std::map<std::string, Log> logs_;  // By the pod's UID.
};

}  // namespace tikv_operator::node
