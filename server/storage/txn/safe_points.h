// The GC safe points as a store knows them.
#pragma once

#include <absl/status/statusor.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "lib/base/strong_id.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"

namespace tikv::server {

// Versions that only reads below a key's safe point could see may be gone.  Keys are encoded.
struct SafePoints {
  // The extremes within a range.
  struct Bounds {
    uint64_t lowest = UINT64_MAX;
    uint64_t highest = 0;
  };

  // The keyspace of `key`, if that has its own safe point.
  std::optional<uint32_t> OwnerOf(std::string_view key) const;
  uint64_t At(std::string_view key) const;
  // Of [lower, upper); "" is no bound.
  Bounds In(std::string_view lower, std::string_view upper) const;
  // A PD of an older release leaves the keyspaces out, so none is ever forgotten.
  void RaiseTo(const SafePoints& other);
  bool operator==(const SafePoints&) const = default;

  uint64_t unified = 0;
  std::map<uint32_t, uint64_t> by_keyspace;  // Those with keyspace-level GC.
  uint64_t standby_position = 0;             // Only in a source's answer.
};

// Asks PD; answers once, on any thread.
using SafePointSource = std::function<void(Callback<absl::StatusOr<SafePoints>>)>;

// Keeps commands from using history that may have been collected.  Its safe points are never behind
// the deletions that a command can see, because
//   - this store collects garbage only up to current();
//   - a new leader calls Refresh first, and so learns of all that earlier leaders collected;
//   - a follower does the same if it has applied deletions since the last Refresh;
//   - a command asks after it has taken its snapshot, which later deletions do not change.
// Thread-safe; `strand` is stopped before the guard is destroyed.
class SafePointGuard {
 public:
  static constexpr size_t kMaxWaiters = 50'000;

  // Without a source the safe points stay at 0.
  SafePointGuard(SafePointSource source, Clock* clock, Executor* strand)
      : source_(std::move(source)), clock_(clock), strand_(strand) {}

  bool has_source() const { return source_ != nullptr; }
  // They only rise.  The pointer changes only when they do.
  std::shared_ptr<const SafePoints> current() const;
  // The highest safe point in [lower, upper) if it is above `ts`, and else 0.
  uint64_t Above(uint64_t ts, std::string_view lower, std::string_view upper) const {
    return ts >= highest_ ? 0 : SlowAbove(ts, lower, upper);
  }
  // The other end of a standby's history: it has all commits up to this timestamp.  0 if the
  // cluster is no standby, or still loads its first backup.
  uint64_t standby_position() const { return standby_position_; }
  // `done` runs on the strand, after a call to PD that began after this one.  Callers share calls.
  void Refresh(Callback<absl::Status> done);
  // Destroys the callbacks that wait, which may hold snapshots.  REQUIRES: the strand has stopped.
  void DropWaiters() {
    asking_.clear();
    queued_.clear();
  }
  // Whether the safe points are at least what PD had at `time`.
  bool KnownAsOf(MonotonicTime time) const { return !has_source() || time < asked_.load(); }
  // Call before a replica applies what may be deletions of garbage.
  void OnCollecting(RegionId region);
  // Whether the safe points cover all of those so far.
  bool KnowsCollections(RegionId region) const {
    return !has_source() || collected_[region.value % kSlots] <= known_collections_;
  }

 private:
  static constexpr size_t kSlots = 1021;  // Regions share them.

  uint64_t SlowAbove(uint64_t ts, std::string_view lower, std::string_view upper) const;
  void Ask();
  void Raise(const SafePoints& points);

  const SafePointSource source_;
  Clock* const clock_;
  Executor* const strand_;
  std::atomic<MonotonicTime> asked_{};  // When the last successful call to PD began.
  // Calls of OnCollecting are numbered: the last of all, the last before that call to PD, and the
  // last of each region.
  std::atomic<uint64_t> collections_{0};
  std::atomic<uint64_t> known_collections_{0};
  std::array<std::atomic<uint64_t>, kSlots> collected_{};
  std::atomic<uint64_t> highest_{0};
  std::atomic<uint64_t> standby_position_{0};
  mutable std::mutex mutex_;  // Guards current_.
  std::shared_ptr<const SafePoints> current_ = std::make_shared<SafePoints>();
  // On the strand:
  std::vector<Callback<absl::Status>> asking_;  // Not empty while PD is asked.
  std::vector<Callback<absl::Status>> queued_;  // For the next call.
};

}  // namespace tikv::server
