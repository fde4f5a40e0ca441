#include "pd/cluster/checkers.h"

namespace tikv::pd {

void Checkers::Pause(const std::string& name, int64_t until_ms) {
  const LockedState state = leader_->Lock();
  checker_.Pause(name, until_ms);
}

void Checkers::Run(const LockedState& state, int64_t tick_ms) {
  if (!state->prepared) return;
  const ClusterView view = dispatcher_->View(state);
  const std::optional<int64_t> sweep_ms = patrol_.Run(
      view, checker_, tick_ms, [&](const RegionPtr& region) { return Check(state, view, region); });
  if (leader_->metrics() != nullptr && sweep_ms) {
    leader_->metrics()->SetPatrolTime(std::chrono::milliseconds(*sweep_ms));
  }
}

void Checkers::Reset(const LockedState& state) {
  checker_ = RegionChecker(&state->operators);
  patrol_ = Patrol();
}

void Checkers::OnRegionHeartbeat(const LockedState& state, const ClusterView& view,
                                 const RegionInfo& region, const RegionTable::Change& change) {
  for (const RegionPtr& gone : change.removed) patrol_.Forget(gone->id());
  // A region may hibernate right after an election, so this can be its last report for long.
  const bool new_leader = change.leader_changed && state->rules.customized();
  if (change.first_report || change.meta_changed || new_leader || !region.down_peers.empty()) {
    patrol_.Notice(view, region);
  }
}

bool Checkers::Check(const LockedState& state, const ClusterView& view, const RegionPtr& region) {
  if (!state->prepared || state->halted()) return false;
  ClusterMetrics* metrics = leader_->metrics();
  if (metrics != nullptr) metrics->CountCheck("check");
  std::optional<Operator> op = checker_.Check(view, region);
  if (!op) return false;
  if (metrics != nullptr) {
    op->merge_partner ? metrics->OnMergeCheck("new-operator") : metrics->CountCheck("new_operator");
  }
  // Refused when a limit is used up: the patrol tries again.
  dispatcher_->Start(state, view, *std::move(op)).IgnoreError();
  return true;
}

}  // namespace tikv::pd
