// A standby: a restore that stays behind its fence, and follows the log of a continuous backup.
// Calls block.
#pragma once

#include "client/backup/restore_claim.h"
#include "client/backup/workspace.h"

namespace tikv::client {

// Fills an empty cluster, or goes on with a standby.  Returns OK once it has been promoted, and an
// error only if waiting cannot help.
absl::Status FollowLog(ClusterLink* cluster, const BackupCommand& command, Workspace* work);

// Takes over from FollowLog, applies the rest of the log, and lets clients write.  It may be
// repeated.  Returns the final state.
absl::StatusOr<RestoreState> PromoteStandby(ClusterLink* cluster, const BackupCommand& command,
                                            Workspace* work);

}  // namespace tikv::client
