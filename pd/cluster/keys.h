// Where PD keeps what in the metadata store, below "/pd/<cluster id>/".  The layout is the
// original's, which tools read.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/cluster_format.h"
#include "pd/meta/kv.h"

namespace tikv::pd {

// The records that one change writes.
using MetaOps = std::vector<meta::Op>;

// Every key by what it holds.  A value; thread-safe.
class Keys {
 public:
  // The kinds of records of a keyspace with its own safe points.
  static constexpr char kGcSafePoint[] = "gc_safe_point";
  static constexpr char kTxnSafePoint[] = "txn_safe_point";
  static constexpr char kBarriers[] =
      "service_safe_point";  // Followed by "/" and the barrier's id.
  static constexpr char kLifetimeMs[] = "gc_lifetime_ms";
  // Ends the record of a deletion that can no longer be undone.
  static constexpr char kPurging[] = " purging";

  explicit Keys(std::string root) : root_(std::move(root)) {}

  const std::string& root() const { return root_; }
  std::string AllocId() const { return root_ + "alloc_id"; }
  std::string Timestamp() const { return root_ + "timestamp"; }
  std::string Config() const { return root_ + "config"; }
  std::string Cluster() const { return root_ + "raft"; }
  std::string BootstrapTime() const { return root_ + "raft/status/raft_bootstrap_time"; }
  std::string Format() const { return root_ + kClusterFormatRecord; }
  std::string Stores() const { return root_ + "raft/s/"; }
  std::string Store(uint64_t id) const;
  std::string Regions() const { return root_ + "raft/r/"; }
  std::string Region(uint64_t id) const;
  std::string ExternalTimestamp() const { return root_ + "raft/external_timestamp"; }
  std::string Weights() const { return root_ + "schedule/store_weight/"; }
  std::string LeaderWeight(uint64_t store) const;
  std::string RegionWeight(uint64_t store) const;
  std::string Schedulers() const { return root_ + "scheduler_config/"; }
  std::string Scheduler(const std::string& name) const { return Schedulers() + name; }
  std::string GcSafePoint() const { return root_ + "gc/safe_point"; }
  std::string TxnSafePoint() const { return root_ + "gc/txn_safe_point"; }
  std::string HistoryStart() const { return root_ + "gc/history_start"; }
  std::string ServiceSafePoints() const { return root_ + "gc/safe_point/service/"; }
  std::string GlobalBarriers() const { return root_ + "gc/global_gc_barriers/"; }
  std::string Keyspaces() const { return root_ + "keyspaces/meta/"; }
  std::string Keyspace(uint32_t id) const;
  std::string LastKeyspaceId() const { return root_ + "keyspaces/last_id"; }
  std::string KeyspaceRecords() const { return root_ + "keyspaces/"; }
  std::string KeyspaceGc(const char* kind, uint32_t id) const;
  // Followed by an id.  The first holds a Unix time and perhaps kPurging, and the second a name.
  std::string KeyspaceDeletions() const { return root_ + "raft/keyspace_deletions/"; }
  std::string PurgedKeyspaces() const { return root_ + "raft/purged_keyspaces/"; }
  std::string AccessHead() const { return root_ + "raft/access/head"; }
  // Followed by a name.  The first holds a Grant, and the second a number of bytes.
  std::string Grants() const { return root_ + "raft/access/grants/"; }
  std::string OverQuota() const { return root_ + "raft/over_quota/"; }
  std::string Merges() const { return root_ + "merged_regions/"; }
  std::string LabelRules() const { return root_ + "region_label/"; }
  std::string RuleGroups() const { return root_ + "rule_group/"; }
  std::string PlacementRules() const { return root_ + "placement_rules/"; }
  std::string DrState() const { return root_ + "replication_mode/dr-auto-sync"; }
  std::string Marker(const std::string& name) const { return root_ + "cluster/markers/" + name; }

 private:
  std::string root_;
};

}  // namespace tikv::pd
