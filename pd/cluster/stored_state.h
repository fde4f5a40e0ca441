// StoredState: what the metadata store holds of the cluster, decoded.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "pd/cluster/keys.h"
#include "pd/cluster/state.h"
#include "pd/core/merge_history.h"

namespace tikv::pd {

// A value, whose members go to the parts that own them.
struct StoredState {
  // `records`: all below the root of `keys`.  `config_text`: this member's file, which supplies the
  // settings that are not stored.  DataLoss names a record without which no leader may serve.
  static absl::StatusOr<StoredState> Decode(const std::vector<meta::KeyValue>& records,
                                            const Keys& keys, const std::string& config_text,
                                            int64_t now_ms);

  std::optional<metapb::Cluster> cluster;  // nullopt before the bootstrap.
  int64_t bootstrap_time_s = 0;
  std::string first_region;  // The bootstrap's, serialized.
  uint64_t id_bound = 0;
  int format = 0;
  Config config;
  std::set<std::string> markers;
  uint64_t external_ts = 0;
  StoreTable stores;
  MergeHistory merges;
  RuleTable rules;
  LabelTable labels;
  KeyspaceTable keyspaces;
  GcScopes gc;
  GrantTable access;
  std::map<std::string, uint64_t> over_quota;  // Bytes by tenant.
  std::vector<SchedulerEntry> schedulers;
  DrAutoSync dr;

  // For Host::warn and Host::report.
  std::vector<std::string> warnings;
  std::vector<std::pair<std::string, std::string>> reports;
};

}  // namespace tikv::pd
