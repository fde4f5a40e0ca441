#include "pd/gc/collector.h"

#include <algorithm>

#include "lib/base/status.h"
#include "lib/metrics/metrics.h"
#include "pd/cluster/tidb_keys.h"
#include "pd/gc/lock_resolver.h"
#include "pd/gc/policy.h"
#include "pd/tso/tso.h"

namespace tikv::pd {
namespace {

using Phase = GcRun::Phase;

GcConfig GcConfigOf(const ClusterState& s) { return GcConfig::Of(s.config.Section("gc")); }

// How far the lifetime lets the safe points go at `now`.
uint64_t LifetimeLimit(const GcScope& scope, const GcConfig& config, uint64_t now) {
  const int64_t lifetime_ms = LifetimeMs(scope, config);
  return lifetime_ms == 0 ? 0 : TimestampBefore(now, lifetime_ms);
}

absl::Status RaiseGcSafePoint(GcScopes& gc, uint32_t scope, uint64_t target, MetaOps* ops) {
  if (target <= gc.Get(scope).state.gc_safe_point()) return absl::OkStatus();
  return gc.AdvanceGc(scope, target, ops);
}

}  // namespace

GarbageCollector::GarbageCollector(Cluster* cluster, rpc::ChannelPool* channels)
    : cluster_(cluster), channels_(channels) {
  metrics::Registry* registry = cluster->host().metrics;
  if (registry == nullptr) return;
  resolved_locks_ = &registry->AddCounter("pd_gc_resolved_locks_total",
                                          "Locks that garbage collection has resolved.");
  metrics::Family<metrics::Counter>& runs = registry->AddCounterFamily(
      "pd_gc_runs_total", "Runs of built-in garbage collection.", {"result"});
  completed_runs_ = &runs.With({"ok"});
  failed_runs_ = &runs.With({"error"});
}

GarbageCollector::~GarbageCollector() = default;

void GarbageCollector::OnBecomeLeader(uint64_t term) {
  cluster_->host().executor->Post([this, term] {
    StopResolver();
    term_ = term;
    Tick(term);
  });
}

Callback<absl::Status> GarbageCollector::Then(void (GarbageCollector::*step)(uint32_t,
                                                                             const absl::Status&),
                                              uint32_t scope) {
  return [this, step, scope, term = term_](absl::Status status) {
    cluster_->host().executor->Post([this, step, scope, term, status = std::move(status)] {
      if (cluster_->host().meta->leader_term() == term) (this->*step)(scope, status);
    });
  };
}

void GarbageCollector::Tick(uint64_t term) {
  constexpr std::chrono::milliseconds kInterval{250};
  if (term != term_) return;
  if (cluster_->host().meta->leader_term() != term) return StopResolver();
  cluster_->host().executor->PostAfter(kInterval, [this, term] { Tick(term); });
  if (!cluster_->bootstrapped() || !cluster_->host().tso->IsServing()) return;
  StartDueRuns();
  ResolveNextScope();
}

void GarbageCollector::StartDueRuns() {
  constexpr size_t kMaxStartsPerTick = 16;
  const int64_t now_ms = cluster_->NowMs();
  std::vector<uint32_t> due;
  cluster_->safe_points().UpdateRuns([&](const ClusterState& s, GcScopes::Runs& runs) {
    const GcConfig config = GcConfigOf(s);
    for (const GcScope& scope : s.gc.All()) {
      if (due.size() == kMaxStartsPerTick || !IsRunDue(scope, config, now_ms)) continue;
      GcRun& run = runs[scope.id];
      run = {.phase = Phase::kAdvancing,
             .target = run.requested,
             .on_request = run.requested != 0,
             .started_ms = now_ms,
             .error = run.error,
             .client_target = run.client_target};
      due.push_back(scope.id);
    }
  });
  for (const uint32_t scope : due) AdvanceTxnSafePoint(scope);
}

void GarbageCollector::AdvanceTxnSafePoint(uint32_t id) {
  const absl::StatusOr<std::string> tidb = FindTidbMark(cluster_, id);
  if (!tidb.ok()) return EndRun(id, tidb.status());
  if (!tidb->empty()) {
    return cluster_->safe_points().UpdateRuns([&](const ClusterState&, GcScopes::Runs& runs) {
      runs[id].phase = Phase::kIdle;
      runs[id].error.clear();
    });
  }
  const auto transactions = OldestTidbTransactions(cluster_->host().meta, id);
  const auto now = cluster_->host().tso->Allocate(1);
  const auto advance = [&](const ClusterState& s, GcScopes& gc, MetaOps* ops) -> absl::Status {
    RETURN_IF_ERROR(transactions.status());
    RETURN_IF_ERROR(now.status());
    GcRun& run = gc.mutable_runs()[id];
    if (!run.on_request) run.target = LifetimeLimit(gc.Get(id), GcConfigOf(s), now->Compose());
    // A client may have advanced it further; the lifetime still limits the GC safe point.
    if (run.target <= gc.Get(id).state.txn_safe_point()) return absl::OkStatus();
    ASSIGN_OR_RETURN(GcState::TxnAdvance advanced,
                     gc.AdvanceTxn(id, run.target, cluster_->NowMs() / 1000, *transactions, ops));
    run.target = advanced.new_point;
    run.blocker = std::move(advanced.blocker);
    return absl::OkStatus();
  };
  cluster_->safe_points().UpdateScope(id, advance, Then(&GarbageCollector::OnTxnSafePoint, id));
}

// The wait begins only now that the safe point is durable, and so visible to clients.
void GarbageCollector::OnTxnSafePoint(uint32_t id, const absl::Status& status) {
  const int64_t now_ms = cluster_->NowMs();
  const auto start_waiting = [&](const ClusterState& s, GcScopes::Runs& runs) {
    GcRun& run = runs[id];
    const absl::StatusOr<GcScope> scope = s.gc.Find(s.keyspaces, id);
    if (!scope.ok() || run.target <= scope->state.gc_safe_point()) return false;
    run.phase = Phase::kWaiting;
    run.waiting_since_ms = now_ms;
    return true;
  };
  const bool waits = status.ok() && cluster_->safe_points().UpdateRuns(start_waiting);
  if (!waits) EndRun(id, status);
}

void GarbageCollector::ResolveNextScope() {
  if (resolver_ != nullptr) return;
  const int64_t now_ms = cluster_->NowMs();
  uint32_t id = 0;
  const auto take_oldest = [&](const ClusterState& s, GcScopes::Runs& runs) -> uint64_t {
    const GcRun* oldest = nullptr;
    for (const auto& [scope, run] : runs) {
      if (run.phase != Phase::kWaiting) continue;
      if (oldest != nullptr && oldest->waiting_since_ms <= run.waiting_since_ms) continue;
      oldest = &run;
      id = scope;
    }
    if (oldest == nullptr || now_ms - oldest->waiting_since_ms < GcConfigOf(s).client_wait_ms) {
      return 0;
    }
    runs[id].phase = Phase::kResolving;
    return oldest->target;
  };
  const uint64_t target = cluster_->safe_points().UpdateRuns(take_oldest);
  if (target == 0) return ResolveForClient();
  Resolve(id, target, [this, id](const absl::Status& status) {
    status.ok() ? AdvanceGcSafePoint(id) : EndRun(id, status);
  });
}

void GarbageCollector::ResolveForClient() {
  const uint64_t target =
      cluster_->safe_points().UpdateRuns([&](const ClusterState&, GcScopes::Runs& runs) {
        return std::exchange(runs[kNullKeyspace].client_target, 0);
      });
  if (target == 0) return;
  Resolve(kNullKeyspace, target, [this, target](const absl::Status& status) {
    const auto raise = [&](const ClusterState&, GcScopes& gc, MetaOps* ops) {
      return status.ok() ? RaiseGcSafePoint(gc, kNullKeyspace, target, ops) : status;
    };
    cluster_->safe_points().UpdateScope(kNullKeyspace, raise,
                                        Then(&GarbageCollector::Report, kNullKeyspace));
  });
}

void GarbageCollector::Resolve(uint32_t id, uint64_t target, Callback<absl::Status> done) {
  const auto count = [counter = resolved_locks_](size_t locks) {
    if (counter != nullptr) counter->Add(locks);
  };
  auto ranges = cluster_->Read([id](const ClusterState& s) { return TransactionalRanges(s, id); });
  resolver_ = std::make_shared<LockResolver>(RegionCaller::Of(cluster_, channels_),
                                             std::move(ranges), target, count);
  resolver_->Start([this, term = term_, done = std::move(done)](absl::Status status) mutable {
    resolver_ = nullptr;
    if (cluster_->host().meta->leader_term() != term) return;
    std::move(done)(status.ok() ? status : Annotate(status, "cannot resolve locks"));
    ResolveNextScope();
  });
}

void GarbageCollector::AdvanceGcSafePoint(uint32_t id) {
  const auto now = cluster_->host().tso->Allocate(1);
  const auto raise = [&](const ClusterState& s, GcScopes& gc, MetaOps* ops) -> absl::Status {
    RETURN_IF_ERROR(now.status());
    const GcScope scope = gc.Get(id);
    uint64_t target = scope.run.target;
    // Whoever raised the lifetime or turned it off during the run wants to keep the data.
    if (!scope.run.on_request) {
      target = std::min(target, LifetimeLimit(scope, GcConfigOf(s), now->Compose()));
    }
    return RaiseGcSafePoint(gc, id, target, ops);
  };
  cluster_->safe_points().UpdateScope(id, raise, Then(&GarbageCollector::EndRun, id));
}

// The error comes first: whoever waits for the run reads it as soon as the phase is idle.
void GarbageCollector::EndRun(uint32_t id, const absl::Status& status) {
  Report(id, status);
  cluster_->safe_points().UpdateRuns(
      [&](const ClusterState&, GcScopes::Runs& runs) { runs[id].phase = Phase::kIdle; });
}

void GarbageCollector::Report(uint32_t id, const absl::Status& status) {
  cluster_->safe_points().UpdateRuns(
      [&](const ClusterState&, GcScopes::Runs& runs) { runs[id].error = Message(status); });
  if (completed_runs_ != nullptr) (status.ok() ? completed_runs_ : failed_runs_)->Add();
  if (status.ok() || !cluster_->host().report) return;
  cluster_->host().report(id == kNullKeyspace
                              ? "garbage collection failed"
                              : fmt::format("garbage collection of keyspace {} failed", id),
                          Message(status));
}

void GarbageCollector::StopResolver() {
  if (resolver_ != nullptr) std::exchange(resolver_, nullptr)->Stop();
}

}  // namespace tikv::pd
