// GcScope: the safe points that apply to one keyspace, and the records that persist them.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "pd/cluster/keys.h"
#include "pd/cluster/state.h"
#include "pd/meta/kv.h"

namespace tikv::pd {

// A keyspace with keyspace-level GC is a scope of its own.  All other data is in the unified scope,
// whose id is kNullKeyspace.
//
// A view of ClusterState, valid while Cluster's lock is held.  Each change appends what must be
// persisted to `ops`; errors are those of GcState.
class GcScope {
 public:
  using Ops = std::vector<meta::Op>;

  // The scope that holds `keyspace`.  InvalidArgument if there is no such keyspace.
  static absl::StatusOr<GcScope> Of(ClusterState* cluster, const Keys& keys, uint32_t keyspace);
  static GcScope Unified(ClusterState* cluster, const Keys& keys);
  // The unified one first.
  static std::vector<GcScope> All(ClusterState* cluster, const Keys& keys);

  uint32_t id() const { return id_; }
  bool unified() const { return id_ == kNullKeyspace; }
  const GcState& state() const { return *state_; }
  GcRun& run() const { return cluster_->gc_runs[id_]; }

  // `transactions`: see OldestTidbTransactions.
  absl::StatusOr<GcState::TxnAdvance> AdvanceTxn(uint64_t target, int64_t now_s,
                                                 std::map<std::string, uint64_t> transactions,
                                                 Ops* ops) const;
  // Returns the old GC safe point.
  absl::StatusOr<uint64_t> AdvanceGc(uint64_t target, Ops* ops) const;
  // The same for a client.  Under API V2 that has resolved only the locks of its own keyspace, so
  // in the unified scope this only sets GcRun::client_target.
  absl::StatusOr<uint64_t> AdvanceGcForClient(uint64_t target, Ops* ops) const;

  absl::StatusOr<GcState::ServiceUpdate> UpdateService(const std::string& id, int64_t ttl_s,
                                                       uint64_t safe_point, int64_t now_s,
                                                       Ops* ops) const;

  // REQUIRES for a global barrier: unified().
  absl::StatusOr<ServiceSafePoint> SetBarrier(GcState::Barrier kind, const std::string& id,
                                              uint64_t ts, int64_t ttl_s, int64_t now_s,
                                              Ops* ops) const;
  std::optional<ServiceSafePoint> DeleteBarrier(GcState::Barrier kind, const std::string& id,
                                                Ops* ops) const;

  // nullopt: the keyspace follows gc.lifetime again.  REQUIRES: !unified().
  void SetLifetime(std::optional<int64_t> ms, Ops* ops) const;

 private:
  GcScope(ClusterState* cluster, const Keys* keys, uint32_t id, GcState* state)
      : cluster_(cluster), keys_(keys), id_(id), state_(state) {}

  std::string BarrierKey(GcState::Barrier kind, const std::string& id) const;

  ClusterState* cluster_;
  const Keys* keys_;
  uint32_t id_;
  GcState* state_;
};

// The cluster has no complete state from before `ts`: raises the safe points of all scopes, present
// and future, to at least that.  It ignores barriers, and no lock may be older.
GcScope::Ops StartHistoryAt(ClusterState* cluster, const Keys& keys, uint64_t ts);

// The record of a barrier or service safe point.
meta::Op ServiceSafePointOp(const std::string& key, const std::string& id,
                            const ServiceSafePoint& point);

// The GC safe point for callers that know only one, as stores of format 1 do.  They would apply it
// to every keyspace, so while such a store is registered it is the lowest of all scopes.
uint64_t SingleGcSafePoint(const ClusterState& cluster);

}  // namespace tikv::pd
