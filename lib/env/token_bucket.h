// TokenBucket: a rate with a burst.
#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>

#include "lib/env/clock.h"

namespace tikv {

// Tokens accrue at a rate, up to `burst`.  A caller either takes one if it is there (TryTake), or
// takes what it needs and waits until the debt is paid (Take, Debt).
//
// `Time` is any type whose differences are std::chrono durations.  If it steps back, the step adds
// no tokens, and they accrue from the new time on.  A plain value; not thread-safe.
template <class Time>
class TokenBucket {
 public:
  // Starts full.  REQUIRES: neither is negative.
  TokenBucket(double per_second, double burst)
      : per_second_(per_second), burst_(burst), level_(burst) {}

  double per_second() const { return per_second_; }
  // Keeps the level as of the last Take, and applies from then on.
  void SetRate(double per_second, double burst) {
    per_second_ = per_second;
    burst_ = burst;
  }

  // Negative while in debt.
  double Level(Time now) const {
    const double seconds = std::chrono::duration<double>(now - updated_).count();
    return std::min(burst_, level_ + std::max(0.0, seconds) * per_second_);
  }
  // How long it is until the level is no longer negative; at most about 30 years.
  Duration Debt(Time now) const {
    const double level = Level(now);
    if (level >= 0) return Duration::zero();
    return Duration(std::llround(std::min(-level * 1e9 / per_second_, 1e18)));
  }

  // Takes one token, or returns false if there is none.
  bool TryTake(Time now) {
    const bool available = Level(now) >= 1;
    Take(available ? 1 : 0, now);
    return available;
  }
  void Take(double tokens, Time now) {
    level_ = Level(now) - tokens;
    updated_ = now;
  }
  void Give(double tokens) { level_ = std::min(burst_, level_ + tokens); }
  // Forgives the debt of the last Take as far as it would take longer than `longest` to pay.
  void LimitDebt(Duration longest) {
    level_ = std::max(level_, -per_second_ * std::chrono::duration<double>(longest).count());
  }

 private:
  double per_second_;
  double burst_;
  double level_;  // At updated_.
  Time updated_{};
};

}  // namespace tikv
