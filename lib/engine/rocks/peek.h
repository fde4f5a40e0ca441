// Reads from a database that is not open, without changing any of its files.
#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/engine/column_family.h"

namespace rocksdb {
class Env;
struct LiveFileMetaData;
}  // namespace rocksdb

namespace tikv::encryption {
class KeyRing;
}

namespace tikv::engine {

// For a folder in which RocksDB finds no database: DataLoss when it has table or log files anyway.
absl::Status CheckNoDatabaseFiles(const std::string& dir);

// As the MANIFEST lists them, whether they exist or not.
absl::Status PeekTableFiles(rocksdb::Env* env, const std::string& dir,
                            std::vector<rocksdb::LiveFileMetaData>* files);

// The value of a key that is written only once, before any WriteOptions::logged; nullopt when the
// key or the whole database is missing. The write-ahead log is replayed, in memory, only when no
// table file has the key.
absl::StatusOr<std::optional<std::string>> PeekWriteOnceKey(const std::string& dir, Cf cf,
                                                            std::string_view key,
                                                            encryption::KeyRing* keys);

}  // namespace tikv::engine
