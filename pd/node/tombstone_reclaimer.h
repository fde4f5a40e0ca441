// Compacts away the tombstones that the compaction of history leaves in the metadata's RocksDB.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>

#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::pd {

// Reads step over tombstones until RocksDB happens to rewrite their files.  Removing even a few may
// rewrite the whole database, since a flushed file spans all keys.  So a pass begins only when
// reads have wasted about as much CPU as that takes, and the disk has room for it.  Not
// thread-safe.
class TombstoneReclaimer {
 public:
  // `engine` must outlive it.
  explicit TombstoneReclaimer(engine::RocksKvEngine* engine) : engine_(engine) {}

  // Blocks while it compacts.  True: the pass has more steps.  `now` is in Unix seconds.
  // ResourceExhausted: a step is due, but the disk lacks the room.
  absl::StatusOr<bool> Step(uint64_t now, uint64_t free_bytes);

 private:
  uint64_t DeadEntriesRead() const;

  engine::RocksKvEngine* const engine_;
  bool in_pass_ = false;
  uint64_t read_before_ = 0;  // DeadEntriesRead at the last step of a pass.
};

}  // namespace tikv::pd
