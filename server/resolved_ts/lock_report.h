// LockReporter: tells PD's lock patrol which old transactions have locks on this store.
#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>

#include "proto/extensions.pb.h"
#include "server/resolved_ts/lock_tracker.h"

namespace tikv::server {

// If there are too many for one report, the next one goes on where this one ended.  Belongs to the
// tracker's thread.
class LockReporter {
 public:
  static constexpr size_t kMaxKeysPerTransaction = 32;
  static constexpr int kMaxLocks = 8192;
  static constexpr size_t kMaxBytes = size_t{2} << 20;

  explicit LockReporter(LockTracker* tracker) : tracker_(tracker) {}

  absl::StatusOr<replicapb::PatrolResponse> Report(uint64_t started_before);
  // See PatrolRequest.census.
  absl::StatusOr<replicapb::PatrolResponse> Census();

 private:
  LockTracker* const tracker_;
  LockSummary resume_at_;
};

}  // namespace tikv::server
