// Keeps compactions within the free disk space.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <array>
#include <functional>
#include <optional>

#include "lib/base/mutex.h"
#include "lib/engine/rocks/properties.h"
#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

// RocksDB compacts all of level 0 into the base level at once, and frees the input only afterwards.
// Under heavy writes both levels grow to many times their targets.  If they outgrow the free space,
// the compaction fails every time, and no tombstone reaches the data that it deletes.
//
// So while the two levels of a column family exceed half of the free space, this class pauses the
// family's automatic compactions and moves the data down in pieces.  It alone sets RocksDB's
// disable_auto_compactions.
//
// An iterator keeps the files that a compaction has replaced.  While those exceed what is left of a
// nearly full disk, both automatic compactions and pieces wait.
//
// Thread-safe, but calls of Step must not overlap.
class CompactionFitter {
 public:
  // `db` must outlive this object.  Without `free_bytes`, every compaction fits.
  CompactionFitter(rocksdb::DB* db, const Handles& handles, std::function<uint64_t()> free_bytes);

  // Applies the families' disable_auto_compactions.
  absl::Status Configure(const RocksOptions& options);
  // See RocksKvEngine::FitCompactions.
  absl::StatusOr<bool> Step(bool may_compact);

 private:
  struct Family {
    bool disabled_by_user = false;
    uint64_t level_base_bytes = 0;
    std::optional<bool> disabled;  // In RocksDB.  Unknown after a failed change.
  };

  uint64_t FreeBytes() const { return free_bytes_ ? free_bytes_() : UINT64_MAX; }
  // True if a piece is due.
  absl::StatusOr<bool> PauseOrResume(size_t family);
  // False if other compactions are in the way.
  absl::StatusOr<bool> CompactPiece(rocksdb::ColumnFamilyHandle* family);

  rocksdb::DB* const db_;
  const Handles handles_;
  const std::function<uint64_t()> free_bytes_;
  Mutex mutex_;
  std::array<Family, kCfCount> families_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::engine
