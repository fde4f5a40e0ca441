// Removing backups that a retention rule no longer keeps.  Calls block.
#pragma once

#include "backup/repository/repository.h"

namespace tikv::client {

// Returns the names, and takes them out of the catalog.
absl::StatusOr<std::vector<std::string>> Prune(Repository* repository, Catalog* catalog,
                                               const Retention& retention, WallTime now,
                                               bool dry_run, Progress* progress);

// Prunes after `backup` was made, and tells what is left.  Loads the catalog only if something may
// have expired.  A failure to remove is only a warning.
absl::StatusOr<CatalogSummary> PruneAfter(const Manifest& backup, Repository* repository,
                                          const std::optional<Retention>& retention, WallTime now,
                                          Progress* progress);

// Removes the standby's pin, also from its catalog.  A standby that is alive soon writes it again.
absl::Status ForgetStandby(Repository* repository, std::vector<Catalog>* catalogs,
                           const std::string& standby_id, bool dry_run);

}  // namespace tikv::client
