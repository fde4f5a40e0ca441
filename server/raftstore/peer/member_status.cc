#include "server/raftstore/peer/member_status.h"

#include <algorithm>
#include <utility>

#include "lib/base/probe.h"
#include "lib/base/status.h"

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

void MemberStatus::AddTo(eraftpb::Message* message) const {
  const eraftpb::MessageType type = message->msg_type();
  if (type == eraftpb::MsgHeartbeat) message->set_index(std::max<uint64_t>(1, table_.due_index()));
  if (type == eraftpb::MsgHeartbeatResponse) {
    message->set_log_term(static_cast<uint64_t>(peer_.config().vote_delay().count()));
  }
  if (type == eraftpb::MsgHeartbeatResponse || type == eraftpb::MsgAppendResponse) {
    message->set_commit(peer_.apply_state().applied);
  }
}

void MemberStatus::ReadFrom(eraftpb::Message* message) {
  if (message->term() < peer_.term()) return;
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
    const uint64_t cut = LeaseCut(peer_.config().vote_delay(), message->log_term());
    if (cut != 0) raft::BackdateStamp(cut, message);
  }
  const bool reports = type == eraftpb::MsgHeartbeatResponse || type == eraftpb::MsgAppendResponse;
  if (reports && !peer_.asleep() && peer_.raft().Next(message->from()) != 0) {
    table_.NoteApplied(message->from(), message->commit());
  }
}

bool MemberStatus::HeardOfLately(uint64_t member) const {
  const auto last = LastAlive(member);
  return last.has_value() && leader_seen_ - *last < peer_.config().election_timeout();
}

// Voters on their way out do not count.  The joint state needs them too, but no more than now.
absl::Status MemberStatus::CheckKeepsQuorum(const metapb::Region& next, MonotonicTime since) const {
  const auto stays = [](const metapb::Peer& p) {
    return p.role() == metapb::PeerRole::Voter || p.role() == metapb::PeerRole::IncomingVoter;
  };
  int voters = 0, working = 0;
  bool adds = false;
  for (const metapb::Peer& member : next.peers()) {
    if (!stays(member)) continue;
    const uint64_t id = member.id();
    const bool works = id == peer_.id().value ||
                       (LastAlive(id) >= since &&
                        peer_.raft().Match(id) >= std::max<uint64_t>(1, table_.due_index()));
    const metapb::Peer* before = FindPeerById(peer_.region(), id);
    if (before != nullptr && !stays(*before) && !works) {
      return FailedPrecondition("learner {} has not caught up", id);
    }
    adds |= before == nullptr || !stays(*before);
    ++voters;
    working += works ? 1 : 0;
  }
  const bool same_voters = !adds && voters == std::ranges::count_if(peer_.region().peers(), stays);
  if (same_voters || 2 * working > voters) return absl::OkStatus();
  return FailedPrecondition("only {} of the {} voters would be alive and caught up", working,
                            voters);
}

void MemberStatus::TickAsLeader(MonotonicTime now) {
  leader_seen_ = now;
  constexpr Duration kLagPeriod = std::chrono::seconds(1);
  const RaftStoreConfig& config = peer_.config();
  // Members report with their answers to heartbeats.
  table_.Tick(peer_.raft().applied(),
              std::max(2 * config.heartbeat_ticks + 1,
                       static_cast<int>(kLagPeriod / config.tick_interval)));
}

bool MemberStatus::Lags(uint64_t member) const {
  return member != peer_.id().value && table_.Lags(member, peer_.raft().Match(member));
}

bool MemberStatus::IsBehind() const {
  return !peer_.initialized() || peer_.installing() ||
         peer_.raft().applied() < due_index_.value_or(0);
}

}  // namespace tikv::server
