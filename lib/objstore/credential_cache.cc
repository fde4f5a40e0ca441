#include "lib/objstore/credential_cache.h"

#include "lib/base/status.h"

namespace tikv::objstore {
namespace {

constexpr Duration kMinRenewalInterval = std::chrono::seconds(10);

Duration RenewalInterval(const Credentials& credentials, WallTime now) {
  if (!credentials.expiry) return std::chrono::minutes(5);
  return std::max((*credentials.expiry - now) / 2, kMinRenewalInterval);
}

}  // namespace

absl::StatusOr<Credentials> CredentialCache::Get(const CancelCheck& cancelled) {
  while (true) {
    {
      const MutexLock lock(&mutex_);
      if (IsUsable() && (renewing_ || clock_->Now() < renew_at_)) return *current_;
      if (!std::exchange(renewing_, true)) break;
    }
    RETURN_IF_ERROR(SleepUnless(cancelled, std::chrono::milliseconds(10)));
  }
  return Renew(cancelled);
}

void CredentialCache::Discard(const Credentials& refused) {
  const MutexLock lock(&mutex_);
  if (current_ == refused) current_.reset();
}

bool CredentialCache::IsUsable() const {
  return current_ && (!current_->expiry || clock_->Wall() < *current_->expiry);
}

absl::StatusOr<Credentials> CredentialCache::Renew(const CancelCheck& cancelled) {
  absl::StatusOr<Credentials> fresh = fetch_(cancelled);
  const MutexLock lock(&mutex_);
  renewing_ = false;
  renew_at_ =
      clock_->Now() + (fresh.ok() ? RenewalInterval(*fresh, clock_->Wall()) : kMinRenewalInterval);
  if (fresh.ok()) current_ = *fresh;
  if (IsUsable()) return *current_;
  return fresh;
}

}  // namespace tikv::objstore
