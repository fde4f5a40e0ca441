// Ties a store's Raft log to its engine, since they may be on different disks.  With another log,
// the store would forget its votes and the entries that it has acknowledged.
//
// The log's owner record holds the cluster id, the store id and the number of starts, each as 8
// big-endian bytes.  The engine holds that number too.  Releases before 0.2.0 ignore both; their
// logs are recognized by the replicas in them.
#pragma once

#include <absl/status/status.h>

#include <string>

#include "lib/engine/engine.h"
#include "lib/raftlog/raft_log.h"
#include "server/control/identity.h"

namespace tikv::server {

// FailedPrecondition if the store has had a log and `dir` has none.  Call it before opening the
// log, which would create one.
absl::Status CheckLogExists(const engine::Reader& engine, FileSystem* fs, const std::string& dir);

// Empty if the log does not say.
config::DataIdentity OwnerOf(const raftlog::RaftLog& log);

// FailedPrecondition if the log is another store's, or a copy from before the latest start.
absl::Status CheckLogOwner(const engine::Reader& engine, const raftlog::RaftLog& log,
                           const std::string& dir);

// Records this start durably in both.  Call it after the checks, before others append to the log.
absl::Status ClaimLog(const StoreIdentity& identity, engine::KvEngine* engine,
                      raftlog::RaftLog* log);

// For an error in reading an entry that the engine's write-ahead log refers to.
absl::Status ExplainUnresolved(const absl::Status& status, const std::string& dir);

}  // namespace tikv::server
