// How many bytes of blob files belong to which keys.  Included by this folder only.
//
// A table file's blobs are cut into runs of about equal size: up to 256, and more once they reach
// 4 MiB.  The file's property "tikv.blobs" has one blob of each run:
//   varint   length of the key, then the key
//   varint   blobs in the run, and their stored bytes
//   the blob index
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <span>
#include <string_view>
#include <vector>

#include "lib/engine/engine.h"
#include "lib/engine/rocks/blob_file.h"

namespace tikv::engine {

// One blob that stands for its run.
struct BlobSample {
  std::string_view key;  // Points into the table's properties.
  uint64_t blobs = 0, bytes = 0;
  BlobIndex index;
};

rocksdb::TablePropertiesCollector* NewBlobSampler();

// In key order.
std::vector<BlobSample> BlobSamplesOf(const rocksdb::TableProperties& table);
uint64_t StoredBytes(std::span<const BlobSample> samples);
// Merges neighbors into at most `count` samples that stand for about equal bytes.
std::vector<BlobSample> Condense(std::span<const BlobSample> samples, uint64_t count);

// The blobs that table files refer to in a range, overwritten and deleted ones included.
class BlobsInRange {
 public:
  // Cheap if the family has no blob files.  Finds nothing in tables that cannot be read.
  BlobsInRange(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf, std::string_view begin,
               std::string_view end);

  uint64_t stored_bytes() const { return StoredBytes(samples_); }
  // Of the values before compression.  Reads the first bytes of a few of them.
  RangeEstimate Estimate() const;
  // If false, no table file that refers to blobs lies wholly inside the range.
  bool covers_a_table() const { return covers_a_table_; }

 private:
  rocksdb::DB* const db_;
  rocksdb::TablePropertiesCollection tables_;
  std::vector<BlobSample> samples_;
  bool covers_a_table_ = false;
};

bool HasBlobFiles(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf);

}  // namespace tikv::engine
