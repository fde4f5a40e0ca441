#include "lib/http/rate_limit.h"

#include <algorithm>

namespace tikv::http {

std::optional<RateLimit::Time> RateLimit::Reserve(std::string_view route, Time now) {
  constexpr uint64_t kRequestsPerLook = 1024;  // To look at the cores reads several files.
  if (requests_++ % kRequestsPerLook == 0) {
    const std::chrono::duration<double> seconds(1 / (kPerSecondAndCore * std::min(1.0, cores_())));
    interval_ = std::chrono::round<Time::duration>(seconds);
  }
  Time& next_free = next_free_[route];
  const Time turn = std::max(next_free, now - kBurst);
  if (turn > now + kMayWait * interval_) return std::nullopt;
  next_free = turn + interval_;
  return std::max(turn, now);
}

}  // namespace tikv::http
