#include "pd/cluster/safe_point_registry.h"

#include <algorithm>

#include "lib/env/executor.h"
#include "pd/cluster/tidb_keys.h"
#include "pd/core/gc_config.h"

namespace tikv::pd {
namespace {

// Every store fetches the barriers of all scopes, and a tenant sets those of its keyspace.
absl::Status CheckTenantsBarrier(const ClusterState& state, const GcScope& scope,
                                 const std::string& id, int64_t now_s) {
  constexpr int kMaxBarriers = 100;
  const auto& barriers = scope.state.services();
  if (scope.unified() || state.access.mode() != AccessTable::ENFORCE || barriers.contains(id))
    return absl::OkStatus();
  // An id that is not UTF-8 would keep the stores from parsing the response.
  if (std::ranges::any_of(id, [](char c) { return c < ' ' || c > '~'; })) {
    return InvalidArgument("the id of a keyspace's barrier must be printable ASCII");
  }
  const auto live = [&](const auto& barrier) { return barrier.second.expired_at_s >= now_s; };
  if (std::ranges::count_if(barriers, live) < kMaxBarriers) return absl::OkStatus();
  return InvalidArgument("a keyspace may have at most {} barriers", kMaxBarriers);
}

}  // namespace

template <class T, class F>
void SafePointRegistry::Change(uint32_t keyspace, F f, Result<T> done) {
  leader_->Change<T>(
      [&](const LockedState& state, MetaOps* ops) -> absl::StatusOr<T> {
        ASSIGN_OR_RETURN(const GcScope scope, scopes_.Find(state->keyspaces, keyspace));
        return f(scope, ops);
      },
      std::move(done));
}

absl::StatusOr<uint64_t> SafePointRegistry::GcSafePoint(uint32_t keyspace) const {
  const LockedState state = leader_->Lock();
  ASSIGN_OR_RETURN(const GcScope scope, scopes_.Find(state->keyspaces, keyspace));
  return scope.state.gc_safe_point();
}

absl::StatusOr<GcScopes::Transactions> SafePointRegistry::TidbTransactions(
    uint32_t keyspace) const {
  const bool own = leader_->Lock()->gc.of_keyspaces().contains(keyspace);
  return OldestTidbTransactions(leader_->host().meta, own ? keyspace : kNullKeyspace);
}

void SafePointRegistry::AdvanceTxn(uint32_t keyspace, uint64_t target,
                                   const GcScopes::Transactions& transactions,
                                   Result<GcState::TxnAdvance> done) {
  const auto advance = [&](const GcScope& scope, MetaOps* ops) {
    return scopes_.AdvanceTxn(scope.id, target, leader_->NowMs() / 1000, transactions, ops);
  };
  Change<GcState::TxnAdvance>(keyspace, advance, std::move(done));
}

void SafePointRegistry::AdvanceGc(uint32_t keyspace, uint64_t target, Result<GcAdvance> done) {
  const auto as_given = [&](const GcScope&, MetaOps*) { return target; };
  AdvanceGcTo(keyspace, as_given, std::move(done));
}

void SafePointRegistry::AdvanceBoth(uint32_t keyspace, uint64_t target,
                                    const GcScopes::Transactions& transactions,
                                    Result<GcAdvance> done) {
  const auto allowed = [&](const GcScope& scope, MetaOps* ops) -> absl::StatusOr<uint64_t> {
    if (target > scope.state.txn_safe_point()) {
      const int64_t now_s = leader_->NowMs() / 1000;
      RETURN_IF_ERROR(scopes_.AdvanceTxn(scope.id, target, now_s, transactions, ops).status());
    }
    return std::clamp(target, scope.state.gc_safe_point(), scope.state.txn_safe_point());
  };
  AdvanceGcTo(keyspace, allowed, std::move(done));
}

void SafePointRegistry::AdvanceGcTo(
    uint32_t keyspace, absl::FunctionRef<absl::StatusOr<uint64_t>(const GcScope&, MetaOps*)> target,
    Result<GcAdvance> done) {
  static constexpr std::chrono::milliseconds kMaxWait{1'500};  // Clients give up after 2 or 3 s.
  struct Outcome {
    GcAdvance advance;
    bool deferred = false;  // Until the collector has resolved the locks.
  };
  const auto advance = [&](const LockedState& state, MetaOps* ops) -> absl::StatusOr<Outcome> {
    ASSIGN_OR_RETURN(const GcScope scope, scopes_.Find(state->keyspaces, keyspace));
    const uint64_t old_point = scope.state.gc_safe_point();
    ASSIGN_OR_RETURN(const uint64_t point, target(scope, ops));
    const bool rises = point > old_point && point <= scope.state.txn_safe_point();
    if (rises && scope.unified() && state->api_v2()) {
      GcRun& run = scopes_.mutable_runs()[scope.id];
      run.client_target = std::max(run.client_target, point);
      return Outcome{{old_point, point}, true};
    }
    RETURN_IF_ERROR(scopes_.AdvanceGc(scope.id, point, ops));
    return Outcome{{old_point, point}, false};
  };
  leader_->Change<Outcome>(
      advance, [this, keyspace, done = std::move(done)](absl::StatusOr<Outcome> outcome) mutable {
        if (!outcome.ok()) return std::move(done)(outcome.status());
        if (!outcome->deferred) return std::move(done)(outcome->advance);
        AwaitGcSafePoint(keyspace, outcome->advance, kMaxWait, std::move(done));
      });
}

void SafePointRegistry::AwaitGcSafePoint(uint32_t keyspace, GcAdvance wanted, Duration left,
                                         Result<GcAdvance> done) {
  static constexpr Duration kPause = std::chrono::milliseconds(50);
  leader_->host().executor->PostAfter(kPause, [=, this, done = std::move(done)]() mutable {
    if (!leader_->serving()) return std::move(done)(Leadership::NotLeader());
    const GcAdvance reached{wanted.old_point,
                            std::min(wanted.new_point, GcSafePoint(keyspace).value_or(0))};
    if (reached.new_point < wanted.new_point && left > kPause) {
      return AwaitGcSafePoint(keyspace, wanted, left - kPause, std::move(done));
    }
    leader_->WhenDurable([reached, done = std::move(done)](absl::Status s) mutable {
      s.ok() ? std::move(done)(reached) : std::move(done)(std::move(s));
    });
  });
}

void SafePointRegistry::StartHistoryAt(uint64_t ts, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState&, MetaOps* ops) {
        scopes_.StartHistoryAt(ts, ops);
        return absl::OkStatus();
      },
      std::move(done));
}

