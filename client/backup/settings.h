// What PD holds that belongs to a cluster's data: keyspaces, resource groups and rules.  Calls
// block.
#pragma once

#include "client/backup/catalog.h"
#include "client/backup/cluster_link.h"
#include "client/backup/log_piece.h"
#include "client/backup/progress.h"

namespace tikv::client {

// As PD lists them; none unless the API version is V2.
absl::StatusOr<nlohmann::json> ReadKeyspaces(ClusterLink* cluster);
// `log`: as for RestorePlan.
nlohmann::json KeyspacesAt(const RestorePoint& point, const LogPiece& log);
// A change of state cannot be undone, so only a cluster that does not serve yet may update.
enum class ExistingKeyspaces { kKeep, kUpdate };
// Creates them under their old ids.
absl::Status RestoreKeyspaces(ClusterLink* cluster, const nlohmann::json& keyspaces,
                              ExistingKeyspaces existing = ExistingKeyspaces::kUpdate);
// The keyspace `name`.  If there is none, it is created with the settings of `original`.
absl::StatusOr<nlohmann::json> FindOrCreateKeyspace(ClusterLink* cluster, const std::string& name,
                                                    const nlohmann::json& original,
                                                    const nlohmann::json& settings);

// Resource groups, placement rules, region label rules and the keyspaces' own GC lifetimes: an
// object for each kind, with its items by name.
absl::StatusOr<nlohmann::json> ReadSettings(ClusterLink* cluster);
// Replaces items of the same names.  Warns of each that PD refuses, such as a rule that matches no
// store.  REQUIRES: the keyspaces exist.
absl::Status RestoreSettings(ClusterLink* cluster, const nlohmann::json& settings,
                             Progress* progress);

}  // namespace tikv::client
