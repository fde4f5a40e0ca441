// CatchUp: sends followers the entries that have left the log's cache.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <map>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// Another thread reads them, one message at a time.  Each destination store has a budget for what
// is being read or is not acknowledged yet, and regions take turns in it.
class CatchUp {
 public:
  CatchUp(ShardContext* context, ReplicaSet* replicas) : context_(*context), replicas_(*replicas) {}

  // After a round has processed the replica: queues what its Raft core has asked for.
  void Collect(Replica* replica);
  // After each round: starts the reads that the budgets have room for.
  void Advance();

 private:
  struct Follower {
    RegionId region;
    uint64_t peer = 0;
  };
  struct Batch {
    Follower to;
    uint64_t term = 0;
    uint64_t bytes = 0;
    uint64_t last_index = 0;  // 0 while it is being read.
  };
  struct Destination {
    std::deque<Follower> waiting;
    std::list<Batch> in_flight;
  };

  Replica* FindLeader(const Batch& batch) const;
  bool IsInFlight(const Batch& batch) const;
  // Returns the bytes that it has taken from the budget.
  uint64_t StartRead(const Follower& to, Destination* destination);
  void Send(Batch* batch, FetchedEntries fetched);

  ShardContext& context_;
  ReplicaSet& replicas_;
  std::map<StoreId, Destination> destinations_;  // Only those with work.
};

}  // namespace tikv::server
