#include "protocol/pd_recovery.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "proto/metapb.pb.h"
#include "protocol/backup.h"
#include "protocol/grants.h"
#include "protocol/history_epoch.h"
#include "protocol/timestamp.h"

namespace tikv::protocol {
namespace {

absl::StatusOr<RecoveryInfo> Combine(const std::vector<RecoveryInfo>& stores,
                                     const std::set<uint64_t>& lost) {
  RecoveryInfo all = stores.front();
  for (const RecoveryInfo& store : stores) {
    if (store.cluster_id != all.cluster_id)
      return FailedPrecondition("stores {} and {} belong to different clusters", all.store_id,
                                store.store_id);
    if (lost.contains(store.store_id))
      return FailedPrecondition("store {} is not lost: it has answered", store.store_id);
    if (!AccessTable::Mode_IsValid(store.access_mode))
      return FailedPrecondition(
          "store {} has an unknown mode of access control: use a newer tikv-ctl", store.store_id);
    all.access_mode = std::max(all.access_mode, store.access_mode);
    all.max_id = std::max(all.max_id, store.max_id);
    all.cluster_format = std::max(all.cluster_format, store.cluster_format);
    all.max_keyspace_id = std::max(all.max_keyspace_id, store.max_keyspace_id);
    all.max_ts = std::max(all.max_ts, store.max_ts);
    all.gc_safe_point = std::max(all.gc_safe_point, store.gc_safe_point);
    all.peer_stores.insert(store.peer_stores.begin(), store.peer_stores.end());
  }
  for (const RecoveryInfo& store : stores) all.peer_stores.erase(store.store_id);
  for (const uint64_t id : lost) all.peer_stores.erase(id);
  if (all.peer_stores.empty()) return all;
  return FailedPrecondition(
      "the stores share regions with others, which may have seen higher ids and timestamps: add "
      "their addresses, or pass --lost {} if they are gone for good",
      fmt::join(all.peer_stores, ","));
}

// Keeps PD closed until it has adopted a store's copy of the table.
std::string PlaceholderAccessTable(int mode) {
  AccessTable table;
  table.set_version(1);
  table.set_mode(static_cast<AccessTable::Mode>(mode));
  return table.SerializeAsString();
}

}  // namespace

std::map<std::string, std::string> NewHistoryRecords(uint64_t now_ms, uint64_t nonce) {
  const std::string path(kBackupConfigPath);
  const std::string value = fmt::format("recovery-{}-{:016x}", now_ms, nonce);
  // The tikv-ctl of 0.1.0 reads only the second.
  return {{path + std::string(kHistoryItem), HistoryEpoch{value, now_ms << kLogicalBits}.Encode()},
          {path + std::string(kUnversionedChangeItem), value}};
}

absl::StatusOr<RecoveredMetadata> RecoverMetadata(const std::vector<RecoveryInfo>& stores,
                                                  const std::set<uint64_t>& lost, uint64_t nonce) {
  CHECK(!stores.empty());
  ASSIGN_OR_RETURN(const RecoveryInfo all, Combine(stores, lost));
  const uint64_t last_ms = PhysicalMs(all.max_ts) + kTimeMarginMs;
  if (last_ms > INT64_MAX / 2'000'000 || all.max_id > INT64_MAX / 2)
    return FailedPrecondition("a store has an id or a timestamp that no PD can have given out");
  RecoveredMetadata out{all.cluster_id, all.max_id + kIdMargin, last_ms << kLogicalBits, {}};
  const std::string root = fmt::format("/pd/{}/", all.cluster_id);
  metapb::Cluster cluster;
  cluster.set_id(all.cluster_id);
  PutBig64(&out.records[kClusterIdRecord], all.cluster_id);
  PutBig64(&out.records[root + "alloc_id"], out.last_id);
  PutBig64(&out.records[root + "timestamp"], last_ms * 1'000'000);
  out.records[root + "raft"] = cluster.SerializeAsString();
  out.records[root + "raft/status/raft_bootstrap_time"] = std::to_string(all.cluster_id >> 32);
  out.records[root + "gc/safe_point"] = std::to_string(all.gc_safe_point);
  out.records[root + "gc/txn_safe_point"] = std::to_string(all.gc_safe_point);
  out.records[root + "gc/history_start"] = std::to_string(all.gc_safe_point);
  // The lifetime in PD's file may be shorter than the one that was in force.
  out.records[root + "config"] = R"({"gc": {"lifetime": "0s"}})";
  out.records[root + "keyspaces/last_id"] = std::to_string(all.max_keyspace_id + kKeyspaceIdMargin);
  out.records[root + "cluster/markers/" + kKeyspacesLostMarker] = "";
  out.records.merge(NewHistoryRecords(last_ms, nonce));
  out.records[std::string(kBackupConfigPath) + kRebuildItem] =
      std::to_string(last_ms << kLogicalBits);
  // Every store that can report understands kLegacyFormat.
  const int format = all.cluster_format > 0 ? all.cluster_format : kLegacyFormat;
  out.records[root + kClusterFormatRecord] = std::to_string(format);
  // The user's hold may have been lost, and older stores may be the last to register again.
  if (format < kCurrentFormat) out.records[root + "cluster/markers/" + kFormatHoldMarker] = "";
  if (all.access_mode != AccessTable::OFF)
    out.records[root + "raft/access/head"] = PlaceholderAccessTable(all.access_mode);
  // One record for all, because a transaction takes only so many.
  std::string marker = root + "cluster/markers/" + kExpectedStoresMarker;
  for (const RecoveryInfo& store : stores) marker += fmt::format("{},", store.store_id);
  out.records[marker] = "";
  // Without a record, PD could not be told to remove these.
  for (const uint64_t id : lost) {
    if (id > out.last_id) return InvalidArgument("--lost: no store can have had the id {}", id);
    metapb::Store store;
    store.set_id(id);
    store.set_address(fmt::format("lost-store-{}.invalid:0", id));
    store.set_node_state(metapb::Serving);
    out.records[fmt::format("{}raft/s/{:020}", root, id)] = store.SerializeAsString();
  }
  return out;
}

}  // namespace tikv::protocol
