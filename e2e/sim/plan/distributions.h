// The distributions from which plans are drawn.
#pragma once

#include <chrono>
#include <cmath>
#include <cstdint>

#include "lib/env/clock.h"
#include "lib/env/random.h"

namespace tikv::sim {

inline bool Chance(Random* r, double p) { return r->Fraction() < p; }

// Small and large values are equally likely, by their order of magnitude.
inline double LogUniform(Random* r, double low, double high) {
  return low * std::exp(r->Fraction() * std::log(high / low));
}
inline uint64_t LogCount(Random* r, double low, double high) {
  return static_cast<uint64_t>(std::lround(LogUniform(r, low, high)));
}
// In whole milliseconds, so that plans can be read.
inline Duration LogTime(Random* r, std::chrono::milliseconds low, std::chrono::milliseconds high) {
  return std::chrono::milliseconds(
      LogCount(r, static_cast<double>(low.count()), static_cast<double>(high.count())));
}
inline double Percent(Random* r, uint64_t low, uint64_t high) {
  return static_cast<double>(r->Between(low, high)) / 100;
}
// Uniform in [0, d], in whole milliseconds.
inline Duration Within(Random* r, Duration d) {
  using std::chrono::milliseconds;
  return milliseconds(r->Uniform(static_cast<uint64_t>(d / milliseconds(1)) + 1));
}

}  // namespace tikv::sim
