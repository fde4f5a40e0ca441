// The removal of raw boundaries, which transactional clients cannot decode (lib/base/boundaries.h).
//
// 1. The regions on both sides are split at decodable keys close to the boundary.  From then on,
//    clients can reach nearly all keys.
// 2. The regions between those two keys are merged, from left to right.  They have only the raw
//    keys that share their first eight bytes with the boundary, so little data moves as a rule.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>

#include "pd/schedule/controller.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// Step 2 is left out if it would make a larger region, since nothing could split that again.
inline constexpr uint64_t kMaxRepairedRegionBytes = uint64_t{4} << 30;

bool HasRawBoundary(const RegionInfo& region);

// The next step for a region.  It may be an operator of the region on its right.  Unavailable if
// the step has to wait, or is up to the region on the left.  FailedPrecondition if there is none.
// REQUIRES: HasRawBoundary(*region).
absl::StatusOr<Operator> RepairBoundary(const ClusterView& view, const OperatorController& running,
                                        const RegionPtr& region);

}  // namespace tikv::pd
