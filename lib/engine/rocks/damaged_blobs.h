// Finds the keys whose values a blob file has lost.  Included by this folder only.
#pragma once

#include <absl/status/statusor.h>
#include <rocksdb/db.h>

#include <cstdint>
#include <optional>

#include "lib/engine/engine.h"

namespace tikv::engine {

// From the first to the last key that refers to an unreadable value in the file; nullopt if none
// does.  Reads the whole file, and the table files around the damage.
absl::StatusOr<std::optional<KeyRange>> FindDamagedBlobs(rocksdb::DB* db, uint64_t number);

}  // namespace tikv::engine
