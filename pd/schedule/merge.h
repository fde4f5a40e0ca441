// Region merge: which neighbors may become one region, and which should.
#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>

#include "pd/schedule/controller.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// The operator that moves the source's peers to the target's stores and then merges it into the
// target, whatever their size, age and load.  FailedPrecondition if the two are not adjacent, a
// keyspace, a grant or a rule has a boundary between them, either is in a joint configuration, a
// store is too old to merge, or OperatorBuilder::Build fails.
absl::StatusOr<Operator> MergeInto(const ClusterView& view, RegionPtr source, RegionPtr target,
                                   std::string desc, uint32_t kind);

// The merge checker: merges a small region into the smaller of its neighbors that qualify, under
// the conditions in docs/operate/scheduling.md.  A region that is too large or too young costs only
// a few comparisons.
std::optional<Operator> CheckMerge(const ClusterView& view, const OperatorController& running,
                                   const RegionPtr& region);

}  // namespace tikv::pd
