#include "e2e/sim/world/careless.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "e2e/sim/world/careless_client.h"
#include "pd/cluster/cluster.h"
#include "pd/gc/lock_patrol.h"
#include "protocol/key_kinds.h"

namespace tikv::sim {
namespace {

size_t CountRawBoundaries(pd::Cluster* pd) {
  return pd->Read([](const pd::ClusterState& state) { return state.regions.raw_boundaries(); });
}

}  // namespace

Careless::Careless(Cluster* cluster, Violate violate)
    : cluster_(*cluster), violate_(std::move(violate)) {}
Careless::~Careless() = default;

std::string Careless::Confine() {
  const auto enforces = [](const auto& store) { return store->node.enforces_access(); };
  if (!cluster_.plan().options.access_control || std::ranges::all_of(cluster_.stores(), enforces)) {
    return "";
  }
  pd::AccessChange change{.mode = protocol::AccessTable::ENFORCE, .grants = {}};
  const auto grant = [&change](const std::string& name, protocol::Grant::Role role) {
    protocol::Grant* added = &change.grants[name].emplace();
    added->set_name(name);
    added->set_role(role);
    return added;
  };
  grant("client", protocol::Grant::ADMIN);
  grant("watcher", protocol::Grant::ADMIN);
  protocol::Grant* tenant = grant("careless", protocol::Grant::TENANT);
  for (size_t i = 0; i <= cluster_.plan().workloads.size(); ++i) {
    tenant->add_prefixes(fmt::format("{}{}", i, kCarelessMark));
  }
  if (pd::Cluster* pd = cluster_.pd()) pd->access().Change(change, "pd", [](const auto&) {});
  return "the stores do not enforce access control";
}

std::string Careless::SplitAtRawKey() {
  Random random(cluster_.plan().seed, "careless/split");
  if (!cluster_.plan().options.careless || random.OneIn(2)) return "";
  if (pd::Cluster* pd = cluster_.pd()) {
    if (CountRawBoundaries(pd) > 0) return "";
    pd->jobs().Split({fmt::format("{}raw", random.Uniform(2))}, 0, [](const auto&) {});
  }
  return "PD does not split at a raw key";
}

std::string Careless::DeclareTransactions() {
  Random random(cluster_.plan().seed, "careless/split");
  if (!cluster_.plan().options.careless || !random.OneIn(2) || random.OneIn(2)) return "";
  if (declared_) {
    cluster_.region_ledger().ForbidRawBoundaries();
    return "";
  }
  if (pd::Cluster* pd = cluster_.pd()) {
    pd->key_kinds().Set(protocol::kTxnKeys, /*held=*/true,
                        [this](const absl::Status& status) { declared_ |= status.ok(); });
  }
  return "PD does not record transactional keys";
}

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

std::string Careless::FindRawBoundary() {
  if (!cluster_.plan().options.careless) return "";
  if (cluster_.pd() == nullptr) return "PD does not serve";
  const size_t count = CountRawBoundaries(cluster_.pd());
  return count == 0 ? "" : fmt::format("transactional clients cannot decode {} boundaries", count);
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
