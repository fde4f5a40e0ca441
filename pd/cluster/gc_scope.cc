#include "pd/cluster/gc_scope.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "pd/cluster/tidb_keys.h"

namespace tikv::pd {

absl::StatusOr<GcScope> GcScope::Of(ClusterState* cluster, const Keys& keys, uint32_t keyspace) {
  if (const auto own = cluster->keyspace_gc.find(keyspace); own != cluster->keyspace_gc.end()) {
    return GcScope(cluster, &keys, keyspace, &own->second);
  }
  if (keyspace == kNullKeyspace || cluster->keyspaces.ById(keyspace).ok()) {
    return Unified(cluster, keys);
  }
  return InvalidArgument("[PD:keyspace:ErrKeyspaceNotFound]keyspace does not exist");
}

GcScope GcScope::Unified(ClusterState* cluster, const Keys& keys) {
  return {cluster, &keys, kNullKeyspace, &cluster->gc};
}

std::vector<GcScope> GcScope::All(ClusterState* cluster, const Keys& keys) {
  std::vector<GcScope> all = {Unified(cluster, keys)};
  for (auto& [id, state] : cluster->keyspace_gc) all.push_back({cluster, &keys, id, &state});
  return all;
}

absl::StatusOr<GcState::TxnAdvance> GcScope::AdvanceTxn(
    uint64_t target, int64_t now_s, std::map<std::string, uint64_t> transactions, Ops* ops) const {
  if (!unified()) transactions.merge(cluster_->gc.BarriersOfAllKeyspaces(now_s));
  ASSIGN_OR_RETURN(GcState::TxnAdvance advance, state_->AdvanceTxn(target, now_s, transactions));
  if (advance.new_point == advance.old_point) return advance;
  const std::string point = std::to_string(advance.new_point);
  ops->push_back(meta::Op::Put(
      unified() ? keys_->TxnSafePoint() : keys_->KeyspaceGc(Keys::kTxnSafePoint, id_), point));
  ops->push_back(meta::Op::Put(SavedSafePointKey(id_), point));
  return advance;
}

absl::StatusOr<uint64_t> GcScope::AdvanceGc(uint64_t target, Ops* ops) const {
  ASSIGN_OR_RETURN(const uint64_t old, state_->AdvanceGc(target));
  ops->push_back(
      meta::Op::Put(unified() ? keys_->GcSafePoint() : keys_->KeyspaceGc(Keys::kGcSafePoint, id_),
                    std::to_string(target)));
  return old;
}

absl::StatusOr<uint64_t> GcScope::AdvanceGcForClient(uint64_t target, Ops* ops) const {
  const bool rises = target > state_->gc_safe_point() && target <= state_->txn_safe_point();
  if (!rises || !unified() || !cluster_->api_v2()) return AdvanceGc(target, ops);
  run().client_target = std::max(run().client_target, target);
  return state_->gc_safe_point();
}

absl::StatusOr<GcState::ServiceUpdate> GcScope::UpdateService(const std::string& id, int64_t ttl_s,
                                                              uint64_t safe_point, int64_t now_s,
                                                              Ops* ops) const {
  ASSIGN_OR_RETURN(auto update, state_->UpdateService(id, ttl_s, safe_point, now_s));
  for (const std::string& expired : state_->DropExpiredServices(now_s)) {
    ops->push_back(meta::Op::Delete(BarrierKey(GcState::Barrier::kOfKeyspace, expired)));
  }
  if (!update.changed) return update;
  const std::string key = BarrierKey(GcState::Barrier::kOfKeyspace, id);
  const auto kept = state_->services().find(id);
  ops->push_back(kept == state_->services().end() ? meta::Op::Delete(key)
                                                  : ServiceSafePointOp(key, id, kept->second));
  return update;
}

absl::StatusOr<ServiceSafePoint> GcScope::SetBarrier(GcState::Barrier kind, const std::string& id,
                                                     uint64_t ts, int64_t ttl_s, int64_t now_s,
                                                     Ops* ops) const {
  if (kind == GcState::Barrier::kGlobal) {
    CHECK(unified());
    for (const auto& [keyspace, state] : cluster_->keyspace_gc) {
      if (ts >= state.txn_safe_point()) continue;
      return InvalidArgument(
          "[PD:gc:ErrGlobalGCBarrierTSBehindTxnSafePoint]trying to set a global GC barrier on ts "
          "{} which is already behind the txn safe point {} of keyspace {}",
          ts, state.txn_safe_point(), keyspace);
    }
  }
  ASSIGN_OR_RETURN(const ServiceSafePoint point, state_->SetBarrier(kind, id, ts, ttl_s, now_s));
  ops->push_back(ServiceSafePointOp(BarrierKey(kind, id), id, point));
  for (const std::string& expired : state_->DropExpiredServices(now_s)) {
    ops->push_back(meta::Op::Delete(BarrierKey(GcState::Barrier::kOfKeyspace, expired)));
  }
  return point;
}

std::optional<ServiceSafePoint> GcScope::DeleteBarrier(GcState::Barrier kind, const std::string& id,
                                                       Ops* ops) const {
  CHECK(unified() || kind != GcState::Barrier::kGlobal);
  const std::optional<ServiceSafePoint> gone = state_->DeleteBarrier(kind, id);
  if (gone) ops->push_back(meta::Op::Delete(BarrierKey(kind, id)));
  return gone;
}

void GcScope::SetLifetime(std::optional<int64_t> ms, Ops* ops) const {
  CHECK(!unified());
  state_->set_lifetime_ms(ms);
  const std::string key = keys_->KeyspaceGc(Keys::kLifetimeMs, id_);
  ops->push_back(ms ? meta::Op::Put(key, std::to_string(*ms)) : meta::Op::Delete(key));
}

std::string GcScope::BarrierKey(GcState::Barrier kind, const std::string& id) const {
  if (kind == GcState::Barrier::kGlobal) return keys_->GlobalBarriers() + id;
  if (unified()) return keys_->ServiceSafePoints() + id;
  return keys_->KeyspaceGc(Keys::kBarriers, id_) + "/" + id;
}

// One record stands for the keyspaces, of which there may be too many for a transaction.
GcScope::Ops StartHistoryAt(ClusterState* cluster, const Keys& keys, uint64_t ts) {
  cluster->history_start = std::max(cluster->history_start, ts);
  cluster->gc.RaiseTo(ts);
  for (auto& [id, state] : cluster->keyspace_gc) state.RaiseTo(ts);
  const std::string txn_point = std::to_string(cluster->gc.txn_safe_point());
  return {meta::Op::Put(keys.HistoryStart(), std::to_string(cluster->history_start)),
          meta::Op::Put(keys.GcSafePoint(), std::to_string(cluster->gc.gc_safe_point())),
          meta::Op::Put(keys.TxnSafePoint(), txn_point),
          meta::Op::Put(SavedSafePointKey(kNullKeyspace), txn_point)};
}

meta::Op ServiceSafePointOp(const std::string& key, const std::string& id,
                            const ServiceSafePoint& point) {
  const nlohmann::json json = {
      {"service_id", id}, {"expired_at", point.expired_at_s}, {"safe_point", point.safe_point}};
  return meta::Op::Put(key, json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

uint64_t SingleGcSafePoint(const ClusterState& cluster) {
  uint64_t point = cluster.gc.gc_safe_point();
  // Later formats announce themselves in this field.
  const auto of_format_1 = [](const auto& store) {
    return !store.second.removed() && store.second.meta.git_hash().empty();
  };
  if (std::ranges::none_of(cluster.stores.all(), of_format_1)) return point;
  for (const auto& [id, state] : cluster.keyspace_gc)
    point = std::min(point, state.gc_safe_point());
  return point;
}

}  // namespace tikv::pd
