// Sums any number of regions up into a map of the key space whose size is bounded.  Pure.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <string>
#include <vector>

#include "pd/core/region.h"
#include "pd/core/store.h"

namespace tikv::pd::dashboard {

inline constexpr size_t kMaxBuckets = 128;
inline constexpr size_t kMaxRows = 12;
inline constexpr size_t kMaxKeyBytes = 256;

// The label by which stores are grouped: "zone" if a store has it, else the widest location label.
std::string ZoneLabel(const StoreTable& stores, const std::vector<std::string>& location_labels);

// The rows of the map: zones if there are several, else stores.  If there are more than kMaxRows,
// the last row stands for all the rest.
struct MapRows {
  static MapRows Of(const StoreTable& stores, const std::string& zone_label);

  std::vector<std::string> names;
  absl::flat_hash_map<uint64_t, size_t> by_store;  // Indexes into `names`.
};

// In bytes per second.
struct Traffic {
  double read = 0, written = 0;
};
using TrafficByRegion = absl::flat_hash_map<uint64_t, Traffic>;

// Consecutive regions: one column of the map.
struct Bucket {
  // At most kMaxKeyBytes each: longer keys are rounded outwards.  "" is no bound.
  std::string start, end;
  RegionPtr first;
  uint64_t regions = 0;
  uint64_t unhealthy = 0;  // Regions with a down or pending peer, or without a known leader.
  double size_bytes = 0;
  Traffic traffic;
  std::vector<uint64_t> leaders, replicas;  // By row.
};

// Divides `regions`, which are in key order, evenly among at most kMaxBuckets.  A region's traffic
// comes from `hot` or else from its last heartbeat, if that is recent at Unix time `now_s`.
std::vector<Bucket> SumRegions(const std::vector<RegionPtr>& regions, const MapRows& rows,
                               const TrafficByRegion& hot, uint64_t now_s);

}  // namespace tikv::pd::dashboard
