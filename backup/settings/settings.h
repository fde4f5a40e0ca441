// What PD holds that belongs to a cluster's data: resource groups, rules and grants.  Calls
// block.
#pragma once

#include "backup/cluster/cluster_link.h"
#include "backup/port/progress.h"
#include "backup/settings/keyspaces.h"

namespace tikv::client {

// The keyspace `name`.  If there is none, it is created with the settings of `original`.
absl::StatusOr<nlohmann::json> FindOrCreateKeyspace(ClusterLink* cluster, const std::string& name,
                                                    const nlohmann::json& original,
                                                    const nlohmann::json& settings);

// Resource groups, placement rules, region label rules and the keyspaces' own GC lifetimes: an
// object for each kind, with its items by name.  Also an AccessRecord, if there has been a table.
absl::StatusOr<nlohmann::json> ReadSettings(ClusterLink* cluster);
// Leaves out the items that belong to a keyspace which is not among these.
nlohmann::json WithoutOtherKeyspaces(nlohmann::json settings, const nlohmann::json& keyspaces);
// All but the AccessRecord.  Replaces items of the same names.  Warns of each that PD refuses, such
// as a rule that matches no store.  REQUIRES: the keyspaces exist.
absl::Status RestoreSettings(ClusterLink* cluster, const nlohmann::json& settings,
                             Progress* progress);
// The same for a standby.  It also deletes the items of earlier calls that `settings` lacks, and
// changes a GC lifetime that came from such a call.
absl::Status MirrorSettings(ClusterLink* cluster, const nlohmann::json& settings,
                            Progress* progress);

}  // namespace tikv::client
