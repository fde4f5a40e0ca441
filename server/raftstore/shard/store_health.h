// StoreHealth: whether this store is so much slower than the others that it should not lead.
#pragma once

#include <absl/base/thread_annotations.h>

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/mutex.h"
#include "lib/base/strong_id.h"
#include "lib/env/clock.h"

namespace tikv::server {

// What a leader waits for.  Pings list the delays in this order.
enum class Dependency : uint8_t { kLog, kEngine, kNetwork, kPd };
std::string_view NameOf(Dependency dependency);

// Stores tell each other their delays with their pings.  A second counts against this store if one
// of its delays is above a floor, and several times that of at least half of the others.  A few
// such seconds make it slow.  It recovers after a time without any, which doubles with each
// relapse. Only availability depends on it.  Thread-safe; one for all shards.
class StoreHealth {
 public:
  static constexpr int kStrikes = 5;
  static constexpr Duration kFirstProbation = std::chrono::seconds(15);
  static constexpr Duration kLongestProbation = std::chrono::minutes(4);

  // A sample of a delay.  Without any, the delay is unknown.
  void Observe(Dependency dependency, Duration delay);
  // What the next ping to a store carries.
  std::string ReportFor(StoreId to, MonotonicTime now) const;
  // Ignores a report that is missing or malformed.
  void OnReport(StoreId from, std::string_view report, MonotonicTime now);
  // Judges the last second, if one has passed.
  void Tick(MonotonicTime now);

  // Why the store is slow; nullopt if it is not.
  std::optional<Dependency> slow() const;

 private:
  static constexpr size_t kDependencies = 4;
  using Delays = std::array<uint64_t, kDependencies>;  // In milliseconds; 0: unknown.
  struct Other {
    MonotonicTime heard;
    uint64_t its_time = 0;    // Its clock then, in milliseconds.
    uint64_t round_trip = 0;  // 0: unknown.
    Delays delays{};
  };

  Delays EndSecond(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool StandsOut(size_t dependency, uint64_t delay) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable Mutex mutex_;
  std::map<StoreId, Other> others_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime second_start_ ABSL_GUARDED_BY(mutex_);
  Delays sums_ ABSL_GUARDED_BY(mutex_){};
  Delays samples_ ABSL_GUARDED_BY(mutex_){};
  std::deque<Delays> recent_ ABSL_GUARDED_BY(mutex_);  // Of the last few seconds.
  std::array<int, kDependencies> strikes_ ABSL_GUARDED_BY(mutex_){};
  MonotonicTime last_slow_ ABSL_GUARDED_BY(mutex_);
  Duration probation_ ABSL_GUARDED_BY(mutex_){0};
  std::optional<Dependency> slow_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::server
