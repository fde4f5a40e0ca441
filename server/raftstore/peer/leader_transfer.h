// LeaderTransfer: hands a region's leadership to another replica.
#pragma once

#include "server/raftstore/peer/lease.h"
#include "server/raftstore/peer/member_status.h"

namespace tikv::server {

// A transfer waits for the store's HandoverCheck, for at most half an election timeout.  Not
// thread-safe.
class LeaderTransfer {
 public:
  LeaderTransfer(PeerCore* peer, const MemberStatus* members, Lease* lease)
      : peer_(*peer), members_(*members), lease_(*lease) {}

  // May begin a few ticks later.  Fails unless this replica leads and `to` is a voter that has
  // caught up.
  absl::Status Start(PeerId to);
  // Whether a transfer, split or merge that has waited so long for the HandoverCheck may begin.
  bool MayHandOver(int waited_ticks) const;
  bool deferred() const { return deferred_to_ != PeerId(); }

  void Tick();
  void OnNewLeader(uint64_t leader);

 private:
  PeerCore& peer_;
  const MemberStatus& members_;
  Lease& lease_;
  uint64_t last_target_ = 0;  // Until a replica leads again.
  PeerId deferred_to_;
  int deferred_ticks_ = 0;
};

}  // namespace tikv::server
