// Demotion: takes the steps of demotion_state.h in a primary.
#pragma once

#include "backup/cluster/history.h"
#include "backup/cluster/restore_claim.h"
#include "backup/log/demotion_state.h"
#include "backup/repository/handshake.h"

namespace tikv::client {

// Any number of them may work on one cluster: each step is a compare-and-swap in PD, and one that
// has lost gives Unavailable.  Calls block.  Not thread-safe, except for Check.
class Demotion {
 public:
  // Both must outlive it.  Override does not use the repository.
  Demotion(ClusterLink* cluster, Repository* repository)
      : cluster_(*cluster), repository_(repository) {}

  static absl::StatusOr<DemotionState> Read(ClusterLink* cluster);
  // For a cluster that has been a standby since.
  static absl::Status Forget(ClusterLink* cluster);

  // Ends a handover that is under way, and cancels it for `reason` if that is still possible.
  // Returns the cluster's tenure, or nullopt if it is a standby.  Aborted if it has been replaced.
  absl::StatusOr<std::optional<Tenure>> Settle(std::string_view reason);
  // Lets clients write, whatever the bucket says.
  absl::Status Override();
  // Whether the user has opened the cluster since that tenure's end, which it must have.  If only
  // PD knows that, this tells the bucket too.
  absl::StatusOr<bool> IsSeparated(const Tenure& tenure);

  // ---- a handover, in this order; Settle must follow ----

  // Fences the cluster, and ends all transactions.  `epoch`: the id of the one that the log
  // records.
  absl::Status StopWrites(const std::string& attempt, uint64_t generation,
                          const std::string& epoch);
  // Fails once the handover was given up.
  absl::Status Check() const;
  absl::Status PrepareToOffer() { return MoveTo(DemotionPhase::kOffered); }

 private:
  absl::Status Load();
  absl::Status MoveTo(DemotionPhase next, const std::map<std::string_view, std::string>& also = {});
  absl::Status BeginFence(DemotionPhase next, uint64_t generation, const std::string& epoch);
  absl::StatusOr<Tenure> DecideOffer(std::string_view reason);
  absl::StatusOr<TenureEnd> EndOf(const Tenure& tenure);
  absl::Status Reopen();
  absl::Status BecomeStandby(const Tenure& tenure, const protocol::HistoryEpoch& epoch);
  Fence OwnFence() const { return {protocol::FenceKind::kReadOnly, state_.token}; }

  ClusterLink& cluster_;
  Repository* const repository_;
  DemotionState state_;
  std::string stored_;  // PD's item, as this object last saw it.
};

}  // namespace tikv::client
