#include "server/raftstore/shard/message_filter.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

bool IsVote(const eraftpb::Message& message) {
  return message.msg_type() == eraftpb::MsgRequestVote ||
         message.msg_type() == eraftpb::MsgRequestPreVote;
}

// Only these say for sure that the sender has nothing of this replica yet.
bool MayStartReplica(const eraftpb::Message& message) {
  return IsVote(message) || (message.msg_type() == eraftpb::MsgHeartbeat && message.commit() == 0);
}

// Null for keys so long that strangers could fill the memory with them.
RegionPtr AnnouncedRegion(const raft_serverpb::RaftMessage& message) {
  constexpr size_t kMaxKeyBytes = 4096;
  if (message.start_key().size() + message.end_key().size() > kMaxKeyBytes) return nullptr;
  auto region = std::make_shared<metapb::Region>();
  region->set_start_key(message.start_key());
  region->set_end_key(message.end_key());
  region->mutable_region_epoch()->set_version(message.region_epoch().version());
  return region;
}

// No group gets that far ahead of one of its members.  Whoever says so would use up the terms that
// elections need: by jumps of this length, some 2^38 messages.
constexpr uint64_t kMaxTermJump = uint64_t{1} << 24;
// Who has yet to learn the group's term takes what strangers can hardly have driven it to.
constexpr uint64_t kMaxFirstTerm = uint64_t{1} << 40;

}  // namespace

Replica* MessageFilter::Route(const raft_serverpb::RaftMessage& message) {
  CHECK_EQ(message.to_peer().store_id(), context_.store.value);
  CHECK(!message.is_tombstone() && !message.has_extra_msg());
  const RegionId region(message.region_id());
  Replica* replica = replicas_.Find(region);
  if (!IsPlausible(message, replica) || BUGGIFY("store: refuses a message")) return Refuse();
  if (replica != nullptr) {
    replica = RouteTo(replica, message);
    if (replica == nullptr) return nullptr;
  } else {
    if (!MayCreate(message)) return Refuse();
    replica = lifecycle_.CreateUninitialized(region, PeerId(message.to_peer().id()));
    if (replica == nullptr) return Refuse();
    replica->start.learner = message.to_peer().role() == metapb::PeerRole::Learner;
    replica->doubt.member_at = message.region_epoch().conf_ver();
  }
  const bool no_data = !replica->peer->initialized();
  if (no_data && MayStartReplica(message.message()))
    replica->doubt.announced = AnnouncedRegion(message);
  return no_data && IsVote(message.message()) && IsBelowVoteFloor(message) ? Refuse() : replica;
}

Replica* MessageFilter::Refuse() const {
  context_.metrics->refused_messages.Add();
  return nullptr;
}

// A replica that lost its log must not help to elect a candidate that lacks what it acknowledged.
bool MessageFilter::IsBelowVoteFloor(const raft_serverpb::RaftMessage& message) const {
  std::string last;
  PutBig64(&last, message.message().log_term());
  PutBig64(&last, message.message().index());
  return last < context_.log().Get(message.region_id(), kVoteFloorRecord).value_or("");
}

// Whether the sender can be who it says, and its term one of this group's.
bool MessageFilter::IsPlausible(const raft_serverpb::RaftMessage& message,
                                const Replica* replica) const {
  if (message.message().to() != message.to_peer().id() ||
      message.message().from() != message.from_peer().id()) {
    return false;
  }
  // Every log begins at kInitialIndex, so a replica without data can take nothing but a snapshot.
  if (message.message().msg_type() == eraftpb::MsgAppend && message.message().index() == 0 &&
      message.message().entries_size() > 0) {
    return false;
  }
  const uint64_t term = message.message().term();
  if (replica == nullptr || !replica->peer->initialized()) return term <= kMaxFirstTerm;
  const Peer& peer = *replica->peer;
  if (term > peer.term() + kMaxTermJump) return false;
  if (const metapb::Peer* sender = FindPeerById(peer.region(), message.from_peer().id())) {
    return sender->store_id() == message.from_peer().store_id();
  }
  // It knows of members that this replica has yet to hear of, or was removed and is told so.
  const uint64_t theirs = message.region_epoch().conf_ver();
  const uint64_t ours = peer.region().region_epoch().conf_ver();
  return theirs > ours || (IsVote(message.message()) && theirs < ours);
}

Replica* MessageFilter::RouteTo(Replica* replica, const raft_serverpb::RaftMessage& message) {
  const Peer& peer = *replica->peer;
  const metapb::RegionEpoch& epoch = peer.region().region_epoch();
  const uint64_t to = message.to_peer().id();
  if (to == peer.id().value) {
    // A replica that was removed while it was away keeps asking for votes: tell it.
    if (peer.initialized() && IsVote(message.message()) &&
        message.region_epoch().conf_ver() < epoch.conf_ver() &&
        FindPeerById(peer.region(), message.from_peer().id()) == nullptr) {
      SendTombstone(message, epoch);
      return nullptr;
    }
    return peer.stopped() ? nullptr : replica;
  }
  if (to < peer.id().value) return nullptr;  // For a replica that has been replaced.
  // Ours was removed and another one added here, which ours never heard of.
  const bool newer = message.region_epoch().conf_ver() > epoch.conf_ver() || !peer.initialized();
  if (!newer || peer.installing() || !MayStartReplica(message.message())) return nullptr;
  PROBE("store: a newer replica takes the place of one that was removed");
  if (peer.initialized()) {
    stale_.Doubt(replica);
  } else {
    lifecycle_.Destroy(replica);  // The leader's next heartbeat creates the new one.
  }
  return nullptr;
}

