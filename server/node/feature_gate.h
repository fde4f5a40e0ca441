// FeatureGate: turns the raftstore's newer messages on once every store knows them.
#pragma once

#include <atomic>

#include "lib/env/executor.h"
#include "server/pdclient/pd_client.h"
#include "server/raftstore/store/raft_store.h"

namespace tikv::server {

// Asks PD for the stores' format versions, ever less often, until all are new enough.  The gate
// then stays open: an older store that joins later never agrees to sleep, which keeps its regions
// awake, and never answers a request for a snapshot, which the leader then sends.
class FeatureGate {
 public:
  // Begins to ask.  All must outlive the gate, and `strand` be stopped before it goes.
  FeatureGate(PdClient* pd, RaftStore* regions, Executor* strand);

  // Whether Raft entries may carry table files.  Thread-safe.
  bool allows_tables() const { return allows_tables_; }

 private:
  void Ask(Duration pause);

  PdClient* const pd_;
  RaftStore* const regions_;
  Executor* const strand_;
  std::atomic<bool> allows_tables_{false};
};

}  // namespace tikv::server
