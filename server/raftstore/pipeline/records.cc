#include "server/raftstore/pipeline/records.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/engine/engine.h"
#include "lib/engine/write_batch.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

template <class Message>
std::optional<Message> ReadRecord(const engine::Reader& engine, const std::string& key,
                                  const std::optional<Message>& if_damaged = std::nullopt) {
  std::string value;
  const auto found = engine.Get(engine::Cf::kRaft, key, &value);
  Message message;
  if (found.ok() && !*found) return std::nullopt;
  if (!found.ok() || !message.ParseFromString(value)) return if_damaged;
  return message;
}

}  // namespace

PeerId StoredPeer(const raftlog::RaftLog& log, RegionId region) {
  const auto record = log.Get(region.value, kPeerIdRecord);
  return PeerId(record.has_value() && record->size() == 8 ? GetBig64(*record) : 0);
}

void PutPeer(RegionId region, PeerId peer, raftlog::LogBatch* batch) {
  std::string record;
  PutBig64(&record, peer.value);
  batch->Put(region.value, kPeerIdRecord, record);
}

uint64_t StoredRollback(const raftlog::RaftLog& log, raftlog::GroupId group) {
  const std::string record = log.Get(group, kRollbackRecord).value_or("");
  return record.size() == 8 ? GetBig64(record) : 0;
}

void PutRollback(raftlog::GroupId group, uint64_t id, raftlog::LogBatch* batch) {
  std::string record;
  PutBig64(&record, id);
  batch->Put(group, kRollbackRecord, record);
}

void ResetLog(RegionId region, PeerId peer, raftlog::HardState hard, const ApplyState& start,
              raftlog::LogBatch* batch) {
  batch->RemoveGroup(region.value);
  batch->CompactTo(region.value, start.truncated_index, start.truncated_term);
  hard.term = std::max(hard.term, start.truncated_term);
  hard.commit = std::max(hard.commit, start.truncated_index);
  batch->SetHardState(region.value, hard);
  PutPeer(region, peer, batch);
}

std::optional<raft_serverpb::RegionLocalState> ReadRegionState(const engine::Reader& engine,
                                                               RegionId region) {
  raft_serverpb::RegionLocalState unreadable;
  unreadable.set_state(raft_serverpb::PeerState::Unavailable);
  return ReadRecord<raft_serverpb::RegionLocalState>(engine, RegionStateKey(region), unreadable);
}

std::optional<ApplyState> ReadApplyState(const engine::Reader& engine, RegionId region) {
  const auto record = ReadRecord<raft_serverpb::RaftApplyState>(engine, ApplyStateKey(region));
  if (!record.has_value()) return std::nullopt;
  return ApplyState{record->applied_index(), record->truncated_state().index(),
                    record->truncated_state().term(), record->commit_term()};
}

void AddTombstone(metapb::Region region, const metapb::Peer& dead, engine::WriteBatch* batch) {
  if (FindPeerOnStore(region, dead.store_id()) == nullptr) *region.add_peers() = dead;
  Applier::SaveRegion(region, raft_serverpb::PeerState::Tombstone, batch);
  batch->Delete(engine::Cf::kRaft, ApplyStateKey(RegionId(region.id())));
}

bool WasDestroyed(const engine::Reader& engine, RegionId region, const metapb::Peer& peer) {
  const auto state = ReadRegionState(engine, region);
  if (!state.has_value() || state->state() != raft_serverpb::PeerState::Tombstone) return false;
  const metapb::Peer* dead = FindPeerOnStore(state->region(), peer.store_id());
  return dead != nullptr && dead->id() >= peer.id();
}

}  // namespace tikv::server
