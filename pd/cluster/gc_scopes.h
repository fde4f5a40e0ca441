// GcScopes: the safe points of all keyspaces, and the records that persist them.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "pd/cluster/gc_state.h"
#include "pd/cluster/keys.h"
#include "pd/core/keyspace.h"

namespace tikv::pd {

// A keyspace with keyspace-level GC is a scope of its own.  All other data is in the unified scope,
// whose id is kNullKeyspace.  Valid until its GcScopes changes.
struct GcScope {
  bool unified() const { return id == kNullKeyspace; }

  uint32_t id;
  const GcState& state;
  const GcRun& run;
};

// Pure, and not thread-safe.  Each change appends what must be persisted to `ops`, and its errors
// are those of GcState.  A `scope` must be the id of one.
// Invariant: no safe point is below the start of history.
class GcScopes {
 public:
  // Who needs data from when on; see OldestTidbTransactions.
  using Transactions = std::map<std::string, uint64_t>;
  using Runs = std::map<uint32_t, GcRun>;  // By scope.

  GcScopes() : GcScopes(Keys(""), {}, {}, 0) {}
  // `unified` has the global barriers.
  GcScopes(Keys keys, GcState unified, std::map<uint32_t, GcState> of_keyspaces,
           uint64_t history_start);

  const GcState& unified() const { return unified_; }
  const std::map<uint32_t, GcState>& of_keyspaces() const { return of_keyspaces_; }
  GcScope Get(uint32_t scope) const;
  // The scope that holds `keyspace`.  InvalidArgument if there is no such keyspace.
  absl::StatusOr<GcScope> Find(const KeyspaceTable& keyspaces, uint32_t keyspace) const;
  std::vector<GcScope> All() const;  // The unified one first.
  uint64_t LowestGcSafePoint() const;
  // The highest safe point that anybody has asked this leader for, whether it was held back or not.
  uint64_t highest_target() const { return highest_target_; }

  // Does nothing if the scope exists.
  void AddScope(uint32_t keyspace) { of_keyspaces_[keyspace].RaiseTo(history_start_); }
  void RemoveScope(uint32_t keyspace, MetaOps* ops);  // If it has one.
  Runs& mutable_runs() { return runs_; }

  absl::StatusOr<GcState::TxnAdvance> AdvanceTxn(uint32_t scope, uint64_t target, int64_t now_s,
                                                 Transactions transactions, MetaOps* ops);
  absl::Status AdvanceGc(uint32_t scope, uint64_t target, MetaOps* ops);
  // The cluster has no complete state from before `ts`: raises the safe points of all scopes,
  // present and future, to at least that.  It ignores barriers, and no lock may be older.
  void StartHistoryAt(uint64_t ts, MetaOps* ops);

  absl::StatusOr<GcState::ServiceUpdate> UpdateService(uint32_t scope, const std::string& id,
                                                       int64_t ttl_s, uint64_t safe_point,
                                                       int64_t now_s, MetaOps* ops);
  // Of the unified scope.  Does nothing for gc_worker or an unknown id.
  void RemoveService(const std::string& id, MetaOps* ops);
  // REQUIRES for a global barrier: the unified scope.
  absl::StatusOr<ServiceSafePoint> SetBarrier(uint32_t scope, GcState::Barrier kind,
                                              const std::string& id, uint64_t ts, int64_t ttl_s,
                                              int64_t now_s, MetaOps* ops);
  std::optional<ServiceSafePoint> DeleteBarrier(uint32_t scope, GcState::Barrier kind,
                                                const std::string& id, MetaOps* ops);
  // nullopt: the keyspace follows gc.lifetime again.  REQUIRES: not the unified scope.
  void SetLifetime(uint32_t scope, std::optional<int64_t> ms, MetaOps* ops);

 private:
  GcState& StateOf(uint32_t scope);
  std::string BarrierKey(uint32_t scope, GcState::Barrier kind, const std::string& id) const;
  void DropExpiredServices(uint32_t scope, int64_t now_s, MetaOps* ops);

  Keys keys_;
  GcState unified_;
  std::map<uint32_t, GcState> of_keyspaces_;
  uint64_t history_start_;
  uint64_t highest_target_ = 0;
  Runs runs_;  // Not persisted.
};

// The record of a barrier or service safe point.
meta::Op ServiceSafePointOp(const std::string& key, const std::string& id,
                            const ServiceSafePoint& point);

}  // namespace tikv::pd
