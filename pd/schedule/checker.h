// Checkers: what one region needs in order to be as replicated as it should be.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "pd/schedule/controller.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

class RuleChecker;

// Whether the region breaks a placement rule, is in a joint configuration, or has a peer that is
// down, damaged or on a store that is not up.  Looks only at the stores of its peers.
bool NeedsRepair(const ClusterView& view, const RegionInfo& region);

// Looks at one region at a time; the first thing that is wrong makes the operator:
// a joint configuration left behind, a damaged peer, a bound of a keyspace or a grant inside the
// region, a placement rule that is not met (rule_checker.h), a leader on a store that rejects
// leaders, a label rule's boundary inside the region, a boundary that transactional clients cannot
// decode (boundary_repair.h), a size so small that it should be merged (merge.h).
class RegionChecker {
 public:
  // `controller` must outlive the checker.
  explicit RegionChecker(const OperatorController* controller) : controller_(controller) {}

  // nullopt when the region is well, cannot be helped now, or the checker in charge is paused.
  std::optional<Operator> Check(const ClusterView& view, RegionPtr region) const;
  // How many stores all checks so far have looked at in search of a target: their main cost.
  uint64_t stores_searched() const { return stores_searched_; }

  // The checkers that the admin API knows by name.
  static bool Known(const std::string& name);
  // Until then the checker does nothing; a time in the past resumes it.  REQUIRES: Known(name).
  void Pause(const std::string& name, int64_t until_ms) { paused_until_ms_[name] = until_ms; }
  bool Paused(const std::string& name, int64_t now_ms) const;

 private:
  using Result = std::optional<Operator>;
  bool RulesPaused(int64_t now_ms) const;
  Result CheckKeyspaceBounds(const ClusterView& view, const RegionInfo& region) const;
  Result CheckGrantedBounds(const ClusterView& view, const RegionInfo& region) const;
  Result CheckLabelBounds(const ClusterView& view, const RegionInfo& region) const;
  Result CheckRawBoundaries(const ClusterView& view, const RegionPtr& region) const;
  Result CheckRules(const ClusterView& view, const RegionInfo& region,
                    const RuleChecker& rules) const;
  Result CheckDamage(const ClusterView& view, const RegionPtr& region,
                     const RuleChecker& rules) const;
  Result CheckLeader(const ClusterView& view, const RegionPtr& region) const;

  const OperatorController* controller_;
  std::map<std::string, int64_t> paused_until_ms_;
  mutable uint64_t stores_searched_ = 0;
};

}  // namespace tikv::pd
