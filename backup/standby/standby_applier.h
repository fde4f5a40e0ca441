// StandbyApplier: brings a standby forward, while clients read it.
#pragma once

#include "backup/restore/restorer.h"

namespace tikv::client {

// It carries out the plans of a restore.  Versions arrive above the position, where no client
// reads, and then the position moves.  After an interruption, the same work is done again.  Calls
// block. Not thread-safe.
class StandbyApplier {
 public:
  // All must outlive it.  Whenever it is called, the claim is acquired, and its state follows().
  StandbyApplier(ClusterLink* cluster, Repository* repository, RestoreClaim* claim,
                 uint64_t rate_limit, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        claim_(*claim),
        progress_(*progress),
        restorer_(cluster, repository, claim, rate_limit, progress) {}

  // One step of bounded size towards `ts`.  REQUIRES: the index reaches from the position to there.
  absl::Status ApplyLog(const LogIndex& index, uint64_t ts);
  // OutOfRange if the data differs from the increment's afterwards.  REQUIRES: it has all versions
  // from the position on.
  absl::Status ApplyIncrement(const Manifest& increment);
  // Replaces all raw keys.
  absl::Status ApplyRaw(const Manifest& backup);

 private:
  absl::Status FollowSettings(const SettingsNote& note);
  absl::Status ApplyStretch(LogReader* log, const LogPiece& notes, uint64_t ts);
  absl::Status LoadFiles(const RestorePlan& plan, const BackupDetails& details);
  // Whether that was enough to make the ranges read as the copy does.
  absl::StatusOr<bool> RepeatChanges(const RestoreStep& copy, const BackupDetails& details);
  absl::Status ReplaceRanges(const RestoreStep& copy);
  absl::StatusOr<Checksum> MeasureAt(const RangeSet& ranges, uint64_t ts);
  absl::Status Load(const RestoreStep& step);
  absl::Status Announce(uint64_t ts);
  absl::Status MoveTo(uint64_t ts, const RestorePlan& plan);
  StandbyState& standby() { return claim_.standby(); }

  ClusterLink& cluster_;
  Repository& repository_;
  RestoreClaim& claim_;
  Progress& progress_;
  Restorer restorer_;
  uint64_t settings_ts_ = 0;  // Of the last SettingsNote that was applied.
};

}  // namespace tikv::client
