// Compacts away deleted and expired data.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <optional>
#include <vector>

#include "lib/engine/rocks/blob_gc.h"
#include "lib/engine/rocks/garbage_index.h"
#include "lib/engine/rocks/properties.h"
#include "lib/engine/rocks/rocks_engine.h"
#include "lib/engine/rocks/stale_blobs.h"

namespace tikv::engine {

// RocksDB compacts only when writes fill its levels, so an idle store would keep deleted data
// forever.  Each pass of the reclaimer:
//
// 1. flushes memtables that hold garbage, if the store is idle, reads suffer from it, or it has
//    been there for kMaxFlushDelay;
// 2. looks at each file that is new or whose values have expired since (GarbageIndex);
// 3. measures how much a compaction of each of its spans would free, and joins close spans;
// 4. compacts the ranges where that is at least a tenth of what must be rewritten;
// 5. lets StaleBlobs and BlobGc take a step each.
//
// So the work follows what was deleted, not what is stored.  Sparse garbage is left to RocksDB's
// own compactions, whose output files are looked at in turn.
//
// Step must not be called concurrently; NoteRangeDeletion is thread-safe.
class Reclaimer {
 public:
  static constexpr uint64_t kMaxFlushDelay = 120;  // Seconds.

  // All must outlive this object.  `engine` is the one that `db` belongs to, and `blob_filter` that
  // of kBlobFamily.
  Reclaimer(KvEngine* engine, rocksdb::DB* db, const Handles& handles, GarbageIndex* index,
            SuspectFiles* suspects, Compactor* compactor, const FilterSwitch* blob_filter,
            BlobGc* blob_gc)
      : engine_(engine),
        db_(db),
        handles_(handles),
        index_(index),
        suspects_(suspects),
        compactor_(compactor),
        stale_blobs_(engine, db, blob_filter, compactor),
        blob_gc_(blob_gc) {}

  // RocksDB does not say whether a memtable holds range tombstones.
  void NoteRangeDeletion() { range_deleted_.store(true, std::memory_order_relaxed); }

  // See RocksKvEngine::ReclaimSpace.  `expiring`: whether values can expire.
  // `dead_entries_read`: as in Activity.
  absl::StatusOr<ReclaimStep> Step(uint64_t now, bool expiring, uint64_t dead_entries_read);
  // A Step that postpones what might write more than half of `free_bytes`.
  absl::StatusOr<ReclaimStep> StepWithin(uint64_t now, uint64_t free_bytes);

 private:
  // A range, and what compacting it is worth, in bytes.
  struct Candidate {
    KeyRange range;
    uint64_t gain = 0;
  };

  absl::Status BeginPass(uint64_t now, bool expiring, uint64_t dead_entries_read);
  void IndexExistingFiles();
  bool MemtablesHoldGarbage(bool expiring) const;
  absl::Status ReclaimBlobs(uint64_t now, ReclaimStep* step);
  // True if it compacted anything.
  absl::StatusOr<bool> ReclaimFile(const GarbageIndex::File& file, uint64_t now);
  absl::StatusOr<std::optional<Candidate>> Measure(Cf cf, const GarbageSpan& span) const;
  absl::StatusOr<std::optional<Candidate>> MeasureTombstones(Cf cf, const KeyRange& range) const;
  std::vector<KeyRange> ChooseRanges(Cf cf, const std::vector<Candidate>& candidates) const;

  bool FlushFits() const;
  bool CompactionFits(Cf cf, const KeyRange& range) const;
  uint64_t OverlappingFileBytes(Cf cf, const KeyRange& range) const;
  uint64_t FileBytes(Cf cf, std::string_view begin, std::string_view end) const;
  uint64_t BlobBytes(Cf cf, std::string_view begin, std::string_view end) const;
  uint64_t Property(Cf cf, const std::string& name) const;
  rocksdb::ColumnFamilyHandle* Handle(Cf cf) const { return handles_[static_cast<size_t>(cf)]; }

  KvEngine* const engine_;
  rocksdb::DB* const db_;
  const Handles handles_;
  GarbageIndex* const index_;
  SuspectFiles* const suspects_;
  Compactor* const compactor_;
  StaleBlobs stale_blobs_;
  BlobGc* const blob_gc_;
  std::atomic<bool> range_deleted_{false};  // Since the last flush of ours.

  bool indexed_ = false;
  std::optional<uint64_t> write_limit_;      // During StepWithin.
  std::vector<GarbageIndex::File> pass_;     // What is left of this pass.
  uint64_t sequence_ = 0;                    // RocksDB's, when the last pass began.
  uint64_t memtable_entries_ = 0;            // Of values and versions, at the same moment.
  std::optional<uint64_t> unflushed_since_;  // When garbage was first seen in memtables.
  uint64_t dead_entries_read_ = 0;           // When memtables last held no garbage.
};

}  // namespace tikv::engine
