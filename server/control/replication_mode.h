// ReplicationMode: turns PD's replication status into the raftstore's CommitRule.
#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "lib/env/file_system.h"
#include "proto/pdpb.pb.h"
#include "server/raftstore/peer/commit_rule.h"

namespace tikv::server {

// While the mode is dr-auto-sync, an empty file of that name lies in the data directory.  A store
// that starts with it commits nothing until PD has answered.  Not thread-safe.
class ReplicationMode {
 public:
  // `files` must outlive this object.
  ReplicationMode(FileSystem* files, const std::string& data_dir);

  const CommitRule& rule() const { return rule_; }
  bool dr_auto_sync() const { return rule_.mode != CommitRule::Mode::kMajority; }
  // Takes PD's answer to a heartbeat that left at `sent`.  The rule changes even if the file
  // cannot.
  absl::Status Update(const replication_modepb::ReplicationStatus& status, MonotonicTime sent);
  // Tells PD which state this store obeys.  REQUIRES: all shards have rule().
  void Acknowledge(pdpb::StoreHeartbeatRequest* heartbeat) const;

 private:
  FileSystem* const files_;
  const std::string marker_;
  bool marked_;
  CommitRule rule_;
  MonotonicTime last_sent_;
};

}  // namespace tikv::server
