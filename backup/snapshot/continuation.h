// What an increment needs to know of the chain that it continues.  Calls block.
#pragma once

#include "backup/repository/repository.h"

namespace tikv::client {

// Files that are damaged or archived end a chain, and give OutOfRange.  Other errors may pass, and
// stay as they are.
absl::Status AsEndOfChain(const absl::Status& status);

// Checks the files of both ends of the chain and of one backup between them, so that the cost does
// not grow with the chain.  Returns whose turn is next.  Errors are as for ReadAncestor.
absl::StatusOr<BackupId> CheckAncestors(Repository* repository, const Manifest& parent);
// Checks its files too, and marks it if they are damaged.  OutOfRange if the chain ends there.
absl::StatusOr<Manifest> ReadAncestor(Repository* repository, uint64_t folder, const BackupId& id);
// DataLoss if the parent's manifest is gone, or CheckChainStands says so; OK for a full backup.
absl::Status CheckParent(CatalogStore* catalog, const Manifest& backup);

// A run that stalled before its announcement, and then failed, has hidden the backups after
// `announced`.  This makes the end of the newest chain the latest backup again.
absl::Status AnnounceNewestChain(CatalogStore* catalog, const Manifest& announced);

}  // namespace tikv::client
