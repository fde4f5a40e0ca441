// ReplicaCheck: compares the data of a region's replicas.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "proto/extensions.pb.h"
#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// The leader proposes a ComputeHash entry.  Each replica takes a snapshot of its engine when it has
// applied that entry, and has another thread checksum it while writes go on.  The leader collects
// the results.  It reports a difference only if a second check finds one too, because stores run
// UnsafeDestroyRange outside of Raft.
class ReplicaCheck {
 public:
  using Done = Callback<absl::StatusOr<replicapb::CheckResponse>>;

  ReplicaCheck(ShardContext* context, ReplicaSet* replicas, Hibernation* hibernation)
      : context_(*context), replicas_(*replicas), hibernation_(*hibernation) {}

  // Every store of the cluster knows the entry.  Until then a check is FailedPrecondition.
  void Allow() { allowed_ = true; }
  // Unavailable if the replica does not lead, or too many checks are running.
  void Start(RegionId region, Done done);
  // The peer has just applied the entry.
  void OnApplied(const Peer& peer, const ChecksumRequested& request);
  // REQUIRES: the sender is a member of the peer's region.
  void OnExtraMessage(const Peer& peer, const raft_serverpb::RaftMessage& message);
  // Also starts the checks of the background pass.
  void Tick(MonotonicTime now);

 private:
  struct Run {  // On the leader.
    Done done;
    uint64_t term = 0;
    MonotonicTime began;
    bool repeated = false;
    std::optional<MonotonicTime> repeat_at;
    RegionPtr region;  // As of the entry; null until that is applied.
    uint64_t index = 0;
    std::map<uint64_t, replicapb::ReplicaChecksum> answers;  // By store.
  };
  struct Result {  // On every replica.
    uint64_t index = 0;
    MonotonicTime at;
    replicapb::ReplicaChecksum checksum;
  };

  void Propose(Replica* replica, Run* run);
  void Answer(const Peer& peer, const Result& result);
  void Take(RegionId region, uint64_t index, const replicapb::ReplicaChecksum& checksum);
  void Poll(RegionId region, MonotonicTime now);
  void Conclude(RegionId region);
  void Finish(RegionId region, absl::StatusOr<replicapb::CheckResponse> outcome);
  void Publish(RegionId region, const metapb::Peer& member, bool differs);
  void ForgetOld(MonotonicTime now);
  void TickPass(MonotonicTime now);

  ShardContext& context_;
  ReplicaSet& replicas_;
  Hibernation& hibernation_;
  bool allowed_ = false;
  Period polls_;
  std::map<RegionId, Run> runs_;
  std::map<RegionId, Result> results_;
  size_t computing_ = 0;
  std::map<std::pair<RegionId, uint64_t>, metapb::Peer> different_;  // By region and store.
  std::vector<RegionId> pass_;  // Those that it has yet to check.
  std::optional<MonotonicTime> last_pass_step_;
};

}  // namespace tikv::server
