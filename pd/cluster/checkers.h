// Checkers: finds the regions that need repair, splitting or merging, and starts their operators.
#pragma once

#include <string>
#include <string_view>

#include "pd/cluster/operator_dispatcher.h"
#include "pd/schedule/checker.h"
#include "pd/schedule/patrol.h"

namespace tikv::pd {

// Owns the Patrol, which other parts tell what has changed.  Thread-safe; nothing is persisted.
// Invariant: no operator starts before the cluster is prepared, or while scheduling is halted.
class Checkers {
 public:
  Checkers(Leadership* leader, OperatorDispatcher* dispatcher)
      : leader_(leader), dispatcher_(dispatcher) {}

  // See RegionChecker::Pause.
  void Pause(const std::string& name, int64_t until_ms);
  void CheckSoon(const KeyRange& range) { CheckSoon(leader_->Lock(), range); }

  const RegionChecker& checker(const LockedState&) const { return checker_; }
  const Patrol& patrol(const LockedState&) const { return patrol_; }
  void Reset(const LockedState& state);
  // One tick's share of the patrol.
  void Run(const LockedState& state, int64_t tick_ms);
  // These are Patrol's Request, RequestSplitAt, Hurry, Recheck and NoticeStores.
  void CheckSoon(const LockedState& state, const KeyRange& range) {
    patrol_.Request(state->regions, range.start, range.end);
  }
  void SplitSoon(const LockedState& state, std::string_view key) {
    patrol_.RequestSplitAt(state->regions, key);
  }
  void Hurry(const LockedState&) { patrol_.Hurry(); }
  void RecheckAll(const LockedState&) { patrol_.Recheck(); }
  void NoticeStores(const LockedState& state) { patrol_.NoticeStores(leader_->View(state)); }
  void OnRegionHeartbeat(const LockedState& state, const ClusterView& view,
                         const RegionInfo& region, const RegionTable::Change& change);
  // Whether the region needed an operator.
  bool Check(const LockedState& state, const ClusterView& view, const RegionPtr& region);

 private:
  Leadership* const leader_;
  OperatorDispatcher* const dispatcher_;
  RegionChecker checker_{nullptr};
  Patrol patrol_;
};

}  // namespace tikv::pd
