// Reads that may use the page cache but never wait for the disk.  Included by this folder only.
#pragma once

#include <rocksdb/file_system.h>

#include <chrono>
#include <memory>

namespace tikv::engine {

// As ReadOptions::io_timeout, which RocksDB passes on to the file system.
inline constexpr std::chrono::microseconds kDoNotWait{1};

// The machine's file system.  With kDoNotWait, these fail with TimedOut: opening a table file, a
// large read, a read that the page cache cannot serve, and any read where RWF_NOWAIT is not
// supported.
std::shared_ptr<rocksdb::FileSystem> NewNonblockingFileSystem();

}  // namespace tikv::engine
