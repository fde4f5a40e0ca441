// Making a backup.
#pragma once

#include "backup/cluster/cluster_link.h"
#include "backup/repository/repository.h"

namespace tikv::client {

// A plain value.
struct BackupOptions {
  enum class Kind {
    kFull,         // With a log or a standby it tries kNewChain first.
    kIncremental,  // Or a full one, if the latest backup cannot be continued.
    kNewChain,     // A full one, after an increment that leaves no gap before it.
    kMigration,    // As kIncremental, but it never starts over.
  };

  Kind kind = Kind::kFull;
  std::string name;         // Empty: the time.  An unfinished backup of this name is resumed.
  std::string only;         // kTxnPart or kRawPart; empty: what the cluster has.
  uint64_t rate_limit = 0;  // Bytes of files per second and store; 0: none.
  backup::CompressionType compression = backup::ZSTD;
  bool once = false;         // A complete backup of this name counts as success.
  bool compare = false;      // Read all data, to compare its checksum with the backup's.
  bool allow_plain = false;  // Even if the latest backup is encrypted.
  // How long GC is held afterwards, for the next increment.
  Duration hold_gc = std::chrono::hours(25);
  bool always_hold_gc = false;  // Even after kFull without a log or a standby.
  CancelCheck cancelled = [] { return false; };
};

// Returns the finished backup.  Blocks.
absl::StatusOr<Manifest> CreateBackup(ClusterLink* cluster, Repository* repository,
                                      const BackupOptions& options, Progress* progress);

// For a caller that repeats it after an interruption.  Uses the time if the name is taken.
absl::StatusOr<Manifest> CreateOrResume(const std::string& name, ClusterLink* cluster,
                                        Repository* repository, BackupOptions options,
                                        Progress* progress);

// Who holds GC between the increments of a repository.
std::string ChainHolder(const Repository& repository);

}  // namespace tikv::client
