// Imports and range deletions leave no versions for a migration's increments, and upstream TiKV
// keeps no record of them.  So the two clusters are compared by range.
#pragma once

#include "backup/restore/restorer.h"
#include "backup/snapshot/create.h"

namespace tikv::client {

// The parts of one migration.
struct MigrationParts {
  ClusterLink* from;
  ClusterLink* to;
  Repository* repository;
  RestoreClaim* claim;
  Restorer* restorer;
  const BackupOptions* options;
  Progress* progress;
};

// Copies the ranges anew whose transactional data differs at `ts`.  Returns the checksum that both
// clusters then have.  Blocks.  REQUIRES: the source's GC is held there.
absl::StatusOr<Checksum> RepairDifferences(const MigrationParts& parts, uint64_t ts);

}  // namespace tikv::client
