// Who is told what schedulers find and what becomes of operators, for metrics.
#pragma once

#include <cstdint>
#include <string_view>

#include "lib/base/strong_id.h"
#include "pd/schedule/hot_load.h"

namespace tikv::pd {

struct Operator;

// Called by whoever runs the controller, under its lock; must be quick.
class OperatorObserver {
 public:
  virtual ~OperatorObserver() = default;
  // `event`: create, check, finish, cancel, replace, timeout.
  virtual void OnEvent(const Operator& op, std::string_view event) = 0;
  virtual void OnStepDone(const Operator& op, size_t step, double seconds) = 0;
  virtual void OnDone(const Operator& op, double seconds) = 0;
  // Not taken up: a store's limit is used up.
  virtual void OnLimited(const Operator& op) = 0;
};

// Called while schedulers and checkers look for work; must be quick.  `scheduler`: its name.
class ScheduleObserver {
 public:
  virtual ~ScheduleObserver() = default;
  // As many operators of the kind are under way as may be.
  virtual void OnLimit(std::string_view scheduler, uint32_t kind) = 0;
  // The store may not give (`source`) or take something; `obstacle`: a word of filter.h.
  virtual void OnObstacle(std::string_view scheduler, bool source, StoreId store,
                          std::string_view obstacle) = 0;
  // Stores that differ by no more than this, in MiB of regions, are even.
  virtual void OnTolerance(std::string_view scheduler, double mib) = 0;
  // What has become of a region that is small and old enough to be merged.
  virtual void OnMergeCheck(std::string_view outcome) = 0;
  // The store is above the mean load; `relieved`: a hot region was found to move away from it.
  virtual void OnHotSource(StoreId store, LoadKind kind, bool relieved) = 0;
  // A hot region's peer, or else only its leader, is to move in order to even out `measure`.
  virtual void OnHotMove(StoreId from, StoreId to, LoadMeasure measure, bool peer) = 0;
};

}  // namespace tikv::pd
