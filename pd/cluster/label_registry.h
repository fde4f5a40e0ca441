// LabelRegistry: the rules that give labels to regions.
#pragma once

#include <string>
#include <vector>

#include "pd/cluster/checkers.h"

namespace tikv::pd {

// Thread-safe.  Regions are split at the bounds of each new rule.
class LabelRegistry {
 public:
  LabelRegistry(Leadership* leader, Checkers* checkers) : leader_(leader), checkers_(checkers) {}

  // See LabelTable::Patch and CheckNotHandingOver.  A patch of more than 64 rules takes several
  // transactions, so a failover before the answer may keep only a part of it.
  void Patch(std::vector<RegionLabelRule> sets, const std::vector<std::string>& deletes,
             Callback<absl::Status> done);

  const LabelTable& table(const LockedState&) const { return labels_; }
  void Load(const LockedState& state, LabelTable labels) {
    labels_ = std::move(labels);
    FollowKeyKinds(state);
  }
  // After ClusterState::decodable has changed.
  void FollowKeyKinds(const LockedState& state) { labels_.SetDecodable(state->decodable()); }
  // Removes the labels whose time to live has passed.
  void Expire(const LockedState& state);

 private:
  void Persist(const LockedState& state, const std::vector<std::string>& ids, MetaOps* ops);

  Leadership* const leader_;
  Checkers* const checkers_;
  LabelTable labels_;
};

}  // namespace tikv::pd
