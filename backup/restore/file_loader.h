// Brings the files of one part of a backup into a cluster.
#pragma once

#include "backup/cluster/restore_claim.h"
#include "backup/port/progress.h"
#include "backup/repository/checksum.h"
#include "proto/import_sstpb_service.pb.h"

namespace tikv::client {

// Files that are ingested together, and the user keys to take from them.
struct FileGroup {
  uint64_t Size() const;
  Checksum Contents() const;

  std::vector<const backup::File*> files;  // Of a BackupMeta; write records before their values.
  KeyRange range;
};
// Those that have keys in `ranges`, ascending.
std::vector<FileGroup> GroupFiles(const backup::BackupMeta& meta, const RangeSet& ranges);

// What to load, and how.
struct LoadPlan {
  std::string part;
  std::vector<FileGroup> groups;  // Their ranges are those after the rule.
  // Has the location, the cipher, the rule and the request type.
  import_sstpb::DownloadRequest download;
  uint64_t rate_limit = 0;  // Bytes of files per second and store; 0: none.
};

// Splits and scatters regions, and has each one's leader download and ingest its share.  Goes on
// from the claim's `loaded` and `records`, and saves them now and then.  Loading a file twice does
// no harm.  Blocks.
absl::Status LoadFiles(ClusterLink* cluster, const LoadPlan& plan, RestoreClaim* claim,
                       Progress* progress);

// ---- the steps of any import into one region ----
import_sstpb::SSTMeta NewImportMeta(const RegionLeader& leader, kvrpcpb::APIVersion api);
absl::Status IngestStaged(ClusterLink* cluster, const RegionLeader& leader,
                          const std::vector<import_sstpb::SSTMeta>& files, uint64_t fence);
// After a failure.
void ClearStaged(ClusterLink* cluster, const RegionLeader& leader,
                 const import_sstpb::SSTMeta& meta);
// The status of a call, as Unavailable if it may be repeated.
absl::Status ImportStatus(const absl::Status& status);

}  // namespace tikv::client
