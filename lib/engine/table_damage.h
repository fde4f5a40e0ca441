// TableDamage: the table files of an engine that fail their checksums, and how to get rid of them.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

#include "lib/engine/engine.h"

namespace tikv::engine {

// The payload of a DataLoss status that another replica of the data would not return.
inline constexpr std::string_view kRetryElsewhere = "tikv/retry-elsewhere";

inline bool ShouldRetryElsewhere(const absl::Status& status) {
  return status.GetPayload({kRetryElsewhere.data(), kRetryElsewhere.size()}).has_value();
}

// A table file that a read or a compaction has failed on.
struct DamagedFile {
  std::string name;  // "000123.sst"
  Cf cf = Cf::kDefault;
  KeyRange range;  // Includes every key that cannot be read.  Never empty or unbounded.
  std::string error;
  // If false, the next compaction that fails on the file makes the engine read-only.
  bool discardable = false;
};

// Reads that need a damaged block fail with DataLoss, and compactions that need one are retried.
// Everything else goes on.  Known damage is remembered across restarts.
//
// `suspected` is thread-safe and cheap.  The other calls block on the disk and must not overlap.
class TableDamage {
 public:
  virtual ~TableDamage() = default;

  // If false, Survey would return nothing.
  virtual bool suspected() const = 0;
  // Verifies the files that have failed since the last call, and lists all that are damaged.
  virtual std::vector<DamagedFile> Survey() = 0;
  // Whether errors from this file lack kRetryElsewhere.  At first they have it.
  virtual void SetOnlyCopy(const std::string& name, bool only_copy) = 0;
  // Deletes all keys of `file.cf` in `file.range`, and the damage with them.  Returns false if it
  // has to be called again after the next Survey: snapshots from before the first call or a
  // compaction still use the file, or the range has grown.  After an error or a crash the range may
  // show outdated values.
  // REQUIRES: `file` is discardable and from the last Survey.  From the first call on, nobody
  // writes to the range or begins to read it.
  virtual absl::StatusOr<bool> Discard(const DamagedFile& file) = 0;
};

}  // namespace tikv::engine
