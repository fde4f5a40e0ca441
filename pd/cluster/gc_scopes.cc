#include "pd/cluster/gc_scopes.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "pd/cluster/tidb_keys.h"
#include "protocol/reason.h"

namespace tikv::pd {

GcScopes::GcScopes(Keys keys, GcState unified, std::map<uint32_t, GcState> of_keyspaces,
                   uint64_t history_start)
    : keys_(std::move(keys)),
      unified_(std::move(unified)),
      of_keyspaces_(std::move(of_keyspaces)),
      history_start_(history_start) {
  for (auto& [id, state] : of_keyspaces_) state.RaiseTo(history_start_);
}

GcScope GcScopes::Get(uint32_t scope) const {
  static const GcRun* const kNoRun = new GcRun();
  CHECK(scope == kNullKeyspace || of_keyspaces_.contains(scope));
  const auto run = runs_.find(scope);
  return {scope, scope == kNullKeyspace ? unified_ : of_keyspaces_.at(scope),
          run == runs_.end() ? *kNoRun : run->second};
}

absl::StatusOr<GcScope> GcScopes::Find(const KeyspaceTable& keyspaces, uint32_t keyspace) const {
  if (of_keyspaces_.contains(keyspace)) return Get(keyspace);
  if (keyspace == kNullKeyspace || keyspaces.ById(keyspace).ok()) return Get(kNullKeyspace);
  return InvalidArgument("[PD:keyspace:ErrKeyspaceNotFound]keyspace does not exist");
}

std::vector<GcScope> GcScopes::All() const {
  std::vector<GcScope> all = {Get(kNullKeyspace)};
  for (const auto& [id, state] : of_keyspaces_) all.push_back(Get(id));
  return all;
}

uint64_t GcScopes::LowestGcSafePoint() const {
  uint64_t lowest = unified_.gc_safe_point();
  for (const auto& [id, state] : of_keyspaces_) lowest = std::min(lowest, state.gc_safe_point());
  return lowest;
}

void GcScopes::RemoveScope(uint32_t keyspace, MetaOps* ops) {
  if (of_keyspaces_.erase(keyspace) == 0) return;
  runs_.erase(keyspace);
  for (const char* kind : {Keys::kGcSafePoint, Keys::kTxnSafePoint, Keys::kLifetimeMs}) {
    ops->push_back(meta::Op::Delete(keys_.KeyspaceGc(kind, keyspace)));
  }
  ops->push_back(meta::Op::DeleteRange(
      meta::KeySelector::Prefix(BarrierKey(keyspace, GcState::Barrier::kOfKeyspace, ""))));
}

absl::StatusOr<GcState::TxnAdvance> GcScopes::AdvanceTxn(uint32_t scope, uint64_t target,
                                                         int64_t now_s, Transactions transactions,
                                                         MetaOps* ops) {
  const bool unified = scope == kNullKeyspace;
  if (!unified) transactions.merge(unified_.BarriersOfAllKeyspaces(now_s));
  ASSIGN_OR_RETURN(auto advance, StateOf(scope).AdvanceTxn(target, now_s, transactions));
  highest_target_ = std::max(highest_target_, target);
  if (advance.new_point == advance.old_point) return advance;
  const std::string point = std::to_string(advance.new_point);
  ops->push_back(meta::Op::Put(
      unified ? keys_.TxnSafePoint() : keys_.KeyspaceGc(Keys::kTxnSafePoint, scope), point));
  ops->push_back(meta::Op::Put(SavedSafePointKey(scope), point));
  return advance;
}

absl::Status GcScopes::AdvanceGc(uint32_t scope, uint64_t target, MetaOps* ops) {
  RETURN_IF_ERROR(StateOf(scope).AdvanceGc(target).status());
  ops->push_back(meta::Op::Put(
      scope == kNullKeyspace ? keys_.GcSafePoint() : keys_.KeyspaceGc(Keys::kGcSafePoint, scope),
      std::to_string(target)));
  return absl::OkStatus();
}

// One record stands for the keyspaces, of which there may be too many for a transaction.
void GcScopes::StartHistoryAt(uint64_t ts, MetaOps* ops) {
  history_start_ = std::max(history_start_, ts);
  unified_.RaiseTo(ts);
  for (auto& [id, state] : of_keyspaces_) state.RaiseTo(ts);
  const std::string txn_point = std::to_string(unified_.txn_safe_point());
  ops->push_back(meta::Op::Put(keys_.HistoryStart(), std::to_string(history_start_)));
  ops->push_back(meta::Op::Put(keys_.GcSafePoint(), std::to_string(unified_.gc_safe_point())));
  ops->push_back(meta::Op::Put(keys_.TxnSafePoint(), txn_point));
  ops->push_back(meta::Op::Put(SavedSafePointKey(kNullKeyspace), txn_point));
}

absl::StatusOr<GcState::ServiceUpdate> GcScopes::UpdateService(uint32_t scope,
                                                               const std::string& id, int64_t ttl_s,
                                                               uint64_t safe_point, int64_t now_s,
                                                               MetaOps* ops) {
  GcState& state = StateOf(scope);
  ASSIGN_OR_RETURN(auto update, state.UpdateService(id, ttl_s, safe_point, now_s));
  DropExpiredServices(scope, now_s, ops);
  if (id == GcState::kGcWorker) highest_target_ = std::max(highest_target_, safe_point);
  if (!update.changed) return update;
  const std::string key = BarrierKey(scope, GcState::Barrier::kOfKeyspace, id);
  const auto kept = state.services().find(id);
  ops->push_back(kept == state.services().end() ? meta::Op::Delete(key)
                                                : ServiceSafePointOp(key, id, kept->second));
  return update;
}

void GcScopes::RemoveService(const std::string& id, MetaOps* ops) {
  if (id == GcState::kGcWorker || !unified_.services().contains(id)) return;
  unified_.RemoveService(id);
  ops->push_back(meta::Op::Delete(keys_.ServiceSafePoints() + id));
}

absl::StatusOr<ServiceSafePoint> GcScopes::SetBarrier(uint32_t scope, GcState::Barrier kind,
                                                      const std::string& id, uint64_t ts,
                                                      int64_t ttl_s, int64_t now_s, MetaOps* ops) {
  if (kind == GcState::Barrier::kGlobal) {
    CHECK_EQ(scope, kNullKeyspace);
    for (const auto& [keyspace, state] : of_keyspaces_) {
      if (ts >= state.txn_safe_point()) continue;
      return protocol::WithReason(
          protocol::Reasons::BELOW_SAFE_POINT,
          InvalidArgument("[PD:gc:ErrGlobalGCBarrierTSBehindTxnSafePoint]trying to set a global GC "
                          "barrier on ts "
                          "{} which is already behind the txn safe point {} of keyspace {}",
                          ts, state.txn_safe_point(), keyspace));
    }
  }
  ASSIGN_OR_RETURN(const auto point, StateOf(scope).SetBarrier(kind, id, ts, ttl_s, now_s));
  ops->push_back(ServiceSafePointOp(BarrierKey(scope, kind, id), id, point));
  DropExpiredServices(scope, now_s, ops);
  return point;
}

std::optional<ServiceSafePoint> GcScopes::DeleteBarrier(uint32_t scope, GcState::Barrier kind,
                                                        const std::string& id, MetaOps* ops) {
  CHECK(scope == kNullKeyspace || kind != GcState::Barrier::kGlobal);
  const std::optional<ServiceSafePoint> gone = StateOf(scope).DeleteBarrier(kind, id);
  if (gone) ops->push_back(meta::Op::Delete(BarrierKey(scope, kind, id)));
  return gone;
}

void GcScopes::SetLifetime(uint32_t scope, std::optional<int64_t> ms, MetaOps* ops) {
  CHECK_NE(scope, kNullKeyspace);
  StateOf(scope).set_lifetime_ms(ms);
  const std::string key = keys_.KeyspaceGc(Keys::kLifetimeMs, scope);
  ops->push_back(ms ? meta::Op::Put(key, std::to_string(*ms)) : meta::Op::Delete(key));
}

GcState& GcScopes::StateOf(uint32_t scope) {
  CHECK(scope == kNullKeyspace || of_keyspaces_.contains(scope));
  return scope == kNullKeyspace ? unified_ : of_keyspaces_.at(scope);
}

std::string GcScopes::BarrierKey(uint32_t scope, GcState::Barrier kind,
                                 const std::string& id) const {
  if (kind == GcState::Barrier::kGlobal) return keys_.GlobalBarriers() + id;
  if (scope == kNullKeyspace) return keys_.ServiceSafePoints() + id;
  return keys_.KeyspaceGc(Keys::kBarriers, scope) + "/" + id;
}

void GcScopes::DropExpiredServices(uint32_t scope, int64_t now_s, MetaOps* ops) {
  for (const std::string& id : StateOf(scope).DropExpiredServices(now_s)) {
    ops->push_back(meta::Op::Delete(BarrierKey(scope, GcState::Barrier::kOfKeyspace, id)));
  }
}

meta::Op ServiceSafePointOp(const std::string& key, const std::string& id,
                            const ServiceSafePoint& point) {
  const nlohmann::json json = {
      {"service_id", id}, {"expired_at", point.expired_at_s}, {"safe_point", point.safe_point}};
  return meta::Op::Put(key, json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

}  // namespace tikv::pd
