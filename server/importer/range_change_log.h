// RangeChangeLog: records this store's imports and range deletions in PD, for incremental backups.
#pragma once

#include <functional>
#include <string>

#include "lib/base/callback.h"
#include "lib/env/clock.h"
#include "protocol/range_change.h"
#include "server/port/region_error.h"

namespace tikv::server {

// Thread-safe.  Callbacks run on any thread.  All errors are ServerIsBusy, so that clients retry.
class RangeChangeLog {
 public:
  // Longer bounds are cut, which widens the range.
  static constexpr size_t kMaxKeyBytes = 1024;
  // How far ahead an unfinished change is said to end.
  static constexpr std::chrono::milliseconds kBound = std::chrono::minutes(5);

  struct Item {
    std::string name;      // Below protocol::kBackupConfigPath.
    std::string payload;   // Empty: the item is deleted.
    bool changed = false;  // protocol::kUnversionedChangeItem gets a new value with it.
  };
  struct Dependencies {
    Clock* clock = nullptr;
    // Gets a new timestamp from PD.
    std::function<void(Callback<absl::StatusOr<uint64_t>>)> timestamp;
    std::function<void(const Item&, Callback<absl::Status>)> store;
    std::function<std::string()> unique_name;
  };
  // A change that PD knows to have begun.
  struct Entry {
    std::string name;
    protocol::RangeChange change;
    MonotonicTime deadline;
  };
  enum class Outcome : uint8_t { kUnchanged, kChanged, kUnknown };

  explicit RangeChangeLog(Dependencies deps) : deps_(std::move(deps)) {}

  // Fills in the timestamps.  No key may change unless this succeeds; End must then follow.
  void Begin(protocol::RangeChange change, Callback<RegionError, Entry> done) const;
  // An error if a write that starts now might end after the recorded bound.
  RegionError CheckInTime(const Entry& entry) const;
  // The change may be acknowledged only if this succeeds.  It can fail only for kChanged.
  void End(Entry entry, Outcome outcome, Callback<RegionError> done) const;

 private:
  void Record(Entry entry, Callback<RegionError, Entry> done) const;

  const Dependencies deps_;
};

}  // namespace tikv::server
