// Finding out what a cluster holds, before it is copied.  Calls block.
#pragma once

#include "backup/cluster/cluster_link.h"

namespace tikv::client {

// Upstream stores report API V1 even with storage.enable-ttl.  This corrects the link's version.
absl::Status DetectTtl(ClusterLink* cluster);

// The parts to copy; `only` is the user's choice, or "".  FailedPrecondition if raw keys would be
// left out although the user has not chosen, or would break an upstream store's transactional scan.
absl::StatusOr<std::vector<std::string>> ChooseParts(ClusterLink* cluster, const std::string& only);

// Those of a cluster with API V1 and transactional data.
absl::StatusOr<std::vector<std::string>> PartsWithTransactions(ClusterLink* cluster);

// FailedPrecondition if there are raw keys outside the default column family.  REQUIRES: API V1 or
// V1TTL.
absl::Status CheckOtherFamilies(ClusterLink* cluster);

}  // namespace tikv::client
