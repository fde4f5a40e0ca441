// How PD addresses a request to a region's leader.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

#include "pd/core/region.h"
#include "proto/kvrpcpb.pb.h"

namespace tikv::pd {

struct ClusterState;

// A region and the address of its leader.
struct RegionRoute {
  kvrpcpb::Context Context(uint64_t cluster_id) const;
  // For an error message about a call of `method`.
  std::string Describe(const char* method) const;

  RegionPtr region;
  std::string address;
};

// `key` is encoded.  Unavailable while the region or its leader is unknown.
absl::StatusOr<RegionRoute> RouteOf(const ClusterState& s, const std::string& key);

}  // namespace tikv::pd
