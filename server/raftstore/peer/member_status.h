// MemberStatus: what the replicas of a region know of each other's health and progress.
#pragma once

#include <optional>

#include "server/raftstore/peer/member_table.h"
#include "server/raftstore/peer/peer_core.h"

namespace tikv::server {

// They tell it in fields that Raft leaves unused (proto/extensions.proto).  Not thread-safe.
class MemberStatus {
 public:
  MemberStatus(const PeerCore* peer, MonotonicTime now) : peer_(*peer), leader_seen_(now) {}

  // When it last heard from a leader; a leader's last tick.
  MonotonicTime leader_seen() const { return leader_seen_; }
  // Leader: when the member was last running; nullopt if it was not heard of in this term.
  std::optional<MonotonicTime> LastAlive(uint64_t member) const { return table_.LastAlive(member); }
  // Leader: whether that was within an election timeout.
  bool HeardOfLately(uint64_t member) const;
  // Leader: whether the member has yet to receive or apply what is due (MemberTable).
  bool Lags(uint64_t member) const;
  // Follower: what is due, by its leader's last heartbeat; and whether it has yet to apply that.
  std::optional<uint64_t> due_index() const { return due_index_; }
  bool IsBehind() const;
  // Leader: OK if enough voters of `next` are caught up and have been heard from since `since`.
  absl::Status CheckKeepsQuorum(const metapb::Region& next, MonotonicTime since) const;

  void AddTo(eraftpb::Message* outgoing) const;
  // Before Raft sees it.  May shorten the lease that it grants.
  void ReadFrom(eraftpb::Message* incoming);
  void NoteLeader(MonotonicTime now) { leader_seen_ = now; }
  void TickAsLeader(MonotonicTime now);
  MemberTable& table() { return table_; }

 private:
  const PeerCore& peer_;
  MonotonicTime leader_seen_;
  MemberTable table_;  // Empty unless it leads.
  std::optional<uint64_t> due_index_;
  bool leader_tells_due_ = true;  // One of 0.1.0 does not.
};

}  // namespace tikv::server
