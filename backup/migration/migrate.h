// Copying a running cluster, which may be upstream TiKV, into an empty one.
#pragma once

#include "backup/snapshot/create.h"

namespace tikv::client {

// A plain value.
struct MigrationOptions {
  bool finish = false;          // The writers have stopped.
  bool without_access = false;  // Ignores the source's grants and mode.
  BackupOptions backup;         // Its kind and name are not used.
};

// How far the copy has come.
struct MigrationResult {
  uint64_t ts = 0;            // The transactional data is copied up to here; 0: there is none.
  Duration last_round{0};     // How long the last increment took.
  bool has_raw_part = false;  // Which is copied only when it finishes.
  Checksum verified;          // When it has finished: the counts of all data.
};

// Copies what earlier calls have not.  `repository` must be this migration's alone.  Blocks.
absl::StatusOr<MigrationResult> Migrate(ClusterLink* from, ClusterLink* to, Repository* repository,
                                        const MigrationOptions& options, Progress* progress);

}  // namespace tikv::client
