// Threads: the store's strands and pools, except for those of the listeners and of RocksDB.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <vector>

#include "lib/env/posix/thread_executor.h"
#include "server/metrics/pool_metrics.h"
#include "server/node/process.h"
#include "server/node/raft_threads.h"
#include "server/process/memory_keeper.h"

namespace tikv::server {

// Stopped in two steps, both before any part that their tasks use is destroyed.
struct Threads {
  explicit Threads(Process* owner) : process(*owner) {}

  // Call it once.
  std::vector<Executor*> StartSnapshotThreads();
  // Runs `task` on `background`, with a pause before each run.
  void Repeat(Duration pause, std::function<void()> task);
  // Those that work for clients.  Their tasks may wait for the others.
  void StopRequestThreads();
  void StopStoreThreads();

  Process& process;
  ThreadExecutor pd{{.name = "pd-worker"}, &process.clock};
  RaftThreads raft{process.config.raftstore.store_pool_size,
                   process.config.raftstore.apply_pool_size, &process.clock};
  std::deque<ThreadExecutor> snapshots;
  ThreadExecutor install{{.name = "region-worker"}, &process.clock};
  ThreadExecutor completions{{.name = "grpc-batch"}, &process.clock};
  ThreadExecutor gc{{.name = "gc-worker"}, &process.clock};
  ThreadExecutor resolver{{.name = "resolved-ts"}, &process.clock};
  ThreadExecutor feed{{.name = "cdc"}, &process.clock};
  ThreadPool feed_scans{{.name = "cdc-scan", .threads = 1}};
  ThreadExecutor memory{{.name = "memory-keeper"}, &process.clock};
  MemoryKeeper memory_keeper{&memory};
  ThreadPool reads{
      Measured({.name = "unified-read-po", .cold_threads = 32}, &process.clock, &process.metrics)};
  // With one thread, a long debug request would hold up log truncation.
  ThreadPool background{
      {.name = "background",
       .threads = std::max<size_t>(2, process.config.server.background_thread_count)}};
  ThreadPool log_reader{{.name = "raftlog-fetch", .threads = 2}};
  ThreadPool checksums{{.name = "consistency", .threads = 1}};
  ThreadPool imports{{.name = "sst-importer", .threads = process.config.importer.num_threads}};
  ThreadPool backups{{.name = "backup-worker"}};
  ThreadPool idle_backups{{.name = "backup-idle"}};
  ThreadPool downloads{{.name = "sst-download"}};
  // Which may take hours, and must not hold up what the regions need.
  ThreadPool compactions{{.name = "compactions", .threads = 1}};
  // Apart from those, which may be waiting for level 0 to shrink.
  ThreadExecutor compaction_pieces{{.name = "compact-pieces"}, &process.clock};
};

}  // namespace tikv::server
