// Opens the two RocksDB instances of a member, sized for PD's small data.
#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>

#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::pd {

// The replicated metadata.  `keys` is null without encryption.  `*opened` is set to the result, for
// callers that need more than KvEngine offers.
absl::StatusOr<std::unique_ptr<engine::KvEngine>> OpenMetaEngine(encryption::KeyRing* keys,
                                                                 engine::RocksKvEngine** opened,
                                                                 const std::string& dir);

// The member's own copy of the region table.
absl::StatusOr<std::unique_ptr<engine::KvEngine>> OpenRegionEngine(encryption::KeyRing* keys,
                                                                   const std::string& dir);

}  // namespace tikv::pd
