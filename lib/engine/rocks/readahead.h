// Readahead: notices that a file is read in order.  Included by this folder only.
#pragma once

#include <array>
#include <cstdint>

#include "lib/base/mutex.h"

namespace tikv::engine {

// Follows a few readers of one file, in either direction, from their page cache misses alone.
// RocksDB's own readahead leaves out blobs, and starts anew with each page of a scan.  Thread-safe.
class Readahead {
 public:
  // The bytes [begin, end) of the file.
  struct Window {
    uint64_t begin = 0, end = 0;

    uint64_t size() const { return end - begin; }
  };

  // Returns what to read: `miss` itself, or more if it continues an earlier one.  Unless `certain`,
  // the bytes may be in the page cache after all.
  Window OnMiss(Window miss, bool certain);

 private:
  struct Stream {
    Window window;  // The last one.
    uint64_t last_miss = 0;
    uint64_t used_at = 0;  // 0: never.
  };

  Mutex mutex_;
  std::array<Stream, 8> streams_ ABSL_GUARDED_BY(mutex_);
  uint64_t misses_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace tikv::engine
