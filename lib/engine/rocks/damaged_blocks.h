// Finds and blanks the damaged blocks of one table file.  Included by this folder only.
#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>

#include "lib/engine/engine.h"
#include "lib/engine/rocks/env.h"

namespace tikv::engine {

// What is wrong with a file.
struct BlockDamage {
  // From the last readable key before the first damaged block to the first one after the last, both
  // included.
  KeyRange range;
  // Only data blocks are damaged.  Otherwise `range` is that of the whole file.
  bool blankable = false;
};

// Reads the file past all of RocksDB's caches; nullopt if it is intact.  `whole` is its key range.
absl::StatusOr<std::optional<BlockDamage>> FindDamagedBlocks(rocksdb::Env* env,
                                                             const std::string& path,
                                                             const KeyRange& whole);

// Overwrites each damaged data block with an empty one of the same size, durably, so that the rest
// of the file can be read and compacted.  RocksDB has no other way out: it cannot drop a file from
// level 0, nor part of a file.  Stops before the first damaged block that may hold keys outside
// `allowed`, and returns false then.
absl::StatusOr<bool> BlankDamagedBlocks(rocksdb::Env* env, const std::string& path,
                                        const KeyRange& whole, const KeyRange& allowed);

}  // namespace tikv::engine
