// Peer's writes, reads and lease.
#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/engine/engine.h"
#include "lib/objstore/backup_protocol.h"
#include "server/codec/keys.h"
#include "server/raftstore/apply/entry_data.h"
#include "server/raftstore/peer/peer.h"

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

}  // namespace

RegionError Peer::CheckWrite(const RequestHeader& header, const WriteCommand& command) const {
  if (RegionError e = CheckReplica(header, State(), CheckKind::kLeaderRequest)) return e;
  if (!VersionMatches(header, region())) return EpochNotMatch(header.version);
  if (applier_.frozen()) return RegionError::Merging(region_id());
  if (RegionError e = CheckFlashback(header, region())) return e;
  if (const std::string* key = KeyOutside(command, region())) {
    return RegionError::KeyNotInRegion(*key, region_id(), region().start_key(), region().end_key());
  }
  if (command.expected_term != 0 && command.expected_term != node_->term()) {
    return RegionError::NotLeader(region_id(), Leader());
  }
  if (command.byte_size() > context_.config->max_entry_bytes) {
    return RegionError::RaftEntryTooLarge(region_id(), command.byte_size());
  }
  if (RegionError e = CheckDisks(header, command)) return e;
  if (proposals_.size() + writes_.size() >= context_.config->max_proposals_per_region) {
    return context_.admission->Reject(Overload::kRegionQueue);
  }
  return {};
}

// A write needs room here and on a quorum.
RegionError Peer::CheckDisks(const RequestHeader& header, const WriteCommand& command) const {
  const DiskTable& disks = *context_.disks;
  if (disks.all_normal()) return {};
  if (DeletesOnlyRanges(command)) return {};  // It takes a few bytes, and may free the disk.
  auto allowed = static_cast<DiskUsage>(header.disk_full_opt);
  if (command.only_deletes()) allowed = std::max(allowed, DiskUsage::kAlmostFull);
  std::vector<uint64_t> full;
  int voters = 0;
  for (const metapb::Peer& peer : region().peers()) {
    if (peer.role() == metapb::PeerRole::Learner) continue;
    ++voters;
    const bool here = peer.id() == id_.value;
    if ((here ? disks.own() : disks.Of(peer.store_id())) > allowed) full.push_back(peer.store_id());
  }
  if (disks.own() <= allowed && static_cast<int>(full.size()) * 2 < voters) return {};
  context_.metrics->disk_full_writes.Add();
  return RegionError::DiskFull(full, "writes are rejected until disk space is freed");
}

void Peer::Write(const RequestHeader& header, WriteCommand command, Callback<WriteResult> done) {
  CHECK(!asleep() && !stopped());
  if (RegionError error = CheckWrite(header, command)) {
    return std::move(done)(WriteResult{std::move(error), 0});
  }
  writes_.push_back({std::move(command), std::move(done), header.begin});
}

RegionError Peer::CheckAdmin(const RequestHeader& header) {
  if (RegionError e = CheckReplica(header, State(), CheckKind::kLeaderRequest)) return e;
  if (!VersionMatches(header, region())) return EpochNotMatch(header.version);
  if (merge() != nullptr) return RegionError::Merging(region_id());
  // A restore fence lets splits through, and gives way to a higher token.
  RequestHeader admin = header;
  admin.passes_restore_fence =
      header.flashback_ts == 0 || header.flashback_ts > region().flashback_start_ts();
  return CheckFlashback(admin, region());
}

void Peer::SetFlashback(const RequestHeader& header, bool frozen, Callback<WriteResult> done) {
  CHECK_NE(header.flashback_ts, 0U);
  RequestHeader expected = header;
  const bool is_fence = objstore::IsRestoreFence(header.flashback_ts);
  if ((frozen || is_fence) && !region().is_in_flashback()) expected.flashback_ts = 0;
  if (RegionError error = CheckAdmin(expected)) return std::move(done)({std::move(error), 0});
  raft_cmdpb::AdminRequest request;
  request.set_cmd_type(frozen ? raft_cmdpb::AdminCmdType::PrepareFlashback
                              : raft_cmdpb::AdminCmdType::FinishFlashback);
  request.mutable_prepare_flashback()->set_start_ts(header.flashback_ts);
  ProposeAdmin(request, std::move(done));
}

void Peer::ProposeAdmin(const raft_cmdpb::AdminRequest& request, ProposalDone done) {
  ProposeWrites();  // What came first stays first.
  context_.metrics->CountAdmin(LabelOf(request.cmd_type()), "all");
  const auto& epoch = region().region_epoch();
  std::string data = EncodeAdminEntry(epoch.version(), epoch.conf_ver(), request);
  if (data.size() > context_.config->max_entry_bytes) {  // The keys of a split are a client's.
    return std::move(done)(
        WriteResult{RegionError::RaftEntryTooLarge(region_id(), data.size()), 0});
  }
  auto position = node_->Propose(std::move(data));
  if (!position.ok()) {
    return std::move(done)(WriteResult{ProposalError(position.status()), 0});
  }
  // A split's elections, and a merge's next step, wait for the followers to apply it.
  if (request.cmd_type() != raft_cmdpb::AdminCmdType::CompactLog) {
    node_->AnnounceCommitOf(position->index);
    persist_first_ = position->index;
  }
  std::vector<ProposalDone> waiters;
  waiters.push_back(std::move(done));
  PushProposal(*position, std::move(waiters), MonotonicTime(), MonotonicTime());
}

