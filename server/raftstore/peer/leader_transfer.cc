#include "server/raftstore/peer/leader_transfer.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::server {

absl::Status LeaderTransfer::Start(PeerId to) {
  if (!peer_.IsLeader()) return FailedPrecondition("peer {} is not leader", peer_.id().value);
  CHECK(!peer_.asleep());
  if (to == peer_.id()) return absl::OkStatus();
  const raft::Status status = peer_.raft().GetStatus();
  for (const raft::PeerStatus& member : status.peers) {
    if (member.id != to.value) continue;
    if (member.learner) return FailedPrecondition("peer {} is a learner", to.value);
    if (member.state == raft::ReplicationState::kSnapshot || members_.Lags(member.id) ||
        member.match + peer_.config().max_transfer_lag < status.last_index) {
      return FailedPrecondition("peer {} is too far behind", to.value);
    }
    deferred_to_ = MayHandOver(deferred_ticks_) ? PeerId() : to;
    if (deferred()) return absl::OkStatus();
    peer_.node().TransferLeader(to.value);
    last_target_ = to.value;
    peer_.context().metrics->CountAdmin("transfer_leader", "all");
    lease_.Refresh();  // Ends it: from now on the other one may lead any moment.
    return absl::OkStatus();
  }
  return NotFound("region {} has no peer {}", peer_.region().id(), to.value);
}

bool LeaderTransfer::MayHandOver(int waited_ticks) const {
  const HandoverCheck& check = *peer_.context().handover_check;
  return !check || waited_ticks >= peer_.config().election_ticks / 2 || check(*lease_.NewRange());
}

void LeaderTransfer::Tick() {
  if (deferred()) {
    ++deferred_ticks_;
    Start(std::exchange(deferred_to_, PeerId())).IgnoreError();
  }
  if (!deferred()) deferred_ticks_ = 0;
}

void LeaderTransfer::OnNewLeader(uint64_t leader) {
  CHECK_NE(leader, 0U);
  if (std::exchange(last_target_, 0) == leader) {
    peer_.context().metrics->CountAdmin("transfer_leader", "success");
  }
}

}  // namespace tikv::server
