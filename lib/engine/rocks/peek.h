// Reads from a database that is not open, without changing any of its files.
#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>

#include "lib/engine/column_family.h"

namespace tikv::encryption {
class KeyRing;
}

namespace tikv::engine {

// For a folder in which RocksDB finds no database: DataLoss when it has table or log files anyway.
absl::Status CheckNoDatabaseFiles(const std::string& dir);

// The value of a key that is written only once, before any WriteOptions::logged; nullopt when the
// key or the whole database is missing. The write-ahead log is replayed, in memory, only when no
// table file has the key.
absl::StatusOr<std::optional<std::string>> PeekWriteOnceKey(const std::string& dir, Cf cf,
                                                            std::string_view key,
                                                            encryption::KeyRing* keys);

}  // namespace tikv::engine
