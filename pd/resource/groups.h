// What the gRPC and HTTP services do with resource groups.  Thread-safe, but not for event loops:
// these functions take the cluster's lock and may read from disk.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

#include "lib/base/callback.h"
#include "pd/resource/group_records.h"

namespace tikv::pd {

class Cluster;

// The groups of a keyspace that exists, or of the null keyspace, whose name is empty.
struct KeyspaceGroups {
  std::string keyspace_name;
  GroupRecords records;
};

// NotFound for an unknown keyspace; Unavailable unless this member serves.
absl::StatusOr<KeyspaceGroups> OpenResourceGroups(Cluster* cluster, uint32_t keyspace);

// `done` runs once the change is durable, or with an error of OpenResourceGroups or GroupRecords.
void PutResourceGroup(Cluster* cluster, const ResourceGroup& group, Callback<absl::Status> done);
void DeleteResourceGroup(Cluster* cluster, uint32_t keyspace, const std::string& name,
                         Callback<absl::Status> done);

}  // namespace tikv::pd
