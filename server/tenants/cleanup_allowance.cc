#include "server/tenants/cleanup_allowance.h"

#include <algorithm>

namespace tikv::server {

CleanupAllowance::CleanupAllowance(Clock* clock, uint64_t quota_bytes)
    : clock_(clock),
      bytes_(kBytesPerSecond,
             static_cast<double>(std::clamp<uint64_t>(quota_bytes / 64, kMaxPutBytes, kMaxBytes))) {
}

bool CleanupAllowance::Take(size_t put_bytes) {
  const auto wanted = static_cast<double>(put_bytes);
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  if (put_bytes > kMaxPutBytes || bytes_.Level(now) < wanted) return false;
  bytes_.Take(wanted, now);
  return true;
}

void CleanupAllowance::OnDeletions(uint64_t keys) {
  const MutexLock lock(&mutex_);
  Credit(keys);
}

void CleanupAllowance::OnClusterDeletions(uint64_t total) {
  const MutexLock lock(&mutex_);
  if (total > credited_keys_) Credit(total - credited_keys_);
  credited_keys_ = total;
}

void CleanupAllowance::Credit(uint64_t keys) {
  credited_keys_ += keys;
  bytes_.Give(static_cast<double>(keys) * kBytesPerDeletion);
}

}  // namespace tikv::server
