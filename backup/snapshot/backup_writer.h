// BackupWriter: has the stores write the files of one backup, and writes its metadata.
#pragma once

#include "backup/cluster/collector.h"
#include "backup/snapshot/create.h"

namespace tikv::client {

// Calls block.  Not thread-safe.
class BackupWriter {
 public:
  // All must outlive it.  `parent` is null for a full backup.  The caller has claimed the backup.
  BackupWriter(ClusterLink* cluster, Repository* repository, const BackupOptions* options,
               const Manifest* parent, Manifest* backup, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        options_(*options),
        parent_(parent),
        backup_(*backup),
        progress_(*progress) {}

  // Writes what earlier runs have not, and fills in the manifest, but does not commit it.
  // OutOfRange if GC has passed the backup, or if it differs from the cluster.
  absl::Status Write();
  // In its place: the transactional data of these ranges alone, with a kChangedPart if there is a
  // parent.  REQUIRES: GC is held.
  absl::Status WriteRanges(const RangeSet& ranges);
  // Whether there is work that another run could resume.
  bool has_files() const { return has_files_; }

  // Write does this too, and leaves the hold in place.
  absl::Status HoldGc();
  void ReleaseGc();

 private:
  std::string Holder() const;
  Duration HoldTime() const;
  absl::Status AddEtcdKeys();
  absl::Status WriteTxn();
  absl::Status CopyChangedRanges(const BackupDetails& parent, bool whole_segments);
  absl::Status AddLateChanges();
  absl::StatusOr<ChecksumMap> Measure(const RangeSet& ranges);

  // Returns the checksums of the data, or for an increment's kTxnPart the changes to them.
  absl::StatusOr<ChecksumMap> WritePart(const std::string& part, const RangeSet& ranges);
  Collection PlanCollection(const std::string& part, const RangeSet& ranges);
  absl::Status CollectFiles(const std::string& part, Collection collection,
                            backup::BackupMeta* meta);
  absl::Status SaveMeta(const std::string& part, const backup::BackupRequest& request,
                        backup::BackupMeta meta);

  ClusterLink& cluster_;
  Repository& repository_;
  const BackupOptions& options_;
  const Manifest* const parent_;
  Manifest& backup_;
  Progress& progress_;
  BackupDetails details_;
  MonotonicTime renew_hold_at_;
  bool has_files_ = false;
};

}  // namespace tikv::client
