// Finding out whose backups a command means, where several clusters share a location.  Calls block.
#pragma once

#include <string>
#include <vector>

#include "backup/repository/repository.h"

namespace tikv::client {

// What the user has said.
struct CatalogChoice {
  std::string cluster_id = {};
  std::string name = {};  // Of a backup.
  bool by_time = false;
};

// Of the clusters that have any backup; `cluster_id` may name one.
absl::StatusOr<std::vector<Catalog>> LoadCatalogs(Repository* repository,
                                                  const std::string& cluster_id);
// FailedPrecondition if the choice could mean several.
absl::StatusOr<Catalog> ChooseCatalog(Repository* repository, const CatalogChoice& choice);

}  // namespace tikv::client
