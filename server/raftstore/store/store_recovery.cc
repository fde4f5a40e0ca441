// Store's start: what the engine and the Raft log say, and what a crash left half done.
#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/engine/engine.h"
#include "server/codec/keys.h"
#include "server/raftstore/store/initial_state.h"
#include "server/raftstore/store/store.h"

namespace tikv::server {

absl::Status Store::Recover(MonotonicTime now) {
  if (context_.observer != nullptr) context_.observer->OnRecover();
  RETURN_IF_ERROR(CheckMilestones());
  std::vector<raft_serverpb::RegionLocalState> states;
  auto it = context_.engine->NewIterator(
      engine::Cf::kRaft,
      {.lower = std::string(kRegionStateFirst), .upper = std::string(kRegionStateLast)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (!ParseRegionStateKey(it->key()).has_value()) continue;
    raft_serverpb::RegionLocalState state;
    const auto value = it->value();
    if (!state.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
      return DataLoss("region state {} is damaged", Hex(it->key()));
    }
    states.push_back(std::move(state));
  }
  RETURN_IF_ERROR(it->status());
  ASSIGN_OR_RETURN(std::vector<Survivor> survivors, Mend(std::move(states)));
  for (Survivor& survivor : survivors) RETURN_IF_ERROR(Revive(std::move(survivor), now));
  if (!peers_.empty()) {
    returned_at_ = now;
    SettleIn(now);
  }
  return CleanGaps();
}

// When its log is damaged, RocksDB goes back to what was written before that place and says
// nothing.  Replicas that were destroyed since would come back, without their votes.
absl::Status Store::CheckMilestones() {
  const auto number = [](std::string_view record) {
    return record.size() == 8 ? GetBig64(record) : 0;
  };
  engine::PinnedValue value;
  ASSIGN_OR_RETURN(const bool found,
                   context_.engine->Get(engine::Cf::kRaft, kMilestoneKey, &value, {}));
  milestones_ = found ? number(value.view()) : 0;
  const uint64_t known = number(context_.log->Get(kNoGroup, kMilestoneRecord).value_or(""));
  if (milestones_ >= known) return absl::OkStatus();
  return DataLoss(
      "the engine has lost synced data (sync sequence numbers {} to {}): the disk is damaged, and "
      "this store must be replaced",
      milestones_ + 1, known);
}

// Ends what a crash left half done, in the same order (see DestroyPeer and StartInstall):
// tombstones, logs, and last what marks a snapshot as half installed.  All replicas at once, since
// each step has to be durable before the next, and there may be thousands.
absl::StatusOr<std::vector<Store::Survivor>> Store::Mend(
    std::vector<raft_serverpb::RegionLocalState> states) {
  engine::WriteBatch tombstones, resets;
  std::vector<std::pair<PeerId, const metapb::Region*>> dead;
  std::vector<Survivor> survivors;
  for (raft_serverpb::RegionLocalState& state : states) {
    const metapb::Region& region = state.region();
    if (state.state() == raft_serverpb::PeerState::Tombstone) {
      ForgetLog(region);
    } else if (state.state() == raft_serverpb::PeerState::Applying) {
      ResetInterruptedInstall(region, &resets);
    } else if (const auto removed = RemovedSelf(region)) {
      // It applied its own removal, and the crash came before the tombstone.
      PROBE("store: starts with a replica that was being removed");
      AddTombstone(region, *removed, &tombstones);
      log_batch_.RemoveGroup(region.id());
      dead.emplace_back(removed->id(), &region);
    } else {
      ASSIGN_OR_RETURN(const ApplyState apply, MendLog(region));
      survivors.push_back({std::move(*state.mutable_region()), apply});
    }
  }
  if (!tombstones.empty()) {
    AddMilestone(&tombstones);
    RETURN_IF_ERROR(context_.engine->Write(&tombstones, {.sync = true}));
  }
  if (context_.observer != nullptr) {
    for (const auto& [peer, region] : dead) context_.observer->OnDestroyed(peer, *region);
  }
  if (!log_batch_.empty()) RETURN_IF_ERROR(context_.log->Append(&log_batch_, true));
  if (!resets.empty()) RETURN_IF_ERROR(context_.engine->Write(&resets, {.sync = true}));
  return survivors;
}

// Of a replica that was destroyed.  The crash may have come before the log was told.
void Store::ForgetLog(const metapb::Region& region) {
  if (!context_.log->Contains(region.id())) return;
  const metapb::Peer* dead = FindPeerOnStore(region, context_.store.value);
  const bool newer = dead != nullptr && KnownPeer(region.id()) > dead->id();
  if (!newer) log_batch_.RemoveGroup(region.id());
}

uint64_t Store::KnownPeer(uint64_t region) const {
  const auto known = context_.log->Get(region, kPeerIdRecord);
  return known.has_value() && known->size() == 8 ? GetBig64(*known) : 0;
}

// Set when the region has no replica here any more.
std::optional<metapb::Peer> Store::RemovedSelf(const metapb::Region& region) const {
  const uint64_t known = KnownPeer(region.id());
  if (known == 0 || FindPeerOnStore(region, context_.store.value) != nullptr) return std::nullopt;
  metapb::Peer self;
  self.set_id(known);
  self.set_store_id(context_.store.value);
  return self;
}

absl::StatusOr<ApplyState> Store::MendLog(const metapb::Region& region) {
  const metapb::Peer* self = FindPeerOnStore(region, context_.store.value);
  const auto apply = ReadApplyState(*context_.engine, RegionId(region.id()));
  if (self == nullptr || !apply.has_value()) {
    return DataLoss("region {} has no apply state or no peer on this store", region.id());
  }
  if (context_.log->TruncatedIndex(region.id()) > apply->applied) {
    return DataLoss(
        "region {} has applied index {}, but the raft log begins after {}: the engine has lost "
        "synced data",
        region.id(), apply->applied, context_.log->TruncatedIndex(region.id()));
  }
  const auto truncated_term = context_.log->Term(region.id(), apply->truncated_index);
  const bool log_is_older = context_.log->LastIndex(region.id()) < apply->applied ||
                            (truncated_term.ok() && *truncated_term != apply->truncated_term);
  if (!log_is_older) return *apply;
  PROBE("store: starts with a log older than its region");
  // Only what comes with a snapshot, or is the very beginning, is in the engine before the log.
  if (apply->applied != apply->truncated_index) {
    return DataLoss("the raft log of region {} ends at {}, before the applied index {}",
                    region.id(), context_.log->LastIndex(region.id()), apply->applied);
  }
  ResetLog(RegionId(region.id()), PeerId(self->id()), context_.log->GetHardState(region.id()),
           *apply);
  return *apply;
}

absl::Status Store::Revive(Survivor survivor, MonotonicTime now) {
  const metapb::Region& region = survivor.region;
  const PeerId self(FindPeerOnStore(region, context_.store.value)->id());
  ASSIGN_OR_RETURN(auto peer,
                   Peer::Create(context_, self, region, survivor.apply, /*restarted=*/true));
  peer->stats.leader_seen = now;
  peer->node().SetStamp(static_cast<uint64_t>(now.nanos));
  // Nobody else votes: no need to wait.
  if (region.peers_size() == 1) peer->node().Campaign();
  AddRange(region);
  ShowRegion(peer->id(), region);
  MarkDirty(peer.get());
  peers_[region.id()] = std::move(peer);
  return absl::OkStatus();
}

// The old data is gone or going, the new data incomplete.  Everything up to the snapshot is held
// by a quorum without this replica, so it may forget it.  Its leader however counts on what was
// acknowledged and would never send it again: the next term makes that leader stand for election
// once more, after which nothing is taken for granted.  An outdated replica may still count this
// one's vote, so the position of the snapshot stays as the least that a candidate must have.
void Store::ResetInterruptedInstall(const metapb::Region& region, engine::WriteBatch* batch) {
  PROBE("store: starts with a snapshot half installed");
  const RegionId id(region.id());
  const metapb::Peer* self = FindPeerOnStore(region, context_.store.value);
  const raftlog::HardState hard = context_.log->GetHardState(id.value);
  const ApplyState lost = ReadApplyState(*context_.engine, id).value_or(ApplyState());
  std::string floor;
  PutBig64(&floor, lost.truncated_term);
  PutBig64(&floor, lost.truncated_index);
  floor = std::max(floor, context_.log->Get(id.value, kVoteFloorRecord).value_or(""));
  log_batch_.RemoveGroup(id.value);
  log_batch_.Put(id.value, kVoteFloorRecord, floor);
  log_batch_.SetHardState(id.value, {hard.term + 1, 0, 0});
  if (self != nullptr) {
    std::string record;
    PutBig64(&record, self->id());
    log_batch_.Put(id.value, kPeerIdRecord, record);
  }
  batch->Delete(engine::Cf::kRaft, RegionStateKey(id));
  batch->Delete(engine::Cf::kRaft, ApplyStateKey(id));
}

// Data outside of all regions: of replicas that were destroyed or reset just before a crash.
absl::Status Store::CleanGaps() {
  std::vector<std::pair<std::string, std::string>> gaps;  // Data keys.
  std::string from = DataKey("");
  for (const auto& [data_end, id] : ranges_) {
    const std::string start = DataKey(peers_.at(id)->region().start_key());
    CHECK_LE(from, start) << "region " << id << " overlaps its neighbour";
    if (from < start) gaps.emplace_back(from, start);
    from = data_end;
  }
  if (from < kDataEnd) gaps.emplace_back(from, std::string(kDataEnd));
  for (const auto& [start, end] : gaps) {
    for (const engine::Cf cf : engine::kDataCfs) {
      auto it = context_.engine->NewIterator(cf, {.lower = start, .upper = end});
      it->SeekToFirst();
      RETURN_IF_ERROR(it->status());
      if (!it->Valid()) continue;
      it.reset();
      RETURN_IF_ERROR(context_.engine->DeleteFilesInRange(cf, start, end));
    }
  }
  return absl::OkStatus();
}

}  // namespace tikv::server
