// ReplicationMode: runs DrAutoSync, and persists each of its steps.
#pragma once

#include "pd/cluster/leadership.h"

namespace tikv::pd {

// Used by other parts only, under the cluster's lock.
class ReplicationMode {
 public:
  explicit ReplicationMode(Leadership* leader) : leader_(leader) {}

  const DrAutoSync& dr(const LockedState&) const { return dr_; }
  void Load(const LockedState&, DrAutoSync dr) { dr_ = std::move(dr); }
  // Appends what must be persisted together with the new configuration.
  void FollowConfig(const LockedState& state, MetaOps* ops);
  // Call when the labels of a known store may have changed.
  void OnStoreChanged(const LockedState& state, const StoreInfo& before, const StoreInfo& after);
  void OnStoreHeartbeat(const LockedState& state, const pdpb::StoreHeartbeatRequest& request,
                        pdpb::StoreHeartbeatResponse* reply);
  // REQUIRES: the counts of regions are up to date.
  void Advance(const LockedState& state);

 private:
  DrAutoSync::View View(const LockedState& state) const { return state->DrView(leader_->NowMs()); }
  void Persist(const LockedState& state);

  Leadership* const leader_;
  DrAutoSync dr_;
};

}  // namespace tikv::pd
