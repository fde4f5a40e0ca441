// LockTracker: finds the old locks on a store without scanning for them.
#pragma once

#include <absl/status/statusor.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/base/sharded.h"
#include "lib/engine/engine.h"
#include "server/codec/records.h"
#include "server/port/write_command.h"
#include "server/storage/mvcc/pushed_transactions.h"

namespace tikv::server {

// The lock of a put or a delete.
struct TrackedLock {
  uint64_t limit_ts = 0;  // Its transaction commits above, by its floor or by a push.
  uint64_t start_ts = 0;
  std::string data_key;

  auto operator<=>(const TrackedLock&) const = default;
};

// Mirrors the applied writes to the lock family.  Locks also vanish with ranges and replicas, so
// each is looked up in the engine before it is reported.
//
// When memory runs out, the largest transactions are reduced to a few locks each.  If that makes
// no room, only the oldest of the further locks is kept.  Once a lock that stands for others is
// gone, the tracker needs a scan.
class LockTracker {
 public:
  // The data keys that may hold each transaction's locks.
  using Candidates = std::map<LockSummary, std::vector<std::string>>;

  explicit LockTracker(const engine::Reader* engine, size_t max_bytes = 16 << 20)
      : engine_(engine), max_shard_bytes_(max_bytes / Sharded<Shard>::kCount) {}

  // ---- any thread ----
  // The engine holds this operation on the lock family.
  void OnApplied(const WriteOperation& operation);
  // Locks have entered this range of data keys in another way.  Reads the disk; whether it found
  // any.
  absl::StatusOr<bool> ScanRange(std::string lower, std::string upper);
  // While true, locks may be missed.  True at first.
  bool needs_scan() const { return needs_scan_; }
  size_t MemoryBytes();

  // ---- one thread, which may wait for the disk ----
  absl::Status Scan();
  // Asks for a scan if a lock that began below `ts` has found no room, since there may be some now.
  void RetryOverflow(uint64_t ts);
  // The lock with the lowest limit, if that is below `ts`.  It counts only if needs_scan() is false
  // afterwards.
  absl::StatusOr<std::optional<TrackedLock>> Oldest(uint64_t ts, const PushedTransactions& pushed);
  // Of the transactions that began below `ts`.  Pass each key to Verify before using it.
  // `floors` gets the lowest commit_floor among the locks of each.
  Candidates StartedBefore(uint64_t ts, std::map<LockSummary, uint64_t>* floors = nullptr);
  // The key's stored lock, if it is the expected one.  If not, this corrects the tracker.
  absl::StatusOr<std::optional<LockRecord>> Verify(std::string_view data_key,
                                                   const LockSummary& expected);

 private:
  struct Entry {
    LockSummary lock;
    uint64_t floor = 0;
  };
  struct Sample {
    std::string data_key;
    uint64_t floor = UINT64_MAX;  // The lowest of the locks that it stands for.
  };
  // The locks whose keys hash to it.
  struct Shard {
    Mutex mutex;
    std::map<std::string, Entry, std::less<>> locks ABSL_GUARDED_BY(mutex);  // By data key.
    size_t bytes ABSL_GUARDED_BY(mutex) = 0;
    // One key for all locks of a large transaction.
    std::map<LockSummary, Sample> large ABSL_GUARDED_BY(mutex);
    std::set<std::pair<size_t, LockSummary>> samples ABSL_GUARDED_BY(mutex);  // By hash of the key.
    size_t sample_bytes ABSL_GUARDED_BY(mutex) = 0;
    // One for all that found no room, by changes_value.  Its primary is not known.
    std::array<std::optional<std::pair<LockSummary, std::string>>, 2> overflow
        ABSL_GUARDED_BY(mutex);

    // Locks and samples may each take `max_bytes`.
    void ReduceLargest(size_t max_bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
    void Cover(std::string_view data_key, const Entry& entry, size_t max_bytes)
        ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
    // Returns whether there was one.
    bool RemoveSamples(std::string_view data_key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  };

  void RequestScan() { needs_scan_ = true; }
  Shard& ShardOf(std::string_view data_key);
  void Add(std::string_view data_key, const LockSummary& lock, uint64_t floor);
  void Remove(std::string_view data_key);
  absl::StatusOr<std::optional<LockRecord>> Stored(std::string_view data_key) const;

  const engine::Reader* const engine_;
  const size_t max_shard_bytes_;
  std::atomic<bool> needs_scan_{true};
  Sharded<Shard> shards_;
};

}  // namespace tikv::server
