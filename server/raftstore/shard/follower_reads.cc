#include "server/raftstore/shard/follower_reads.h"

#include "lib/base/check.h"

namespace tikv::server {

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
  ReadFencer* const fencer = context_.pipeline->observers->fencer();
  if (!read->fence.has_value() || fencer == nullptr) {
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
  fencer->Fence(peer.region_id(), *std::move(read->fence), [this, resume](bool fenced) {
    context_.strand->Post([resume, fenced] { resume(fenced); });
  });
  return true;
}

void FollowerReads::Answer(Replica* replica, const ReadContext& read) {
  const MonotonicTime now = context_.Now();
  hibernation_.WakeForRead(replica, now);
  replica->peer->reads().AnswerFollower(read, now);
}

}  // namespace tikv::server
