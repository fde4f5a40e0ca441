// CredentialCache: keeps a process's credentials, and renews them in time.
#pragma once

#include "lib/base/mutex.h"
#include "lib/objstore/aws_protocol.h"

namespace tikv::objstore {

// Renews them after half of their remaining life, or after five minutes if they name no expiry.
// While a renewal runs or fails, the old ones serve until they expire.  Thread-safe.
class CredentialCache {
 public:
  using Fetch = std::function<absl::StatusOr<Credentials>(const CancelCheck&)>;

  // `clock` must outlive it.  `fetch` runs in one call of Get at a time.
  CredentialCache(Clock* clock, Fetch fetch) : clock_(clock), fetch_(std::move(fetch)) {}

  absl::StatusOr<Credentials> Get(const CancelCheck& cancelled);
  // A server has refused these, so the next Get fetches others, unless that has happened since.
  void Discard(const Credentials& refused);

 private:
  bool IsUsable() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::StatusOr<Credentials> Renew(const CancelCheck& cancelled);

  Clock* const clock_;
  const Fetch fetch_;

  Mutex mutex_;
  std::optional<Credentials> current_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime renew_at_ ABSL_GUARDED_BY(mutex_);
  bool renewing_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace tikv::objstore