bool MessageFilter::MayCreate(const raft_serverpb::RaftMessage& message) {
  const RegionId region(message.region_id());
  const PeerId to(message.to_peer().id());
  if (context_.regions->IsSplitting(region)) {
    KeepIfEarly(message);
    return false;
  }
  const PeerId stored = StoredPeer(context_.log(), region);
  // With a log it is the child of a split that this store has yet to apply once more: what it
  // acknowledged counts, and without the split's data no message can make it whole.
  const bool has_log = stored == to && context_.log().LastIndex(region.value) != 0;
  // Without one, it lost its data with a snapshot half installed, while its leader believes that it
  // has some: whatever that leader says brings it back.
  const bool was_here = stored == to && !has_log;
  const bool names_range = MayStartReplica(message.message());
  if (!was_here && !names_range) {
    KeepIfEarly(message);
    return false;
  }
  const bool valid = message.end_key().empty() || message.start_key() < message.end_key();
  const bool overlaps = names_range && valid &&
                        context_.regions->Overlaps(message.start_key(), message.end_key(), region);
  // Most likely for the child of a split that is still on its way here.  Such heartbeats keep
  // coming while the engine is stalled, so they must not make this thread read it.
  if (overlaps && !IsVote(message.message())) {
    // Or the replica in the way is stale.  A heartbeat shows that the region has a leader already.
    const auto in_the_way = context_.regions->Intersecting(message.start_key(), message.end_key());
    if (!in_the_way.empty() && stored <= to) context_.output->Doubt(in_the_way.front());
    return false;
  }
  if (IsForDestroyed(message) || stored > to) return false;
  if (!names_range) return true;
  if (overlaps) KeepIfEarly(message);
  return valid && !overlaps && !has_log;
}

bool MessageFilter::IsForDestroyed(const raft_serverpb::RaftMessage& message) {
  const auto state = ReadRegionState(context_.engine(), RegionId(message.region_id()));
  // It may be a tombstone, and the replica would return without its vote.
  if (state.has_value() && state->state() == raft_serverpb::PeerState::Unavailable) return true;
  if (!state.has_value() || state->state() != raft_serverpb::PeerState::Tombstone) return false;
  const metapb::Peer* dead = FindPeerOnStore(state->region(), context_.store.value);
  if (dead == nullptr || message.to_peer().id() > dead->id()) return false;
  // Only a sender that was removed as well; a member has merely not heard yet that this replica is
  // none.
  if (IsVote(message.message()) &&
      FindPeerById(state->region(), message.from_peer().id()) == nullptr) {
    SendTombstone(message, state->region().region_epoch());
  }
  return true;
}

void MessageFilter::KeepIfEarly(const raft_serverpb::RaftMessage& message) {
  if (IsVote(message.message())) {
    PROBE("store: a vote for a child comes before the split");
    return early_.Add(message);
  }
  // The child's leader need not wait for this store's vote.  Without the append that follows, the
  // child would not know who leads, nor get anything, until the next heartbeat.
  if (message.message().msg_type() != eraftpb::MsgAppend ||
      !early_.HasFrom(message.region_id(), message.message().from())) {
    return;
  }
  raft_serverpb::RaftMessage empty = message;
  empty.mutable_message()->clear_entries();  // Its answer makes the leader send what is missing.
  early_.Add(std::move(empty));
}

void MessageFilter::OnTombstone(const raft_serverpb::RaftMessage& message) {
  CHECK(message.is_tombstone());
  Replica* replica = replicas_.Find(RegionId(message.region_id()));
  if (replica == nullptr) return;
  const Peer& peer = *replica->peer;
  if (peer.id().value != message.to_peer().id() || peer.installing()) return;
  if (!peer.initialized()) {
    lifecycle_.Destroy(replica);
  } else if (message.region_epoch().conf_ver() > peer.region().region_epoch().conf_ver()) {
    stale_.Doubt(replica);
  }
}

void MessageFilter::SendTombstone(const raft_serverpb::RaftMessage& cause,
                                  const metapb::RegionEpoch& epoch) {
  raft_serverpb::RaftMessage out;
  out.set_region_id(cause.region_id());
  *out.mutable_from_peer() = cause.to_peer();
  *out.mutable_to_peer() = cause.from_peer();
  *out.mutable_region_epoch() = epoch;
  out.set_is_tombstone(true);
  context_.output->Send(std::move(out));
}

}  // namespace tikv::server
