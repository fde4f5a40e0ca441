#include "server/raftstore/peer/proposer.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "server/raftstore/apply/entry_data.h"

namespace tikv::server {
namespace {

// A key of the command that is not in the region; nullptr when all are.
const std::string* KeyOutside(const WriteCommand& command, const metapb::Region& region) {
  if (command.first_key() < region.start_key()) return &command.first_key();
  const std::string& end = region.end_key();
  if (end.empty()) return nullptr;
  const bool fits = command.last_is_end() ? command.last_key() <= end : command.last_key() < end;
  return fits ? nullptr : &command.last_key();
}

// The label of tikv_raftstore_admin_cmd_total.
std::string_view LabelOf(raft_cmdpb::AdminCmdType type) {
  switch (type) {
    case raft_cmdpb::AdminCmdType::BatchSplit:
      return "batch-split";
    case raft_cmdpb::AdminCmdType::PrepareMerge:
      return "prepare_merge";
    case raft_cmdpb::AdminCmdType::CommitMerge:
      return "commit_merge";
    case raft_cmdpb::AdminCmdType::RollbackMerge:
      return "rollback_merge";
    case raft_cmdpb::AdminCmdType::PrepareFlashback:
      return "prepare_flashback";
    case raft_cmdpb::AdminCmdType::FinishFlashback:
      return "finish_flashback";
    case raft_cmdpb::AdminCmdType::ComputeHash:
      return "compute_hash";
    default:
      CHECK(type == raft_cmdpb::AdminCmdType::CompactLog);
      return "compact";
  }
}

bool DeletesOnlyRanges(const WriteCommand& command) {
  std::string_view rest = command.encoded();
  while (const std::optional<WriteOperation> op = WriteOperation::Take(&rest)) {
    if (op->kind != WriteOperation::kDeleteRange) return false;
  }
  return !command.empty();
}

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

RegionError Proposer::CheckWrite(const RequestHeader& header, const WriteCommand& command) const {
  if (RegionError e = peer_.CheckHeader(header, CheckKind::kLeaderRequest)) return e;
  if (peer_.applier().frozen()) return RegionError::Merging(peer_.region_id());
  if (RegionError e = CheckFlashback(header, peer_.region())) return e;
  if (header.fence_kind != protocol::FenceKind::kNone &&
      header.fence_kind != protocol::FenceOf(peer_.region()))
    return RegionError::FlashbackNotPrepared(peer_.region_id());
  if (const std::string* key = KeyOutside(command, peer_.region())) {
    return RegionError::KeyNotInRegion(*key, peer_.region_id(), peer_.region().start_key(),
                                       peer_.region().end_key());
  }
  if (command.expected_term != 0 && command.expected_term != peer_.term()) {
    return RegionError::NotLeader(peer_.region_id(), peer_.Leader());
  }
  if (command.byte_size() > peer_.config().max_entry_bytes) {
    return RegionError::RaftEntryTooLarge(peer_.region_id(), command.byte_size());
  }
  if (RegionError e = CheckDisks(header, command)) return e;
  if (proposals_.size() + writes_.size() >= peer_.config().max_proposals_per_region) {
    return peer_.context().admission->Reject(Overload::kRegionQueue);
  }
  return {};
}

// A write needs room here and on a quorum.
RegionError Proposer::CheckDisks(const RequestHeader& header, const WriteCommand& command) const {
  const DiskTable& disks = *peer_.context().disks;
  if (disks.all_normal()) return {};
  if (DeletesOnlyRanges(command)) return {};  // It takes a few bytes, and may free the disk.
  auto allowed = static_cast<DiskUsage>(header.disk_full_opt);
  if (command.only_deletes()) allowed = std::max(allowed, DiskUsage::kAlmostFull);
  // A store that has room itself cannot tell how close to the last byte the others are.
  if (allowed == DiskUsage::kAlmostFull && disks.own() != DiskUsage::kNormal &&
      disks.has_room_to_reclaim()) {
    allowed = DiskUsage::kAlreadyFull;
  }
  std::vector<uint64_t> full;
  int voters = 0;
  for (const metapb::Peer& peer : peer_.region().peers()) {
    if (peer.role() == metapb::PeerRole::Learner) continue;
    ++voters;
    const bool here = peer.id() == peer_.id().value;
    if ((here ? disks.own() : disks.Of(peer.store_id())) > allowed) full.push_back(peer.store_id());
  }
  if (disks.own() <= allowed && static_cast<int>(full.size()) * 2 < voters) return {};
  peer_.context().metrics->disk_full_writes.Add();
  return RegionError::DiskFull(
      full, "writes are rejected until disk space is freed; deleting a range still works");
}

void Proposer::Write(const RequestHeader& header, WriteCommand command,
                     Callback<WriteResult> done) {
  CHECK(!peer_.asleep() && !peer_.stopped());
  if (RegionError error = CheckWrite(header, command)) {
    return std::move(done)(WriteResult{std::move(error), 0});
  }
  writes_.push_back({std::move(command), std::move(done), header.begin});
}

RegionError Proposer::CheckAdmin(const RequestHeader& header) const {
  if (RegionError e = peer_.CheckHeader(header, CheckKind::kLeaderRequest)) return e;
  if (peer_.merge() != nullptr) return RegionError::Merging(peer_.region_id());
  // A fence lets splits through, and gives way to a token that outranks it.
  RequestHeader admin = header;
  admin.passes_restore_fence =
      header.flashback_ts == 0 || protocol::Outranks(header.flashback_ts, peer_.region());
  return CheckFlashback(admin, peer_.region());
}

void Proposer::SetFlashback(const RequestHeader& header, bool frozen, Callback<WriteResult> done) {
  CHECK_NE(header.flashback_ts, 0U);
  RequestHeader expected = header;
  const bool is_fence = protocol::IsFenceToken(header.flashback_ts);
  if ((frozen || is_fence) && !peer_.region().is_in_flashback()) expected.flashback_ts = 0;
  if (RegionError error = CheckAdmin(expected)) return std::move(done)({std::move(error), 0});
  raft_cmdpb::AdminRequest request;
  request.set_cmd_type(frozen ? raft_cmdpb::AdminCmdType::PrepareFlashback
                              : raft_cmdpb::AdminCmdType::FinishFlashback);
  request.mutable_prepare_flashback()->set_start_ts(header.flashback_ts);
  protocol::DeclareFence(request.mutable_prepare_flashback(), header.fence_kind);
  ProposeAdmin(request, std::move(done));
}

void Proposer::ProposeAdmin(const raft_cmdpb::AdminRequest& request, ProposalDone done) {
  Flush();  // What came first stays first.
  peer_.context().metrics->CountAdmin(LabelOf(request.cmd_type()), "all");
  const auto& epoch = peer_.region().region_epoch();
  std::string data = EncodeAdminEntry(epoch.version(), epoch.conf_ver(), request);
  if (data.size() > peer_.config().max_entry_bytes) {  // The keys of a split are a client's.
    return std::move(done)(
        WriteResult{RegionError::RaftEntryTooLarge(peer_.region_id(), data.size()), 0});
  }
  auto position = peer_.node().Propose(std::move(data));
  if (!position.ok()) {
    return std::move(done)(WriteResult{ProposalError(position.status()), 0});
  }
  // A split's elections, and a merge's next step, wait for the followers to apply it.
  if (request.cmd_type() != raft_cmdpb::AdminCmdType::CompactLog) {
    peer_.node().AnnounceCommitOf(position->index);
    persist_first_ = position->index;
  }
  std::vector<ProposalDone> waiters;
  waiters.push_back(std::move(done));
  Push(*position, std::move(waiters));
}

void Proposer::ProposePeers(const raft_cmdpb::AdminRequest& request) {
  Flush();
  peer_.context().metrics->CountAdmin("conf_change", "all");
  const PeerChanges changes = ChangesOf(request);
  const auto next = ChangePeers(peer_.region(), changes);
  if (!next.ok()) return;
  const metapb::Peer* self = FindPeerById(*next, peer_.id().value);
  const bool leaves = self == nullptr || self->role() == metapb::PeerRole::Learner;
  if (leaves && changes.size() == 1) return;  // A leader leaves only through a joint state.
  const auto& epoch = peer_.region().region_epoch();
  const auto position = peer_.node().ProposeConfChange(
      ToConfChange(changes, EncodeAdminEntry(epoch.version(), epoch.conf_ver(), request)));
  if (!position.ok()) return;
  persist_first_ = position->index;
  proposed_members_ = std::make_unique<metapb::Region>(*next);
  Push(*position, {});
}

void Proposer::ProposePeersWhenSafe(raft_cmdpb::AdminRequest request, MonotonicTime now) {
  if (held_change_ != nullptr &&
      held_change_->request.SerializeAsString() == request.SerializeAsString())
    return;
  held_change_ = std::make_unique<HeldChange>(
      HeldChange{std::move(request), peer_.region().region_epoch().conf_ver(), now});
  AdvanceHeldChange(now);
  if (held_change_ != nullptr) peer_.node().Ping();
}

void Proposer::AdvanceHeldChange(MonotonicTime now) {
  if (held_change_ == nullptr) return;
  std::unique_ptr<HeldChange> change = std::move(held_change_);
  if (!peer_.IsLeader() || change->conf_ver != peer_.region().region_epoch().conf_ver()) return;
  const auto next = ChangePeers(peer_.region(), ChangesOf(change->request));
  if (!next.ok()) return;
  const absl::Status safe = members_.CheckKeepsQuorum(*next, change->since);
  if (safe.ok()) return ProposePeers(change->request);
  if (now - change->since < peer_.config().election_timeout()) {
    held_change_ = std::move(change);
    return;
  }
  PROBE("peer: refuses a membership change that would cost its quorum");
  peer_.context().events->Write(log::Level::kWarn, peer_.region_id(), peer_.id(),
                                fmt::format("refused a membership change: {}", Message(safe)));
}

void Proposer::Push(raft::LogPosition position, std::vector<ProposalDone> waiters,
                    MonotonicTime begin, MonotonicTime proposed) {
  CHECK(!peer_.asleep());
  Proposal proposal{position.term, position.index, std::move(waiters), begin, {}};
  proposal.stages.proposed = proposed;
  proposals_.Push(std::move(proposal));
}

RegionError Proposer::ProposalError(const absl::Status& status) const {
  if (status.code() == absl::StatusCode::kResourceExhausted) {
    PROBE("peer: refuses a write, since too much is not committed yet");
    return peer_.context().admission->Reject(Overload::kRegionQueue);
  }
  return peer_.LeadershipLost();
}

CommandKind Proposer::KindInEntry(const WriteCommand& command) const {
  return peer_.context().command_kinds ? command.kind : CommandKind::kUnknown;
}

void Proposer::Flush() {
  if (writes_.empty()) return;
  std::vector<PendingWrite> writes = std::move(writes_);
  writes_.clear();
  const MonotonicTime now = peer_.context().metrics->Now();
  size_t i = 0;
  while (i < writes.size()) {
    const MonotonicTime begin = writes[i].begin;
    const bool tables = writes[i].command.has_tables();
    const CommandKind kind = KindInEntry(writes[i].command);
    std::string data = WriteEntryHead(peer_.region().region_epoch().version(), kind, tables);
    size_t end = i, bytes = data.size();
    do {
      bytes += writes[end++].command.byte_size();
    } while (end < writes.size() && !tables && !writes[end].command.has_tables() &&
             KindInEntry(writes[end].command) == kind &&
             bytes + writes[end].command.byte_size() <= peer_.config().entry_batch_bytes);
    data.reserve(bytes);
    std::vector<ProposalDone> waiters;
    waiters.reserve(end - i);
    for (; i < end; ++i) {
      data.append(writes[i].command.encoded());
      waiters.push_back(std::move(writes[i].done));
    }
    peer_.context().metrics->propose_log_size.Observe(static_cast<double>(data.size()));
    auto position = peer_.node().Propose(std::move(data));
    if (position.ok()) {
      if (tables) persist_first_ = position->index;
      Push(*position, std::move(waiters), begin, now);
      continue;
    }
    for (ProposalDone& done : waiters) {
      std::move(done)(WriteResult{ProposalError(position.status()), 0});
    }
  }
}

// A former leader normally learns the outcome from its successor within one election.  One that is
// cut off never does, and must not keep its clients and their latches waiting.
void Proposer::Tick() {
  undecided_ticks_ = peer_.IsLeader() || proposals_.empty() ? 0 : undecided_ticks_ + 1;
  if (undecided_ticks_ > 2 * peer_.config().election_ticks) proposals_.AbandonAll();
}

void Proposer::Answer(const std::vector<AppliedEntry>& entries, MonotonicTime committed,
                      MonotonicTime applied) {
  CHECK(!entries.empty() && entries.back().index == peer_.apply_state().applied);
  for (const AppliedEntry& entry : entries) {
    if (proposals_.empty()) break;
    Proposal proposal =
        proposals_.TakeApplied(entry.term, entry.index, [this] { return peer_.LeadershipLost(); });
    proposal.stages.committed = committed;
    proposal.stages.applied = applied;
    if (proposal.begin != MonotonicTime()) {
      peer_.context().metrics->ObserveWrite(proposal.begin, proposal.stages,
                                            proposal.waiters.size());
    }
    for (ProposalDone& done : proposal.waiters) {
      WriteResult result{{}, proposal.index, proposal.stages};
      if (entry.verdict == ApplyVerdict::kEpochNotMatch) result.error = peer_.EpochNotMatch(0);
      if (entry.verdict == ApplyVerdict::kRefused) {
        result.error = RegionError::FromMessage(entry.reason);
      }
      std::move(done)(std::move(result));
    }
  }
}

void Proposer::FailWrites(absl::FunctionRef<RegionError()> error) {
  for (PendingWrite& write : std::exchange(writes_, {})) std::move(write.done)({error(), 0});
}

void Proposer::OnLeading() {
  if (!peer_.context().commit_rule->waits_for_both_sites()) return;
  CHECK(peer_.initialized());
  proposed_members_ =
      MembersInLog(*peer_.context().log, peer_.region(), peer_.apply_state().applied);
}

void Proposer::OnFollowing() {
  proposed_members_ = nullptr;
  FailWrites([this] { return RegionError::NotLeader(peer_.region_id(), peer_.Leader()); });
}

void Proposer::OnApplied() {
  if (proposed_members_ != nullptr && !peer_.raft().HasPendingConfChange())
    proposed_members_ = nullptr;
}

uint64_t Proposer::MaxCommit() const {
  return peer_.context().commit_rule->MaxCommit(peer_.region(), proposed_members(), peer_.raft());
}

}  // namespace tikv::server