void Peer::ProposePeers(const raft_cmdpb::AdminRequest& request, ProposalDone done) {
  ProposeWrites();
  context_.metrics->CountAdmin("conf_change", "all");
  const PeerChanges changes = ChangesOf(request);
  auto refuse = [&](const absl::Status& why) {
    std::move(done)(WriteResult{RegionError::FromMessage(std::string(Message(why))), 0});
  };
  const auto next = ChangePeers(region(), changes);
  if (!next.ok()) return refuse(next.status());
  if (const metapb::Peer* self = FindPeerById(*next, id_.value);
      changes.size() == 1 && (self == nullptr || self->role() == metapb::PeerRole::Learner)) {
    return refuse(FailedPrecondition("the leader cannot remove or demote itself"));
  }
  const auto& epoch = region().region_epoch();
  auto position = node_->ProposeConfChange(
      ToConfChange(changes, EncodeAdminEntry(epoch.version(), epoch.conf_ver(), request)));
  if (!position.ok()) return refuse(position.status());
  persist_first_ = position->index;
  proposed_members_ = std::make_unique<metapb::Region>(*next);
  std::vector<ProposalDone> waiters;
  waiters.push_back(std::move(done));
  PushProposal(*position, std::move(waiters), MonotonicTime(), MonotonicTime());
}

void Peer::PushProposal(raft::LogPosition position, std::vector<ProposalDone> waiters,
                        MonotonicTime begin, MonotonicTime proposed) {
  CHECK(!asleep());
  Proposal proposal{position.term, position.index, std::move(waiters), begin, {}};
  proposal.stages.proposed = proposed;
  proposals_.Push(std::move(proposal));
}

RegionError Peer::ProposalError(const absl::Status& status) const {
  if (status.code() == absl::StatusCode::kResourceExhausted) {
    PROBE("peer: refuses a write, since too much is not committed yet");
    return context_.admission->Reject(Overload::kRegionQueue);
  }
  return LeadershipLost();
}

// A leader that is handing over, or was elected again, names nobody: the client asks PD.
RegionError Peer::LeadershipLost() const {
  return RegionError::NotLeader(region_id(), IsLeader() ? nullptr : Leader());
}

void Peer::ProposeWrites() {
  if (writes_.empty()) return;
  std::vector<PendingWrite> writes = std::move(writes_);
  writes_.clear();
  const MonotonicTime now = context_.metrics->Now();
  size_t i = 0;
  while (i < writes.size()) {
    const MonotonicTime begin = writes[i].begin;
    const bool tables = writes[i].command.has_tables();
    std::string data = WriteEntryHead(region().region_epoch().version(), tables);
    size_t end = i, bytes = data.size();
    do {
      bytes += writes[end++].command.byte_size();
    } while (end < writes.size() && !tables && !writes[end].command.has_tables() &&
             bytes + writes[end].command.byte_size() <= context_.config->entry_batch_bytes);
    data.reserve(bytes);
    std::vector<ProposalDone> waiters;
    waiters.reserve(end - i);
    for (; i < end; ++i) {
      data.append(writes[i].command.encoded());
      waiters.push_back(std::move(writes[i].done));
    }
    context_.metrics->propose_log_size.Observe(static_cast<double>(data.size()));
    auto position = node_->Propose(std::move(data));
    if (position.ok()) {
      if (tables) persist_first_ = position->index;
      PushProposal(*position, std::move(waiters), begin, now);
      continue;
    }
    for (ProposalDone& done : waiters) {
      std::move(done)(WriteResult{ProposalError(position.status()), 0});
    }
  }
}

void Peer::Flush(MonotonicTime now) {
  ProposeWrites();
  if (auto context = reads_.StartBatch(now, node_->term())) node_->ReadIndex(*std::move(context));
}

RegionError Peer::CheckRead(const RequestHeader& header) const {
  const bool replica = header.replica_read || header.stale_read;
  const CheckKind kind = replica ? CheckKind::kReplicaRead : CheckKind::kLeaderRequest;
  if (RegionError e = CheckReplica(header, State(), kind)) return e;
  if (!VersionMatches(header, region())) return EpochNotMatch(header.version);
  if (applier_.frozen()) return RegionError::Merging(region_id());
  if (header.closed || IsLeader()) return CheckFlashback(header, region());
  if (header.stale_read) return RegionError::DataIsNotReady(region_id(), id_, header.closed_ts);
  if (node_->leader() == 0) return RegionError::NotLeader(region_id(), nullptr);
  // One that has the entries gets until its next tick to apply them.
  return node_->last_index() < due_index_.value_or(0) ? TooFarBehind() : RegionError();
}

RegionError Peer::TooFarBehind() const {
  return RegionError::ReadIndexNotReady(region_id(), "the replica is too far behind its leader");
}

