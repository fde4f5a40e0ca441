#include "e2e/sim/world/careless.h"

#include <fmt/core.h>

#include <utility>

#include "e2e/sim/world/careless_client.h"
#include "pd/gc/lock_patrol.h"

namespace tikv::sim {

Careless::Careless(Cluster* cluster, Violate violate)
    : cluster_(*cluster), violate_(std::move(violate)) {}
Careless::~Careless() = default;

void Careless::Begin() {
  if (!cluster_.plan().options.careless) return;
  client_ = std::make_unique<CarelessClient>(&cluster_, violate_);
}

void Careless::Stop() {
  if (client_ == nullptr) return;
  client_->Stop();
  stopped_at_ = cluster_.pd_audit().last_timestamp();
}

std::string Careless::FindStuckGc() {
  const uint64_t safe_point = cluster_.pd_audit().gc_safe_point();
  if (cluster_.plan().options.gc_lifetime == Duration(0) || safe_point >= stopped_at_) return "";
  return fmt::format("the GC safe point stays at {}", safe_point);
}

std::string Careless::FindExpiredLock() {
  for (const auto& [key, lock] : cluster_.txn_ledger().mvcc().careless().locks()) {
    if (lock.record.ttl_ms >= CarelessClient::kEndlessTtlMs) continue;
    return fmt::format("the expired lock of transaction {} stays on {}", lock.record.start_ts, key);
  }
  return "";
}

std::string Careless::EndOtherLocks() {
  const auto& locks = cluster_.txn_ledger().mvcc().careless().locks();
  if (locks.empty()) return "";
  if (PdHost* leader = cluster_.pd_leader()) {
    for (const auto& [key, lock] : locks) {
      leader->node.member().lock_patrol().Doom(lock.record.start_ts, lock.record.primary,
                                               [](const absl::Status&) {});
    }
  }
  return fmt::format("PD does not end the transaction that locks {}", locks.begin()->first);
}

}  // namespace tikv::sim
