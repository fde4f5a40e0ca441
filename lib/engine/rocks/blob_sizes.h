// The sizes of values in blob files, without reading most of them.  Included by this folder only.
#pragma once

#include <absl/functional/function_ref.h>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "lib/engine/rocks/blob_file.h"

namespace tikv::engine {

// RocksDB's iterators hide the stored size of a blob, so this class reads the table files beside
// them.  Blobs of like stored size are taken to compress alike.  Not thread-safe.
class BlobSizes {
 public:
  explicit BlobSizes(rocksdb::DB* db) : db_(db) {}

  // The size of the key's value before compression.  `read` returns the exact size, and is called
  // for a sample.  REQUIRES: keys in ascending order, whose values are blobs.
  size_t Estimate(std::string_view key, absl::FunctionRef<size_t()> read);

 private:
  struct OpenTable {
    std::unique_ptr<rocksdb::SstFileReader> reader;
    std::unique_ptr<rocksdb::Iterator> it;
  };
  struct SizeClass {
    uint64_t seen = 0, next_sample = 0;
    double stored = 0, plain = 0;  // Of recent samples.
  };

  void ListTables();
  // False if a compaction has removed one.
  bool OpenTablesUpTo(std::string_view key);
  std::optional<BlobIndex> NewestIndex(std::string_view key);

  rocksdb::DB* const db_;
  bool listed_ = false;
  std::vector<rocksdb::SstFileMetaData> ahead_;  // The next one last.
  std::list<OpenTable> open_;
  std::map<int, SizeClass> classes_;
};

}  // namespace tikv::engine
