// The commands below `tikv-ctl raw` and `tikv-ctl txn`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/ctl/data/key_store.h"
#include "client/rows/rows.h"

namespace tikv::client {

// One command as typed.
struct DataCommand : DataFormat {
  static constexpr uint64_t kDefaultLimit = 100;

  // From `start`, `end` and `prefix`.
  absl::StatusOr<ScanOptions> Range() const;

  std::vector<std::string> words;       // Keys; for put and cas, keys and values in turn.
  std::string value_file;               // Holds the last value; "-" is standard input.
  bool exact = false;                   // get
  std::optional<std::string> expected;  // cas; nullopt: absent
  bool yes = false;                     // delete

  std::string start, end, prefix;
  std::optional<uint64_t> limit;  // scan, as are the next two
  bool reverse = false;
  bool key_only = false;

  std::string file = "-";  // export and import
  std::string format;      // "jsonl" or "csv"; empty: by the file's name
  RowOptions rows;         // import, as are the rest
  std::string encoding;
  uint64_t from_line = 1;
  bool dry_run = false;
  bool raw = false;
};

// The same error for CauseOf, with another message.
absl::Status Reworded(const absl::Status& status, const std::string& message);

// They print as they go.  An absent key and a failed swap give PrintRaw's error.
absl::Status RunGet(KeyStore* store, const DataCommand& command);
absl::Status RunPut(KeyStore* store, const DataCommand& command);
absl::Status RunCas(KeyStore* store, const DataCommand& command);
absl::Status RunDelete(KeyStore* store, const DataCommand& command);
absl::Status RunScan(KeyStore* store, const DataCommand& command);
absl::Status RunCount(KeyStore* store, const DataCommand& command);
absl::Status RunExport(KeyStore* store, const DataCommand& command);
// A dry run needs no `store`.
absl::Status RunImport(KeyStore* store, const DataCommand& command);

}  // namespace tikv::client
