// Finds overwritten and expired blobs.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <map>
#include <optional>

#include "lib/engine/rocks/blob_samples.h"
#include "lib/engine/rocks/compactor.h"

namespace tikv::engine {

// When `share` of the samples' bytes has expired, or with 0 the first; UINT64_MAX if never.  It
// reads up to 32 values.  `filter` may be null.
uint64_t WhenBlobsExpire(const Reader& reader, const CompactionFilterFactory* filter,
                         std::span<const BlobSample> samples, double share);

// Such blobs count as live until a compaction drops their indexes.  RocksDB sees no reason for one,
// since the indexes are small, and they do not say when a value expires.  So this class compacts a
// table file:
//
// - if a quarter of a sample of its blobs has expired, or
// - if it is above the last level, and such files refer to over a fifth of all blob bytes.
//
// Not thread-safe.
class StaleBlobs {
 public:
  // All must outlive this object.
  StaleBlobs(const Reader* reader, rocksdb::DB* db, const FilterSwitch* filter,
             Compactor* compactor)
      : reader_(reader), db_(db), filter_(filter), compactor_(compactor) {}

  // Compacts at most one range, and returns it.  `now` is in Unix seconds.
  absl::StatusOr<std::optional<KeyRange>> Step(uint64_t now);

 private:
  static constexpr uint64_t kNever = UINT64_MAX;

  // A table file that refers to blobs.
  struct Table {
    KeyRange range;
    uint64_t blob_bytes = 0;
    uint64_t expires_at = kNever;
    bool in_last_level = false;
  };

  bool ListTables();  // False if the list is not complete yet.
  Table Describe(const rocksdb::SstFileMetaData& file) const;
  const Table* FindExpired(uint64_t now) const;
  const Table* FindOverwriting() const;
  uint64_t TableBytes(const KeyRange& range) const;

  const Reader* const reader_;
  rocksdb::DB* const db_;
  const FilterSwitch* const filter_;
  Compactor* const compactor_;
  std::map<uint64_t, Table> tables_;  // By file number.
};

}  // namespace tikv::engine
