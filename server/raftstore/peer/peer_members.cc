// What the replicas of a region know of each other.
//
// They tell it in fields that Raft leaves unused in these messages, and that 0.1.0 leaves at 0:
//   heartbeat                      index     the due index (MemberTable), never 0
//   heartbeat response             log_term  the sender's vote delay in milliseconds
//   heartbeat and append response  commit    the sender's applied index
#include <algorithm>

#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "server/raftstore/peer/peer.h"

namespace tikv::server {
namespace {

constexpr uint64_t kNoLease = UINT64_MAX;

// A leader's lease is at most its own vote delay.  Returns by how much it must be shortened.
uint64_t LeaseCut(std::chrono::milliseconds own_delay, uint64_t follower_ms) {
  if (follower_ms == 0) return kNoLease;
  if (std::cmp_greater_equal(follower_ms, own_delay.count())) return 0;
  PROBE("peer: shortens its lease for a follower with faster timers");
  const Duration promised = std::chrono::milliseconds(follower_ms);
  const Duration clock_drift = promised / 200;
  return static_cast<uint64_t>((own_delay - promised + clock_drift).count());
}

}  // namespace

void Peer::AddStatus(eraftpb::Message* message) const {
  const eraftpb::MessageType type = message->msg_type();
  if (type == eraftpb::MsgHeartbeat)
    message->set_index(std::max<uint64_t>(1, members_.due_index()));
  if (type == eraftpb::MsgHeartbeatResponse) {
    message->set_log_term(static_cast<uint64_t>(context_.config->vote_delay().count()));
  }
  if (type == eraftpb::MsgHeartbeatResponse || type == eraftpb::MsgAppendResponse) {
    message->set_commit(apply_state().applied);
  }
}

void Peer::ReadStatus(eraftpb::Message* message) {
  if (message->term() < node_->term()) return;
  const eraftpb::MessageType type = message->msg_type();
  if (type == eraftpb::MsgHeartbeat) {
    leader_tells_due_ = message->index() != 0;
    if (leader_tells_due_) {
      due_index_ = message->index();
    } else {
      // A leader of 0.1.0 would hold a lease of unknown length on the answer.
      raft::BackdateStamp(kNoLease, message);
    }
  }
  if (type == eraftpb::MsgAppend && !leader_tells_due_) {
    // A follower that keeps up is sent entries before they are committed.
    const bool catching_up = message->index() < message->commit();
    if (catching_up || !due_index_.has_value()) due_index_ = message->commit();
  }
  if (type == eraftpb::MsgHeartbeatResponse) {
    const uint64_t cut = LeaseCut(context_.config->vote_delay(), message->log_term());
    if (cut != 0) raft::BackdateStamp(cut, message);
  }
  const bool reports = type == eraftpb::MsgHeartbeatResponse || type == eraftpb::MsgAppendResponse;
  if (reports && !asleep() && node_->Next(message->from()) != 0) {
    members_.NoteApplied(message->from(), message->commit());
  }
}

bool Peer::HeardOfLately(uint64_t peer) const {
  const auto last = LastAlive(peer);
  return last.has_value() && leader_seen_ - *last < context_.config->election_timeout();
}

void Peer::ProposePeersWhenSafe(raft_cmdpb::AdminRequest request, MonotonicTime now) {
  if (held_change_ != nullptr &&
      held_change_->request.SerializeAsString() == request.SerializeAsString())
    return;
  held_change_ = std::make_unique<HeldChange>(
      HeldChange{std::move(request), region().region_epoch().conf_ver(), now});
  AdvanceHeldChange(now);
  if (held_change_ != nullptr) node_->Ping();
}

void Peer::AdvanceHeldChange(MonotonicTime now) {
  std::unique_ptr<HeldChange> change = std::move(held_change_);
  if (!IsLeader() || change->conf_ver != region().region_epoch().conf_ver()) return;
  const auto next = ChangePeers(region(), ChangesOf(change->request));
  if (!next.ok()) return;
  const absl::Status safe = CheckKeepsQuorum(*next, change->since);
  if (safe.ok()) return ProposePeers(change->request, [](const WriteResult&) {});
  if (now - change->since < context_.config->election_timeout()) {
    held_change_ = std::move(change);
    return;
  }
  PROBE("peer: refuses a membership change that would cost its quorum");
  Write(Level::kWarn, fmt::format("refused a membership change: {}", Message(safe)));
}

// Voters on their way out do not count.  The joint state needs them too, but no more than now.
absl::Status Peer::CheckKeepsQuorum(const metapb::Region& next, MonotonicTime since) const {
  const auto stays = [](const metapb::Peer& p) {
    return p.role() == metapb::PeerRole::Voter || p.role() == metapb::PeerRole::IncomingVoter;
  };
  int voters = 0, working = 0;
  bool adds = false;
  for (const metapb::Peer& member : next.peers()) {
    if (!stays(member)) continue;
    const uint64_t id = member.id();
    const bool works =
        id == id_.value ||
        (LastAlive(id) >= since && node_->Match(id) >= std::max<uint64_t>(1, members_.due_index()));
    const metapb::Peer* before = FindPeerById(region(), id);
    if (before != nullptr && !stays(*before) && !works) {
      return FailedPrecondition("learner {} has not caught up", id);
    }
    adds |= before == nullptr || !stays(*before);
    ++voters;
    working += works ? 1 : 0;
  }
  const bool same_voters = !adds && voters == std::ranges::count_if(region().peers(), stays);
  if (same_voters || 2 * working > voters) return absl::OkStatus();
  return FailedPrecondition("only {} of the {} voters would be alive and caught up", working,
                            voters);
}

}  // namespace tikv::server
