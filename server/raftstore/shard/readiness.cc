#include "server/raftstore/shard/readiness.h"

namespace tikv::server {

void Readiness::Tick(bool all_woken) {
  if (ready_) return;
  bool all = all_woken, alone = true;
  replicas_.ForEachAwake([&](Replica* replica) {
    replica->start.caught_up = replica->start.caught_up || HasCaughtUp(replica);
    all &= replica->start.caught_up;
    alone &= replica->peer->region().peers_size() == 1;
  });
  quiet_ticks_ = all ? quiet_ticks_ + 1 : 0;
  // Regions that were split off meanwhile appear only with their leaders' next heartbeats.
  ready_ = all && (alone || quiet_ticks_ > context_.config->heartbeat_ticks + 1);
}

bool Readiness::HasCaughtUp(Replica* replica) const {
  constexpr int kElectionsToWait = 5;
  const Peer& peer = *replica->peer;
  if (peer.IsLeader())
    return peer.raft().applied() >= peer.raft().commit() || peer.IsEstablishedLeader();
  if (replica->start.learner || peer.Self().role() == metapb::PeerRole::Learner) return true;
  if (context_.disks.own() == DiskUsage::kAlreadyFull) return true;  // It is sent no entries.
  const bool led =
      context_.Now() - peer.members().leader_seen() < context_.config->election_timeout();
  if (peer.installing() || (led && peer.members().due_index().has_value()))
    return !peer.members().IsBehind();
  return ++replica->start.leaderless_ticks > kElectionsToWait * context_.config->election_ticks;
}

}  // namespace tikv::server
