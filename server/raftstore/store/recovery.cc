#include "server/raftstore/store/recovery.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/milestones.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

absl::StatusOr<MergePtr> MergeOf(const raft_serverpb::RegionLocalState& state) {
  if (state.state() != raft_serverpb::PeerState::Merging) return MergePtr();
  PROBE("merge: a store starts in the middle of one");
  absl::StatusOr<MergePtr> merge = DecodeMerge(state.region(), state.merge_state());
  if (!merge.ok()) return DataLoss("a region state is damaged: {}", Message(merge.status()));
  return merge;
}

// Collects the repairs of all replicas, and then writes them in the order of Lifecycle::Destroy and
// SnapshotInstaller.  Each step has to be durable before the next, and there may be thousands.
class Recovery {
 public:
  Recovery(const PipelineContext& context, ReplicaObserver* observer)
      : store_(context.store), engine_(*context.engine), log_(*context.log), observer_(*observer) {}

  absl::StatusOr<std::vector<Applier>> Run() {
    observer_.OnRecover();
    for (size_t writer = 0; writer < Milestones::kMaxWriters; ++writer) {
      RETURN_IF_ERROR(Milestones::Load(writer, engine_, log_).status());
    }
    RETURN_IF_ERROR(ReadRegions());
    RETURN_IF_ERROR(WriteRepairs());
    std::ranges::sort(survivors_, [](const Applier& a, const Applier& b) {
      return a.region().start_key() < b.region().start_key();
    });
    RETURN_IF_ERROR(CleanGaps());
    return std::move(survivors_);
  }

