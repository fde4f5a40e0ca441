// PD's timestamps: milliseconds since 1970, followed by 18 bits of counter.
#pragma once

#include <cstdint>

namespace tikv::protocol {

inline constexpr int kLogicalBits = 18;
constexpr uint64_t PhysicalMs(uint64_t timestamp) { return timestamp >> kLogicalBits; }
// The timestamp so many milliseconds earlier, or 0.
constexpr uint64_t EarlierBy(uint64_t timestamp, uint64_t ms) {
  return ms > PhysicalMs(timestamp) ? 0 : timestamp - (ms << kLogicalBits);
}

}  // namespace tikv::protocol
