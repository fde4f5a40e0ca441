// Frees blob files by moving their live values to new ones.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>

#include "lib/engine/rocks/compactor.h"
#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

// RocksDB counts a blob as garbage once a compaction drops its index, and deletes a blob file that
// holds nothing else.  It can empty the others only oldest first, by compacting every table file
// that refers to them.  Its automatic mode does so in all compactions, garbage or not, and is off.
//
// This class works in rounds, each of which empties the oldest files.  Their live values take twice
// their space until the round ends, so a round moves at most a sixteenth of the data.
//
// Only Configure is thread-safe.
class BlobGc {
 public:
  // Both must outlive this object.
  BlobGc(rocksdb::DB* db, Compactor* compactor) : db_(db), compactor_(compactor) {}

  void Configure(const RocksBlobOptions& options) {
    garbage_ratio_ = options.garbage_ratio;
    drain_ = options.drain;
  }
  // See RocksKvEngine::ReclaimSpace.
  void set_room(uint64_t bytes) { room_ = bytes; }

  // Compacts a few table files, and returns true, if a round is under way or due.
  absl::StatusOr<bool> Step();
  // The same on a full disk, unless that might write more than `bytes`.
  absl::StatusOr<bool> StepWithin(uint64_t bytes);
  // As of the last step; see ReclaimStep.
  bool urgent() const { return urgent_; }
  // Runs rounds until no table file refers to one of the present blob files.
  absl::Status RewriteAll();

 private:
  using Files = rocksdb::ColumnFamilyMetaData;

  bool RoundIsDue(const Files& files) const;
  // The number of the last blob file that a round would empty.
  uint64_t PlanRound(const Files& files) const;
  // False if no table file refers to a blob file up to `last`.
  absl::StatusOr<bool> Relocate(const Files& files, uint64_t last);

  rocksdb::DB* const db_;
  Compactor* const compactor_;
  std::atomic<double> garbage_ratio_{1};
  std::atomic<bool> drain_{false};
  uint64_t room_ = UINT64_MAX;
  bool urgent_ = false;
  uint64_t round_ = 0;  // From PlanRound.
};

}  // namespace tikv::engine
