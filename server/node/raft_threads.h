// RaftThreads: the threads of the raftstore's pipeline.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "lib/env/posix/strand_group.h"
#include "lib/env/posix/thread_executor.h"

namespace tikv::server {

// Each stage has threads of its own: "raftstore_N", "store-writer" and "apply-N".  With one shard
// and one apply worker, as on a small machine, waking a thread for each stage would cost more than
// the work.  The three then share "raftstore_0" for as long as none of them blocks.
class RaftThreads {
 public:
  // Both counts are clamped to between 1 and 256.
  RaftThreads(size_t shards, size_t apply_workers, Clock* clock);

  const std::vector<Executor*>& shards() const { return shards_; }
  Executor* log_writer() const { return log_writer_; }
  Executor* log_syncer() const { return log_syncer_; }  // Null if the stages share a thread.
  const std::vector<Executor*>& apply_workers() const { return apply_workers_; }

  // As ThreadExecutor::Stop.
  void Stop();

 private:
  std::optional<StrandGroup> group_;
  std::vector<std::unique_ptr<ThreadExecutor>> threads_;
  std::vector<Executor*> shards_;
  Executor* log_writer_ = nullptr;
  Executor* log_syncer_ = nullptr;
  std::vector<Executor*> apply_workers_;
};

}  // namespace tikv::server
