// Whether a backup belongs to a cluster's present history.  README.md has the reasoning.
// OutOfRange says why it does not.  Upstream clusters pass every check.  Calls block.
#pragma once

#include "backup/cluster/cluster_link.h"
#include "backup/repository/manifest.h"
#include "backup/repository/repository.h"
#include "protocol/range_change.h"

namespace tikv::client {

absl::StatusOr<protocol::HistoryEpoch> ReadEpoch(ClusterLink* cluster);
// Whether the epoch began with an unsafe recovery, or with a PD that was rebuilt or forced.
bool IsRecovery(std::string_view epoch_id);
// With a random id.  It begins now, but not before `after_ts` has passed.
protocol::HistoryEpoch NewEpoch(ClusterLink* cluster, std::string_view cause, uint64_t after_ts);

// The last time that a cluster was the primary at one location, which may have ended.
struct Tenure {
  uint64_t folder = 0;  // Manifest::cluster_id.
  uint64_t generation = 0;
  Promotion start = {};  // Unless the generation is the first.
  std::optional<Promotion> end = {};
};
absl::StatusOr<Tenure> FindTenure(ClusterLink* cluster, Repository* repository);

// Fills in the fields of a manifest that identify the history.  Call it before taking the
// timestamp.
absl::Status DescribeHistory(ClusterLink* cluster, Manifest* backup);

// PD's records of the backups at one location that may yet be resumed or continued.  Putting PD's
// volume back from a copy takes away those that began later.
class BackupRegistry {
 public:
  // `cluster` must outlive it.
  BackupRegistry(ClusterLink* cluster, const std::string& location_id)
      : cluster_(*cluster), folder_("backups/" + location_id + "/") {}

  // Also bounds the records that failed runs have left, but keeps that of `latest_ts`.
  absl::Status Add(const Manifest& backup, uint64_t latest_ts);
  void Remove(const BackupId& id);
  // Also compares the history's identity.
  absl::Status Check(const Manifest& backup);

 private:
  ClusterLink& cluster_;
  const std::string folder_;
};

// That every import and range deletion since `parent` is among the RangeChangesAfter it.
absl::Status CheckChangesKnown(ClusterLink* cluster, const Manifest& parent);
// Those that had not ended at `ts`.  REQUIRES: GC is held there.
absl::StatusOr<std::vector<protocol::RangeChange>> RangeChangesAfter(ClusterLink* cluster,
                                                                     uint64_t ts);

// Records those of another cluster, as far as this one has its data: up to `ts`.  Increments and
// watches can then go on from the other cluster's.
absl::Status InheritChanges(ClusterLink* cluster, const std::vector<protocol::RangeChange>& changes,
                            uint64_t ts);
// The destination of a partial restore, if one is unfinished.
absl::Status AddRangesBeingRestored(ClusterLink* cluster, RangeSet* ranges);

// Whether enough stores have restarted since `backup` began that old copies of their volumes could
// have outvoted the others.
absl::StatusOr<bool> QuorumRestartedSince(ClusterLink* cluster, const Manifest& backup);

}  // namespace tikv::client
