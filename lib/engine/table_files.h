// TableFiles: the files of one column family with a summary of each, so that a search can leave out
// those that hold nothing for it.  Only RocksDB offers it.
#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/engine/engine.h"

namespace tikv::engine {

// Sees the values of one file in key order, but not its tombstones.  One thread at a time.
class FileSummarizer {
 public:
  virtual ~FileSummarizer() = default;
  virtual void Add(std::string_view key, std::string_view value) = 0;
  virtual std::string Finish() = 0;
};

// Thread-safe.
using SummarizerFactory = std::function<std::unique_ptr<FileSummarizer>()>;

// One file, as it was when it was listed.
struct TableFile {
  std::string path;
  std::string id;  // For NewIterator; "" if the file cannot be left out.
  std::string first_key;
  std::string last_key;
  std::optional<std::string> summary;  // nullopt: written without a summarizer, or gone already.
};

// Calls must not overlap, and may wait for the disk.
class TableFiles {
 public:
  virtual ~TableFiles() = default;

  // Moves what is in memory to a file.  False if some of it stays there, because automatic
  // compactions are off and the files would pile up.
  virtual absl::StatusOr<bool> Flush() = 0;
  // Those with newer data first; within a level, in key order.
  virtual absl::StatusOr<std::vector<TableFile>> List() = 0;
  // Reads a whole file that has no summary to make one, which later lists have too.  It stays
  // without one if it is gone.
  virtual absl::Status Summarize(TableFile* file) = 0;
  // Iterates over memory and all files but the `skipped` ids.  It may show keys that those files
  // overwrite or delete.
  virtual std::unique_ptr<Iterator> NewIterator(
      IteratorOptions options, std::shared_ptr<const std::set<std::string>> skipped) = 0;
};

}  // namespace tikv::engine
