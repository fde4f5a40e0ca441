// ReplicaSet: a shard's replicas, and the lists that keep idle ones out of its loops.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "proto/replication_modepb.pb.h"
#include "server/raftstore/peer/peer.h"
#include "server/raftstore/shard/merge_progress.h"

namespace tikv::server {

// A peer, and what each part of the shard keeps about it.  Only the part that is named changes it.
class Replica {
 public:
  explicit Replica(std::unique_ptr<Peer> p) : peer(std::move(p)) {}

  const std::unique_ptr<Peer> peer;

  struct Size {          // SplitChecker
    uint64_t bytes = 0;  // 0: not known; what is known to be empty has one byte.
    uint64_t keys = 0;
    MonotonicTime measured_at;   // Default: not since it was split or replaced.
    uint64_t written_bytes = 0;  // The applier's counts at that time.
    uint64_t written_keys = 0;
    bool checking = false;
    bool stale = false;  // A compaction has removed data since.
    // The figures are a part of those before a split, and so may count other tenants' data.
    bool inherited = false;
  } size;

  struct Reported {  // PdHeartbeats
    MonotonicTime at;
    uint64_t written_bytes = 0;  // The peer's counts at that time.
    uint64_t written_keys = 0;
    uint64_t read_bytes = 0;
    uint64_t read_keys = 0;
    uint64_t pending_peers = 0;  // One bit for each member that lagged.
  } reported;

  struct Rest {           // Hibernation
    MonotonicTime since;  // When it last fell asleep.
    MonotonicTime last_read;
    uint64_t read_keys = 0;        // The peer's count then.
    std::vector<uint64_t> agreed;  // Leader: the members that sleep.
    int idle_ticks = 0;
    bool wake_queued = false;
  } rest;

  struct Doubt {  // StaleReplicaCheck
    MonotonicTime last_asked;
    uint64_t member_at = 0;  // Its conf_ver as a member, by the message that created it.
    RegionPtr announced;  // Without data: its range and version by the last message that had them.
    bool raised = false;
  } doubt;

  struct SiteLag {          // DrReplication, on a leader
    uint64_t awaited = 0;   // The last index of its log
    MonotonicTime since;    // at this time.  Both move on when both sites have that entry.
    bool keeps_up = false;  // The last such wait was short.
    replication_modepb::RegionReplicationState reported = replication_modepb::UNKNOWN;
  } site_lag;

  struct Start {  // Readiness
    int leaderless_ticks = 0;
    bool caught_up = false;
    bool learner = false;  // By the message that created it.
  } start;

  // LogGc, on a leader: applied indexes, each with the bytes that were written by then.
  std::vector<std::pair<uint64_t, uint64_t>> log_sizes;
  std::unique_ptr<MergeProgress> merge;  // Merger; null outside of a merge.
  MonotonicTime next_merge;              // Merger: it is no source before then.
  bool waits_for_apply_budget = false;   // ReadyLoop

 private:
  friend class ReplicaSet;
  bool dirty_ = false;
  bool in_awake_ = false;
  bool in_recent_ = false;
  bool leads_ = false;
  bool changed_ = false;
};

// Three lists say which replicas need attention:
//   dirty   may have a Ready; the next round looks at them;
//   awake   get Raft ticks;
//   recent  are awake, or fell asleep before their log GC, split check and heartbeat were done.
// All orders can be replayed from a seed.  Not thread-safe.
class ReplicaSet {
 public:
  Replica* Find(RegionId region) const;
  // It is dirty, and awake unless its peer sleeps.  REQUIRES: the region has no replica here.
  Replica* Add(std::unique_ptr<Peer> peer);
  // REQUIRES: not called from a visitor.
  void Remove(Replica* replica);

  void MarkDirty(Replica* replica);
  bool has_dirty() const { return !dirty_.empty(); }
  // Replaces the contents of *out; they are not dirty any more.
  void TakeDirty(std::vector<Replica*>* out);

  // The regions whose replicas were dirty or removed since the last call; all at the first.
  std::vector<RegionId> TakeChanged();

  // Call when its peer has woken.  Peers that fall asleep leave the list by themselves.
  void MarkAwake(Replica* replica);
  void MarkRecent(Replica* replica);
  // Drops the sleeping replicas for which `done` holds from the recent list.
  void PruneRecent(absl::FunctionRef<bool(const Replica&)> done);

  using Visitor = absl::FunctionRef<void(Replica*)>;
  void ForEachAwake(Visitor visit);
  void ForEachRecent(Visitor visit);
  // For rare events only, never on a timer.
  void ForEach(Visitor visit) const;

  // Call when its role may have changed.
  void CountRole(Replica* replica);
  size_t size() const { return replicas_.size(); }
  size_t leaders() const { return leaders_; }
  size_t awake() const { return awake_.size(); }  // As of the last ForEachAwake.

 private:
  void MarkChanged(Replica* replica);

  std::unordered_map<uint64_t, Replica> replicas_;
  std::vector<Replica*> dirty_;
  std::vector<Replica*> awake_;
  std::vector<Replica*> recent_;
  std::vector<RegionId> changed_;
  bool lists_changed_ = false;
  size_t leaders_ = 0;
  mutable int visitors_ = 0;
};

}  // namespace tikv::server
