// Peer's outputs: messages, writes to the log, entries to apply and snapshots to install.
#include <algorithm>
#include <functional>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/raftstore/apply/entry_data.h"
#include "server/raftstore/peer/peer.h"

namespace tikv::server {
namespace {

// The region after the membership changes in the log beyond `applied`; null if there are none.
std::unique_ptr<metapb::Region> MembersInLog(const raftlog::RaftLog& log,
                                             const metapb::Region& region, uint64_t applied) {
  std::unique_ptr<metapb::Region> members;
  for (uint64_t index = applied + 1; index <= log.LastIndex(region.id()); ++index) {
    const absl::StatusOr<eraftpb::Entry> entry = ReadStoredEntry(log, region.id(), index);
    eraftpb::ConfChangeV2 change;
    raft_cmdpb::AdminRequest request;
    if (!entry.ok() || entry->entry_type() != eraftpb::EntryConfChangeV2 ||
        !change.ParseFromString(entry->data()) ||
        !DecodeAdminEntry(change.context(), &request).ok()) {
      continue;
    }
    const auto next = ChangePeers(members != nullptr ? *members : region, ChangesOf(request));
    if (next.ok()) members = std::make_unique<metapb::Region>(*next);
  }
  return members;
}

}  // namespace

raft_serverpb::RaftMessage Peer::Envelope(const metapb::Peer& to) const {
  raft_serverpb::RaftMessage out;
  out.set_region_id(region().id());
  *out.mutable_from_peer() = Self();
  *out.mutable_to_peer() = to;
  *out.mutable_region_epoch() = region().region_epoch();
  out.set_disk_usage(static_cast<disk_usage::DiskUsage>(context_.disks->own()));
  if (const Reluctance r = context_.disks->own_reluctance()) out.set_extra_ctx(MarkOf(r));
  return out;
}

std::optional<raft_serverpb::RaftMessage> Peer::Wrap(eraftpb::Message message) {
  const metapb::Peer* to = FindKnownPeer(message.to());
  if (to == nullptr) return std::nullopt;
  raft_serverpb::RaftMessage out = Envelope(*to);
  const eraftpb::MessageType type = message.msg_type();
  // A silent peer's store may have been restored from a copy that predates the replica.  Only a
  // heartbeat without a commit index creates it again.
  if (type == eraftpb::MsgHeartbeat && LastAlive(to->id()).has_value() &&
      !HeardOfLately(to->id())) {
    message.set_commit(0);
  }
  const bool may_create = type == eraftpb::MsgRequestVote || type == eraftpb::MsgRequestPreVote ||
                          (type == eraftpb::MsgHeartbeat && message.commit() == 0);
  if (may_create && initialized()) {
    out.set_start_key(region().start_key());
    out.set_end_key(region().end_key());
  }
  AddStatus(&message);
  *out.mutable_message() = std::move(message);
  return out;
}

bool Peer::HasReady(bool may_apply) {
  node_->HoldCommitted(!may_apply || applying());
  node_->ApplyUnpersistedAfter(context_.apply_unpersisted && IsEstablishedLeader() ? persist_first_
                                                                                   : UINT64_MAX);
  return !installing() && !stopped() && node_->HasReady();
}

raft::Ready Peer::TakeReady() {
  CHECK(!installing());
  raft::Ready ready = node_->TakeReady();
  ++readies_;
  if (ready.soft_state.has_value()) OnRole(*ready.soft_state);
  for (raft::ReadState& state : ready.read_states) reads_.OnIndex(state.context, state.index);
  if (!ready.committed_entries.empty()) {
    CHECK(!applying());
    committed_.swap(ready.committed_entries);
    // A removed replica destroys itself, so a leader that forgot the removal in a crash would wait
    // for its vote forever.  The commit index is synced before the change is applied and announced.
    const auto changes_members = [](const eraftpb::Entry& entry) {
      return entry.entry_type() != eraftpb::EntryNormal;
    };
    if (std::ranges::any_of(committed_, changes_members)) {
      ready.must_sync = true;
      apply_barrier_ = readies_;
    }
  }
  // A commit index that came alone was not kept (PeerStorage::AddTo), so every sync takes it along.
  if (ready.must_sync) ready.hard_state = node_->hard_state();
  if (!ready.read_states.empty()) ServeReads();
  return ready;
}

void Peer::OnRole(const raft::SoftState& state) {
  if (transfer_to_ != 0 && state.leader != 0) {
    if (state.leader == transfer_to_) context_.metrics->CountAdmin("transfer_leader", "success");
    transfer_to_ = 0;
  }
  if (state.role == raft::Role::kLeader) {
    members_.Expect(node_->applied());
    RestartViews();
    if (context_.commit_rule->waits_for_both_sites()) {
      CHECK(initialized());
      proposed_members_ = MembersInLog(*context_.log, region(), apply_state().applied);
    }
    return RequestHeartbeat();
  }
  members_ = MemberTable();
  proposed_members_ = nullptr;
  EndLease();
  for (PendingWrite& write : std::exchange(writes_, {})) {
    std::move(write.done)(WriteResult{RegionError::NotLeader(region_id(), Leader()), 0});
  }
  reads_.FailIf([&](const RequestHeader& header) {
    return header.replica_read ? RegionError() : RegionError::NotLeader(region_id(), Leader());
  });
}

std::vector<eraftpb::Message> Peer::OnPersisted(raft::AfterPersist after, uint64_t last_index,
                                                MonotonicTime begin, MonotonicTime end) {
  CHECK(persisting());
  ++persisted_;
  proposals_.OnPersisted(last_index, begin, end);
  return node_->OnPersisted(std::move(after));
}

void Peer::SkipPersist() {
  CHECK(persisting() && apply_barrier_ < readies_);
  --readies_;
}

std::optional<ApplyTask> Peer::TakeApplyTask() {
  if (apply_in_flight_ || committed_.empty() || persisted_ < apply_barrier_) return std::nullopt;
  CHECK(!installing());
  if (merge() != nullptr && merge_commit_ == MergeCommit::kNone &&
      std::ranges::any_of(committed_, std::bind_front(&Applier::CompletesMerge, &applier_))) {
    merge_commit_ = MergeCommit::kWaiting;
  }
  if (stopped() || merge_commit_ == MergeCommit::kWaiting ||
      merge_commit_ == MergeCommit::kImpossible) {
    return std::nullopt;
  }
  apply_in_flight_ = true;
  const bool ahead = committed_.back().index() > node_->persisted();
  return ApplyTask{
      .applier = applier_, .entries = std::exchange(committed_, {}), .ahead_of_log = ahead};
}

void Peer::DecideMergeCommit(MergeCommit outcome) {
  CHECK(merge_commit_ == MergeCommit::kWaiting && outcome > MergeCommit::kWaiting);
  merge_commit_ = outcome;
}

absl::Status Peer::FinishApply(ApplyTask* task) {
  CHECK(apply_in_flight_ && committed_.empty() && !installing());
  CHECK_EQ(task->applier.state().applied, apply_state().applied + task->applied.size());
  // Queued writes were checked against the old range, so they must carry the old version.
  if (!std::holds_alternative<std::monostate>(task->effect)) ProposeWrites();
  const auto* change = std::get_if<PeersChanged>(&task->effect);
  if (change != nullptr) {
    for (const metapb::Peer& member : region().peers()) {
      if (FindPeerById(change->region, member.id()) == nullptr) RememberOutsider(member);
    }
    members_.Retain(change->region);
  }
  if (task->applier.region().region_epoch().version() != region().region_epoch().version()) {
    RestartViews();
  }
  apply_in_flight_ = false;
  applier_ = std::move(task->applier);
  CHECK(merge_commit_ == MergeCommit::kAllowed ||
        !std::holds_alternative<RegionMerged>(task->effect));
  if (merge() == nullptr) merge_commit_ = MergeCommit::kNone;
  if (!task->entries.empty()) committed_ = std::move(task->entries);
  context_.observer->OnApplied(region_id(), id_, apply_state().applied);
  node_->OnApplied(apply_state().applied);
  if (proposed_members_ != nullptr && !node_->HasPendingConfChange()) proposed_members_ = nullptr;
  if (change != nullptr) {
    RETURN_IF_ERROR(node_->ApplyConfChange(ToConfChange(change->changes, "")).status());
    RequestHeartbeat();
    // To Raft this is a message that was delivered twice.
    if (campaign_order_ != nullptr) node_->Step(*campaign_order_).IgnoreError();
  }
  if (node_->applied() == node_->commit()) campaign_order_ = nullptr;
  RefreshLease();
  return absl::OkStatus();
}

void Peer::AnswerApplied(const std::vector<AppliedEntry>& entries, MonotonicTime committed,
                         MonotonicTime applied) {
  CHECK(!entries.empty() && entries.back().index == apply_state().applied);
  for (const AppliedEntry& entry : entries) {
    if (proposals_.empty()) break;
    Proposal proposal =
        proposals_.TakeApplied(entry.term, entry.index, [this] { return LeadershipLost(); });
    proposal.stages.committed = committed;
    proposal.stages.applied = applied;
    if (proposal.begin != MonotonicTime()) {
      context_.metrics->ObserveWrite(proposal.begin, proposal.stages, proposal.waiters.size());
    }
    for (ProposalDone& done : proposal.waiters) {
      WriteResult result{{}, proposal.index, proposal.stages};
      if (entry.verdict == ApplyVerdict::kEpochNotMatch) result.error = EpochNotMatch(0);
      if (entry.verdict == ApplyVerdict::kRefused) {
        result.error = RegionError::FromMessage(entry.reason);
      }
      std::move(done)(std::move(result));
    }
  }
  ServeReads();
}

void Peer::BeginInstall() {
  CHECK(phase_ == PeerPhase::kNormal || phase_ == PeerPhase::kUninitialized);
  CHECK(!applying()) << "entries behind a snapshot that is not installed";
  EndLease();
  proposals_.AbandonAll();  // A snapshot does not say which entries it covers.
  phase_ = PeerPhase::kInstalling;
}

std::vector<eraftpb::Message> Peer::FinishInstall(const Applier& snapshot,
                                                  raft::AfterPersist after) {
  CHECK(installing());
  ++persisted_;
  CHECK(!persisting());
  phase_ = PeerPhase::kNormal;
  applier_.Reset(snapshot);
  storage_.DropSnapshot();
  RestartViews();
  auto messages = node_->OnPersisted(std::move(after));
  context_.observer->OnApplied(region_id(), id_, apply_state().applied);
  node_->OnApplied(apply_state().applied);
  ServeReads();
  return messages;
}

}  // namespace tikv::server
