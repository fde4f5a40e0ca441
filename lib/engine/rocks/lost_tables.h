// Lets a database open although table files are lost.  Included by this folder only.
#pragma once

#include <absl/functional/function_ref.h>
#include <rocksdb/options.h>

#include <string>

#include "lib/engine/rocks/suspect_files.h"

namespace tikv::engine {

// Replaces each table file of a data family that is missing, has the wrong size or cannot be opened
// with a placeholder: a table of the same size whose only block covers all its keys and fails its
// checksum.  Reads of those keys then fail, and DamagedFiles repairs them like any damaged block.
// What was left of the file stays as NAME.lost.
//
// It does so, and calls `open`, if a first call finds corruption or the folder has marks of damage.
// Placeholders lack the unique ids in the MANIFEST, so `options` then stop verifying those.
rocksdb::Status OpenDespiteLostTables(const std::string& dir, rocksdb::DBOptions* options,
                                      SuspectFiles* suspects,
                                      absl::FunctionRef<rocksdb::Status()> open);

inline constexpr char kLostSuffix[] = ".lost";

}  // namespace tikv::engine
