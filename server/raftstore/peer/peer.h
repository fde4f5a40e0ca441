// Peer: one replica of one region.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/random.h"
#include "lib/raft/event_log.h"
#include "lib/raft/raw_node.h"
#include "proto/metapb.pb.h"
#include "proto/raft_cmdpb.pb.h"
#include "proto/raft_serverpb.pb.h"
#include "server/admission/admission_controller.h"
#include "server/port/replicated_engine.h"
#include "server/raftstore/apply/apply_task.h"
#include "server/raftstore/config.h"
#include "server/raftstore/peer/commit_rule.h"
#include "server/raftstore/peer/disk_table.h"
#include "server/raftstore/peer/member_table.h"
#include "server/raftstore/peer/observer.h"
#include "server/raftstore/peer/peer_storage.h"
#include "server/raftstore/peer/proposal_queue.h"
#include "server/raftstore/peer/read_queue.h"
#include "server/raftstore/peer/replica_log.h"
#include "server/raftstore/peer/request_check.h"
#include "server/raftstore/peer/store_metrics.h"
#include "server/raftstore/router/read_delegates.h"
#include "server/raftstore/router/region_map.h"

namespace tikv::engine {
class KvEngine;
}

namespace tikv::server {

// What the replicas of a shard share.  It and everything in it outlive them.
struct PeerContext {
  const RaftStoreConfig* config = nullptr;
  StoreId store;
  engine::KvEngine* engine = nullptr;  // Only read.
  raftlog::RaftLog* log = nullptr;     // Only read.
  Random* random = nullptr;
  ReadDelegates* delegates = nullptr;
  const RegionMap* regions = nullptr;
  const DiskTable* disks = nullptr;
  const CommitRule* commit_rule = nullptr;
  ReplicaLog* events = nullptr;
  StoreMetrics* metrics = nullptr;
  AdmissionController* admission = nullptr;
  ReplicaObserver* observer = nullptr;
  const HandoverCheck* handover_check = nullptr;  // Empty: transfers never wait.
  bool apply_unpersisted = false;  // A leader may apply writes that only others have on disk yet.
  // Followers' timers stand still until then, because the last process had a longer vote delay.
  MonotonicTime timers_start;
};

//   kUninitialized --> kInstalling <--> kNormal <--> kAsleep
//                                         `--> kStopped
enum class PeerPhase : uint8_t {
  kUninitialized,  // Created by a message.  It may vote, but has no range and no data.
  kInstalling,     // A snapshot is replacing its data.  It produces no Ready meanwhile.
  kNormal,
  kAsleep,   // Hibernating: it is not ticked, so its lease runs out, but it answers heartbeats.
  kStopped,  // The source of a merge, about to be taken over.  It takes no part in Raft.
};

// Raft, the position of the state machine, and the requests that wait for either.  It does no I/O
// but for reading the log.  All calls come from its shard:
//   inputs (Step, Tick, Write, Read, ...), then Flush;
//   TakeReady, and later OnPersisted for each Ready, in order;
//   TakeApplyTask, and later FinishApply and AnswerApplied.
// Every request gets exactly one answer.
class Peer : private raft::CommitLimit, private raft::EventLog {
 public:
  // A region without peers makes it kUninitialized.  The configuration and the hard state come
  // from the region and the Raft log.  `restarted`: see raft::Config.
  static absl::StatusOr<std::unique_ptr<Peer>> Create(const PeerContext* context, PeerId id,
                                                      Applier applier, bool restarted,
                                                      MonotonicTime now);
  ~Peer() override;
  Peer(const Peer&) = delete;
  Peer& operator=(const Peer&) = delete;

  RegionId region_id() const { return RegionId(region().id()); }
  PeerId id() const { return id_; }
  PeerPhase phase() const { return phase_; }
  bool installing() const { return phase_ == PeerPhase::kInstalling; }
  bool asleep() const { return phase_ == PeerPhase::kAsleep; }
  bool stopped() const { return phase_ == PeerPhase::kStopped; }
  // Whether it has a range, which it keeps while it installs a later snapshot.
  bool initialized() const { return region().peers_size() > 0; }
  // These four are as of the last finished apply task.
  const metapb::Region& region() const { return applier_.region(); }
  const ApplyState& apply_state() const { return applier_.state(); }
  const MergePtr& merge() const { return applier_.merge(); }
  const Applier& applier() const { return applier_; }
  const ReadFlow& read_flow() const { return *read_flow_; }
  raft::RawNode& node() { return *node_; }
  const raft::RawNode& node() const { return *node_; }
  PeerStorage& storage() { return storage_; }
  bool IsLeader() const { return node_->IsLeader() && !stopped(); }
  // A leader that has applied all that earlier leaders committed.
  bool IsEstablishedLeader() const {
    return IsLeader() && applier_.applied_term() == node_->term();
  }
  // The leader as far as known; null otherwise.
  const metapb::Peer* Leader() const;
  metapb::Peer Self() const;
  // Leader: the region after the membership change that is under way; null without one.
  const metapb::Region* proposed_members() const { return proposed_members_.get(); }
  // What a client that knows the region would send.
  RequestHeader OwnHeader() const;

