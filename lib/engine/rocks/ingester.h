// Ingester: adds table files without making writers wait for a flush.  Included by this folder
// only.
#pragma once

#include <rocksdb/db.h>

#include <string>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/engine/engine.h"
#include "lib/engine/rocks/suspect_files.h"

namespace tikv::engine {

// RocksDB stops all writers while it ingests.  If a memtable holds a key or a range tombstone
// between a file's first and last key, it also flushes that memtable before it lets them go on.
// Thread-safe.
class Ingester {
 public:
  // Up to this many bytes of keys and values are cheaper to write than a memtable is to flush.
  static constexpr uint64_t kMaxCopiedBytes = 4 << 20;

  // Both must outlive this object.
  Ingester(rocksdb::DB* db, SuspectFiles* suspects) : db_(db), suspects_(suspects) {}

  // Adds the files' entries durably.  Where a memtable is in the way, small files are written as
  // one batch, and large ones wait for a flush during which writers go on.  Atomic, unless a
  // damaged block keeps RocksDB from placing large files: they are then written in several batches.
  absl::Status Ingest(rocksdb::ColumnFamilyHandle* cf, const std::vector<std::string>& paths);

  // Deletes the range by ingesting a tombstone, which leaves nothing in the memtable for the next
  // ingestion there to run into.  False if the caller has to write the tombstone instead.
  bool TryDeleteRange(rocksdb::ColumnFamilyHandle* cf, const KeyRange& range);

 private:
  rocksdb::Status Link(rocksdb::ColumnFamilyHandle* cf, const std::vector<std::string>& paths,
                       bool may_flush);
  absl::Status Copy(rocksdb::ColumnFamilyHandle* cf, const std::vector<std::string>& paths);
  bool MemtableHasKeys(rocksdb::ColumnFamilyHandle* cf, const KeyRange& range) const;
  bool Level0HasRoom(rocksdb::ColumnFamilyHandle* cf) const;

  rocksdb::DB* const db_;
  SuspectFiles* const suspects_;
  Mutex tombstone_file_;  // Held while that file is in use.
};

}  // namespace tikv::engine
