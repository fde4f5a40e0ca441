#include "server/node/threads.h"

#include <sys/resource.h>

namespace tikv::server {

std::vector<Executor*> Threads::StartSnapshotThreads() {
  std::vector<Executor*> started;
  while (snapshots.size() <
         std::clamp<uint64_t>(process.config.raftstore.snap_generator_pool_size, 1, 64)) {
    Executor& strand =
        snapshots.emplace_back(ThreadExecutor::Options{.name = "snapshot_worker"}, &process.clock);
    // Requests go first when a core has to choose.  On Linux, a nice value is per thread.
    strand.Post([] { setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + 10); });
    started.push_back(&strand);
  }
  return started;
}

void Threads::Repeat(Duration pause, std::function<void()> task) {
  completions.PostAfter(pause, [this, pause, task = std::move(task)] {
    background.Post([this, pause, task] {
      task();
      Repeat(pause, task);
    });
  });
}

void Threads::StopRequestThreads() {
  // Their tasks wait for the threads that are stopped below.
  backups.Stop();
  idle_backups.Stop();
  downloads.Stop();
  gc.Stop();
  resolver.Stop();
  feed_scans.Stop();
  feed.Stop();
  completions.Stop();
  memory.Stop();
  imports.Stop();
  reads.Stop();
}

void Threads::StopStoreThreads() {
  compactions.Stop();
  compaction_pieces.Stop();
  background.Stop();
  checksums.Stop();
  log_reader.Stop();
  for (ThreadExecutor& strand : snapshots) strand.Stop();
  install.Stop();
  raft.Stop();
  pd.Stop();
}

}  // namespace tikv::server
