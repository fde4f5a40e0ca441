// KvEngine on an ordered map, for simulation and unit tests.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "lib/engine/engine.h"
#include "lib/env/file_system.h"

namespace tikv::engine {

// What a call into the engine could have to wait for.
enum class MemWait { kCpu, kDisk };

// How an engine in memory pretends to be on disk.
struct MemOptions {
  // The journal is replaced by a copy of the data when it has outgrown that copy by far, and this.
  uint64_t journal_bytes = 256 << 10;
  // Asked by each read that may use memory only: whether it would need the disk.  Empty: never.
  std::function<bool()> misses_cache;
  // Called before and after taking a snapshot or writing, and before a read.  No lock is held, so
  // it may stall and let other threads use the engine.  Empty: calls take no time.
  std::function<void(MemWait)> stall;
};

// Empty; gone when destroyed.  SST files are written to and read from `fs`, which outlives it and
// may be null where nobody makes any.
std::unique_ptr<KvEngine> NewMemEngine(FileSystem* fs);

// Opens or creates a folder that outlives the process, with the durability of RocksDB's body (see
// README.md): a killed process loses nothing; a power cut takes the end of what was never synced,
// although ingested files and dropped ones are durable at once.  Unavailable when another has the
// folder; DataLoss when it is damaged.  After a failed write or sync only reading goes on.
absl::StatusOr<std::unique_ptr<KvEngine>> OpenMemEngine(FileSystem* fs, const std::string& dir,
                                                        MemOptions options = {});

}  // namespace tikv::engine
