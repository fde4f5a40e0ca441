#include "pd/node/tombstone_reclaimer.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::pd {

absl::StatusOr<bool> TombstoneReclaimer::Step(uint64_t now, uint64_t free_bytes) {
  // With fewer, the engine would leave the tombstones of its memtable for later.
  constexpr uint64_t kMinDeadEntries = 200'000;
  // Rewriting so many bytes takes about as long as stepping over one tombstone.
  constexpr uint64_t kBytesPerDeadEntry = 64;
  ASSIGN_OR_RETURN(const engine::RangeEstimate size,
                   engine_->Estimate(engine::Cf::kDefault, {}, {}));
  const uint64_t read = DeadEntriesRead();
  const bool worth_it = read - read_before_ >= kMinDeadEntries + size.bytes / kBytesPerDeadEntry;
  if (!in_pass_ && !worth_it) return false;
  if (const uint64_t needed = 2 * size.bytes; free_bytes < needed) {
    return ResourceExhausted("reads stay slow until the disk has {} bytes free; it has {}", needed,
                             free_bytes);
  }
  read_before_ = read;
  ASSIGN_OR_RETURN(const engine::ReclaimStep step, engine_->ReclaimSpace(now));
  in_pass_ = step.more;
  return in_pass_;
}

uint64_t TombstoneReclaimer::DeadEntriesRead() const {
  const std::vector<engine::EngineStat> stats = engine_->Stats();
  const auto found = std::ranges::find(stats, "dead-entries-read", &engine::EngineStat::first);
  CHECK(found != stats.end());
  return found->second;
}

}  // namespace tikv::pd
