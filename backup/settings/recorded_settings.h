// All that a restore brings besides the data: keyspaces, grants, resource groups and rules.  Calls
// block.
#pragma once

#include "backup/cluster/restore_claim.h"
#include "backup/repository/repository.h"
#include "backup/settings/access_plan.h"
#include "backup/settings/etcd_keys.h"
#include "backup/settings/settings.h"

namespace tikv::client {

// What a restore does with the mode and the grants.
enum class AccessChoice {
  kRestore,  // Without grants that may have been revoked since.
  kRegrant,  // With those too.
  kSkip,
};

// Those of a restore's point in time.  A plain value.
struct RecordedSettings {
  // `log`: as for RestorePlan.
  static absl::StatusOr<RecordedSettings> Read(Repository* repository, const RestoreSource& source,
                                               const LogPiece& log, AccessChoice choice);
  static absl::StatusOr<RecordedSettings> OfCluster(ClusterLink* cluster);  // Without etcd keys.
  static RecordedSettings Of(const SettingsNote& note);

  // For a cluster behind a fence.
  absl::Status Fill(const RestoreClaim& claim, Progress* progress) const;
  // For a cluster that serves.  Its keyspaces stay as they are.
  absl::Status AddTo(ClusterLink* cluster, Progress* progress) const;
  // For a standby, again and again.  Updates `state`, but does not save it.
  absl::Status Follow(const RestoreClaim& claim, StandbyState* state, Progress* progress) const;

  nlohmann::json keyspaces;
  nlohmann::json settings;
  AccessRecord access;
  EtcdKeys etcd_keys;   // Of the last backup.  A standby gets them only when it is promoted.
  std::string warning;  // Of what is missing from them.
};

// For a former primary: counts its settings as its successor's, so that what is revoked or deleted
// there goes here too.
absl::Status AdoptOwnSettings(const RestoreClaim& claim, StandbyState* state, Progress* progress);

}  // namespace tikv::client
