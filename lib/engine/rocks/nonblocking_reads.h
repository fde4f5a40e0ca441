// Reads that may use the page cache but never wait for the disk.  Included by this folder only.
#pragma once

#include <rocksdb/file_system.h>

#include <chrono>
#include <cstdint>
#include <memory>

namespace tikv::engine {

// As ReadOptions::io_timeout, which RocksDB passes on to the file system.
inline constexpr std::chrono::microseconds kDoNotWait{1};

// The machine's file system.  With kDoNotWait, these fail with TimedOut: opening a table file, a
// large read, a read that the page cache cannot serve, and any read where RWF_NOWAIT is not
// supported.  Other reads report their misses to DiskWaits, and read ahead when they go in order.
std::shared_ptr<rocksdb::FileSystem> NewNonblockingFileSystem();

// RocksDB passes no timeout when it opens a blob file, or reads one for an iterator.  While this
// object lives, both act on its thread as with kDoNotWait, if `enabled`.  It does not nest.
class NonblockingBlobs {
 public:
  explicit NonblockingBlobs(bool enabled) { active_ = enabled; }
  ~NonblockingBlobs() { active_ = false; }
  NonblockingBlobs(const NonblockingBlobs&) = delete;
  NonblockingBlobs& operator=(const NonblockingBlobs&) = delete;

  static bool active() { return active_; }

 private:
  static inline thread_local bool active_ = false;
};

// The number of the blob file that this thread last opened or read, or 0.  RocksDB's errors about
// blobs name no file.
uint64_t LastBlobFileRead();

}  // namespace tikv::engine
