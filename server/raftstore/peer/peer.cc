#include "server/raftstore/peer/peer.h"

#include <algorithm>
#include <functional>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::server {

absl::StatusOr<std::unique_ptr<Peer>> Peer::Create(const PeerContext* context, PeerId id,
                                                   Applier applier, bool restarted,
                                                   MonotonicTime now) {
  std::unique_ptr<Peer> peer(new Peer(context, id, std::move(applier), now));
  RETURN_IF_ERROR(peer->StartRaft(&peer->proposer_, restarted));
  peer->lease_.RestartViews();
  peer->node_->SetStamp(static_cast<uint64_t>(now.nanos));
  return peer;
}

Peer::~Peer() {
  FailAll([&] { return RegionError::RegionNotFound(region_id()); });
}

void Peer::Step(const metapb::Peer& from, eraftpb::Message message, MonotonicTime now) {
  CHECK(!stopped());
  if (FindPeerById(region(), from.id()) == nullptr) {
    RememberOutsider(from);
  } else if (IsLeader()) {
    NoteAlive(from.id(), now);
  }
  members_.ReadFrom(&message);
  // The sender has lost entries: PD should learn now that it is pending.
  if (message.msg_type() == eraftpb::MsgHeartbeatResponse && message.reject() && IsLeader()) {
    RequestHeartbeat();
  }
  if (message.msg_type() == eraftpb::MsgTimeoutNow && node_->applied() < node_->commit()) {
    early_timeout_now_ = std::make_unique<eraftpb::Message>(message);
  }
  if (message.msg_type() == eraftpb::MsgReadIndexResp) reads_.CheckFenced(&message);
  // Messages that do not fit (a peer that is not ours, a stale answer) are as good as lost.
  node_->Step(std::move(message)).IgnoreError();
  if (node_->leader() == from.id()) members_.NoteLeader(now);
  proposer_.AdvanceHeldChange(now);
}

void Peer::Tick(MonotonicTime now) {
  CHECK(!asleep());
  if (stopped()) return;
  node_->SetStamp(static_cast<uint64_t>(now.nanos));
  // An election needs the disk.  On one slower than the timeout, each would abort the last.
  if (IsLeader() || (!progress_.persisting() && now >= context_.timers_start)) node_->Tick();
  if (IsLeader()) members_.TickAsLeader(now);
  proposer_.Tick();
  transfer_.Tick();
  proposer_.AdvanceHeldChange(now);
  reads_.Tick(now);
  lease_.Refresh();
}

void Peer::SendFetched(uint64_t member, FetchedEntries fetched) {
  storage_.WithFetched(std::move(fetched), [&] { node_->ResumeAppends(member); });
}

void Peer::Flush(MonotonicTime now) {
  proposer_.Flush();
  reads_.Flush(now);
}

std::optional<raft_serverpb::RaftMessage> Peer::Wrap(eraftpb::Message message) const {
  const metapb::Peer* to = FindKnownPeer(message.to());
  if (to == nullptr) return std::nullopt;
  raft_serverpb::RaftMessage out = Envelope(*to);
  const eraftpb::MessageType type = message.msg_type();
  // A silent peer's store may have been restored from a copy that predates the replica.  Only a
  // heartbeat without a commit index creates it again.
  if (type == eraftpb::MsgHeartbeat && members_.LastAlive(to->id()).has_value() &&
      !members_.HeardOfLately(to->id())) {
    message.set_commit(0);
  }
  const bool may_create = type == eraftpb::MsgRequestVote || type == eraftpb::MsgRequestPreVote ||
                          (type == eraftpb::MsgHeartbeat && message.commit() == 0);
  if (may_create && initialized()) {
    out.set_start_key(region().start_key());
    out.set_end_key(region().end_key());
  }
  members_.AddTo(&message);
  *out.mutable_message() = std::move(message);
  return out;
}

bool Peer::HasReady(bool may_apply) {
  node_->HoldCommitted(!may_apply || progress_.applying());
  const bool ahead_of_log = context_.apply_unpersisted && IsEstablishedLeader();
  node_->ApplyUnpersistedAfter(ahead_of_log ? proposer_.persist_first() : UINT64_MAX);
  return !installing() && !stopped() && node_->HasReady();
}

raft::Ready Peer::TakeReady() {
  CHECK(!installing());
  raft::Ready ready = node_->TakeReady();
  if (ready.soft_state.has_value()) OnRole(*ready.soft_state);
  for (raft::ReadState& state : ready.read_states)
    reads_.queue().OnIndex(state.context, state.index);
  if (progress_.OnReady(&ready.committed_entries)) ready.must_sync = true;
  // A commit index that came alone was not kept (PeerStorage::AddTo), so every sync takes it along.
  if (ready.must_sync) ready.hard_state = node_->hard_state();
  if (!ready.read_states.empty()) reads_.Serve();
  return ready;
}

void Peer::OnRole(const raft::SoftState& state) {
  if (state.leader != 0) transfer_.OnNewLeader(state.leader);
  if (state.role == raft::Role::kLeader) {
    members_.table().Expect(node_->applied());
    lease_.RestartViews();
    proposer_.OnLeading();
    return RequestHeartbeat();
  }
  members_.table() = MemberTable();
  lease_.End();
  proposer_.OnFollowing();
  reads_.queue().FailIf([&](const RequestHeader& header) {
    return header.replica_read ? RegionError() : RegionError::NotLeader(region_id(), Leader());
  });
}

std::vector<eraftpb::Message> Peer::OnPersisted(raft::AfterPersist after, uint64_t last_index,
                                                MonotonicTime begin, MonotonicTime end) {
  progress_.OnPersisted();
  proposer_.proposals().OnPersisted(last_index, begin, end);
  return node_->OnPersisted(std::move(after));
}

