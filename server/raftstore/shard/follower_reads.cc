#include "server/raftstore/shard/follower_reads.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {
namespace {

// Then a later leader needs the vote of one of the two, and neither had cast it when the read
// began.
bool FormsQuorumWith(const Peer& leader, const ReadContext& read) {
  const metapb::Region& region = leader.region();
  if (read.term != leader.node().term() || InJointState(region)) return false;
  int voters = 0, present = 0;
  for (const metapb::Peer& member : region.peers()) {
    if (member.role() == metapb::PeerRole::Learner) continue;
    ++voters;
    if (member.id() == read.peer || member.id() == leader.id().value) ++present;
  }
  return 2 * present > voters;
}

}  // namespace

bool FollowerReads::Take(Replica* replica, const eraftpb::Message& message) {
  const Peer& peer = *replica->peer;
  if (message.msg_type() != eraftpb::MsgReadIndex || message.entries_size() != 1 ||
      !peer.IsLeader()) {
    return false;
  }
  std::optional<ReadContext> read = ReadContext::Decode(message.entries(0).data());
  if (!read.has_value() || read->peer != message.from() || read->peer == peer.id().value ||
      FindPeerById(peer.region(), read->peer) == nullptr) {
    return false;
  }
  RegionObserver* const subscriber = *context_.pipeline->subscriber;
  if (!read->fence.has_value() || subscriber == nullptr) {
    Answer(replica, *read);
    return true;
  }
  if (fencing_ == kMaxFencing) return true;
  ++fencing_;
  read->fenced = true;
  const auto resume = [this, region = peer.region_id(), read = *read](bool fenced) {
    CHECK_GT(fencing_, 0U);
    --fencing_;
    Replica* leader = replicas_.Find(region);
    if (fenced && leader != nullptr && leader->peer->IsLeader()) Answer(leader, read);
  };
  subscriber->OnFollowerRead(
      peer.region_id(), *std::move(read->fence),
      [this, resume](bool fenced) { context_.strand->Post([resume, fenced] { resume(fenced); }); });
  return true;
}

void FollowerReads::Answer(Replica* replica, const ReadContext& read) {
  Peer& peer = *replica->peer;
  CHECK(peer.IsLeader());
  const MonotonicTime now = context_.Now();
  hibernation_.WakeForRead(replica, now);
  if (peer.HasLease(now) || (peer.IsEstablishedLeader() && FormsQuorumWith(peer, read))) {
    PROBE("peer: gives a follower a read index without a round of heartbeats");
    return peer.node().GrantReadIndex(read.peer, read.Encode());
  }
  eraftpb::Message request;
  request.set_msg_type(eraftpb::MsgReadIndex);
  request.set_from(read.peer);
  request.set_to(peer.id().value);
  request.add_entries()->set_data(read.Encode());
  peer.node().Step(std::move(request)).IgnoreError();
}

}  // namespace tikv::server
