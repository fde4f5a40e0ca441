// RowBuffer: sorts rows, in memory up to a limit and in temporary files beyond it.
#pragma once

#include <list>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "client/watcher.h"
#include "lib/env/file_system.h"
#include "lib/env/random.h"

namespace tikv::client {

class RowBuffer;

// About how much memory the row takes in a container.
inline size_t BytesOf(const WatchRow& row) {
  return sizeof(row) + 48 + row.key.size() + (row.value ? row.value->size() : 0) +
         row.old_value.size();
}

// The memory limit and the files that the buffers of one watch share.  Must outlive them.
class RowSpace {
 public:
  RowSpace(size_t memory_limit, FileSystem* files, std::string dir, Random* random,
           uint64_t file_limit = UINT64_MAX)
      : memory_limit_(memory_limit),
        file_limit_(file_limit),
        files_(files),
        dir_(std::move(dir)),
        random_(random) {}

  size_t memory_bytes() const { return memory_bytes_; }
  // Of all rows, in memory or not.
  uint64_t bytes() const { return bytes_; }

 private:
  friend class RowBuffer;
  // Has no name, so it goes with the last run in it, and with the process.
  struct SpillFile;
  absl::StatusOr<std::shared_ptr<SpillFile>> FileToAppendTo();
  // ResourceExhausted if all files together would exceed their limit.
  absl::Status Append(SpillFile* spill, std::string bytes);

  const size_t memory_limit_;
  const uint64_t file_limit_;
  FileSystem* const files_;
  const std::string dir_;
  Random* const random_;
  size_t memory_bytes_ = 0;
  uint64_t bytes_ = 0;
  std::list<RowBuffer*> buffers_;
  std::vector<std::weak_ptr<SpillFile>> spill_files_;  // The newest is last.
};

// Gives rows back by (commit_ts, start_ts, key), and drops those equal to another in all three.
// Each run in a file keeps its first row and up to 64 KiB in memory, outside the limit.  After an
// error, all buffers of the space can only be destroyed.  Not thread-safe.
class RowBuffer {
 public:
  explicit RowBuffer(RowSpace* space);
  ~RowBuffer();
  RowBuffer(const RowBuffer&) = delete;
  RowBuffer& operator=(const RowBuffer&) = delete;

  // If the space is over its limit, the buffer with the most memory writes a sorted run.
  absl::Status Add(WatchRow row);
  // Null if there is none.  Valid until any buffer of the space changes.
  const WatchRow* First() const;
  // REQUIRES: First() != nullptr.
  absl::StatusOr<WatchRow> Pop();

 private:
  class Run;
  struct InOrder {
    bool operator()(const WatchRow& a, const WatchRow& b) const {
      return std::tie(a.commit_ts, a.start_ts, a.key) < std::tie(b.commit_ts, b.start_ts, b.key);
    }
  };
  static bool StartsLater(const std::unique_ptr<Run>& a, const std::unique_ptr<Run>& b);

  absl::Status Spill();
  absl::StatusOr<WatchRow> PopOneCopy();
  void Count(int64_t memory_bytes, int64_t bytes);

  RowSpace& space_;
  const std::list<RowBuffer*>::iterator place_;
  std::set<WatchRow, InOrder> rows_;
  std::vector<std::unique_ptr<Run>> runs_;  // A heap by StartsLater.
  int64_t memory_bytes_ = 0;
  int64_t bytes_ = 0;
};

}  // namespace tikv::client
