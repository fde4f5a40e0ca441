// Brings the files of one part of a backup into a cluster.
#pragma once

#include <functional>

#include "client/backup/cluster_link.h"
#include "client/backup/progress.h"
#include "proto/import_sstpb_service.pb.h"

namespace tikv::client {

// The files of one key range, which are ingested together.  They belong to a BackupMeta.
using FileGroup = std::vector<const backup::File*>;
// Ascending.
std::vector<FileGroup> GroupFiles(const backup::BackupMeta& meta);
uint64_t SizeOf(const FileGroup& group);

// What to load, and how.
struct LoadPlan {
  std::vector<FileGroup> groups;
  size_t loaded = 0;  // So many are there already.
  // Has the location, the cipher, the rule and the kind of data.
  import_sstpb::DownloadRequest download;
  uint64_t rate_limit = 0;  // Bytes of files per second and store; 0: none.
  // Told now and then how many of the first groups are loaded.  One call at a time.
  std::function<absl::Status(size_t)> checkpoint;
};

// Splits and scatters regions, and has each one's leader download and ingest its share.  Loading a
// file twice does no harm.  Blocks.
absl::Status LoadFiles(ClusterLink* cluster, const LoadPlan& plan, Progress* progress);

}  // namespace tikv::client