 private:
  absl::Status ReadRegions() {
    auto it = engine_.NewIterator(engine::Cf::kRaft, {.lower = std::string(kRegionStateFirst),
                                                      .upper = std::string(kRegionStateLast)});
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      if (!ParseRegionStateKey(it->key()).has_value()) continue;
      raft_serverpb::RegionLocalState state;
      const auto value = it->value();
      if (!state.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
        return DataLoss("region state {} is damaged", Hex(it->key()));
      }
      RETURN_IF_ERROR(Examine(std::move(state)));
    }
    return it->status();
  }

  absl::Status Examine(raft_serverpb::RegionLocalState state) {
    const metapb::Region& region = state.region();
    const PeerId stored = StoredPeer(log_, RegionId(region.id()));
    const metapb::Peer* self = FindPeerOnStore(region, store_.value);
    if (state.state() == raft_serverpb::PeerState::Tombstone) {
      // The crash may have come before the log was removed.
      const bool newer = self != nullptr && stored.value > self->id();
      if (!newer && log_.Contains(region.id())) log_batch_.RemoveGroup(region.id());
    } else if (state.state() == raft_serverpb::PeerState::Applying) {
      ResetInterruptedInstall(RegionId(region.id()), self);
    } else if (self == nullptr && stored != PeerId()) {
      FinishRemoval(region, stored);
    } else {
      ASSIGN_OR_RETURN(const ApplyState apply, RepairLog(region, self));
      ASSIGN_OR_RETURN(MergePtr merge, MergeOf(state));
      survivors_.emplace_back(std::move(*state.mutable_region()), apply, std::move(merge));
    }
    return absl::OkStatus();
  }

  // It applied its own removal, and the crash came before the tombstone.
  void FinishRemoval(const metapb::Region& region, PeerId id) {
    PROBE("store: starts with a replica that was being removed");
    metapb::Peer self;
    self.set_id(id.value);
    self.set_store_id(store_.value);
    AddTombstone(region, self, &tombstones_);
    log_batch_.RemoveGroup(region.id());
    removed_.emplace_back(id, region);
  }

  absl::StatusOr<ApplyState> RepairLog(const metapb::Region& region, const metapb::Peer* self) {
    const uint64_t id = region.id();
    const auto apply = ReadApplyState(engine_, RegionId(id));
    if (self == nullptr || !apply.has_value()) {
      return DataLoss("region {} has no apply state or no peer on this store", id);
    }
    if (log_.TruncatedIndex(id) > apply->applied) {
      return DataLoss(
          "region {} has applied index {}, but the raft log begins after {}: the engine has lost "
          "synced data",
          id, apply->applied, log_.TruncatedIndex(id));
    }
    // It led, and applied writes that only the others had on disk.  Its log goes on after them.
    if (log_.LastIndex(id) < apply->applied && apply->unlogged_term != 0 &&
        log_.Term(id, log_.LastIndex(id)).value_or(0) == apply->unlogged_term) {
      PROBE("store: starts with writes that it applied before it had logged them");
      log_batch_.CompactTo(id, apply->applied, apply->unlogged_term);
      return *apply;
    }
    const auto truncated_term = log_.Term(id, apply->truncated_index);
    const bool log_is_older = log_.LastIndex(id) < apply->applied ||
                              (truncated_term.ok() && *truncated_term != apply->truncated_term);
    if (!log_is_older) return *apply;
    PROBE("store: starts with a log older than its region");
    // Only what comes with a snapshot, or is the very beginning, is in the engine before the log.
    if (apply->applied != apply->truncated_index) {
      return DataLoss("the raft log of region {} ends at {}, before the applied index {}", id,
                      log_.LastIndex(id), apply->applied);
    }
    ResetLog(RegionId(id), PeerId(self->id()), log_.GetHardState(id), *apply, &log_batch_);
    return *apply;
  }

  // The old data is gone or going, the new data incomplete.  Everything up to the snapshot is held
  // by a quorum without this replica, so it may forget it.  Its leader however counts on what was
  // acknowledged and would never send it again: the next term makes that leader stand for election
  // once more, after which nothing is taken for granted.  An outdated replica may still count this
  // one's vote, so the position of the snapshot stays as the least that a candidate must have.
  void ResetInterruptedInstall(RegionId id, const metapb::Peer* self) {
    PROBE("store: starts with a snapshot half installed");
    const raftlog::HardState hard = log_.GetHardState(id.value);
    const ApplyState lost = ReadApplyState(engine_, id).value_or(ApplyState());
    std::string floor;
    PutBig64(&floor, lost.truncated_term);
    PutBig64(&floor, lost.truncated_index);
    floor = std::max(floor, log_.Get(id.value, kVoteFloorRecord).value_or(""));
    log_batch_.RemoveGroup(id.value);
    log_batch_.Put(id.value, kVoteFloorRecord, floor);
    log_batch_.SetHardState(id.value, {hard.term + 1, 0, 0});
    if (self != nullptr) PutPeer(id, PeerId(self->id()), &log_batch_);
    resets_.Delete(engine::Cf::kRaft, RegionStateKey(id));
    resets_.Delete(engine::Cf::kRaft, ApplyStateKey(id));
  }

  absl::Status WriteRepairs() {
    if (!tombstones_.empty()) {
      ASSIGN_OR_RETURN(Milestones milestones, Milestones::Load(0, engine_, log_));
      milestones.Add(&tombstones_, &log_batch_);
      RETURN_IF_ERROR(engine_.Write(&tombstones_, {.sync = true}));
    }
    for (const auto& [peer, region] : removed_) observer_.OnDestroyed(peer, region);
    if (!log_batch_.empty()) {
      RETURN_IF_ERROR(engine_.Sync());  // The log forgets what the engine has.
      RETURN_IF_ERROR(log_.Append(&log_batch_, /*sync=*/true));
    }
    return resets_.empty() ? absl::OkStatus() : engine_.Write(&resets_, {.sync = true});
  }

  // Data outside of all regions: of replicas that were destroyed or reset just before a crash.
  absl::Status CleanGaps() {
    std::string from = DataKey("");
    for (const Applier& replica : survivors_) {
      const std::string start = DataKey(replica.region().start_key());
      CHECK_LE(from, start) << "region " << replica.region().id() << " overlaps its neighbour";
      RETURN_IF_ERROR(CleanGap(from, start));
      from = DataEndKey(replica.region().end_key());
    }
    return CleanGap(from, std::string(kDataEnd));
  }

  absl::Status CleanGap(const std::string& start, const std::string& end) {
    if (start >= end) return absl::OkStatus();
    for (const engine::Cf cf : engine::kDataCfs) {
      auto it = engine_.NewIterator(cf, {.lower = start, .upper = end});
      it->SeekToFirst();
      if (!it->Valid() && it->status().ok()) continue;  // Damaged data can be deleted too.
      it.reset();
      RETURN_IF_ERROR(engine_.DeleteFilesInRange(cf, start, end));
    }
    return absl::OkStatus();
  }

  const StoreId store_;
  engine::KvEngine& engine_;
  raftlog::RaftLog& log_;
  ReplicaObserver& observer_;
  engine::WriteBatch tombstones_;
  raftlog::LogBatch log_batch_;
  engine::WriteBatch resets_;
  std::vector<std::pair<PeerId, metapb::Region>> removed_;
  std::vector<Applier> survivors_;
};

}  // namespace

absl::StatusOr<std::vector<Applier>> RecoverReplicas(const PipelineContext& context,
                                                     ReplicaObserver* observer) {
  return Recovery(context, observer).Run();
}

absl::StatusOr<std::chrono::milliseconds> ReadVoteDelay(const engine::Reader& engine) {
  std::string value;
  ASSIGN_OR_RETURN(const bool found, engine.Get(engine::Cf::kRaft, kVoteDelayKey, &value));
  if (found && value.size() != 8) return DataLoss("the record of the vote delay is damaged");
  return std::chrono::milliseconds(found ? GetBig64(value) : 0);
}

absl::Status WriteVoteDelay(std::chrono::milliseconds delay, engine::KvEngine* engine) {
  std::string value;
  PutBig64(&value, static_cast<uint64_t>(delay.count()));
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kVoteDelayKey, value);
  return engine->Write(&batch, {.sync = true});
}

}  // namespace tikv::server
