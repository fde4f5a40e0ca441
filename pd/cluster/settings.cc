#include "pd/cluster/settings.h"

#include "pd/cluster/handover.h"
#include "pd/core/json.h"

namespace tikv::pd {

void Settings::Change(Edit edit, Callback<absl::Status> done) {
  leader_->Change([&](const LockedState& state, MetaOps* ops) { return Apply(state, edit, ops); },
                  std::move(done));
}

absl::Status Settings::SetTemporary(const Config::Json& items, int64_t until_ms,
                                    Config::Notes* notes) {
  const LockedState state = leader_->Lock();
  return config_.SetTemporary(items, until_ms, notes);
}

void Settings::ChangeRulesAndReplicas(RuleEdit edit, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) -> absl::Status {
        RETURN_IF_ERROR(CheckNotHandingOver(leader_->host().meta));
        ASSIGN_OR_RETURN(const RuleRegistry::Applied applied, rules_->Apply(state, edit));
        if (const std::optional<uint64_t> replicas = applied.default_replicas) {
          const auto set = [&](Config& c) { return c.Update({{"max-replicas", *replicas}}); };
          // Refused if the rule covers only some keys; the setting then says nothing about it.
          Apply(state, set, ops).IgnoreError();
        }
        rules_->Persist(state, applied.groups, ops);
        return absl::OkStatus();
      },
      std::move(done));
}

absl::Status Settings::Apply(const LockedState& state, Edit edit, MetaOps* ops) {
  Config next = config_;
  RETURN_IF_ERROR(edit(next));
  // A standby takes over the GC lifetime, and the rules that follow the replication settings.
  for (const char* section : {"gc", "replication"}) {
    if (next.Section(section) != config_.Section(section))
      RETURN_IF_ERROR(CheckNotHandingOver(leader_->host().meta));
  }
  ASSIGN_OR_RETURN(const RuleTable::GroupIds groups, rules_->Follow(state, next.replication()));
  checkers_->Hurry(state);
  for (const char* section : {"replication", "label-property"}) {
    if (next.Section(section) != config_.Section(section)) checkers_->RecheckAll(state);
  }
  config_ = next;
  ops->push_back(ConfigOp(state));
  mode_->FollowConfig(state, ops);
  rules_->Persist(state, groups, ops);
  if (bootstrapped_ && cluster_.max_peer_count() != next.replication().max_replicas) {
    cluster_.set_max_peer_count(next.replication().max_replicas);
    ops->push_back(meta::Op::Put(leader_->keys().Cluster(), cluster_.SerializeAsString()));
  }
  return absl::OkStatus();
}

void Settings::SetCluster(const LockedState& state, const std::optional<metapb::Cluster>& cluster,
                          int64_t bootstrap_time_s) {
  bootstrapped_ = cluster.has_value();
  cluster_ = cluster.value_or(metapb::Cluster());
  bootstrap_time_s_ = bootstrap_time_s;
  leader_->set_bootstrapped(state, bootstrapped_);
}

void Settings::RaiseClusterVersion(const LockedState& state) {
  const std::optional<Version> lowest = state->stores.LowestVersion();
  if (!lowest || !(config_.cluster_version() < *lowest)) return;
  if (config_.SetClusterVersion(lowest->Text()).ok()) leader_->Write(state, {ConfigOp(state)});
}

absl::Status Settings::SetSchedulerList(const LockedState&, const Config::Json& list) {
  return config_.UpdateSection("schedule", {{"schedulers-v2", list}});
}

meta::Op Settings::ConfigOp(const LockedState&) const {
  return meta::Op::Put(leader_->keys().Config(), config_.Serialize());
}

}  // namespace tikv::pd
