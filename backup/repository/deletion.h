// Deleting a backup by its name.  Calls block.
#pragma once

#include "backup/repository/repository.h"

namespace tikv::client {

// What `backup delete` is asked to do.  A plain value.
struct Deletion {
  std::string name;
  bool with_increments = false;
  bool forget_removal = false;  // Other runs that have begun to remove these backups are gone.
  bool dry_run = false;
};

// Removes what has the name in `catalog`, be it complete, unfinished or damaged, and returns the
// names that go.  Aborted, and nothing is removed, if the name has passed to another backup since
// the catalog was loaded, or another increment has been built on it.  FailedPrecondition if an
// unfinished switchover needs it.
absl::StatusOr<std::vector<std::string>> DeleteBackup(Repository* repository,
                                                      const Catalog& catalog,
                                                      const Deletion& deletion, Progress* progress);

// Removes the cluster's log if no backup is left that it could continue, not even an unfinished
// one. Returns whether any file went.  Pieces that are written meanwhile stay.
absl::StatusOr<bool> DeleteUnusedLog(Repository* repository, uint64_t cluster_id);

}  // namespace tikv::client
