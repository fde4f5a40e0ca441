// What the two replicas of a merge on one store know of each other.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "lib/base/strong_id.h"
#include "lib/raft/raw_node.h"
#include "server/raftstore/apply/merge.h"

namespace tikv::server {

// Where a replica stands in one merge.
enum class MergeStatus : uint8_t {
  kUnprepared,  // It has not got there yet, or the store has no such replica.
  kPrepared,
  kCommitted,  // Source: it has applied its commit.  Target: it waits for the source to stop.
  kStopped,    // Source: it will not touch the engine again.
  kMerged,     // Target: it owns the source's keys.
  kSkipped,    // Target: it will get the source's keys by a snapshot instead.
  kLeft,       // It is past this merge, and takes no part in it any more.
};

// Goes from one of the two replicas to the other's shard.  Notices arrive in order.
struct MergeNotice {
  RegionId from;
  RegionId to;
  MergePtr merge;
  MergeStatus status = MergeStatus::kUnprepared;  // The sender's.
  bool wants_reply = false;
};

// Kept in memory for a replica that is in a merge.  After a restart it is all learned again.
struct MergeProgress {
  MergePtr merge;
  std::optional<MergeStatus> partner;
  std::optional<MergeStatus> announced;  // To the partner.
  int ticks = 0;
  int handover_ticks = 0;      // For which the target's commit has been due.
  bool voted = false;          // It has told its leader since the last tick.
  std::set<uint64_t> votes;    // Members that are ready (source) or want a rollback (target).
  raft::LogPosition proposed;  // This leader's last step.
  bool skips_commit = false;   // Target: it will pass the merge by a snapshot.

  bool partner_is_absent() const {
    return partner == MergeStatus::kUnprepared || partner == MergeStatus::kLeft;
  }
};

}  // namespace tikv::server
