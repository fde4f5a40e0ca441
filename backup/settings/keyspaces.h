// The keyspaces of a backup, and how another cluster gets them.  A keyspace is JSON, as PD shows
// it. Calls block.
#pragma once

#include "backup/cluster/cluster_link.h"
#include "backup/port/progress.h"
#include "backup/repository/catalog.h"
#include "backup/repository/log_piece.h"

namespace tikv::client {

// None unless the API version is V2.
absl::StatusOr<nlohmann::json> ReadKeyspaces(ClusterLink* cluster);
// Those that the chain has lost by then count as being purged, since its backups may have their raw
// data.  `log`: as for RestorePlan.
nlohmann::json KeyspacesAt(const RestorePoint& point, const LogPiece& log);
// Both lists in one.  `later` wins where they share an id or a name.
nlohmann::json MergeKeyspaces(const nlohmann::json& earlier, const nlohmann::json& later);

// Whether it is too late to undo its deletion.
bool IsBeingPurged(const nlohmann::json& keyspace);
// A pending deletion is not restored, or it could destroy what the restore is to bring back.  Such
// a keyspace is disabled instead.
nlohmann::json WithoutDeletion(nlohmann::json keyspace);
// Names those keyspaces; "" if there are none.
std::string PendingDeletionsWarning(const nlohmann::json& keyspaces);

// For a cluster that does not serve yet: creates them under their old ids, or updates them, and
// waits until their states are in force.
absl::Status RestoreKeyspaces(ClusterLink* cluster, const nlohmann::json& keyspaces,
                              Progress* progress);
// The same for a standby, which also deletes those that only earlier calls have listed.
absl::Status FollowKeyspaces(ClusterLink* cluster, const nlohmann::json& keyspaces,
                             Progress* progress);
// What is known of a cluster that is to be loaded anew.
struct ReloadFacts {
  bool after_recovery = false;  // The source's PD may have lost keyspaces that it has not purged.
  bool is_standby = false;      // Its keyspaces await deletion only if the source has purged them.
};
// FailedPrecondition if the cluster has used an id in another way than the source has or may yet.
// PD never gives an id to a second keyspace.
absl::Status CheckSameKeyspaceIds(ClusterLink* cluster, const nlohmann::json& keyspaces,
                                  ReloadFacts facts);
// FailedPrecondition if RestoreKeyspaces would find one of their ids or names taken, or one of them
// with another kind of GC.
absl::Status CheckKeyspacesFit(ClusterLink* cluster, const nlohmann::json& keyspaces);
// For a new standby.  FailedPrecondition if it has used any other id: the primary may come to need
// that id, or that keyspace's name.
absl::Status CheckNoOtherKeyspaces(ClusterLink* cluster, const nlohmann::json& keyspaces);
// Whether the cluster has data of keyspaces that its PD does not list.
absl::StatusOr<bool> HasUnlistedKeyspaces(ClusterLink* cluster);
// For a cluster that serves: only creates the missing ones, and warns of those in another state.
// Returns all but those that it has purged since.
absl::StatusOr<nlohmann::json> AddMissingKeyspaces(ClusterLink* cluster,
                                                   const nlohmann::json& keyspaces,
                                                   Progress* progress);

// Waits until the stores enforce the keyspaces' states and the access table, and warns of those
// that are unreachable.
absl::Status AwaitStores(ClusterLink* cluster, Progress* progress);

}  // namespace tikv::client
