// SafePointRegistry: the GC safe points, and the barriers that hold them back.
#pragma once

#include <optional>
#include <string>

#include "pd/cluster/leadership.h"

namespace tikv::pd {

// Persists the changes of GcScopes, whose errors it passes on.  Thread-safe.  A call acts on the
// scope that holds `keyspace`, and fails with InvalidArgument if there is no such keyspace.
class SafePointRegistry {
 public:
  template <class T>
  using Result = Callback<absl::StatusOr<T>>;
  // The GC safe point before and after a call.
  struct GcAdvance {
    uint64_t old_point = 0, new_point = 0;
  };

  explicit SafePointRegistry(Leadership* leader) : leader_(leader) {}

  absl::StatusOr<uint64_t> GcSafePoint(uint32_t keyspace) const;
  // Reads the metadata store, which may wait for the disk.
  absl::StatusOr<GcScopes::Transactions> TidbTransactions(uint32_t keyspace) const;

  void AdvanceTxn(uint32_t keyspace, uint64_t target, const GcScopes::Transactions& transactions,
                  Result<GcState::TxnAdvance> done);
  // Under API V2 a client has resolved only the locks of its own keyspace, so in the unified scope
  // PD first resolves the others.  If that takes long, `done` gets a lower point and PD goes on.
  void AdvanceGc(uint32_t keyspace, uint64_t target, Result<GcAdvance> done);
  // Both of the above, as far as barriers allow, for clients that know only one safe point.
  void AdvanceBoth(uint32_t keyspace, uint64_t target, const GcScopes::Transactions& transactions,
                   Result<GcAdvance> done);
  void StartHistoryAt(uint64_t ts, Callback<absl::Status> done);

  void UpdateService(uint32_t keyspace, const std::string& id, int64_t ttl_s, uint64_t safe_point,
                     int64_t now_s, Result<GcState::ServiceUpdate> done);
  void RemoveService(const std::string& id, Callback<absl::Status> done);
  void SetBarrier(uint32_t keyspace, GcState::Barrier kind, const std::string& id, uint64_t ts,
                  int64_t ttl_s, int64_t now_s, Result<ServiceSafePoint> done);
  void DeleteBarrier(uint32_t keyspace, GcState::Barrier kind, const std::string& id,
                     Result<std::optional<ServiceSafePoint>> done);

  // For built-in GC.  Only a keyspace with its own safe points can have its own lifetime.
  void SetLifetime(uint32_t keyspace, std::optional<int64_t> ms, Callback<absl::Status> done);
  void RequestRun(uint32_t scope, uint64_t target);

  const GcScopes& scopes(const LockedState&) const { return scopes_; }
  void Reset(const LockedState&) { scopes_ = GcScopes(); }
  void Load(const LockedState&, GcScopes scopes);  // Keeps the runs.
  void AddScope(const LockedState&, uint32_t keyspace) { scopes_.AddScope(keyspace); }
  void RemoveScope(const LockedState&, uint32_t keyspace, MetaOps* ops) {
    scopes_.RemoveScope(keyspace, ops);
  }

 private:
  // It drives the runs, and must judge and advance a safe point under one hold of the lock.
  friend class GarbageCollector;
  template <class F>
  auto UpdateRuns(F f) {
    const LockedState state = leader_->Lock();
    return f(*state, scopes_.mutable_runs());
  }
  void UpdateScope(uint32_t scope,
                   absl::FunctionRef<absl::Status(const ClusterState&, GcScopes&, MetaOps*)> change,
                   Callback<absl::Status> done);

  // Runs f(const GcScope&, MetaOps*), which returns absl::StatusOr<T>.
  template <class T, class F>
  void Change(uint32_t keyspace, F f, Result<T> done);
  void AdvanceGcTo(uint32_t keyspace,
                   absl::FunctionRef<absl::StatusOr<uint64_t>(const GcScope&, MetaOps*)> target,
                   Result<GcAdvance> done);
  void AwaitGcSafePoint(uint32_t keyspace, GcAdvance wanted, Duration left, Result<GcAdvance> done);

  Leadership* const leader_;
  GcScopes scopes_;
};

}  // namespace tikv::pd
