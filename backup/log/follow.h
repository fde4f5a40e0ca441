// A continuous backup: writes every commit of a cluster to a log beside its backups.
#pragma once

#include "backup/snapshot/create.h"
#include "client/watcher.h"

namespace tikv::client {

// A plain value.
struct FollowOptions {
  BackupOptions backup;  // Of the increments that it makes.
  std::string spill_dir;
  uint64_t spill_bytes = WatchOptions().spill_bytes;
  Duration interval;  // Between two pieces.
  Duration keep_log;  // For so long, pieces stay although a later backup exists.
};

// Goes on where the log ends, or after a new backup if that is not safe.  Returns OK if the cluster
// is a standby, or has become one.  Otherwise it returns only if it cannot start, or with Aborted
// if it was stopped, taken over, or replaced by a standby.
absl::Status WriteLog(ClusterLink* cluster, Repository* repository, const FollowOptions& options,
                      Progress* progress);

}  // namespace tikv::client
