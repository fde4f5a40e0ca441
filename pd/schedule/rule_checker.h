// The rule checker: the next operator that brings a region closer to its placement rules.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "pd/schedule/controller.h"
#include "pd/schedule/fit.h"

namespace tikv::pd {

// One look at one region. Each method returns nullopt if it finds nothing that it can do now. A
// voter that works is removed or demoted only once the rules have all their voters elsewhere.
class RuleChecker {
 public:
  using Result = std::optional<Operator>;

  // All arguments must outlive the checker, which adds the stores that it considers as targets to
  // `*stores_searched`. REQUIRES: the region has a leader and is not in a joint state.
  RuleChecker(const ClusterView& view, const OperatorController& running, const RegionPtr& region,
              uint64_t* stores_searched);

  const RegionFit& fit() const { return fit_; }
  // Whether the region meets its rules and could not be spread better on any stores.
  bool Ideal() const;

  // Replaces a damaged replica or, without a spare store, removes it so that it can come back.
  Result ReplaceDamaged() const;
  // A store below half of its reserve is sent no entries, so it keeps what the others have deleted.
  // Without a spare store, this removes a few of its stale replicas.  That frees enough for the
  // rest to catch up, after which these come back.
  Result RemoveFromFullStore() const;
  // Promotes a learner that a rule wants as a voter, or removes one that no rule needs.
  Result FixLearners() const;
  // Replaces a replica on a store that is down or being removed.
  Result ReplaceFailed() const;
  Result AddMissing() const;
  // Transfers the leadership to a replica that the rules like better.
  Result FixLeader() const;
  // Demotes a voter that a rule wants as a learner, or removes one that no rule needs.
  Result ShedVoter() const;
  Result ImproveIsolation() const;

 private:
  using Replica = RegionFit::Replica;
  using StoreFilter = std::function<bool(const StoreInfo&)>;

  // Of the stores that could take a replica of the rule, the best isolated, then one that is ready,
  // then the emptiest. If it is not ready, the caller waits: a passing condition must not decide a
  // lasting placement. `leaving` is the store whose replica goes, or 0. May return null.
  const StoreInfo* FindTarget(const PlacementRule& rule, StoreId leaving,
                              const StoreFilter& allowed = nullptr) const;
  // Whether the store can take a replica now.
  bool IsReady(const StoreInfo& target) const;
  bool HasSpareStore(const Replica& replica) const;
  // Adds a replica for another rule, which frees one of that rule's replicas for `rule`.
  Result AddSubstitute(const PlacementRule& rule, StoreId leaving) const;
  // These two do nothing until the store is ready.
  Result Add(const PlacementRule& rule, const StoreInfo& store) const;
  Result Move(StoreId from, const StoreInfo& to, std::string desc) const;
  Result Remove(const Replica& replica, std::string desc) const;
  Result Replace(const Replica& replica, const std::string& why) const;
  Result ReplaceStandIn(const Replica& replica, const std::string& why) const;
  // Whether an orphan that lags behind would improve the isolation once it has caught up.
  bool IsWorthAwaiting(const Replica& orphan) const;
  bool IsDownForLong(const Replica& replica) const;
  // Of the rule's replicas that could be isolated better, the worst. May return null.
  const Replica* LeastIsolated(const PlacementRule& rule) const;

  const ClusterView& view_;
  const OperatorController& running_;
  const RegionPtr& region_;
  const RegionFit fit_;
  uint64_t* stores_searched_;
};

}  // namespace tikv::pd
