// LogGc: drops entries from the Raft log once they are not needed any more.
#pragma once

#include <cstdint>
#include <map>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// Leaders propose to forget what every replica has, or what has become too much.  Each replica then
// truncates its log, but only after syncing the engine, which the entries could otherwise rebuild.
class LogGc {
 public:
  LogGc(ShardContext* context, ReplicaSet* replicas, Hibernation* hibernation)
      : context_(*context), replicas_(*replicas), hibernation_(*hibernation) {}

  void Tick(MonotonicTime now);
  // The replica has applied a CompactLog entry.
  void OnCompacted(const Peer& peer);
  // Whether it has been looked at since it fell asleep.
  bool IsSettled(const Replica& replica) const { return replica.rest.since < passes_.last(); }

 private:
  struct Truncation {
    PeerId peer;
    uint64_t index = 0;
    uint64_t term = 0;
  };
  void MaybePropose(Replica* replica);
  uint64_t HeldBytes(Replica* replica, uint64_t replicated) const;
  void Want(const Peer& peer, uint64_t index, uint64_t term);
  void EnforceSizeLimit();
  void FreeSegments();
  uint64_t ReplicatedIndex(const Peer& peer) const;
  // Spares those of a region's last `kept_bytes` that a member may lack.
  void CutOlderThan(uint64_t log_bytes, uint64_t kept_bytes);
  void Truncate(const std::map<RegionId, Truncation>& truncations);

  ShardContext& context_;
  ReplicaSet& replicas_;
  Hibernation& hibernation_;
  Period passes_;
  std::map<RegionId, Truncation> wanted_;  // For the next sync.
  bool syncing_ = false;
  uint64_t last_log_bytes_ = 0;      // At the previous EnforceSizeLimit.
  uint64_t last_written_bytes_ = 0;  // At the previous FreeSegments.
};

}  // namespace tikv::server
