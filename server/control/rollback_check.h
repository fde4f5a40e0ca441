// Notices that a store starts from an older copy of its directory.
//
// Heartbeats tell PD how far the Raft log is durable, so a log that ends earlier has been rolled
// back. The store then records a new id from PD.  All replicas that it ever had have lower ids, and
// their votes are not trusted until they have caught up.
#pragma once

#include <absl/status/statusor.h>

#include "lib/raftlog/raft_log.h"
#include "proto/extensions.pb.h"
#include "server/pdclient/pd_client.h"

namespace tikv::server {

// For the store's registration and its heartbeats.
replicapb::RollbackFields RollbackFieldsOf(const raftlog::RaftLog& log);

// Answers whether there was a rollback; the log and PD have recorded it by then.  Call it before
// anything is appended to the log.  `done` runs where PD's callbacks do, and `pd` and `log` must
// live until then.
void CheckForRollback(PdClient* pd, raftlog::RaftLog* log, metapb::Store store,
                      Callback<absl::StatusOr<bool>> done);

}  // namespace tikv::server
