#include "lib/http/rate_limit.h"

#include <algorithm>
#include <cmath>

namespace tikv::http {

std::optional<RateLimit::Time> RateLimit::Reserve(std::string_view route, Time now) {
  constexpr uint64_t kRequestsPerLook = 1024;  // To look at the cores reads several files.
  if (requests_++ % kRequestsPerLook == 0)
    per_second_ = kPerSecondAndCore * std::min(1.0, cores_());
  const double burst = per_second_ * kBurst.count();
  TokenBucket<Time>& bucket = buckets_.try_emplace(route, per_second_, burst).first->second;
  bucket.SetRate(per_second_, burst);
  if (std::round(-bucket.Level(now)) > kMayWait) return std::nullopt;
  const Time turn = now + bucket.Debt(now);
  bucket.Take(1, now);
  return turn;
}

}  // namespace tikv::http
