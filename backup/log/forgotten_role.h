// A PD that was rebuilt, forced or rolled back may have forgotten that its cluster changed its
// role. The regions' fences and the bucket still show it.  Calls block.
#pragma once

#include "backup/cluster/history.h"
#include "backup/cluster/restore_state.h"

namespace tikv::client {

// What keeps clients out of a cluster although PD knows of no reason.
enum class ForgottenFence {
  kNone,
  kUnknown,   // PD has not heard from any region since its recovery.
  kReadOnly,  // Of a switchover or a failover.
  kStandby,
  kRestore,
};

absl::StatusOr<ForgottenFence> FindForgottenFence(ClusterLink* cluster);

// Whether a standby that was given up has written the log as its source's successor since.
absl::StatusOr<bool> HasSucceededItsSource(ClusterLink* cluster, const RestoreState& standby);

// Whether a recovery since `log_end` has left PD without the promotion that began the tenure.
absl::StatusOr<bool> HasMissedTenure(ClusterLink* cluster, const Tenure& tenure, uint64_t log_end);
// For such a PD.  `ts` is the last time before the recovery that the bucket has.
std::string AdviceOnEtcdKeys(uint64_t ts);

// For a cluster that PD takes for a standby.  FailedPrecondition, with advice, if it has been
// promoted since.  If it has also been replaced, this keeps clients from writing to it.
absl::Status CheckRemembersPromotion(ClusterLink* cluster, Repository* repository);

// The same for a standby that was opened without a record in the bucket.  It changes nothing.
absl::Status CheckRemembersOpening(ClusterLink* cluster, const RestoreState& standby);

// For a cluster that PD takes for the primary of `tenure`.  FailedPrecondition, with advice, if its
// regions are those of a standby.
absl::Status CheckNotForgottenStandby(ClusterLink* cluster, Repository* repository,
                                      const Tenure& tenure);

// Lets clients write everywhere, whatever the bucket says.  Aborted if a restore or a standby that
// PD knows of has a fence.
absl::Status LiftAllFences(ClusterLink* cluster);

}  // namespace tikv::client
