// RuleRegistry: the placement rules.
#pragma once

#include <optional>

#include "pd/cluster/checkers.h"

namespace tikv::pd {

// Fills a patch, under the cluster's lock.
using RuleEdit = absl::FunctionRef<void(RulePatch&)>;

// Thread-safe.  Invariant: all rules of a group are in one record, because half of them could ask
// for too few replicas.
class RuleRegistry {
 public:
  RuleRegistry(Leadership* leader, Checkers* checkers) : leader_(leader), checkers_(checkers) {}

  // See RuleTable::Apply.  New rules are refused if their keys are invalid, if they match no store,
  // while rules are disabled, and while some member is too old to apply them.  A patch of more than
  // 31 groups takes several transactions, so a failover before the answer may keep only some.
  void Change(RuleEdit edit, Callback<absl::Status> done);

  const RuleTable& table(const LockedState&) const { return rules_; }
  void Load(const LockedState& state, RuleTable rules) {
    rules_ = std::move(rules);
    FollowKeyKinds(state);
  }
  // After ClusterState::decodable has changed.
  void FollowKeyKinds(const LockedState& state) { rules_.SetDecodable(state->decodable()); }
  // What a patch has changed.
  struct Applied {
    RuleTable::GroupIds groups;
    std::optional<uint64_t> default_replicas;  // If it set them, and they may be max-replicas.
  };
  // The two halves of Change.
  absl::StatusOr<Applied> Apply(const LockedState& state, RuleEdit edit);
  void Persist(const LockedState& state, const RuleTable::GroupIds& groups, MetaOps* ops);
  // See RuleTable::Follow.
  absl::StatusOr<RuleTable::GroupIds> Follow(const LockedState&, const ReplicationConfig& config) {
    return rules_.Follow(config);
  }

 private:
  void AppendGroupOps(const std::string& id, MetaOps* ops) const;

  Leadership* const leader_;
  Checkers* const checkers_;
  RuleTable rules_;
};

}  // namespace tikv::pd
