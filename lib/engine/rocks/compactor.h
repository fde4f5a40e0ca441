// Manual compactions.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include "lib/engine/rocks/hooks.h"
#include "lib/engine/rocks/properties.h"
#include "lib/engine/rocks/row_cache.h"

namespace tikv::engine {

// What a compaction does with blobs.  By default, like RocksDB's own, it copies only their indexes.
struct BlobWork {
  bool filter = false;  // Reads them for the compaction filter, if there is one.
  double relocate = 0;  // Moves those in this share of the blob files, oldest first.
};

// Thread-safe.
class Compactor {
 public:
  // All must outlive this object.  `blob_filter` is that of kBlobFamily.
  Compactor(rocksdb::DB* db, const Handles& handles, RowCache* rows, FilterSwitch* blob_filter)
      : db_(db), handles_(handles), rows_(rows), blob_filter_(blob_filter) {}

  // Rewrites the range's table files in all levels.  An empty key is no bound.
  absl::Status Compact(Cf cf, const KeyRange& range, BlobWork blobs = {});
  // Rewrites one table file within its level, on this thread.  False if RocksDB has compacted or
  // moved it meanwhile, or is doing so.
  absl::StatusOr<bool> Rewrite(Cf cf, const rocksdb::LiveFileMetaData& file);

 private:
  rocksdb::DB* const db_;
  const Handles handles_;
  RowCache* const rows_;
  FilterSwitch* const blob_filter_;
};

}  // namespace tikv::engine
