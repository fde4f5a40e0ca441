#include "server/admission/quota.h"

#include <algorithm>

namespace tikv::server {

void Quota::SetLimits(const QuotaLimits& limits) {
  constexpr Duration kLongestDelay = std::chrono::minutes(1);
  const auto set = [](Bucket* bucket, uint64_t per_second) {
    if (bucket->per_second != per_second) *bucket = {per_second, MonotonicTime()};
  };
  const MutexLock lock(&mutex_);
  set(&cpu_, limits.cpu_millis);
  set(&write_, limits.write_bytes);
  set(&read_, limits.read_bytes);
  max_delay_ =
      limits.max_delay == Duration(0) ? kLongestDelay : std::min(limits.max_delay, kLongestDelay);
  enabled_ = limits.cpu_millis > 0 || limits.write_bytes > 0 || limits.read_bytes > 0;
}

Duration Quota::Charge(const QuotaUsage& usage, MonotonicTime now) {
  const double cpu_millis = std::chrono::duration<double, std::milli>(usage.cpu).count();
  const MutexLock lock(&mutex_);
  const auto charge = [now, max_delay = max_delay_](Bucket* bucket, uint64_t bytes) {
    return bytes == 0 ? Duration(0) : bucket->Charge(static_cast<double>(bytes), now, max_delay);
  };
  return std::max({cpu_.Charge(cpu_millis, now, max_delay_), charge(&write_, usage.write_bytes),
                   charge(&read_, usage.read_bytes)});
}

Duration Quota::Bucket::Charge(double amount, MonotonicTime now, Duration max_delay) {
  if (per_second == 0) return Duration(0);
  // Cut off while it is a double: a huge request at a tiny rate would overflow a Duration.
  const double nanos = std::min(amount * 1e9 / static_cast<double>(per_second),
                                static_cast<double>((max_delay + kBurst).count()));
  const Duration debt = std::max(paid_until - now, -kBurst) + Duration(static_cast<int64_t>(nanos));
  paid_until = now + std::min(debt, max_delay);
  return std::clamp(debt, Duration(0), max_delay);
}

}  // namespace tikv::server
