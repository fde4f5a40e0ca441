// Milestones: how a store finds out that its engine has lost synced writes.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>

#include "lib/engine/engine.h"
#include "lib/raftlog/raft_log.h"

namespace tikv::server {

// When its WAL is damaged, RocksDB silently goes back to what was written before that place.  Most
// of the loss is applied again from the Raft log, but destroyed replicas would return without their
// votes.  So such changes are numbered, in the engine and then in the Raft log.  Each writer has a
// sequence of its own, because concurrent writes reach the WAL in any order.  Not thread-safe.
class Milestones {
 public:
  static constexpr size_t kMaxWriters = 256;

  // Continues the sequence of `writer`.  DataLoss if the engine is behind the log.
  static absl::StatusOr<Milestones> Load(size_t writer, const engine::Reader& engine,
                                         const raftlog::RaftLog& log);

  // Numbers the changes in `batch`.  Append `record` to the log once the batch is durable.
  void Add(engine::WriteBatch* batch, raftlog::LogBatch* record);

 private:
  Milestones(size_t writer, uint64_t last) : writer_(writer), last_(last) {}

  size_t writer_;
  uint64_t last_;
};

}  // namespace tikv::server