  // ---- inputs ----
  void Step(const metapb::Peer& from, eraftpb::Message message, MonotonicTime now);
  void Tick(MonotonicTime now);
  void Write(const RequestHeader& header, WriteCommand command, Callback<WriteResult> done);
  void Read(const RequestHeader& header, MonotonicTime now, Callback<ReadResult> done);
  // For RequestHeader::closed.  It may be asleep.
  ReadResult ReadClosed(const RequestHeader& header);
  // As ReplicatedEngine::SetFlashback.
  void SetFlashback(const RequestHeader& header, bool frozen, Callback<WriteResult> done);
  // Checks before anything that only a leader does under the given version; empty = go on.
  RegionError CheckAdmin(const RequestHeader& header);
  // The epoch of the region goes with it.  An error reaches `done` too.
  void ProposeAdmin(const raft_cmdpb::AdminRequest& request, ProposalDone done);
  // ChangePeer and ChangePeerV2; validated first.
  void ProposePeers(const raft_cmdpb::AdminRequest& request, ProposalDone done);
  // Proposes it once enough members to keep the quorum have been heard from anew, or else drops it
  // after an election timeout.
  void ProposePeersWhenSafe(raft_cmdpb::AdminRequest request, MonotonicTime now);
  // Whether a transfer, split or merge that has waited so long for the HandoverCheck may begin.
  bool MayHandOver(int waited_ticks) const;
  // May begin a few ticks later.
  absl::Status TransferLeader(PeerId to);
  // Entries for the writes, an index for the reads that came since the last call.
  void Flush(MonotonicTime now);

  // ---- the log ----
  // Without `may_apply`, committed entries stay in the log.  So they do while it is applying().
  bool HasReady(bool may_apply);
  // Keeps the committed entries for TakeApplyTask.  REQUIRES: HasReady.
  raft::Ready TakeReady();
  // Whether a Ready is still waiting for OnPersisted.
  bool persisting() const { return persisted_ < readies_; }
  // The log holds the oldest such Ready, whose entries end at `last_index`.  Returns messages.
  std::vector<eraftpb::Message> OnPersisted(raft::AfterPersist after, uint64_t last_index,
                                            MonotonicTime begin, MonotonicTime end);
  // Instead of OnPersisted, for the last Ready if it neither writes nor promises anything.
  void SkipPersist();
  // A message to `to` without content.
  raft_serverpb::RaftMessage Envelope(const metapb::Peer& to) const;
  // Wraps a message; nullopt when the receiver's store is not known.
  std::optional<raft_serverpb::RaftMessage> Wrap(eraftpb::Message message);

  // ---- the state machine ----
  // Whether entries have left the log and are not applied yet.
  bool applying() const { return apply_in_flight_ || !committed_.empty(); }
  // While true, the engine may be ahead of apply_state().
  bool apply_in_flight() const { return apply_in_flight_; }
  std::optional<ApplyTask> TakeApplyTask();
  // Takes over the task's state.  An error means that this replica cannot go on.
  absl::Status FinishApply(ApplyTask* task);
  // Answers the writers and readers that waited for these entries.
  void AnswerApplied(const std::vector<AppliedEntry>& entries, MonotonicTime committed,
                     MonotonicTime applied);

  // ---- snapshots ----
  // REQUIRES: the last Ready holds a snapshot, and !applying().
  void BeginInstall();
  // The engine and the log hold the snapshot and the rest of its Ready.  Returns messages.
  std::vector<eraftpb::Message> FinishInstall(const Applier& snapshot, raft::AfterPersist after);

  // ---- merges ----
  // A target holds its committed CommitMerge entry back until the source has stopped.  If the
  // source is lost, it never applies anything again, but still votes and keeps the log.
  enum class MergeCommit : uint8_t { kNone, kWaiting, kAllowed, kImpossible };
  MergeCommit merge_commit() const { return merge_commit_; }
  void DecideMergeCommit(MergeCommit outcome);  // REQUIRES: kWaiting.
  // It must get no more messages or requests.  REQUIRES: frozen, and no apply task in flight.
  void Stop();

  // ---- hibernation ----
  // Whether nothing is under way, and the whole log is applied.
  bool IsIdle() const;
  void Sleep();  // REQUIRES: kNormal.
  // `leader_alive`: the last time at which its leader is known to have been running.
  void Wake(MonotonicTime now, MonotonicTime leader_alive);

  // ---- who is alive ----
  // When it last heard from a leader; a leader's last tick.
  MonotonicTime leader_seen() const { return leader_seen_; }
  // Leader: member `peer` was running at `when`.
  void NoteAlive(uint64_t peer, MonotonicTime when) { members_.NoteAlive(peer, when); }
  // Leader: when it was last running; nullopt if it was not heard of in this term.
  std::optional<MonotonicTime> LastAlive(uint64_t peer) const { return members_.LastAlive(peer); }
  // Leader: whether that was within an election time-out.
  bool HeardOfLately(uint64_t peer) const;
  // Leader: whether the member has yet to receive or apply what is due (MemberTable).
  bool Lags(uint64_t peer) const {
    return peer != id_.value && members_.Lags(peer, node_->Match(peer));
  }
  // Follower: the same about itself, by its leader's last heartbeat.
  bool IsBehind() const {
    return !initialized() || installing() || node_->applied() < due_index_.value_or(0);
  }
  bool knows_due_index() const { return due_index_.has_value(); }