void SafePointRegistry::UpdateService(uint32_t keyspace, const std::string& id, int64_t ttl_s,
                                      uint64_t safe_point, int64_t now_s,
                                      Result<GcState::ServiceUpdate> done) {
  const auto update = [&](const LockedState& state,
                          MetaOps* ops) -> absl::StatusOr<GcState::ServiceUpdate> {
    ASSIGN_OR_RETURN(const GcScope scope, scopes_.Find(state->keyspaces, keyspace));
    if (ttl_s > 0) RETURN_IF_ERROR(CheckTenantsBarrier(*state, scope, id, now_s));
    return scopes_.UpdateService(scope.id, id, ttl_s, safe_point, now_s, ops);
  };
  leader_->Change<GcState::ServiceUpdate>(update, std::move(done));
}

void SafePointRegistry::RemoveService(const std::string& id, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState&, MetaOps* ops) {
        scopes_.RemoveService(id, ops);
        return absl::OkStatus();
      },
      std::move(done));
}

void SafePointRegistry::SetBarrier(uint32_t keyspace, GcState::Barrier kind, const std::string& id,
                                   uint64_t ts, int64_t ttl_s, int64_t now_s,
                                   Result<ServiceSafePoint> done) {
  const auto set = [&](const LockedState& state, MetaOps* ops) -> absl::StatusOr<ServiceSafePoint> {
    ASSIGN_OR_RETURN(const GcScope scope, scopes_.Find(state->keyspaces, keyspace));
    RETURN_IF_ERROR(CheckTenantsBarrier(*state, scope, id, now_s));
    return scopes_.SetBarrier(scope.id, kind, id, ts, ttl_s, now_s, ops);
  };
  leader_->Change<ServiceSafePoint>(set, std::move(done));
}

void SafePointRegistry::DeleteBarrier(uint32_t keyspace, GcState::Barrier kind,
                                      const std::string& id,
                                      Result<std::optional<ServiceSafePoint>> done) {
  const auto remove = [&](const GcScope& scope, MetaOps* ops) {
    return scopes_.DeleteBarrier(scope.id, kind, id, ops);
  };
  Change<std::optional<ServiceSafePoint>>(keyspace, remove, std::move(done));
}

void SafePointRegistry::SetLifetime(uint32_t keyspace, std::optional<int64_t> ms,
                                    Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) -> absl::Status {
        if (!scopes_.of_keyspaces().contains(keyspace)) {
          return InvalidArgument("keyspace {} has no safe points of its own", keyspace);
        }
        if (ms) RETURN_IF_ERROR(GcConfig::Of(state->config.Section("gc")).CheckLifetime(*ms));
        scopes_.SetLifetime(keyspace, ms, ops);
        return absl::OkStatus();
      },
      std::move(done));
}

void SafePointRegistry::RequestRun(uint32_t scope, uint64_t target) {
  const LockedState state = leader_->Lock();
  GcRun& run = scopes_.mutable_runs()[scope];
  run.requested = std::max(run.requested, target);
}

void SafePointRegistry::Load(const LockedState&, GcScopes scopes) {
  scopes.mutable_runs().swap(scopes_.mutable_runs());
  scopes_ = std::move(scopes);
}

void SafePointRegistry::UpdateScope(
    uint32_t scope,
    absl::FunctionRef<absl::Status(const ClusterState&, GcScopes&, MetaOps*)> change,
    Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) -> absl::Status {
        // A keyspace is taken back if its record could not be written.
        if (scope != kNullKeyspace && !scopes_.of_keyspaces().contains(scope)) {
          return NotFound("keyspace {} does not exist", scope);
        }
        return change(*state, scopes_, ops);
      },
      std::move(done));
}

}  // namespace tikv::pd
