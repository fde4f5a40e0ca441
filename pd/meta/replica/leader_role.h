// What a member does only while it leads.
#pragma once

#include <string>
#include <vector>

#include "lib/base/callback.h"
#include "pd/meta/mvcc/lessor.h"
#include "pd/meta/replica/raft_driver.h"

namespace tikv::pd::meta {

// Owns the leadership that the view announces, its lease, the expiry of etcd's leases, and leader
// transfers.  It serves the calls that members send to the leader.  Runs on the replica's strand;
// the arguments must outlive it.
//
// Invariant: a term is announced only after every entry of earlier terms has been applied.
class LeaderRole {
 public:
  LeaderRole(const ReplicaOptions* options, const ReplicaDeps* deps, RaftDriver* raft,
             ReplicaView* view)
      : options_(*options), deps_(*deps), raft_(raft), view_(*view) {}

  // Follows Raft's state.  REQUIRES: all that is committed has been applied.
  void Update(bool may_lead);
  void StepDown();
  void PublishLease();

  // The reply to a call.  "leader changed" unless Raft leads.
  absl::StatusOr<std::string> Serve(CallMethod method, const std::string& payload);
  // `own`: a change of PD's own, which goes on when the quota keeps clients from writing.
  absl::StatusOr<std::string> Propose(const std::string& payload, bool own);

  // `done` gets OK once `to` leads.  REQUIRES: Raft leads.
  void Transfer(uint64_t to, Callback<absl::Status> done);
  void FinishTransfers();
  uint64_t BestTransferee() const;  // 0: no other voter is active.

  // Tell it of every applied grant and revocation.
  Lessor& lessor() { return lessor_; }
  // These name what the leader should propose now.  REQUIRES: the view says that it leads.
  std::vector<int64_t> TakeExpiredLeases();
  const etcdserverpb::Member* LearnerToPromote() const;  // Null: none.
  bool ExceedsQuota() const;                             // And has no alarm yet.

 private:
  struct PendingTransfer {
    uint64_t to;
    Callback<absl::Status> done;
    MonotonicTime deadline;
  };

  raft::RawNode& node() const { return raft_->node(); }
  absl::StatusOr<std::string> ProposeMembership(const std::string& payload);
  absl::StatusOr<std::string> ServeLease(CallMethod method, const std::string& payload);
  absl::Status StartTransfer(uint64_t to);

  const ReplicaOptions& options_;
  const ReplicaDeps& deps_;
  RaftDriver* const raft_;
  ReplicaView& view_;
  Lessor lessor_;
  std::vector<PendingTransfer> transfers_;
};

}  // namespace tikv::pd::meta