ReadResult Peer::ReadClosed(const RequestHeader& header) {
  CHECK(header.closed && header.stale_read);
  if (RegionError error = CheckRead(header)) return {std::move(error), {}};
  context_.metrics->stale_reads_served.Add();
  PROBE("peer: serves a stale read by itself");
  return {{}, MakeView(ViewBasis::kReplica)};
}

void Peer::Read(const RequestHeader& header, MonotonicTime now, Callback<ReadResult> done) {
  CHECK(!asleep() && !stopped());
  if (RegionError error = CheckRead(header)) {
    return std::move(done)(ReadResult{std::move(error), {}});
  }
  const bool asks = BUGGIFY("peer: asks others although it holds a lease");
  if (!asks && HasLease(now)) {
    context_.observer->OnRead(region_id(), id_, true);
    return std::move(done)(ReadResult{{}, MakeView(ViewBasis::kLeader)});
  }
  if (header.for_write && IsEstablishedLeader()) {
    PROBE("peer: lets a write read without a lease");
    return std::move(done)(ReadResult{{}, MakeView(ViewBasis::kUnconfirmed)});
  }
  if (reads_.size() >= context_.config->max_reads_per_region) {
    return std::move(done)(ReadResult{context_.admission->Reject(Overload::kRegionQueue), {}});
  }
  reads_.Add({header, std::move(done)});
}

void Peer::ServeReads() {
  if (reads_.empty()) return;
  for (PendingRead& read : reads_.TakeReady(apply_state().applied)) {
    // The region may have changed while the read waited.
    RegionError error = CheckFlashback(read.header, region());
    if (installing()) error = RegionError::ReadIndexNotReady(region_id(), "applying a snapshot");
    if (!VersionMatches(read.header, region())) error = EpochNotMatch(read.header.version);
    if (error) {
      std::move(read.done)(ReadResult{std::move(error), {}});
    } else {
      context_.observer->OnRead(region_id(), id_, false);
      if (!IsLeader()) context_.metrics->follower_reads_served.Add();
      const bool as_replica = read.header.replica_read && !IsEstablishedLeader();
      std::move(read.done)(
          ReadResult{{}, MakeView(as_replica ? ViewBasis::kReplica : ViewBasis::kLeader)});
    }
  }
}

std::shared_ptr<RegionRange> Peer::NewRange() const {
  auto range = std::make_shared<RegionRange>();
  range->id = region_id();
  range->peer = id_;
  range->start = region().start_key();
  range->end = region().end_key();
  range->conf_ver = region().region_epoch().conf_ver();
  range->version = region().region_epoch().version();
  range->term = node_->term();
  range->since = views_since_;
  range->flow = read_flow_;
  return range;
}

void Peer::RestartViews() {
  views_since_ = context_.metrics->Now();
  range_ = nullptr;
}

RegionView Peer::MakeView(ViewBasis basis) {
  CHECK(initialized() && !installing() && !stopped());
  const auto& epoch = region().region_epoch();
  if (range_ == nullptr || range_->version != epoch.version() || range_->term != node_->term() ||
      range_->conf_ver != epoch.conf_ver()) {
    range_ = NewRange();
  }
  std::shared_ptr<const engine::Snapshot> snapshot = context_.engine->GetSnapshot();
  const engine::Reader* reader = snapshot.get();
  return RegionView(range_, reader, std::move(snapshot), basis);
}

// BackdateStamp stops at 1, which is not old enough just after the machine has booted.
bool Peer::CanLease() const {
  return node_->LeaseStamp() > 1 && !installing() && !applier_.frozen() &&
         !region().is_in_flashback() && applier_.applied_term() == node_->term();
}

bool Peer::HasLease(MonotonicTime now) const {
  const auto lease_until =
      static_cast<int64_t>(node_->LeaseStamp()) + Duration(context_.config->lease).count();
  return CanLease() && now.nanos < lease_until;
}

void Peer::EndLease() {
  if (delegate_ == nullptr) return;
  delegate_->lease_until.store(0, std::memory_order_release);
  delegate_->range->current.store(false, std::memory_order_seq_cst);
  // What the engine is given from here on is written after the flag.
  std::atomic_thread_fence(std::memory_order_seq_cst);
  context_.delegates->Withdraw(region_id());
  context_.observer->OnLease(*delegate_->range, 0);
  delegate_ = nullptr;
}

void Peer::RefreshLease() {
  if (!CanLease()) return EndLease();
  const auto& epoch = region().region_epoch();
  if (delegate_ != nullptr &&
      (delegate_->range->version != epoch.version() || delegate_->range->term != node_->term())) {
    EndLease();
  }
  const auto until =
      static_cast<int64_t>(node_->LeaseStamp()) + Duration(context_.config->lease).count();
  const bool fresh = delegate_ == nullptr;
  if (fresh) {
    delegate_ = std::make_shared<ReadDelegate>();
    delegate_->range = NewRange();
  }
  delegate_->lease_until.store(until, std::memory_order_release);
  if (fresh) context_.delegates->Publish(region_id(), delegate_);
  context_.observer->OnLease(*delegate_->range, until);
}

}  // namespace tikv::server
