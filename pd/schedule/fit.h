// How the replicas of one region fill the placement rules of its keys.
#pragma once

#include <absl/container/inlined_vector.h>

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "pd/schedule/view.h"

namespace tikv::pd {

// How well replicas are spread. Greater is better, and an earlier field outweighs the later ones.
struct Isolation {
  int level = 0;      // Minus the pairs of one rule that break its isolation level.
  double within = 0;  // The sum of IsolationScore over the pairs of one rule.
  double across = 0;  // The same over the pairs of voters of different rules.

  auto operator<=>(const Isolation&) const = default;
};

// How much the rules want a replica to lead.
enum class LeaderRank {
  kUnwanted,  // It is to be a follower or a learner, or to go.
  kFallback,  // It fills a voter rule, but there is also a leader rule.
  kPreferred,
};

// One way in which a region breaks its rules.
struct RuleViolation {
  enum class Kind { kBoundary, kMissing, kFailed, kRole, kIsolation, kExtra, kLeader };

  Kind kind;
  const PlacementRule* rule;  // Not null. The first rule where none in particular is concerned.
  StoreId store;              // 0 for kBoundary and kMissing.
};

// Whether a replica on the store counts for the rule.
bool RuleAccepts(const ClusterView& view, const PlacementRule& rule, const StoreInfo& store);

// Assigns each replica to at most one rule. In this order, it prefers assignments that place more
// replicas, use no failed ones, change no role, fill the rules of voters, use replicas that are up
// to date, leave the leader where it is, are better isolated, and leave the fullest store out.
//
// All but the last two goals are met exactly, as a weighted matching in polynomial time. Those two
// are approached by a bounded number of swaps. One rule without surplus replicas needs neither step
// and allocates nothing. A region that crosses a boundary is fitted to the rules of its first key.
//
// A value that points into the view, and is valid as long as that is.
class RegionFit {
 public:
  // One peer and its place.
  struct Replica {
    StoreId store_id;
    const StoreInfo* store = nullptr;  // Null if PD does not know it; then `rule` is null too.
    bool votes = false;
    bool sound = false;   // See IsSound.
    bool failed = false;  // Damaged, or on a store that is lost or not up: it has to be replaced.
    const PlacementRule* rule = nullptr;  // Null for an orphan, which no rule needs.
  };

  RegionFit(const ClusterView& view, const RegionInfo& region);
  RegionFit(ClusterView&& view, const RegionInfo& region) = delete;

  // The fit once the replica on `from` has moved, with its role and any leadership.
  RegionFit Moved(StoreId from, const StoreInfo& to) const;
  // The fit once the replica on `store` leads.
  RegionFit LedBy(StoreId store) const;

  const RuleRange& range() const { return *range_; }
  bool crosses_boundary() const { return crosses_boundary_; }
  // By store id. Until rules are customized, it leaves out the learners of other engines.
  std::span<const Replica> replicas() const { return {replicas_.data(), replicas_.size()}; }
  const Replica* On(StoreId store) const;  // May be null.
  size_t Assigned(const PlacementRule* rule) const;
  bool HasOrphans() const { return Assigned(nullptr) > 0; }
  // Whether the rules for voters, or else for learners, have all their replicas in that role.
  bool Filled(bool voters) const;
  // Whether the rules have all their voters, and there is no other.
  bool HasExactVoters() const;
  bool CanFill(const Replica& replica, const PlacementRule& rule) const;

  // What a replica of `rule` on `store` adds to the isolation, without the replica on `leaving`.
  Isolation IsolationAt(const PlacementRule& rule, const StoreInfo& store, StoreId leaving) const;
  // The most that IsolationAt can return.
  Isolation IdealIsolation(const PlacementRule& rule, StoreId leaving) const;
  Isolation TotalIsolation() const;
  LeaderRank leader_rank() const;

  // For schedulers: whether a move leaves the rules met, and the replicas spread, at least as well.
  bool AllowsMove(StoreId from, const StoreInfo& to) const;
  bool AllowsLeader(StoreId store) const;

  // The most serious one; nullopt if the region meets its rules.
  std::optional<RuleViolation> Violation() const;
  std::string Explain(const RuleViolation& violation) const;

 private:
  void Assign();
  // nullopt if the replica cannot fill the rule; 0 for no rule.
  std::optional<int64_t> Weight(const Replica& replica, const PlacementRule* rule) const;
  void MatchByWeight();
  void ImproveBySwaps();
  double OrphanScore() const;

  const ClusterView* view_;
  const RuleRange* range_;
  bool crosses_boundary_;
  StoreId leader_;
  absl::InlinedVector<Replica, 8> replicas_;
};

// RegionFit::AllowsLeader, without the cost of a fit where any voter may lead.
bool RulesAllowLeader(const ClusterView& view, const RegionInfo& region, StoreId store);

}  // namespace tikv::pd
