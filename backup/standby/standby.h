// A standby: a restore that stays behind its fence, and follows the log of a continuous backup.
// Calls block.
#pragma once

#include "backup/cluster/restore_claim.h"
#include "backup/log/follow.h"

namespace tikv::client {

// What a promotion does about the primary.
enum class PromotionMode {
  kAuto,        // A handshake if the primary's writer shows life, and else a failover.
  kSwitchover,  // A handshake, or nothing.
  kAcceptLoss,  // A failover, without asking.
  kDetach,      // Nothing: the primary and its backups go on.
};

// A plain value.
struct StandbyOptions {
  std::string cluster_id = {};  // Of the primary, if the location has several.
  uint64_t rate_limit = 0;      // Bytes per second and store; 0: none.
  bool without_access = false;  // Ignores the primary's grants and mode.
  bool reload =
      false;  // Deletes the data of a replaced primary, or of a standby that cannot go on.
  PromotionMode mode = PromotionMode::kAuto;
  Duration max_pause = std::chrono::seconds(10);  // Of writes, in a handshake.
};

// Fills an empty cluster, or goes on with a standby.  Returns OK once it has been promoted, and an
// error only if waiting cannot help.
absl::Status FollowLog(ClusterLink* cluster, Repository* repository, const StandbyOptions& options,
                       Progress* progress);

// Takes over from FollowLog, applies the rest of the log, and lets clients write.  It may be
// repeated.  Returns the final state.
absl::StatusOr<RestoreState> PromoteStandby(ClusterLink* cluster, Repository* repository,
                                            const StandbyOptions& options, Progress* progress);

// Gives the standby back to FollowLog after a promotion that was interrupted, or is under way.
// FailedPrecondition if that is already decided.  Also cancels the switchovers of other standbys,
// and returns the id of the cluster that is then the primary; 0 and a warning if that part fails.
absl::StatusOr<uint64_t> CancelPromotion(ClusterLink* cluster, Repository* repository,
                                         const StandbyOptions& options, Progress* progress);

// Writes the log whenever the cluster is the primary, and follows it whenever the cluster has
// handed over.  Returns only with an error.
absl::Status Replicate(ClusterLink* cluster, Repository* repository, const FollowOptions& options,
                       Progress* progress);

}  // namespace tikv::client
