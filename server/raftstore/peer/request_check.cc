#include "server/raftstore/peer/request_check.h"

#include <fmt/format.h>

#include "protocol/backup.h"

namespace tikv::server {

RegionError CheckReplica(const RequestHeader& header, const ReplicaState& state, CheckKind kind) {
  const RegionId region(state.region->id());
  if (header.store != state.store) return RegionError::StoreNotMatch(header.store, state.store);
  if (header.peer != state.peer) return RegionError::MismatchPeerId(header.peer, state.peer);
  if (kind == CheckKind::kLeaderRequest && !state.leads) {
    return RegionError::NotLeader(region, state.leader);
  }
  if (!state.initialized) return RegionError::RegionNotInitialized(region);
  if (state.applying_snapshot) {
    return RegionError::FromMessage(fmt::format("region {} is applying a snapshot", region.value));
  }
  // One term of grace: the leader may have just taken over from itself.
  if (header.term != 0 && header.term + 1 < state.term) return RegionError::StaleCommand();
  return {};
}

RegionError CheckFlashback(const RequestHeader& header, const metapb::Region& region) {
  if (header.flashback_ts == region.flashback_start_ts()) return {};
  const protocol::FenceKind fence = protocol::FenceOf(region);
  // A closed timestamp says nothing about what a standby imports.
  if (fence == protocol::FenceKind::kStandby && header.passes_standby_fence && !header.closed)
    return {};
  const bool passes =
      fence != protocol::FenceKind::kNone
          ? header.passes_restore_fence
          : header.closed || (header.read_ts != 0 && header.read_ts < region.flashback_start_ts());
  if (passes) return {};
  const RegionId id(region.id());
  return region.is_in_flashback()
             ? RegionError::FlashbackInProgress(id, region.flashback_start_ts(), fence)
             : RegionError::FlashbackNotPrepared(id);
}

RegionError CheckFlashbackForRead(const RequestHeader& header, const metapb::Region& region) {
  const bool passes = region.is_in_flashback() && !header.for_write &&
                      protocol::FenceOf(region) == protocol::FenceKind::kReadOnly;
  return passes ? RegionError() : CheckFlashback(header, region);
}

}  // namespace tikv::server
