#include "server/raftstore/shard/leader_placement.h"

#include <algorithm>
#include <tuple>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {

void LeaderPlacement::OnRestart(MonotonicTime now) {
  restarted_at_ = now;
  UpdateReluctance(now, PipelineHealth::kRunning);
}

void LeaderPlacement::UpdateReluctance(MonotonicTime now, PipelineHealth health) {
  constexpr Duration kUnit = std::chrono::milliseconds(500);
  int64_t units = 0;
  if (restarted_at_.has_value()) {
    units = (*restarted_at_ + context_.config->return_time - now + kUnit) / kUnit;
    if (units <= 0) restarted_at_.reset();
  }
  const auto returning = static_cast<Reluctance>(std::clamp<int64_t>(units, 0, kSlow - 1));
  context_.disks.SetOwnReluctance(leaving_ || health != PipelineHealth::kRunning ? kLeaving
                                  : context_.health->slow()                      ? kSlow
                                                                                 : returning);
}

void LeaderPlacement::Tick(MonotonicTime now, PipelineHealth health) {
  UpdateReluctance(now, health);
  if (health == PipelineHealth::kHung) {
    // Its leaders can still send heartbeats, but can apply nothing.
    PROBE("store: gives up its leaders because a disk hangs");
    Evict(DiskUsage::kAlreadyFull);
  } else if (context_.health->slow()) {
    PROBE("store: gives up its leaders because it is slow");
    if (evictions_.Due(now, context_.config->election_timeout() / 4)) Evict(DiskUsage::kNormal);
  } else if (context_.disks.own() != DiskUsage::kNormal &&
             evictions_.Due(now, std::chrono::seconds(1))) {
    Evict(DiskUsage::kNormal);  // A leader elsewhere can write as long as a quorum has room.
  }
}

size_t LeaderPlacement::Leave() {
  leaving_ = true;
  context_.disks.SetOwnReluctance(kLeaving);
  return Evict(DiskUsage::kAlreadyFull);
}

size_t LeaderPlacement::Evict(DiskUsage fullest) {
  if (replicas_.leaders() == 0) return 0;
  const MonotonicTime now = context_.Now();
  const size_t most = std::max<size_t>(64, context_.PerTick(kTransfersPerSecond));
  size_t movable = 0;
  replicas_.ForEach([&](Replica* replica) {
    if (movable >= most || !replica->peer->IsLeader()) return;
    hibernation_.RefreshMembers(*replica);
    PeerId to = Successor(*replica, DiskUsage::kNormal, now);
    if (to == PeerId() && fullest != DiskUsage::kNormal) to = Successor(*replica, fullest, now);
    if (to == PeerId()) return;
    ++movable;
    hibernation_.Wake(replica);
    replica->peer->transfer().Start(to).IgnoreError();  // It is tried again.
  });
  return movable;
}

// The best other voter to lead, on a disk no fuller than `fullest`; 0 if there is none.  Writes
// stop during a transfer, so none is begun to a member that may not answer.
PeerId LeaderPlacement::Successor(const Replica& replica, DiskUsage fullest,
                                  MonotonicTime now) const {
  const Peer& peer = *replica.peer;
  PeerId best;
  std::tuple<bool, int, uint64_t>
      best_rank;  // Whether it keeps up; its readiness; how much of the log it has.
  for (const raft::PeerStatus& other : peer.raft().GetStatus().peers) {
    if (other.id == peer.id().value || other.learner || !peer.members().HeardOfLately(other.id))
      continue;
    if (peer.asleep() &&
        now - *peer.members().LastAlive(other.id) >= context_.config->election_timeout()) {
      continue;
    }
    const metapb::Peer* meta = FindPeerById(peer.region(), other.id);
    if (meta == nullptr || context_.disks.Of(meta->store_id()) > fullest) continue;
    const Reluctance reluctance = context_.disks.ReluctanceOf(meta->store_id());
    // Two slow stores would pass the region back and forth.
    if (reluctance >= std::max(kSlow, context_.disks.own_reluctance())) continue;
    const std::tuple rank(!peer.members().Lags(other.id), -reluctance, other.match);
    if (best == PeerId() || rank > best_rank) {
      best = PeerId(other.id);
      best_rank = rank;
    }
  }
  return best;
}

void LeaderPlacement::TransferByOrder(Replica* replica, const pdpb::TransferLeader& order) {
  CHECK(replica->peer->IsLeader() && !replica->peer->asleep());
  Peer& peer = *replica->peer;
  std::vector<metapb::Peer> candidates(order.peers().begin(), order.peers().end());
  if (candidates.empty()) candidates.push_back(order.peer());
  for (const metapb::Peer& candidate : candidates) {
    // It would hand the region on at once, or not be reached by all clients.
    const bool unfit = context_.disks.Of(candidate.store_id()) != DiskUsage::kNormal ||
                       context_.disks.ReluctanceOf(candidate.store_id()) != 0;
    if (unfit || !peer.members().HeardOfLately(candidate.id())) continue;
    if (peer.transfer().Start(PeerId(candidate.id())).ok()) return;
  }
}

}  // namespace tikv::server