std::optional<ApplyTask> Peer::TakeApplyTask() {
  if (!progress_.HasTask()) return std::nullopt;
  CHECK(!installing());
  if (merge() != nullptr && progress_.merge_commit() == MergeCommit::kNone &&
      std::ranges::any_of(progress_.committed(),
                          std::bind_front(&Applier::CompletesMerge, &applier_))) {
    progress_.AwaitMergeSource();
  }
  if (stopped() || progress_.held_by_merge()) return std::nullopt;
  const bool ahead = progress_.committed().back().index() > node_->persisted();
  return ApplyTask{.applier = applier_, .entries = progress_.BeginTask(), .ahead_of_log = ahead};
}

absl::Status Peer::FinishApply(ApplyTask* task) {
  CHECK(!installing());
  CHECK_EQ(task->applier.state().applied, apply_state().applied + task->applied.size());
  // Queued writes were checked against the old range, so they must carry the old version.
  if (!std::holds_alternative<std::monostate>(task->effect)) proposer_.Flush();
  const auto* change = std::get_if<PeersChanged>(&task->effect);
  if (change != nullptr) {
    for (const metapb::Peer& member : region().peers()) {
      if (FindPeerById(change->region, member.id()) == nullptr) RememberOutsider(member);
    }
    members_.table().Retain(change->region);
  }
  if (task->applier.region().region_epoch().version() != region().region_epoch().version()) {
    lease_.RestartViews();
  }
  applier_ = std::move(task->applier);
  CHECK(progress_.merge_commit() == MergeCommit::kAllowed ||
        !std::holds_alternative<RegionMerged>(task->effect));
  if (merge() == nullptr) progress_.EndMerge();
  progress_.EndTask(std::move(task->entries));
  context_.observer->OnApplied(region_id(), id_, apply_state().applied);
  node_->OnApplied(apply_state().applied);
  proposer_.OnApplied();
  if (change != nullptr) {
    RETURN_IF_ERROR(node_->ApplyConfChange(ToConfChange(change->changes, "")).status());
    RequestHeartbeat();
    // To Raft this is a message that was delivered twice.
    if (early_timeout_now_ != nullptr) node_->Step(*early_timeout_now_).IgnoreError();
  }
  if (node_->applied() == node_->commit()) early_timeout_now_ = nullptr;
  lease_.Refresh();
  return absl::OkStatus();
}

void Peer::AnswerApplied(const std::vector<AppliedEntry>& entries, MonotonicTime committed,
                         MonotonicTime applied) {
  proposer_.Answer(entries, committed, applied);
  reads_.Serve();
}

void Peer::BeginInstall() {
  CHECK(phase_ == PeerPhase::kNormal || phase_ == PeerPhase::kUninitialized);
  CHECK(!progress_.applying()) << "entries behind a snapshot that is not installed";
  lease_.End();
  proposer_.proposals().AbandonAll();  // A snapshot does not say which entries it covers.
  phase_ = PeerPhase::kInstalling;
}

std::vector<eraftpb::Message> Peer::FinishInstall(const Applier& snapshot,
                                                  raft::AfterPersist after) {
  CHECK(installing());
  progress_.OnPersisted();
  CHECK(!progress_.persisting());
  phase_ = PeerPhase::kNormal;
  applier_.Reset(snapshot);
  snapshot_offer().Drop();
  lease_.RestartViews();
  auto messages = node_->OnPersisted(std::move(after));
  context_.observer->OnApplied(region_id(), id_, apply_state().applied);
  node_->OnApplied(apply_state().applied);
  reads_.Serve();
  return messages;
}

bool Peer::IsIdle() const {
  const bool busy = !proposer_.idle() || !reads_.idle() || progress_.persisting() ||
                    progress_.applying() || transfer_.deferred() || merge() != nullptr;
  if (busy || !initialized() || installing() || node_->applied() != node_->last_index()) {
    return false;
  }
  // A leader without a lease is not established yet, or is handing over.
  if (IsLeader()) return node_->LeaseStamp() != 0 && !InJointState(region());
  return node_->role() == raft::Role::kFollower;
}

void Peer::Sleep() {
  CHECK(phase_ == PeerPhase::kNormal && merge() == nullptr);
  phase_ = PeerPhase::kAsleep;
  // Those that agreed have applied it all.
  if (IsLeader()) members_.table().Expect(node_->applied());
  snapshot_offer().Drop();
}

void Peer::Wake(MonotonicTime now, MonotonicTime leader_alive) {
  CHECK(asleep());
  phase_ = PeerPhase::kNormal;
  // Never more than has passed since the last heartbeat: its answer promised not to vote.
  const Duration silence = std::clamp<Duration>(
      now - std::max({leader_alive, members_.leader_seen(), context_.timers_start}), Duration(0),
      config().election_timeout());
  node_->Resume(static_cast<int>(silence / config().tick_interval));
  node_->SetStamp(static_cast<uint64_t>(now.nanos));
  if (IsLeader()) members_.NoteLeader(now);
}

void Peer::Stop() {
  CHECK(phase_ == PeerPhase::kNormal && !progress_.in_flight() && applier_.frozen());
  phase_ = PeerPhase::kStopped;
  snapshot_offer().Drop();
  FailAll([&] { return RegionError::RegionNotFound(region_id()); });
}

void Peer::FailAll(absl::FunctionRef<RegionError()> error) {
  lease_.End();
  proposer_.proposals().AbandonAll();
  proposer_.FailWrites(error);
  reads_.queue().FailIf([&](const RequestHeader&) { return error(); });
}

}  // namespace tikv::server
