// Readiness: whether a shard has caught up since its store started.
#pragma once

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// A replica has caught up once it leads, or has applied what its leader says is due.  One that
// finds no leader is not waited for: it may have been removed, or its region may need a recovery,
// for which the store must count as started.  Nor are learners.
class Readiness {
 public:
  Readiness(const ShardContext* context, ReplicaSet* replicas)
      : context_(*context), replicas_(*replicas) {}

  void OnRestart() { ready_ = false; }
  // `all_woken`: no replica still waits for its turn after the start.
  void Tick(bool all_woken);
  // Stays true from then on.
  bool ready() const { return ready_; }

 private:
  bool HasCaughtUp(Replica* replica) const;

  const ShardContext& context_;
  ReplicaSet& replicas_;
  bool ready_ = true;
  int quiet_ticks_ = 0;
};

}  // namespace tikv::server
