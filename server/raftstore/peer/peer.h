// Peer: one replica of a region.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/raftstore/peer/apply_progress.h"
#include "server/raftstore/peer/leader_transfer.h"
#include "server/raftstore/peer/peer_core.h"
#include "server/raftstore/peer/proposer.h"
#include "server/raftstore/peer/read_path.h"

namespace tikv::server {

// Takes a replica through its phases, and keeps its parts in step with Raft, which its shard can
// look at but not drive.  It does no I/O but for reading the log.  All calls come from the shard:
//   inputs (Step, Tick, requests to its parts, ...), then Flush;
//   TakeReady, and later OnPersisted for each Ready, in order;
//   TakeApplyTask, and later FinishApply and AnswerApplied.
class Peer : private PeerCore {
 public:
  // A region without peers makes it kUninitialized.  The configuration and the hard state come
  // from the region and the Raft log.  `restarted`: see raft::Config.
  static absl::StatusOr<std::unique_ptr<Peer>> Create(const PeerContext* context, PeerId id,
                                                      Applier applier, bool restarted,
                                                      MonotonicTime now);
  // Answers what still waits with RegionNotFound.
  ~Peer() override;

  using PeerCore::applier, PeerCore::apply_state, PeerCore::merge, PeerCore::region;
  using PeerCore::asleep, PeerCore::initialized, PeerCore::installing, PeerCore::stopped;
  using PeerCore::Envelope, PeerCore::id, PeerCore::OwnHeader, PeerCore::region_id, PeerCore::Self;
  using PeerCore::IsEstablishedLeader, PeerCore::IsLeader, PeerCore::Leader;
  using PeerCore::raft, PeerCore::term;

  // ---- parts ----
  Proposer& proposer() { return proposer_; }
  const Proposer& proposer() const { return proposer_; }
  ReadPath& reads() { return reads_; }
  LeaderTransfer& transfer() { return transfer_; }
  FetchRequests& fetches() { return storage_.fetches(); }
  SnapshotOffer& snapshot_offer() { return storage_.snapshot_offer(); }
  const MemberStatus& members() const { return members_; }
  const ApplyProgress& progress() const { return progress_; }
  const Lease& lease() const { return lease_; }

  // ---- inputs; raft::RawNode has the contracts of the namesakes ----
  void Step(const metapb::Peer& from, eraftpb::Message message, MonotonicTime now);
  void Tick(MonotonicTime now);
  void Campaign() { node_->Campaign(); }
  void Ping() { node_->Ping(); }
  void RetryCommit() { node_->RetryCommit(); }
  void ForceCommit(uint64_t index) { node_->ForceCommit(index); }
  void ReportUnreachable(uint64_t member) { node_->ReportUnreachable(member); }
  void ReportSnapshot(uint64_t member, bool success) { node_->ReportSnapshot(member, success); }
  // Leader: sends a follower the entries that were read from the log for it.
  void SendFetched(uint64_t member, FetchedEntries fetched);
  // Leader: the member was running at `when`.
  void NoteAlive(uint64_t member, MonotonicTime when) { members_.table().NoteAlive(member, when); }
  // Entries for the writes, an index for the reads that came since the last call.
  void Flush(MonotonicTime now);
  // Renews or ends the lease that RPC threads see; at the end of each round.
  void RefreshLease() { lease_.Refresh(); }

  // ---- the log ----
  // Without `may_apply`, committed entries stay in the log.  So they do while others are applied.
  bool HasReady(bool may_apply);
  // Keeps the committed entries for TakeApplyTask.  REQUIRES: HasReady.
  raft::Ready TakeReady();
  // The log holds the oldest Ready that waits, whose entries end at `last_index`.  Returns
  // messages.
  std::vector<eraftpb::Message> OnPersisted(raft::AfterPersist after, uint64_t last_index,
                                            MonotonicTime begin, MonotonicTime end);
  // Instead of OnPersisted, for the last Ready if it neither writes nor promises anything.
  void SkipPersist() { progress_.SkipPersist(); }
  // Wraps a message; nullopt when the receiver's store is not known.
  std::optional<raft_serverpb::RaftMessage> Wrap(eraftpb::Message message) const;

  // ---- the state machine ----
  std::optional<ApplyTask> TakeApplyTask();
  // Takes over the task's state.  An error means that this replica cannot go on.
  absl::Status FinishApply(ApplyTask* task);
  // Answers the writers and readers that waited for these entries.
  void AnswerApplied(const std::vector<AppliedEntry>& entries, MonotonicTime committed,
                     MonotonicTime applied);
  void DecideMergeCommit(MergeCommit outcome) { progress_.DecideMergeCommit(outcome); }

  // ---- phases ----
  // REQUIRES: the last Ready holds a snapshot, and nothing is being applied.
  void BeginInstall();
  // The engine and the log hold the snapshot and the rest of its Ready.  Returns messages.
  std::vector<eraftpb::Message> FinishInstall(const Applier& snapshot, raft::AfterPersist after);
  // Whether nothing is under way, and the whole log is applied.
  bool IsIdle() const;
  void Sleep();  // REQUIRES: kNormal.
  // `leader_alive`: the last time at which its leader is known to have been running.
  void Wake(MonotonicTime now, MonotonicTime leader_alive);
  // It must get no more messages or requests.  REQUIRES: frozen, and no apply task in flight.
  void Stop();
  // Answers everybody and ends local reads; the peer is about to go.
  void FailAll(absl::FunctionRef<RegionError()> error);

  // Something has happened that PD should hear of without delay.
  void RequestHeartbeat() { heartbeat_due_ = true; }
  bool TakeHeartbeatRequest() { return std::exchange(heartbeat_due_, false); }

 private:
  Peer(const PeerContext* context, PeerId id, Applier applier, MonotonicTime now)
      : PeerCore(context, id, std::move(applier)), members_(this, now) {}
  void OnRole(const raft::SoftState& state);

  ApplyProgress progress_;
  MemberStatus members_;
  Lease lease_{this};
  Proposer proposer_{this, &members_};
  ReadPath reads_{this, &members_, &lease_};
  LeaderTransfer transfer_{this, &members_, &lease_};
  // A MsgTimeoutNow that came while a membership change may have been waiting to be applied.
  std::unique_ptr<eraftpb::Message> early_timeout_now_;
  bool heartbeat_due_ = false;
};

}  // namespace tikv::server
