// How often a route is served.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "lib/env/token_bucket.h"

namespace tikv::http {

// A refusal costs a good part of what a small answer does.  A server that spent all its time on
// such answers would have none to refuse the rest, whose clients would then give up and connect
// anew, which is dearer still.  So a route has a rate: beyond
// it a few requests wait, so that a client that asks one after the other is only slowed, and the
// others are refused.  Not thread-safe.
class RateLimit {
 public:
  using Time = std::chrono::steady_clock::time_point;
  // Small answers at this rate take a quarter of the CPU, and three times as many refusals not all
  // of the rest (e2e/overload).  More than one core does not count: a server has one thread.
  static constexpr int kPerSecondAndCore = 4'000;
  static constexpr std::chrono::seconds kBurst{1};  // So much of the rate may come at once.
  static constexpr int kMayWait = 32;

  // `cores` tells how many the process may use.  It is asked again and again: quotas change.
  explicit RateLimit(std::function<double()> cores) : cores_(std::move(cores)) {}

  // When a request may be served, `now` at the earliest; nothing: it is to be refused.  `route` is
  // one of a fixed set of names, which outlive this object.
  std::optional<Time> Reserve(std::string_view route, Time now);

 private:
  const std::function<double()> cores_;
  uint64_t requests_ = 0;
  double per_second_ = 0;  // For each route.
  std::unordered_map<std::string_view, TokenBucket<Time>> buckets_;
};

}  // namespace tikv::http
