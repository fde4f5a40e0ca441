// AccessRestorer: gives a cluster the mode and the grants of another.
#pragma once

#include "backup/cluster/cluster_link.h"
#include "backup/port/progress.h"
#include "backup/settings/access_plan.h"

namespace tikv::client {

// It never lowers the mode, and never changes a grant that the cluster has of its own.  Every call
// blocks, may be repeated, and returns once its changes are in force.  Not thread-safe.
class AccessRestorer {
 public:
  // Both must outlive it.
  AccessRestorer(ClusterLink* cluster, Progress* progress)
      : cluster_(*cluster), progress_(*progress) {}

  // Changes nothing.  FailedPrecondition if `wanted` enforces and the cluster cannot, or if that
  // would lock the caller out.
  absl::Status Check(const AccessRecord& wanted);
  // For data that comes without its grants: FailedPrecondition if only `source` enforces.
  absl::Status CheckProtects(const AccessRecord& source);
  // If the cluster has ever had a table, takes the grants that it lacks out of `wanted`, and with
  // `also_mode` a higher mode, and warns of them.  For a cluster that may have revoked them since.
  absl::Status Withhold(AccessRecord* wanted, bool also_mode);

  // Adds the grants that the cluster lacks, and raises its mode.  Warns of each grant that PD
  // refuses.  REQUIRES: the keyspaces are restored.
  absl::Status Add(const AccessRecord& wanted);
  // The same with no grant but the caller's.
  absl::Status AddMode(AccessRecord wanted);
  // For a standby: also changes and revokes the grants that it has from earlier calls.
  absl::Status Follow(const AccessRecord& wanted);
  // For a former primary: these grants count as those of earlier calls.
  absl::Status Adopt(const AccessRecord& own);

 private:
  absl::Status ReadTarget();
  std::string Obstacle() const;
  std::string LockableCaller() const;
  absl::StatusOr<GrantChanges> Plan(const AccessRecord& wanted,
                                    const std::set<std::string>& followed);
  absl::Status Apply(const GrantChanges& changes, const AccessRecord& wanted);
  absl::Status SetGrants(const std::map<std::string, nlohmann::json>& grants);
  absl::Status Revoke(const std::string& name);
  absl::Status RaiseMode(const AccessRecord& wanted);

  ClusterLink& cluster_;
  Progress& progress_;
  // As ReadTarget has last found them.
  nlohmann::json access_;  // Null if PD has no access control.
  nlohmann::json keyspaces_;
  AccessRecord target_;
};

// The names of the first few, for a message.
std::string GrantNames(const std::map<std::string, nlohmann::json>& grants);

}  // namespace tikv::client
