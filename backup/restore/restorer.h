// Restorer: loads backups into a claimed destination, and checks what has arrived.
#pragma once

#include "backup/cluster/restore_claim.h"
#include "backup/repository/log_reader.h"
#include "backup/restore/restore_plan.h"
#include "backup/restore/row_loader.h"

namespace tikv::client {

// Each call may be repeated after an interruption, and loads only what is not there yet.  DataLoss
// means that the cluster's data differs from the backup's.  Calls block.  Not thread-safe.
class Restorer {
 public:
  // All must outlive it.  `rate_limit`: bytes of files per second and store; 0: none.
  Restorer(ClusterLink* cluster, Repository* repository, RestoreClaim* claim, uint64_t rate_limit,
           Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        claim_(*claim),
        rate_limit_(rate_limit),
        progress_(*progress) {}

  // A whole restore keeps the versions and their timestamps.  A partial one writes each step at a
  // new timestamp, so that it wins over deletions and leaves older snapshots as they are.
  absl::Status LoadTxn(const RestorePlan& plan, const KeyMapping& keys);
  absl::Status LoadRaw(const Manifest& backup, const KeyMapping& keys);
  // After LoadTxn.  It starts over after an interruption.
  absl::Status LoadLog(const RestorePlan& plan, const KeyMapping& keys, LogReader* log);

  // These two leave the comparison to the caller.  `commit_ts`: the new timestamp, or 0.
  absl::Status Load(const RestoreStep& step, const KeyMapping& keys, uint64_t commit_ts);
  // Calls `on_row` before it sends each of the plan's rows.
  absl::Status LoadRows(const RestorePlan& plan, const KeyMapping& keys, LogReader* log,
                        absl::FunctionRef<absl::Status(const LogRow&)> on_row);
  // Counts each version in (after_ts, ts], or with 0 what is visible at `ts`.
  absl::StatusOr<Checksum> MeasureVersions(const std::string& part, const RangeSet& ranges,
                                           uint64_t after_ts, uint64_t ts);
  // Of what is visible now.
  absl::StatusOr<Checksum> Measure(const std::string& part, const RangeSet& ranges);
  // Of the raw keys that do not expire by that Unix time.
  absl::StatusOr<Checksum> MeasureRawKeys(const RangeSet& ranges, uint64_t horizon);
  absl::Status Compare(const std::string& part, const RangeSet& ranges, const Checksum& expected);

 private:
  bool IsLoaded(const RestoreStep& step) const;
  absl::Status CountRecords(const RestoreStep& step, const RangeSet& ranges, uint64_t commit_ts);
  absl::Status CompareLog(const RestorePlan& plan, const Checksum& expected);
  bool MayHaveExpired(const std::string& part, uint64_t found, uint64_t expected);

  ClusterLink& cluster_;
  Repository& repository_;
  RestoreClaim& claim_;
  const uint64_t rate_limit_;
  Progress& progress_;
  VersionSender small_writes_{&cluster_};
  uint64_t total_bytes_ = 0;  // Of the parts that are being loaded,
  uint64_t done_bytes_ = 0;   // and of those among them that are there.
};

}  // namespace tikv::client
