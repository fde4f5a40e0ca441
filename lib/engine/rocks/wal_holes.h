// Makes RocksDB notice holes in its write-ahead logs.  Included by this folder only.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>
#include <string_view>

namespace tikv::engine {

// The same files, but where a log has zeros instead of a record they read as damage.  RocksDB
// takes such zeros for the padding of a block and goes on behind it without a word; after a power
// cut they are pages that did not reach the disk when later ones did, and a state came out that
// never was.  At damage it stops, which leaves the state at some moment.
std::shared_ptr<rocksdb::FileSystem> WithVisibleHoles(
    const std::shared_ptr<rocksdb::FileSystem>& files);

// `block` is a block of a log or MANIFEST, decrypted from `stored`.  A header that never reached
// the disk has become noise there; this makes it zeros again.
void KeepUnwrittenHeader(std::string_view stored, char* block);

}  // namespace tikv::engine
