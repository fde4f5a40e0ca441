// CleanupAllowance: what a tenant that is over its quota may still put on this store.
#pragma once

#include <cstddef>
#include <cstdint>

#include "lib/base/mutex.h"
#include "lib/env/clock.h"
#include "lib/env/token_bucket.h"

namespace tikv::server {

// To delete a file, a file system also puts a few small keys, and it opens a session first.  A
// store sees only one region's part of a transaction, so it cannot tell those puts from others.
// Small puts therefore draw on an allowance, which each deleted key refills, and time slowly.
// Thread-safe.
class CleanupAllowance {
 public:
  static constexpr size_t kMaxPutBytes = 16 << 10;  // Of one request.
  static constexpr size_t kMaxBytes = 4 << 20;
  static constexpr size_t kBytesPerDeletion = 1024;
  static constexpr size_t kBytesPerSecond = 256;

  // The allowance is a 64th of the quota, between kMaxPutBytes and kMaxBytes.  It starts full.
  CleanupAllowance(Clock* clock, uint64_t quota_bytes);

  // False if a request that puts so much is to be refused.
  bool Take(size_t put_bytes);
  void OnDeletions(uint64_t keys);
  // PD's running count of the tenant's deletions on all stores, which may start anew.
  void OnClusterDeletions(uint64_t total);

 private:
  void Credit(uint64_t keys) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Clock* const clock_;
  Mutex mutex_;
  TokenBucket<MonotonicTime> bytes_ ABSL_GUARDED_BY(mutex_);
  uint64_t credited_keys_ ABSL_GUARDED_BY(mutex_) = 0;  // Comparable with PD's count.
};

}  // namespace tikv::server
