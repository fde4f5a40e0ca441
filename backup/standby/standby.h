// A standby: a restore that stays behind its fence, and follows the log of a continuous backup.
// Calls block.
#pragma once

#include "backup/cluster/restore_claim.h"
#include "backup/repository/repository.h"

namespace tikv::client {

// A plain value.
struct StandbyOptions {
  std::string cluster_id = {};  // Of the primary, if the location has several.
  uint64_t rate_limit = 0;      // Bytes per second and store; 0: none.
  bool without_access = false;  // Ignores the primary's grants and mode.
  bool detach = false;
};

// Fills an empty cluster, or goes on with a standby.  Returns OK once it has been promoted, and an
// error only if waiting cannot help.
absl::Status FollowLog(ClusterLink* cluster, Repository* repository, const StandbyOptions& options,
                       Progress* progress);

// Takes over from FollowLog, applies the rest of the log, and lets clients write.  It may be
// repeated.  Returns the final state.
absl::StatusOr<RestoreState> PromoteStandby(ClusterLink* cluster, Repository* repository,
                                            const StandbyOptions& options, Progress* progress);

}  // namespace tikv::client
