#include "server/raftstore/shard/snapshot_delegation.h"

#include <vector>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/raftstore/shard/extra_messages.h"

// A request and its responses carry the leader's term and the snapshot's lowest useful index in
// `message`, and the recipient and a random id of the attempt in `extra_msg`.
namespace tikv::server {

bool SnapshotDelegation::Delegate(const Peer& leader, const raft_serverpb::RaftMessage& snapshot) {
  CHECK(snapshot.message().msg_type() == eraftpb::MsgSnapshot);
  if (!allowed_ || !leader.IsLeader()) return false;
  const Recipient to(leader.region_id(), PeerId(snapshot.to_peer().id()));
  Order& order = orders_[to];
  const metapb::Peer* delegate = FindDelegate(leader, snapshot.to_peer());
  if (delegate == nullptr || order.attempts == kMaxAttempts) {
    orders_.erase(to);
    return false;
  }
  raft_serverpb::RaftMessage request = leader.Envelope(*delegate);
  request.mutable_message()->set_term(snapshot.message().term());
  request.mutable_message()->set_index(snapshot.message().snapshot().metadata().index());
  request.mutable_extra_msg()->set_type(TypeFor(replicapb::DELEGATE_SNAPSHOT));
  request.mutable_extra_msg()->set_index(context_.random->Next());
  *request.mutable_extra_msg()->add_check_peers() = snapshot.to_peer();
  context_.output->Send(request);
  order = {.request = std::move(request), .attempts = order.attempts + 1};
  return true;
}

const metapb::Peer* SnapshotDelegation::FindDelegate(const Peer& leader,
                                                     const metapb::Peer& to) const {
  const auto is_near = [&](uint64_t store) {
    return context_.output->InSameZone(StoreId(store), StoreId(to.store_id()));
  };
  if (leader.merge() != nullptr || is_near(context_.store.value)) return nullptr;
  std::vector<const metapb::Peer*> candidates;
  for (const raft::PeerStatus& status : leader.raft().GetStatus().peers) {
    const metapb::Peer* member = FindPeerById(leader.region(), status.id);
    if (member != nullptr && status.state == raft::ReplicationState::kReplicate &&
        leader.members().HeardOfLately(status.id) && is_near(member->store_id())) {
      candidates.push_back(member);
    }
  }
  return candidates.empty() ? nullptr : candidates[context_.random->Uniform(candidates.size())];
}

void SnapshotDelegation::Tick() {
  for (auto it = orders_.begin(); it != orders_.end();) {
    it = TickOrder(it->first, &it->second) ? std::next(it) : orders_.erase(it);
  }
  // A finished transfer stays for a while, or a late request would start it again.
  for (auto it = transfers_.begin(); it != transfers_.end();) {
    Transfer& transfer = it->second;
    const bool over = transfer.state != Transfer::State::kSending &&
                      ++transfer.silent_ticks > 4 * context_.config->election_ticks;
    it = over ? transfers_.erase(it) : std::next(it);
  }
}

bool SnapshotDelegation::TickOrder(const Recipient& to, Order* order) {
  Replica* leader = replicas_.Find(to.first);
  if (leader == nullptr || !leader->peer->IsLeader()) return false;
  const bool silent = ++order->silent_ticks > 2 * context_.config->election_ticks;
  if (!order->request.has_value()) return !silent;
  if (order->request->message().term() != leader->peer->term()) return false;
  if (silent) {
    PROBE("store: the delegate for a snapshot does not answer");
    order->attempts = kMaxAttempts;
    EndAttempt(leader, to.second, order, /*success=*/false);
  } else {
    context_.output->Send(*order->request);
  }
  return true;
}

void SnapshotDelegation::EndAttempt(Replica* leader, PeerId to, Order* order, bool success) {
  CHECK(order->request.has_value());
  *order = {.attempts = order->attempts};
  leader->peer->ReportSnapshot(to.value, success);
}

void SnapshotDelegation::OnExtraMessage(Replica* replica,
                                        const raft_serverpb::RaftMessage& message) {
  const raft_serverpb::ExtraMessage& extra = message.extra_msg();
  const Peer& peer = *replica->peer;
  if (extra.check_peers_size() != 1 || message.message().term() != peer.term()) return;
  const Recipient to(peer.region_id(), PeerId(extra.check_peers(0).id()));
  if (extra.type() == TypeFor(replicapb::DELEGATE_SNAPSHOT)) OnRequest(replica, to, message);
  if (extra.type() == TypeFor(replicapb::DELEGATED_SNAPSHOT_RESULT))
    OnResponse(replica, to, message);
}

void SnapshotDelegation::OnResponse(Replica* leader, const Recipient& to,
                                    const raft_serverpb::RaftMessage& response) {
  const auto it = orders_.find(to);
  const raft_serverpb::ExtraMessage& extra = response.extra_msg();
  if (it == orders_.end()) return;
  Order& order = it->second;
  if (!order.request.has_value() || order.request->extra_msg().index() != extra.index()) return;
  order.silent_ticks = 0;
  if (!extra.wait_data()) EndAttempt(leader, to.second, &order, extra.snap_gen_precheck_passed());
}

void SnapshotDelegation::OnRequest(Replica* replica, const Recipient& to,
                                   const raft_serverpb::RaftMessage& request) {
  Peer& peer = *replica->peer;
  if (request.from_peer().id() != peer.raft().leader() || to.second == peer.id() ||
      FindPeerById(peer.region(), to.second.value) == nullptr) {
    return;
  }
  Transfer& transfer = transfers_[to];
  // A new attempt takes over the transfer of an earlier one that is still under way.
  if (transfer.request.extra_msg().index() != request.extra_msg().index() &&
      transfer.state != Transfer::State::kSending) {
    transfer.state = Transfer::State::kWaiting;
  }
  transfer.request = request;
  transfer.silent_ticks = 0;
  if (transfer.state == Transfer::State::kWaiting) {
    // No answer, so that the leader gives up on a delegate that lags.
    TrySend(&peer, &transfer);
    return replicas_.MarkDirty(replica);
  }
  raft_serverpb::RaftMessage response = peer.Envelope(request.from_peer());
  response.mutable_message()->set_term(peer.term());
  raft_serverpb::ExtraMessage& extra = *response.mutable_extra_msg() = request.extra_msg();
  extra.set_type(TypeFor(replicapb::DELEGATED_SNAPSHOT_RESULT));
  extra.set_wait_data(transfer.state == Transfer::State::kSending);
  extra.set_snap_gen_precheck_passed(transfer.state == Transfer::State::kSent);
  context_.output->Send(std::move(response));
}

void SnapshotDelegation::Advance(Replica* replica) {
  if (transfers_.empty()) return;
  const RegionId region = replica->peer->region_id();
  for (auto it = transfers_.lower_bound({region, PeerId()});
       it != transfers_.end() && it->first.first == region; ++it) {
    if (it->second.state == Transfer::State::kWaiting) TrySend(replica->peer.get(), &it->second);
  }
}

void SnapshotDelegation::TrySend(Peer* peer, Transfer* transfer) {
  CHECK(transfer->state == Transfer::State::kWaiting);
  const raft_serverpb::RaftMessage& request = transfer->request;
  const metapb::Peer* to = FindPeerById(peer->region(), request.extra_msg().check_peers(0).id());
  if (to == nullptr || peer->term() != request.message().term() || peer->installing() ||
      peer->merge() != nullptr || peer->apply_state().applied < request.message().index()) {
    return;
  }
  const auto header = peer->snapshot_offer().Request(request.message().index(), to->id());
  if (!header.ok()) return;  // The next round takes one.
  raft_serverpb::RaftMessage snapshot = request;
  snapshot.clear_extra_msg();
  *snapshot.mutable_to_peer() = *to;
  eraftpb::Message& inner = *snapshot.mutable_message();
  inner.set_msg_type(eraftpb::MsgSnapshot);
  inner.set_from(request.from_peer().id());
  inner.set_to(to->id());
  *inner.mutable_snapshot() = *header;
  PROBE("store: a follower sends a snapshot within its zone");
  transfer->state = Transfer::State::kSending;
  context_.output->SendSnapshot(std::move(snapshot),
                                peer->snapshot_offer().DataOf(header->metadata()));
  peer->snapshot_offer().Drop();
}

bool SnapshotDelegation::OnSnapshotSent(RegionId region, PeerId to, bool success) {
  const auto it = transfers_.find({region, to});
  if (it == transfers_.end() || it->second.state != Transfer::State::kSending) return false;
  it->second.state = success ? Transfer::State::kSent : Transfer::State::kFailed;
  return true;
}

}  // namespace tikv::server
