// Asks all stores for a backup, and again for what is missing, until every key is covered.
#pragma once

#include <functional>

#include "backup/cluster/cluster_link.h"
#include "backup/port/progress.h"
#include "backup/repository/manifest.h"
#include "proto/brpb.pb.h"

namespace tikv::client {

// For all data of a part (kTxnPart or kRawPart) as of `ts`, to be written nowhere.
backup::BackupRequest NewBackupRequest(const ClusterLink& cluster, const std::string& part,
                                       uint64_t ts);

// One backup of one part.
struct Collection {
  backup::BackupRequest request;
  RangeSet ranges = RangeSet::All();  // Within those of the request.
  rpc::Metadata headers = {};
  // Called after each answer, and at least once a second.  An error ends the collection.
  std::function<absl::Status()> tick = absl::OkStatus;
  Progress* progress = nullptr;  // May be null.
  std::string phase = {};
  // Of a raw part: look for protocol::kLookalikeKeys, even if PD has recorded none.
  bool find_lookalikes = false;
};

// Adds to the `files` and `ranges` of `meta`, and does not ask for the ranges that it has. Resolves
// locks, and follows splits, merges and leaders.  Blocks.
absl::Status Collect(ClusterLink* cluster, const Collection& collection, backup::BackupMeta* meta);

// Of what it finds.
absl::StatusOr<ChecksumMap> ComputeChecksums(ClusterLink* cluster, Collection collection);
// Whether it finds anything.  Stops at the first region that has something.
absl::StatusOr<bool> FindsData(ClusterLink* cluster, Collection collection);
// Whether the column family "write" or "lock" has anything for these transactional keys, even a
// deletion.  REQUIRES: the cluster is_current(), or it is "write" under API V1.
absl::StatusOr<bool> HasRecords(ClusterLink* cluster, const std::string& cf, const KeyRange& range);

}  // namespace tikv::client
