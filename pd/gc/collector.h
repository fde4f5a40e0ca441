// GarbageCollector: advances the safe points on the PD leader.  A run of one scope:
//
//   1. advances the transaction safe point to now minus the lifetime, or to a requested timestamp,
//      as far as barriers, service safe points and TiDB's transactions allow;
//   2. waits gc.client-wait-time, for clients to learn of it and end their older transactions;
//   3. resolves all older locks (LockResolver);
//   4. advances the GC safe point, which lets the stores delete versions.
//
// For a client's GC that cannot reach all locks (GcRun::client_target), it does steps 3 and 4.
//
// Only the safe points are persisted.  A new leader starts over, and waits the whole time again.
// Scopes wait side by side, but resolve their locks one after the other.
#pragma once

#include <cstdint>
#include <memory>

#include "pd/meta/meta_store.h"

namespace tikv::metrics {
class Counter;
}
namespace tikv::rpc {
class ChannelPool;
}

namespace tikv::pd {

class Cluster;
class LockResolver;

// Runs on the cluster's executor, which is stopped before the collector is destroyed.
class GarbageCollector : public meta::LeaderListener {
 public:
  // Both must outlive the collector.  Add it to the metadata store's leader listeners.
  GarbageCollector(Cluster* cluster, rpc::ChannelPool* channels);
  ~GarbageCollector() override;

  void OnBecomeLeader(uint64_t term) override;
  void OnLoseLeadership(uint64_t) override {}  // The next tick notices.

 private:
  void Tick(uint64_t term);
  void StartDueRuns();
  void AdvanceTxnSafePoint(uint32_t scope);
  void OnTxnSafePoint(uint32_t scope, const absl::Status& status);
  void ResolveNextScope();
  void ResolveForClient();
  // `done` runs on the executor, unless the term has ended.
  void Resolve(uint32_t scope, uint64_t target, Callback<absl::Status> done);
  void AdvanceGcSafePoint(uint32_t scope);
  void EndRun(uint32_t scope, const absl::Status& status);
  void Report(uint32_t scope, const absl::Status& status);
  void StopResolver();

  // Runs `step` on the executor, unless the term has ended.
  Callback<absl::Status> Then(void (GarbageCollector::*step)(uint32_t, const absl::Status&),
                              uint32_t scope);

  Cluster* const cluster_;
  rpc::ChannelPool* const channels_;
  uint64_t term_ = 0;
  std::shared_ptr<LockResolver> resolver_;      // Null while none is running.
  metrics::Counter* resolved_locks_ = nullptr;  // Null without a registry, as are the next two.
  metrics::Counter* completed_runs_ = nullptr;
  metrics::Counter* failed_runs_ = nullptr;
};

}  // namespace tikv::pd
