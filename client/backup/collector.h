// Asks all stores for a backup, and again for what is missing, until every key is covered.
#pragma once

#include <functional>

#include "client/backup/cluster_link.h"
#include "client/backup/manifest.h"
#include "client/backup/progress.h"
#include "proto/brpb.pb.h"

namespace tikv::client {

// For all data of a part (kTxnPart or kRawPart) as of `ts`, to be written nowhere.
backup::BackupRequest NewBackupRequest(const ClusterLink& cluster, const std::string& part,
                                       uint64_t ts);

// One backup of one part.
struct Collection {
  backup::BackupRequest request;
  rpc::Metadata headers;
  // Called after each answer, and at least once a second.  An error ends the collection.
  std::function<absl::Status()> tick = absl::OkStatus;
  Progress* progress = nullptr;  // May be null.
  std::string phase;
};

// Adds to the `files` and `ranges` of `meta`, and does not ask for the ranges that it has. Resolves
// locks, and follows splits, merges and leaders.  Blocks.
absl::Status Collect(ClusterLink* cluster, const Collection& collection, backup::BackupMeta* meta);

// Of what such a request finds.
absl::StatusOr<Checksum> ComputeChecksum(ClusterLink* cluster, const backup::BackupRequest& request,
                                         Progress* progress);
// Whether it finds anything.  Stops at the first region that has something.
absl::StatusOr<bool> FindsData(ClusterLink* cluster, const backup::BackupRequest& request);
// Whether a transaction has left a record, even of a deletion.  REQUIRES: API V1.
absl::StatusOr<bool> HasWriteRecords(ClusterLink* cluster);

}  // namespace tikv::client
