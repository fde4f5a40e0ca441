// How far stores have been filled, drained or repaired, how fast, and how long it will take.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>

#include "lib/base/strong_id.h"

namespace tikv::pd {

// The first two are the original's words.
inline constexpr std::string_view kPreparing = "preparing";  // It is being filled.
inline constexpr std::string_view kRemoving = "removing";    // It is being decommissioned.
inline constexpr std::string_view kRepairing = "repairing";  // It is dead, and others take over.

// Of one store, or of all together.
struct Progress {
  std::string_view action = kRemoving;
  double done = 0;  // 0..1
  double mib_per_second = 0;
  double left_seconds = 0;  // Without speed: the largest double there is, as the original has it.
};

// What was moved to or off one store by when.
struct MoveHistory {
  struct Sample {
    int64_t at_ms;
    double moved_mib;
  };
  std::string_view action;
  double whole_mib = 0;
  std::deque<Sample> samples;  // Of the last minutes.

  Progress Now() const;
};

// Fed by the leader.  What was left when a store was first seen counts as the whole, so a new
// leader begins at 0.  Pure; not thread-safe; Cluster guards it.
class StoreProgress {
 public:
  // `action`: one of the constants above.  Another one than before starts anew.
  void Update(StoreId id, std::string_view action, double left_mib, int64_t now_ms);
  void Forget(StoreId id) { stores_.erase(id.value); }

  std::optional<Progress> Of(StoreId id) const;
  // The mean of all stores with this action; the slowest one's time.
  std::optional<Progress> Overall(std::string_view action) const;
  const std::map<uint64_t, MoveHistory>& all() const { return stores_; }

 private:
  std::map<uint64_t, MoveHistory> stores_;
};

}  // namespace tikv::pd
