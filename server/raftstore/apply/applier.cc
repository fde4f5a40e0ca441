#include "server/raftstore/apply/applier.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "proto/raft_serverpb.pb.h"
#include "protocol/backup.h"
#include "server/codec/keys.h"
#include "server/port/write_command.h"
#include "server/raftstore/apply/entry_data.h"

namespace tikv::server {
namespace {

ApplyOutcome EpochNotMatch() { return {.verdict = ApplyVerdict::kEpochNotMatch}; }

ApplyOutcome Refused(const absl::Status& why) {
  return {.verdict = ApplyVerdict::kRefused, .reason = std::string(Message(why))};
}

ApplyOutcome RefusedForMerge() { return Refused(FailedPrecondition("the region is being merged")); }

ApplyOutcome RefusedForFlashback() {
  return Refused(FailedPrecondition("the region is in a flashback"));
}

bool IsFenced(const metapb::Region& region) {
  return protocol::IsFenceToken(region.flashback_start_ts());
}

bool IsOfEpoch(const AdminEntry& entry, const metapb::Region& region) {
  return entry.version == region.region_epoch().version() &&
         entry.conf_ver == region.region_epoch().conf_ver();
}

}  // namespace

Applier::Applier(RegionPtr region, ApplyState state, MergePtr merge)
    : region_(std::move(region)), merge_(std::move(merge)), state_(state) {
  CHECK_LE(state.truncated_index, state.applied);
}

Applier::Applier(metapb::Region region, ApplyState state, MergePtr merge)
    : Applier(std::make_shared<const metapb::Region>(std::move(region)), state, std::move(merge)) {}

void Applier::Reset(const Applier& snapshot) {
  CHECK_EQ(snapshot.state_.applied, snapshot.state_.truncated_index) << "not a snapshot";
  CHECK_EQ(snapshot.region_->id(), region_->id());
  CHECK_GT(snapshot.state_.applied, state_.applied);
  region_ = snapshot.region_;
  merge_ = snapshot.merge_;
  state_ = snapshot.state_;
  applied_term_ = state_.truncated_term;
}

absl::StatusOr<ApplyOutcome> Applier::Apply(const eraftpb::Entry& entry,
                                            engine::WriteBatch* batch) {
  CHECK_EQ(entry.index(), state_.applied + 1) << "region " << region_->id();
  const auto decide = [&]() -> absl::StatusOr<ApplyOutcome> {
    if (entry.entry_type() != eraftpb::EntryType::EntryNormal) {
      eraftpb::ConfChangeV2 change;
      if (!change.ParseFromString(entry.data()))
        return InvalidArgument("cannot parse the conf change");
      return ApplyAdmin(change.context(), batch);
    }
    ASSIGN_OR_RETURN(const EntryKind kind, KindOfEntry(entry.data()));
    if (kind == EntryKind::kIngest) last_ingest_index_ = entry.index();
    if (kind == EntryKind::kWrite || kind == EntryKind::kIngest)
      return ApplyWrite(entry.data(), batch);
    if (kind == EntryKind::kAdmin) return ApplyAdmin(entry.data(), batch);
    return ApplyOutcome();
  };
  absl::StatusOr<ApplyOutcome> outcome = decide();
  // To apply less than the other replicas would be worse than to stop.
  if (!outcome.ok()) {
    return DataLoss("region {} entry {}: {}", region_->id(), entry.index(),
                    Message(outcome.status()));
  }
  state_.applied = entry.index();
  applied_term_ = entry.term();
  return outcome;
}

absl::StatusOr<ApplyOutcome> Applier::ApplyWrite(std::string_view data, engine::WriteBatch* batch) {
  ASSIGN_OR_RETURN(const WriteEntry entry, DecodeWriteEntry(data));
  if (entry.version != region_->region_epoch().version()) {
    PROBE("apply: a write from before a split");
    return EpochNotMatch();
  }
  if (frozen()) return RefusedForMerge();
  written_bytes_ += entry.commands.size();
  if (entry.tables) return ApplyOutcome{.kind = entry.kind, .tables = entry.commands};
  const uint32_t before = batch->count();
  RETURN_IF_ERROR(WriteCommand::AppendTo(entry.commands, batch));
  written_keys_ += batch->count() - before;
  return ApplyOutcome{.kind = entry.kind, .commands = entry.commands};
}

absl::StatusOr<ApplyOutcome> Applier::ApplyAdmin(std::string_view data, engine::WriteBatch* batch) {
  raft_cmdpb::AdminRequest request;
  ASSIGN_OR_RETURN(const AdminEntry entry, DecodeAdminEntry(data, &request));
  const bool current = IsOfEpoch(entry, *region_);
  switch (request.cmd_type()) {
    case raft_cmdpb::AdminCmdType::ChangePeer:
    case raft_cmdpb::AdminCmdType::ChangePeerV2:
      if (entry.conf_ver != region_->region_epoch().conf_ver()) return EpochNotMatch();
      return ApplyPeers(request, batch);
    case raft_cmdpb::AdminCmdType::BatchSplit:
      return current ? ApplySplit(request.splits(), batch) : EpochNotMatch();
    case raft_cmdpb::AdminCmdType::PrepareMerge:
      return current ? ApplyPrepareMerge(request, batch) : EpochNotMatch();
    case raft_cmdpb::AdminCmdType::CommitMerge:
      return current ? ApplyCommitMerge(batch) : EpochNotMatch();
    case raft_cmdpb::AdminCmdType::RollbackMerge:
      return current ? ApplyRollbackMerge(batch) : EpochNotMatch();
    case raft_cmdpb::AdminCmdType::PrepareFlashback:
    case raft_cmdpb::AdminCmdType::FinishFlashback:
      return current ? ApplyFlashback(request, batch) : EpochNotMatch();
    case raft_cmdpb::AdminCmdType::CompactLog:
      return ApplyCompactLog(request.compact_log());
    case raft_cmdpb::AdminCmdType::ComputeHash:
      // A frozen source's keys may already be its target's.
      if (merge_ != nullptr) return RefusedForMerge();
      if (request.compute_hash().context().size() != 8)
        return Refused(InvalidArgument("the check names no time"));
      return ApplyOutcome{.effect = ChecksumRequested{GetBig64(request.compute_hash().context())}};
    default:
      return DataLoss("unknown admin command {}", static_cast<int>(request.cmd_type()));
  }
}

ApplyOutcome Applier::ApplyPeers(const raft_cmdpb::AdminRequest& request,
                                 engine::WriteBatch* batch) {
  if (merge_ != nullptr) return RefusedForMerge();
  PeerChanges changes = ChangesOf(request);
  absl::StatusOr<metapb::Region> next = ChangePeers(*region_, changes);
  if (!next.ok()) return Refused(next.status());
  SetRegion(*std::move(next), nullptr, batch);
  return {.effect = PeersChanged{std::move(changes), *region_}};
}

ApplyOutcome Applier::ApplySplit(const raft_cmdpb::BatchSplitRequest& request,
                                 engine::WriteBatch* batch) {
  if (merge_ != nullptr) return RefusedForMerge();
  if (region_->is_in_flashback() && !IsFenced(*region_)) return RefusedForFlashback();
  absl::StatusOr<std::vector<metapb::Region>> regions = SplitRegions(*region_, request);
  if (!regions.ok()) return Refused(regions.status());
  SetRegion(regions->back(), nullptr, batch);
  return {.effect = RegionSplit{*std::move(regions)}};
}

ApplyOutcome Applier::ApplyCompactLog(const raft_cmdpb::CompactLogRequest& request) {
  if (request.compact_index() <= state_.truncated_index ||
      request.compact_index() > state_.applied) {
    return {};
  }
  state_.truncated_index = request.compact_index();
  state_.truncated_term = request.compact_term();
  return {.effect = LogCompacted{}};
}

ApplyOutcome Applier::ApplyPrepareMerge(const raft_cmdpb::AdminRequest& request,
                                        engine::WriteBatch* batch) {
  if (merge_ != nullptr) return RefusedForMerge();
  if (region_->is_in_flashback()) return RefusedForFlashback();
  const absl::StatusOr<MergeState> merge = PrepareMerge(*region_, request);
  if (!merge.ok()) return Refused(merge.status());
  SetRegion(merge->is_source() ? merge->source : merge->target,
            std::make_shared<const MergeState>(*merge), batch);
  return {.effect = MergeAdvanced{}};
}

ApplyOutcome Applier::ApplyCommitMerge(engine::WriteBatch* batch) {
  if (merge_ == nullptr || merge_->stage == MergeStage::kSourceCommitted) return {};
  if (merge_->is_source()) {
    auto committed = std::make_shared<MergeState>(*merge_);
    committed->stage = MergeStage::kSourceCommitted;
    SetRegion(*region_, std::move(committed), batch);
    return {.effect = MergeAdvanced{}};
  }
  RegionMerged merged{merge_};
  SetRegion(MergedRegion(*merge_), nullptr, batch);
  return {.effect = std::move(merged)};
}

// Of a source's commit and rollback, the first in its log decides.
ApplyOutcome Applier::ApplyRollbackMerge(engine::WriteBatch* batch) {
  if (merge_ == nullptr || merge_->stage == MergeStage::kSourceCommitted) return {};
  PROBE("merge: is rolled back");
  SetRegion(RolledBackRegion(*merge_), nullptr, batch);
  return {.effect = MergeAdvanced{}};
}

// Both kinds of entry name their flashback.
ApplyOutcome Applier::ApplyFlashback(const raft_cmdpb::AdminRequest& request,
                                     engine::WriteBatch* batch) {
  if (merge_ != nullptr) return RefusedForMerge();
  const uint64_t start_ts = request.prepare_flashback().start_ts();
  const bool takes_over = IsFenced(*region_) && start_ts > region_->flashback_start_ts();
  if (region_->is_in_flashback() && region_->flashback_start_ts() != start_ts && !takes_over) {
    return RefusedForFlashback();
  }
  const bool frozen = request.cmd_type() == raft_cmdpb::AdminCmdType::PrepareFlashback;
  const protocol::FenceKind kind = protocol::DeclaredFence(request.prepare_flashback());
  const bool voids_late_fence = !frozen && kind == protocol::FenceKind::kReadOnly;
  if (frozen == region_->is_in_flashback() && !takes_over && !voids_late_fence) return {};
  metapb::Region region = *region_;
  region.set_is_in_flashback(frozen);
  region.set_flashback_start_ts(frozen ? start_ts : 0);
  protocol::DeclareFence(&region, frozen ? kind : protocol::FenceKind::kNone);
  // This voids the writes that were let in under the old fence but follow in the log, also those of
  // a new leader that had not applied this entry yet.
  if (protocol::IsFenceToken(start_ts))
    region.mutable_region_epoch()->set_version(region.region_epoch().version() + 1);
  SetRegion(std::move(region), nullptr, batch);
  return {.effect = FlashbackChanged{}};
}

bool Applier::CompletesMerge(const eraftpb::Entry& entry) const {
  if (merge_ == nullptr || merge_->is_source()) return false;
  eraftpb::ConfChangeV2 change;
  const bool wrapped =
      entry.entry_type() != eraftpb::EntryNormal && change.ParseFromString(entry.data());
  raft_cmdpb::AdminRequest request;
  const absl::StatusOr<AdminEntry> admin =
      DecodeAdminEntry(wrapped ? change.context() : entry.data(), &request);
  return admin.ok() && request.cmd_type() == raft_cmdpb::AdminCmdType::CommitMerge &&
         IsOfEpoch(*admin, *region_);
}

void Applier::SetRegion(metapb::Region region, MergePtr merge, engine::WriteBatch* batch) {
  CHECK_EQ(region.id(), region_->id());
  CHECK_GT(region.peers_size(), 0);
  region_ = std::make_shared<const metapb::Region>(std::move(region));
  merge_ = std::move(merge);
  SaveLiveRegion(*region_, merge_.get(), batch);
}

void Applier::SaveApplyState(uint64_t region_id, const ApplyState& state,
                             engine::WriteBatch* batch) {
  CHECK_LE(state.truncated_index, state.applied) << "region " << region_id;
  raft_serverpb::RaftApplyState record;
  record.set_applied_index(state.applied);
  record.set_commit_index(state.applied);
  record.set_commit_term(state.unlogged_term);
  record.mutable_truncated_state()->set_index(state.truncated_index);
  record.mutable_truncated_state()->set_term(state.truncated_term);
  batch->Put(engine::Cf::kRaft, ApplyStateKey(RegionId(region_id)), record.SerializeAsString());
}

void Applier::SaveState(engine::WriteBatch* batch, bool ahead_of_log) const {
  ApplyState state = state_;
  state.unlogged_term = ahead_of_log ? applied_term_ : 0;
  SaveApplyState(region_->id(), state, batch);
}

void Applier::SaveRegion(const metapb::Region& region, int peer_state, engine::WriteBatch* batch) {
  raft_serverpb::RegionLocalState record;
  record.set_state(static_cast<raft_serverpb::PeerState>(peer_state));
  *record.mutable_region() = region;
  batch->Put(engine::Cf::kRaft, RegionStateKey(RegionId(region.id())), record.SerializeAsString());
}

void Applier::SaveLiveRegion(const metapb::Region& region, const MergeState* merge,
                             engine::WriteBatch* batch) {
  if (merge == nullptr) return SaveRegion(region, raft_serverpb::PeerState::Normal, batch);
  CHECK_EQ(region.id(), (merge->is_source() ? merge->source : merge->target).id());
  raft_serverpb::RegionLocalState record;
  record.set_state(raft_serverpb::PeerState::Merging);
  *record.mutable_region() = region;
  *record.mutable_merge_state() = EncodeMerge(*merge);
  batch->Put(engine::Cf::kRaft, RegionStateKey(RegionId(region.id())), record.SerializeAsString());
}

}  // namespace tikv::server
