// Which placement rules are in force at each key.
#pragma once

#include <absl/status/status.h>

#include <string>
#include <string_view>
#include <vector>

#include "pd/core/placement_rule.h"
#include "pd/core/region.h"

namespace tikv::pd {

// A key range in which no rule starts or ends.
struct RuleRange {
  std::string start, end;      // "" as end means no bound.
  std::vector<RulePtr> rules;  // Those that nothing overrides, in order. At least one may lead.

  size_t Replicas(RuleRole role) const;
  size_t Replicas() const;
  size_t Voters() const { return Replicas() - Replicas(RuleRole::kLearner); }
  // Whether it matters which of the voters leads.
  bool PlacesLeader() const { return Voters() != Replicas(RuleRole::kVoter); }
};

// All rules in the order in which they apply.
std::vector<RulePtr> OrderRules(const RuleGroups& groups);

// Cuts the key space at the keys of all rules. Immutable.
class RuleIndex {
 public:
  // These bound the time to build the index, to fit a region, and to compare rules with stores.
  static constexpr size_t kMaxOverlap = 64;   // Rules at one key, including overridden ones.
  static constexpr size_t kMaxInForce = 16;   // Rules at one key.
  static constexpr size_t kMaxReplicas = 32;  // At one key, if several rules ask for them.
  static constexpr size_t kMaxLayouts = 256;

  // A range whose rules are invalid gets `fallback` instead. O(n log n) in the number of rules.
  // `decodable`: the rules' keys are rounded with RoundBoundary.
  RuleIndex(const RuleGroups& groups, const RulePtr& fallback, bool decodable = false);

  // FailedPrecondition if some range has no rule, nobody to lead or two leaders; InvalidArgument if
  // a limit is exceeded.
  const absl::Status& status() const { return status_; }

  const RuleRange& At(std::string_view key) const;
  bool IsBound(std::string_view key) const { return At(key).start == key; }
  // The first `limit` boundaries that lie strictly inside the region, in key order.
  std::vector<std::string> BoundsInside(const RegionInfo& region, size_t limit) const;

  // In key order, without gaps.
  const std::vector<RuleRange>& ranges() const { return ranges_; }
  // Positions in ranges(), grouped so that the ranges of one layout have rules of the same shapes.
  const std::vector<std::vector<size_t>>& layouts() const { return layouts_; }

 private:
  void GroupByLayout();

  std::vector<RuleRange> ranges_;
  std::vector<std::vector<size_t>> layouts_;
  absl::Status status_;
};

}  // namespace tikv::pd
