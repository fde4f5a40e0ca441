// How many connections a server can afford.
#pragma once

#include <algorithm>
#include <cstdint>

#include "lib/rpc/options.h"

namespace tikv::rpc {

// `wanted`: 0 for as many as fill a quarter of `memory`.  One address gets a quarter of them, but
// no fewer than `limits` gives it already.
inline void LimitConnections(uint64_t wanted, uint64_t memory, ServerLimits* limits) {
  constexpr uint64_t kMemoryEach = 192 << 10;  // Four times what a connection takes.
  constexpr uint64_t kLeast = 8192;
  limits->max_connections = wanted > 0 ? wanted : std::max(kLeast, memory / kMemoryEach);
  limits->max_connections_per_peer =
      std::max(limits->max_connections_per_peer, limits->max_connections / 4);
}

}  // namespace tikv::rpc
