// Engines: RocksDB and the Raft log, and the monitors of their disks.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "server/disk/disk_inspector.h"
#include "server/disk/disk_monitor.h"
#include "server/node/engine_options.h"
#include "server/node/threads.h"
#include "server/storage/raw/ttl_filter.h"

namespace tikv::server {

// The pointers and `disks` are set once Open has succeeded.
struct Engines {
  explicit Engines(Threads* all) : process(all->process), threads(*all) {}

  // Cleans up after the last process, waits for free space, and opens both.
  // REQUIRES: the data directory is locked.
  absl::Status Open(const std::function<bool()>& interrupted);
  // Also after a failed Open.  REQUIRES: the threads are stopped.
  void Close();

  // For a configuration, fitted to the disks.  Thread-safe.
  engine::RocksOptions EngineOptions(const NodeConfig& config) const;
  RaftStoreConfig RegionsConfig(const NodeConfig& config) const;

  Process& process;
  Threads& threads;
  std::chrono::milliseconds last_vote_delay{0};  // Of the last process.
  std::shared_ptr<TtlFilterFactory> ttl_filter;  // Null where values cannot expire.
  DiskInspector inspector{&process.clock, threads.raft.log_writer(), &threads.completions,
                          &process.metrics, threads.raft.log_syncer()};
  TimedFiles log_files{&process.files, &process.clock, &inspector};
  std::unique_ptr<engine::RocksKvEngine> kv;
  std::unique_ptr<raftlog::RaftLog> raft_log;
  std::optional<DiskMonitor> disks;

 private:
  // Repeats itself.  Before `retry_at`, it only pauses and resumes compactions.
  void FitCompactions(MonotonicTime retry_at);
  absl::Status PrepareDisks(const std::function<bool()>& interrupted);
  absl::Status OpenKv();
  absl::Status OpenRaftLog();
  void AddTtlFilter(engine::RocksOptions* options);
};

}  // namespace tikv::server
