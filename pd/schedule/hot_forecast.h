// LoadForecast: how loaded the stores will be, and what one more move would do to them.
#pragma once

#include <map>

#include "pd/schedule/controller.h"
#include "pd/schedule/hot_statistics.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// A region's leadership, one of its peers, or both go from one store to another.
struct LoadMove {
  StoreId from, to;
  bool leader = false;
  bool peer = false;

  bool Shifts(LoadKind kind) const { return kind == LoadKind::kWritePeer ? peer : leader; }
};

// The load of each store once the running operators are done.
//
// It keeps schedulers from undoing each other's work. A move is harmless if its target ends no
// busier than its source was, or than the mean. Balance schedulers make only harmless moves of hot
// regions, and the hot scheduler only harmless moves that lower an excess over the mean, so under a
// steady load moves cannot form a cycle.
class LoadForecast {
 public:
  // Takes time in proportion to the stores and the running operators, and none while no region is
  // hot. Valid as long as `view` is.
  LoadForecast(const ClusterView& view, const OperatorController& running);

  // The stores that are up, connected and known to report their load. Empty if no region is hot.
  const std::map<StoreId, LoadRates>& stores() const { return stores_; }
  // REQUIRES: stores() is not empty.
  double Mean(LoadMeasure measure) const;

  // Whether the move is harmless by one measure, with the mean multiplied by `tolerance`. A move
  // from or to a store that is not in stores() counts as harmless.
  bool Harmless(const HotRegion& region, const LoadMove& move, LoadMeasure measure,
                double tolerance) const;
  // Whether a balance scheduler may make the move: the region is not hot, or the move is harmless
  // by every measure.
  bool Permits(RegionId region, const LoadMove& move) const;

 private:
  void Anticipate(const Operator& op, const HotRegion& region);

  const HotStatistics* const hot_;
  std::map<StoreId, LoadRates> stores_;
  LoadRates total_;
};

}  // namespace tikv::pd
