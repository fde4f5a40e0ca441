// PD's timestamps: milliseconds since 1970, followed by 18 bits of counter.
#pragma once

#include <cstdint>

namespace tikv::protocol {

inline constexpr int kLogicalBits = 18;
constexpr uint64_t PhysicalMs(uint64_t timestamp) { return timestamp >> kLogicalBits; }

}  // namespace tikv::protocol
