// StandbyApplier: brings a standby forward along the log, while clients read it.
#pragma once

#include "backup/restore/restorer.h"

namespace tikv::client {

// Versions arrive above the position, where no client reads, and then the position moves.  After an
// interruption, the same work is done again.  Calls block.  Not thread-safe.
class StandbyApplier {
 public:
  // All must outlive it.  The claim is acquired, and its first backup is loaded.
  StandbyApplier(ClusterLink* cluster, Repository* repository, RestoreClaim* claim,
                 uint64_t rate_limit, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        claim_(*claim),
        progress_(*progress),
        restorer_(cluster, repository, claim, rate_limit, progress) {}

  // In steps of bounded size.  REQUIRES: the index reaches from the position to `ts`.
  absl::Status AdvanceTo(const LogIndex& index, uint64_t ts);

 private:
  absl::Status Step(LogReader* log, uint64_t ts);
  absl::Status ApplyRows(LogReader* log, uint64_t ts, const RangeSet& except = {});
  absl::Status ApplyCopy(const RangeNote& note, uint64_t ts);
  // Whether that was enough to make the ranges read as the copy does.
  absl::StatusOr<bool> RepeatChanges(const RangeNote& note);
  absl::Status ReplaceRanges(const RangeNote& note);
  absl::Status Load(const RangeNote& note, const std::string& part, uint64_t ts);
  absl::Status Clear(RangeSet ranges);
  absl::Status Announce(uint64_t ts);

  ClusterLink& cluster_;
  Repository& repository_;
  RestoreClaim& claim_;
  RestoreState& state_ = claim_.state();
  Progress& progress_;
  Restorer restorer_;
  uint64_t settings_ts_ = 0;  // Of the last SettingsNote that was applied.
};

}  // namespace tikv::client
