// Restoring a whole cluster, or a part of one.  Calls block.
#pragma once

#include "backup/restore/restorer.h"
#include "backup/settings/recorded_settings.h"

namespace tikv::client {

// The keys that a partial restore takes, and where it puts them.
struct KeySelection {
  std::string Text() const;

  std::string keyspace, to_keyspace;  // "": none, or the default one under API V2.
  std::string prefix, to_prefix;      // Within the keyspaces.
  KeyRange range;                     // Within the prefixes.
};

// A plain value, which points into a Catalog.
struct RestoreOptions {
  RestoreSource source;
  std::optional<KeySelection> selection;  // nullopt: the whole cluster.
  std::string request;                    // For RestoreState.
  uint64_t rate_limit = 0;                // Bytes of files per second and store; 0: none.
  bool standby = false;                   // The fence stays, and lets readers in.
  bool clear = false;                     // Of a standby: deletes all that the cluster has first.
  AccessChoice access = AccessChoice::kRestore;
};

// What the user should know of a finished restore.
struct RestoreResult {
  RangeSet inexact;   // As in RestorePlan.
  uint64_t keys = 0;  // Of a partial restore.
};

// Begins or resumes one.  Nothing is written unless every file is there with its size, and the
// destination is empty.  `claim` must have the scope that the options imply.
absl::StatusOr<RestoreResult> Restore(ClusterLink* cluster, Repository* repository,
                                      RestoreClaim* claim, const RestoreOptions& options,
                                      Progress* progress);

// The first and the last step of filling a whole cluster, which migrations share.  This gives the
// cluster's history a new identity.  FailedPrecondition if the cluster has another API version, or
// data that is not from an unfinished run of the same job.
absl::Status ClaimCluster(ClusterLink* cluster, RestoreState job, const std::string& api_version,
                          RestoreClaim* claim);
absl::Status OpenCluster(ClusterLink* cluster, uint64_t history_start_ts, RestoreClaim* claim);

void WarnOfInexact(const RangeSet& ranges, Progress* progress);

}  // namespace tikv::client
