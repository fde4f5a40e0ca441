// LockTracker: finds the oldest prewritten lock on a store without scanning for it.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/mutex.h"
#include "lib/base/sharded.h"
#include "lib/engine/engine.h"
#include "server/port/write_command.h"

namespace tikv::server {

// The lock of a put or a delete.
struct TrackedLock {
  uint64_t start_ts = 0;
  std::string data_key;

  auto operator<=>(const TrackedLock&) const = default;
};

// Mirrors the applied writes to the lock family.  Locks also vanish with ranges and replicas, so
// each is looked up in the engine before it is reported.  Of those that exceed its memory it keeps
// only the oldest, and needs a scan once that is gone.
class LockTracker {
 public:
  explicit LockTracker(const engine::Reader* engine, size_t max_bytes = 16 << 20)
      : engine_(engine), max_shard_bytes_(max_bytes / Sharded<Shard>::kCount) {}

  // ---- any thread ----
  // The engine holds this operation on the lock family.
  void OnApplied(const WriteOperation& operation);
  // Locks have entered this range of data keys in another way.  Reads the disk; whether it found
  // any.
  absl::StatusOr<bool> ScanRange(std::string lower, std::string upper);
  // While true, Oldest may miss locks.  True at first.
  bool needs_scan() const { return needs_scan_; }
  size_t MemoryBytes();

  // ---- one thread, which may wait for the disk ----
  absl::Status Scan();
  // Among those that began below `ts`.  It counts only if needs_scan() is false afterwards.
  absl::StatusOr<std::optional<TrackedLock>> Oldest(uint64_t ts);

 private:
  // The locks whose keys hash to it.
  struct Shard {
    Mutex mutex;
    std::map<std::string, uint64_t, std::less<>> start_ts ABSL_GUARDED_BY(mutex);  // By data key.
    size_t bytes ABSL_GUARDED_BY(mutex) = 0;
    std::optional<TrackedLock> overflow ABSL_GUARDED_BY(mutex);
  };

  void RequestScan() { needs_scan_ = true; }
  Shard& ShardOf(std::string_view data_key);
  void Add(std::string_view data_key, uint64_t start_ts);
  void Remove(std::string_view data_key);
  absl::StatusOr<uint64_t> StoredStartTs(std::string_view data_key) const;

  const engine::Reader* const engine_;
  const size_t max_shard_bytes_;
  std::atomic<bool> needs_scan_{true};
  Sharded<Shard> shards_;
};

}  // namespace tikv::server