  // Something has happened that PD should hear of without delay.
  void RequestHeartbeat() { heartbeat_due_ = true; }
  bool TakeHeartbeatRequest() { return std::exchange(heartbeat_due_, false); }

  // Answers everybody with RegionNotFound and ends local reads; the peer is about to go.
  void Retire();
  // The same with another error, at shutdown.
  void FailAll(absl::FunctionRef<RegionError()> error);
  bool HasLease(MonotonicTime now) const;
  // Renews or ends the lease that RPC threads see.
  void RefreshLease();

 private:
  struct PendingWrite {
    WriteCommand command;
    Callback<WriteResult> done;
    MonotonicTime begin;
  };

  Peer(const PeerContext* context, PeerId id, Applier applier);

  uint64_t MaxCommit() const override {
    return context_.commit_rule->MaxCommit(region(), proposed_members(), *node_);
  }
  bool Enabled(Level level) const override;
  void Write(Level level, const std::string& text) override;
  void AddStatus(eraftpb::Message* message) const;
  void ReadStatus(eraftpb::Message* message);
  absl::Status CheckKeepsQuorum(const metapb::Region& next, MonotonicTime since) const;
  void AdvanceHeldChange(MonotonicTime now);
  ReplicaState State() const;
  RegionError EpochNotMatch(uint64_t known_version) const;
  RegionError CheckWrite(const RequestHeader& header, const WriteCommand& command) const;
  RegionError CheckDisks(const RequestHeader& header, const WriteCommand& command) const;
  RegionError CheckRead(const RequestHeader& header) const;
  void ProposeWrites();
  void PushProposal(raft::LogPosition position, std::vector<ProposalDone> waiters,
                    MonotonicTime begin, MonotonicTime proposed);
  RegionError ProposalError(const absl::Status& status) const;
  RegionError LeadershipLost() const;
  RegionError TooFarBehind() const;
  void TickUndecidedProposals();
  void TickDeferredTransfer();
  void CheckFenced(eraftpb::Message* answer);
  void TickReads(MonotonicTime now);
  void OnRole(const raft::SoftState& state);
  const metapb::Peer* FindKnownPeer(uint64_t id) const;
  void RememberOutsider(const metapb::Peer& peer);
  bool CanLease() const;
  void EndLease();
  RegionView MakeView(ViewBasis basis);
  void RestartViews();
  std::shared_ptr<RegionRange> NewRange() const;
  void ServeReads();

  const PeerContext& context_;
  const PeerId id_;
  PeerPhase phase_;
  MergeCommit merge_commit_ = MergeCommit::kNone;
  bool heartbeat_due_ = false;
  Applier applier_;
  PeerStorage storage_;
  std::unique_ptr<raft::RawNode> node_;

  // Readies taken, and those of them that are persisted.
  uint64_t readies_ = 0;
  uint64_t persisted_ = 0;
  std::vector<eraftpb::Entry> committed_;  // For the next apply task,
  uint64_t apply_barrier_ = 0;             // which waits until so many Readies are persisted.
  bool apply_in_flight_ = false;
  uint64_t persist_first_ =
      0;  // Leader: the last entry that must be in its log before it is applied.

  int undecided_ticks_ = 0;  // For how long proposals have outlived this replica's leadership.
  std::vector<PendingWrite> writes_;
  ProposalQueue proposals_;
  ReadQueue reads_;
  std::unique_ptr<metapb::Region> proposed_members_;
  struct HeldChange {
    raft_cmdpb::AdminRequest request;
    uint64_t conf_ver;
    MonotonicTime since;
  };
  std::unique_ptr<HeldChange> held_change_;

  std::shared_ptr<ReadDelegate> delegate_;    // Published while the lease may be used.
  std::shared_ptr<const RegionRange> range_;  // For views that the shard grants.
  MonotonicTime views_since_;                 // RegionRange::since.
  const std::shared_ptr<ReadFlow> read_flow_ = std::make_shared<ReadFlow>();

  uint64_t transfer_to_ = 0;  // Whom the last transfer of leadership was for, until one leads.
  PeerId deferred_transfer_;  // Waits for the HandoverCheck.
  int deferred_ticks_ = 0;
  // A MsgTimeoutNow that came while a membership change may have been waiting to be applied.
  std::unique_ptr<eraftpb::Message> campaign_order_;

  MonotonicTime leader_seen_;
  MemberTable members_;                  // Empty unless it leads.
  std::optional<uint64_t> due_index_;    // As a follower was last told.
  bool leader_tells_due_ = true;         // One of 0.1.0 does not.
  std::vector<metapb::Peer> outsiders_;  // Not in region(), but they may have to be answered.
};

}  // namespace tikv::server
