// Restoring backups into an empty cluster.
#pragma once

#include "client/backup/cluster_link.h"
#include "client/backup/repository.h"

namespace tikv::client {

// How far a restore or migration has come.  The target's PD keeps it, so any machine can resume.
struct RestoreState {
  // Empty if the cluster has seen neither.
  static absl::StatusOr<RestoreState> Read(ClusterLink* cluster);

  std::string job;      // Says what is being restored, in words.
  uint64_t source = 0;  // The id of the cluster that was backed up.
  uint64_t ts = 0;      // Of a restore: its point in time.
  uint64_t txn_ts = 0;  // The transactional data is complete as of this timestamp.
  std::string part;     // The part that is being loaded,
  uint64_t loaded = 0;  // and how many of its groups of files are there.
  bool finished = false;
};

// The steps of a restore or migration.  Each may be repeated after an interruption.  They block.
// Not thread-safe.
class Restorer {
 public:
  // All must outlive it.  `rate_limit`: bytes of files per second and store; 0: none.
  Restorer(ClusterLink* cluster, Repository* repository, uint64_t rate_limit, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        rate_limit_(rate_limit),
        progress_(*progress) {}

  // Takes the cluster for this job.  FailedPrecondition if it has another API version, or data that
  // is not from an unfinished run of the same job.  AlreadyExists if the job has finished.
  absl::Status Begin(const RestoreState& job, const std::string& api_version);
  // Each creates the backup's keyspaces, raises PD's timestamp, loads what is not there yet, and
  // compares the checksum where the backup has one.
  absl::Status LoadTxn(const RestorePoint& point);
  absl::Status LoadRaw(const Manifest& backup);
  // DataLoss unless all that is visible of a part now has this checksum.
  absl::Status Compare(const std::string& part, const Checksum& expected);
  absl::Status Finish();

 private:
  absl::StatusOr<bool> HasData();
  absl::Status Prepare(const nlohmann::json& keyspaces, uint64_t ts);
  absl::Status LoadPart(const Manifest& backup, const std::string& part, uint64_t ts);
  absl::Status Save();

  ClusterLink& cluster_;
  Repository& repository_;
  const uint64_t rate_limit_;
  Progress& progress_;
  RestoreState state_;
  uint64_t total_bytes_ = 0;  // Of the files that are being loaded,
  uint64_t done_bytes_ = 0;   // and of the parts among them that are there.
};

// All steps.  Nothing is written unless every file is there with its size.
absl::Status Restore(ClusterLink* cluster, Repository* repository, const RestorePoint& point,
                     uint64_t rate_limit, Progress* progress);

}  // namespace tikv::client
