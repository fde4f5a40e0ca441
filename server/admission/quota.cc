#include "server/admission/quota.h"

#include <algorithm>

namespace tikv::server {

void Quota::SetLimits(const QuotaLimits& limits) {
  constexpr Duration kLongestDelay = std::chrono::minutes(1);
  const auto set = [](Bucket* bucket, uint64_t per_second) {
    const auto rate = static_cast<double>(per_second);
    if (bucket->per_second() == rate) return;
    *bucket = Bucket(rate, rate * std::chrono::duration<double>(kBurst).count());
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
  // Threads read the clock before they get the mutex; no span of time may count twice.
  latest_ = std::max(latest_, now);
  const auto charge = [at = latest_, max_delay = max_delay_](Bucket* bucket, double amount) {
    if (bucket->per_second() == 0) return Duration(0);
    bucket->Take(amount, at);
    bucket->LimitDebt(max_delay);
    return bucket->Debt(at);
  };
  const auto charge_bytes = [&charge](Bucket* bucket, uint64_t bytes) {
    return bytes == 0 ? Duration(0) : charge(bucket, static_cast<double>(bytes));
  };
  return std::max({charge(&cpu_, cpu_millis), charge_bytes(&write_, usage.write_bytes),
                   charge_bytes(&read_, usage.read_bytes)});
}

}  // namespace tikv::server
