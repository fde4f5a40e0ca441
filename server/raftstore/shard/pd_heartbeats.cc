#include "server/raftstore/shard/pd_heartbeats.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace tikv::server {
namespace {

uint64_t LaggingMembers(const Peer& leader) {
  uint64_t bits = 0;
  for (const metapb::Peer& member : leader.region().peers()) {
    bits = std::rotl(bits, 1) | (leader.members().Lags(member.id()) ? 1 : 0);
  }
  return bits;
}

}  // namespace

void PdHeartbeats::Request(Replica* replica) {
  replica->peer->RequestHeartbeat();
  replicas_.MarkDirty(replica);
}

void PdHeartbeats::RequestIfDue(Replica* replica, MonotonicTime now) {
  if (!replica->peer->IsLeader()) return;
  if (LaggingMembers(*replica->peer) != replica->reported.pending_peers) return Request(replica);
  constexpr Duration kPendingInterval = std::chrono::seconds(2);  // PD answers with its orders.
  const Duration interval = replica->reported.pending_peers != 0 && !replica->peer->asleep()
                                ? kPendingInterval
                                : Duration(context_.config->region_heartbeat_interval);
  if (now - replica->reported.at < interval) return;
  if (!replica->peer->asleep() || !IsSettled(*replica)) Request(replica);
}

bool PdHeartbeats::IsSettled(const Replica& replica) {
  const Peer& peer = *replica.peer;
  const Replica::Reported& reported = replica.reported;
  const bool no_news = reported.written_keys == peer.applier().written_keys() &&
                       reported.read_keys == peer.lease().read_flow().keys();
  return !peer.IsLeader() ||
         (reported.at > replica.size.measured_at && (no_news || reported.at > replica.rest.since));
}

void PdHeartbeats::ReportAll() {
  unreported_.clear();
  replicas_.ForEach([this](Replica* replica) {
    if (replica->peer->IsLeader()) unreported_.push_back(replica->peer->region_id());
  });
  Tick();
}

void PdHeartbeats::Tick() {
  for (size_t n = context_.PerTick(kCatchUpPerSecond); n > 0 && !unreported_.empty(); --n) {
    if (Replica* replica = replicas_.Find(unreported_.back())) Request(replica);
    unreported_.pop_back();
  }
}

void PdHeartbeats::SendIfRequested(Replica* replica, MonotonicTime now) {
  Peer& peer = *replica->peer;
  if (!peer.TakeHeartbeatRequest() || !peer.IsLeader()) return;
  hibernation_.RefreshMembers(*replica);
  pdpb::RegionHeartbeatRequest heartbeat;
  *heartbeat.mutable_region() = peer.region();
  *heartbeat.mutable_leader() = peer.Self();
  heartbeat.set_term(peer.term());
  if (!replica->size.inherited) {  // PD makes the same guess, and knows it for one.
    heartbeat.set_approximate_size(replica->size.bytes);
    heartbeat.set_approximate_keys(replica->size.keys);
  }
  AddMembers(&peer, now, &heartbeat);
  AddFlow(replica, &heartbeat);
  dr_.AddStatus(replica, now, &heartbeat);
  Replica::Reported& reported = replica->reported;
  if (reported.at != MonotonicTime()) {
    // Its length: what the time of day is, the shell knows.
    const auto elapsed = std::chrono::round<std::chrono::seconds>(now - reported.at).count();
    heartbeat.mutable_interval()->set_end_timestamp(std::max<uint64_t>(1, elapsed));
  }
  reported.at = now;
  reported.pending_peers = LaggingMembers(peer);
  context_.output->ReportRegion(std::move(heartbeat));
}

void PdHeartbeats::AddMembers(Peer* peer, MonotonicTime now,
                              pdpb::RegionHeartbeatRequest* heartbeat) const {
  const raft::Status status = peer->raft().GetStatus();
  for (const raft::PeerStatus& other : status.peers) {
    const metapb::Peer* meta = FindPeerById(peer->region(), other.id);
    if (meta == nullptr || other.id == peer->id().value) continue;
    if (status.last_index >= other.match) {
      context_.metrics->log_lag.Observe(static_cast<double>(status.last_index - other.match));
    }
    if (peer->members().Lags(other.id)) *heartbeat->add_pending_peers() = *meta;
    if (!peer->members().LastAlive(other.id).has_value()) peer->NoteAlive(other.id, now);
    const Duration silence = now - *peer->members().LastAlive(other.id);
    if (silence >= context_.config->max_peer_down && (peer->asleep() || !other.recent_active)) {
      auto* down = heartbeat->add_down_peers();
      *down->mutable_peer() = *meta;
      down->set_down_seconds(
          static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::seconds>(silence).count()));
    }
  }
}

void PdHeartbeats::AddFlow(Replica* replica, pdpb::RegionHeartbeatRequest* heartbeat) const {
  const auto since = [](uint64_t* last, uint64_t count) {
    return count - std::exchange(*last, count);
  };
  const Peer& peer = *replica->peer;
  Replica::Reported& last = replica->reported;
  heartbeat->set_bytes_written(since(&last.written_bytes, peer.applier().written_bytes()));
  heartbeat->set_keys_written(since(&last.written_keys, peer.applier().written_keys()));
  heartbeat->set_bytes_read(since(&last.read_bytes, peer.lease().read_flow().bytes()));
  heartbeat->set_keys_read(since(&last.read_keys, peer.lease().read_flow().keys()));
  context_.metrics->region_written_bytes.Observe(static_cast<double>(heartbeat->bytes_written()));
  context_.metrics->region_written_keys.Observe(static_cast<double>(heartbeat->keys_written()));
}

}  // namespace tikv::server
