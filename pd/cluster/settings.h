// Settings: the configuration that can change online, and the cluster's own record.
#pragma once

#include <optional>
#include <string_view>

#include "pd/cluster/replication_mode.h"
#include "pd/cluster/rule_registry.h"

namespace tikv::pd {

// Thread-safe.  Invariant: the default placement rule, the replication mode and the cluster's
// max_peer_count follow the configuration, and are persisted in one transaction with it.
class Settings {
 public:
  using Edit = absl::FunctionRef<absl::Status(Config&)>;

  Settings(Leadership* leader, Checkers* checkers, RuleRegistry* rules, ReplicationMode* mode)
      : leader_(leader), checkers_(checkers), rules_(rules), mode_(mode) {}

  // `edit` gets a copy, which becomes the configuration unless something refuses it.
  void Change(Edit edit, Callback<absl::Status> done);
  // See Config::SetTemporary.  The values are lost with the term.
  absl::Status SetTemporary(const Config::Json& items, int64_t until_ms,
                            Config::Notes* notes = nullptr);
  // As RuleRegistry::Change, but max-replicas follows the default rule's count.
  void ChangeRulesAndReplicas(RuleEdit edit, Callback<absl::Status> done);

  const Config& config(const LockedState&) const { return config_; }
  const bool& bootstrapped(const LockedState&) const { return bootstrapped_; }
  const metapb::Cluster& cluster(const LockedState&) const { return cluster_; }
  const int64_t& bootstrap_time_s(const LockedState&) const { return bootstrap_time_s_; }
  void Load(const LockedState&, const Config& config) { config_ = config; }
  // nullopt: the cluster is not bootstrapped.
  void SetCluster(const LockedState& state, const std::optional<metapb::Cluster>& cluster,
                  int64_t bootstrap_time_s);
  void ExpireTemporary(const LockedState&) { config_.ExpireTemporary(leader_->NowMs()); }
  // To the lowest version among the stores.
  void RaiseClusterVersion(const LockedState& state);
  // After these three, the caller persists ConfigOp.
  void SetStoreLimit(const LockedState&, StoreId store, std::string_view kind, double rate) {
    config_.SetStoreLimit(store, kind, rate);
  }
  void RemoveStoreLimit(const LockedState&, StoreId store) { config_.RemoveStoreLimit(store); }
  absl::Status SetSchedulerList(const LockedState&, const Config::Json& list);
  meta::Op ConfigOp(const LockedState&) const;

 private:
  absl::Status Apply(const LockedState& state, Edit edit, MetaOps* ops);

  Leadership* const leader_;
  Checkers* const checkers_;
  RuleRegistry* const rules_;
  ReplicationMode* const mode_;
  Config config_;
  bool bootstrapped_ = false;
  metapb::Cluster cluster_;
  int64_t bootstrap_time_s_ = 0;
};

}  // namespace tikv::pd
