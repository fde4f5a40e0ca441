// Proposer: turns a leader's writes and admin commands into entries, and answers them.
#pragma once

#include <memory>
#include <vector>

#include "proto/raft_cmdpb.pb.h"
#include "server/raftstore/apply/apply_task.h"
#include "server/raftstore/peer/member_status.h"
#include "server/raftstore/peer/proposal_queue.h"

namespace tikv::server {

// Entries are in the order of the requests, and every request gets exactly one answer.  Not
// thread-safe.
class Proposer final : public raft::CommitLimit {
 public:
  Proposer(PeerCore* peer, const MemberStatus* members) : peer_(*peer), members_(*members) {}

  // ---- requests.  REQUIRES: the replica is awake ----
  // It waits for Flush, and shares an entry with its neighbours.
  void Write(const RequestHeader& header, WriteCommand command, Callback<WriteResult> done);
  // As ReplicatedEngine::SetFlashback.
  void SetFlashback(const RequestHeader& header, bool frozen, Callback<WriteResult> done);
  // Checks before anything that only a leader does under the given version; empty = go on.
  RegionError CheckAdmin(const RequestHeader& header) const;
  // The epoch of the region goes with it.  An error reaches `done` too.
  void ProposeAdmin(const raft_cmdpb::AdminRequest& request, ProposalDone done);
  // ChangePeer and ChangePeerV2.  Drops a change that is not valid now.
  void ProposePeers(const raft_cmdpb::AdminRequest& request);
  // Proposes it once enough members to keep the quorum have been heard from anew, or else drops it
  // after an election timeout.
  void ProposePeersWhenSafe(raft_cmdpb::AdminRequest request, MonotonicTime now);

  // Leader: the region after the membership change that is under way; null without one.
  const metapb::Region* proposed_members() const { return proposed_members_.get(); }
  // Leader: the last entry that must be in its log before it is applied.
  uint64_t persist_first() const { return persist_first_; }
  bool idle() const { return writes_.empty() && proposals_.empty() && held_change_ == nullptr; }

  // ---- events, from the Peer ----
  void Flush();
  void Tick();
  // Call after each message and tick.
  void AdvanceHeldChange(MonotonicTime now);
  void OnLeading();
  void OnFollowing();
  // Call when Raft has been told of applied entries.
  void OnApplied();
  void Answer(const std::vector<AppliedEntry>& entries, MonotonicTime committed,
              MonotonicTime applied);
  // Answers the writes that are not proposed yet.
  void FailWrites(absl::FunctionRef<RegionError()> error);
  ProposalQueue& proposals() { return proposals_; }

 private:
  struct PendingWrite {
    WriteCommand command;
    Callback<WriteResult> done;
    MonotonicTime begin;
  };
  struct HeldChange {
    raft_cmdpb::AdminRequest request;
    uint64_t conf_ver;
    MonotonicTime since;
  };

  uint64_t MaxCommit() const override;
  RegionError CheckWrite(const RequestHeader& header, const WriteCommand& command) const;
  RegionError CheckDisks(const RequestHeader& header, const WriteCommand& command) const;
  CommandKind KindInEntry(const WriteCommand& command) const;
  void Push(raft::LogPosition position, std::vector<ProposalDone> waiters, MonotonicTime begin = {},
            MonotonicTime proposed = {});
  RegionError ProposalError(const absl::Status& status) const;

  PeerCore& peer_;
  const MemberStatus& members_;
  std::vector<PendingWrite> writes_;
  ProposalQueue proposals_;
  int undecided_ticks_ = 0;  // For how long proposals have outlived this replica's leadership.
  uint64_t persist_first_ = 0;
  std::unique_ptr<metapb::Region> proposed_members_;
  std::unique_ptr<HeldChange> held_change_;
};

}  // namespace tikv::server
