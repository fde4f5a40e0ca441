// The search of balance-hot-region: which hot region to move, and where.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "pd/schedule/controller.h"
#include "pd/schedule/hot_load.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// The settings of the scheduler that take effect; scheduler_keys.cc describes them.
struct HotSettings {
  std::vector<LoadMeasure> measures;  // What to even out, the most important first.
  std::array<double, kLoadDimensions.size()> min_rate{};  // By dimension.
  double source_tolerance = 1;                            // At least 1.
  double target_tolerance = 1;                            // At least 1.
  double min_share = 0;  // Of the source's load that a move must take away.
  uint64_t rest_rounds = 0;
  uint64_t max_regions = 0;  // To consider per store.
};

// An operator that takes load from a store that is above the mean by one of the measures, and is
// harmless by the others (see LoadForecast). Leader transfers, which copy no data, come first.
// A call examines only a few stores; if more are above the mean, a growing `round` gives each its
// turn.
std::optional<Operator> FindHotMove(const ClusterView& view, const OperatorController& running,
                                    const HotSettings& settings, uint64_t round);

}  // namespace tikv::pd
