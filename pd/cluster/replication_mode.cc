#include "pd/cluster/replication_mode.h"

namespace tikv::pd {

void ReplicationMode::FollowConfig(const LockedState& state, MetaOps* ops) {
  if (!dr_.FollowConfig(View(state))) return;
  ops->push_back(meta::Op::Put(leader_->keys().DrState(), dr_.Record()));
}

void ReplicationMode::OnStoreChanged(const LockedState& state, const StoreInfo& before,
                                     const StoreInfo& after) {
  const Site site = state->config.dr().SiteOf(after);
  if (site == state->config.dr().SiteOf(before)) return;
  // On Kubernetes a new store gets its labels late.  No commit has taken it for a DR copy.
  const bool joins = site == Site::kDr && state->prepared &&
                     state->regions.OfStore(after.id()).region_count() == 0;
  if (!joins && dr_.Reannounce(View(state))) Persist(state);
}

void ReplicationMode::OnStoreHeartbeat(const LockedState& state,
                                       const pdpb::StoreHeartbeatRequest& request,
                                       pdpb::StoreHeartbeatResponse* reply) {
  const DrAutoSync::View view = View(state);
  if (dr_.OnStoreHeartbeat(view, request)) Persist(state);
  *reply->mutable_replication_status() = dr_.Status(view);
}

void ReplicationMode::Advance(const LockedState& state) {
  if (state->prepared && dr_.Advance(View(state))) Persist(state);
}

void ReplicationMode::Persist(const LockedState& state) {
  const std::string record = dr_.Record();
  leader_->Write(state, {meta::Op::Put(leader_->keys().DrState(), record)},
                 [this, record](const absl::Status& s) {
                   if (s.ok()) leader_->Warn({"the replication state has changed: " + record});
                 });
}

}  // namespace tikv::pd
