#include "pd/node/upkeep.h"

#include <malloc.h>

namespace tikv::pd {

// After one large message malloc would take all that are as large out of its heaps, and leave each
// heap, one per thread, up to twice as much for good.
void KeepHeapsSmall() {
  mallopt(M_MMAP_THRESHOLD, 1 << 20);
  mallopt(M_TRIM_THRESHOLD, 1 << 20);
}

Upkeep::Upkeep(Ports ports, std::string data_dir)
    : ports_(std::move(ports)), data_dir_(std::move(data_dir)), reclaimer_(ports_.meta_engine) {
  TrimMemory();
  ReclaimTombstonesAfter(std::chrono::seconds(5));
}

// malloc keeps what a burst left free unless it lies at the end of its heap.  How much of that is
// backed by memory it does not tell, so it is asked again and again.  Asking walks the heaps and
// stops all allocation meanwhile, for tens of milliseconds once they hold many regions.
void Upkeep::TrimMemory() {
  constexpr size_t kWorthIt = 4 << 20;
  constexpr size_t kMaxRegions = 100'000;
  ports_.timers->PostAfter(std::chrono::seconds(5), [this] {
    const size_t regions =
        ports_.cluster->regions().Lookup([](const RegionTable& table) { return table.size(); });
    if (regions <= kMaxRegions && mallinfo2().fordblks > kWorthIt) malloc_trim(0);
    TrimMemory();
  });
}

void Upkeep::ReclaimTombstonesAfter(Duration pause) {
  ports_.timers->PostAfter(pause, [this] {
    ports_.pool->Post([this] {
      const uint64_t free = ports_.fs->Space(data_dir_).value_or(DiskSpace()).available;
      const absl::StatusOr<bool> more =
          reclaimer_.Step(static_cast<uint64_t>(ports_.clock->Wall().seconds()), free);
      // Unavailable: the member is stopping and has ended the compaction.
      const absl::StatusCode code = more.status().code();
      if (!more.ok() && code != absl::StatusCode::kUnavailable && code != last_result_) {
        LOG_WARN(ports_.log, "deleted data could not be compacted", {"error", more.status()});
      }
      last_result_ = code;
      ReclaimTombstonesAfter(std::chrono::milliseconds(more.value_or(false) ? 200 : 5'000));
    });
  });
}

}  // namespace tikv::pd
