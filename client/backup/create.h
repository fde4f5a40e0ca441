// Making a backup.
#pragma once

#include "client/backup/cluster_link.h"
#include "client/backup/repository.h"

namespace tikv::client {

// A plain value.
struct BackupOptions {
  enum class Kind {
    kFull,
    kIncremental,  // Or a full one, if the latest backup cannot be continued.
    kNewChain,     // A full one, after an increment that leaves no gap before it.
    kMigration,    // As kIncremental, but it never starts over.
  };

  Kind kind = Kind::kFull;
  std::string name;         // Empty: the time.  An unfinished backup of this name is resumed.
  std::string only;         // kTxnPart or kRawPart; empty: what the cluster has.
  uint64_t rate_limit = 0;  // Bytes of files per second and store; 0: none.
  backup::CompressionType compression = backup::ZSTD;
  // Unless kFull: how long GC is held afterwards, for the next increment.
  Duration hold_gc = std::chrono::hours(25);
};

// Returns the finished backup, at once if there is one of that name.  After an error, none appears
// complete.  Blocks.
absl::StatusOr<Manifest> CreateBackup(ClusterLink* cluster, Repository* repository,
                                      const BackupOptions& options, Progress* progress);

// Who holds GC between the increments of a repository.
std::string ChainHolder(const Repository& repository);
// The parts that a backup of all data has.
absl::StatusOr<std::vector<std::string>> PartsOf(ClusterLink* cluster);

}  // namespace tikv::client
