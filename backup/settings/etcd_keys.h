// The keys of applications that use PD as their etcd.  Keys with a lease are left out, since they
// end with their client's session.  Calls block.
#pragma once

#include <map>
#include <string>

#include "backup/cluster/cluster_link.h"
#include "backup/cluster/restore_claim.h"

namespace tikv::client {

using EtcdKeys = std::map<std::string, std::string>;

// As of one revision.  ResourceExhausted if they have more than 32 MiB.
absl::StatusOr<EtcdKeys> ReadEtcdKeys(ClusterLink* cluster);

// What becomes of the keys that the cluster has.
enum class EtcdMerge {
  kAddMissing,
  kOverwrite,
  kMirror,  // Also deletes all others.
};
// No fence guards these keys, so each write depends on `claim`: a run that has stalled must not
// undo what clients have written since.  It may be null only for kAddMissing.
absl::Status RestoreEtcdKeys(ClusterLink* cluster, const EtcdKeys& keys, EtcdMerge merge,
                             const RestoreClaim* claim);

}  // namespace tikv::client
