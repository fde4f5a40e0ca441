// Finds the keys that have garbage, among those that were written between two safe points.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/engine/engine.h"
#include "server/storage/txn/safe_points.h"

namespace tikv::server {

// One step of a search.
struct GarbageBatch {
  static constexpr size_t kMaxVisits = 4096;
  static constexpr size_t kMaxKeyBytes = size_t{64} << 10;

  std::vector<std::string> keys;      // Plain, ascending.
  uint64_t safe_point = 0;            // Of all of them.
  size_t visits = 0;                  // Records read from `written`.
  std::optional<std::string> resume;  // The data key where the next step starts; nullopt: done.
};

// Both iterators are over the same range of the write column family, and not yet positioned.
// `written` proposes the keys that have a record at or above their safe point in `from` and below
// that in `to`; it may show deleted records, and leave out others.  `stored` shows what is there.
absl::StatusOr<GarbageBatch> FindGarbage(engine::Iterator* written, engine::Iterator* stored,
                                         const SafePoints& from, const SafePoints& to,
                                         size_t max_keys);

}  // namespace tikv::server
