#include "server/control/recovery_info.h"

#include <algorithm>
#include <atomic>
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/http/router.h"
#include "proto/raft_serverpb.pb.h"
#include "protocol/keyspace.h"
#include "server/codec/keys.h"
#include "server/control/format_tracker.h"
#include "server/control/saved_safe_points.h"
#include "server/storage/mvcc/version_summary.h"
#include "server/storage/txn/txn_storage.h"
#include "server/tenants/tenant_sync.h"

namespace tikv::server {
namespace {

absl::Status AddRegionIds(const engine::Reader& engine, protocol::RecoveryInfo* info) {
  const auto it = engine.NewIterator(
      engine::Cf::kRaft, {std::string(kRegionStateFirst), std::string(kRegionStateLast)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    raft_serverpb::RegionLocalState state;
    if (!state.ParseFromString(std::string(it->value())))
      return DataLoss("a region state is damaged");
    // Anybody's message can make up a replica, which never gets an epoch.
    if (state.region().region_epoch().version() == 0) continue;
    info->max_id = std::max(info->max_id, state.region().id());
    for (const metapb::Peer& peer : state.region().peers()) {
      info->max_id = std::max({info->max_id, peer.id(), peer.store_id()});
      if (state.state() != raft_serverpb::PeerState::Tombstone)
        info->peer_stores.insert(peer.store_id());
    }
  }
  return it->status();
}

absl::Status RaiseToStoredTimestamps(const engine::Reader& engine, uint64_t* ts) {
  const auto locks = engine.NewIterator(engine::Cf::kLock, {.fill_cache = false});
  for (locks->SeekToFirst(); locks->Valid(); locks->Next()) {
    const LockRecord record = LockRecord::Decode(locks->value()).value_or(LockRecord());
    for (const LockRecord& lock : record.PerTransaction()) {
      *ts = std::max(
          {*ts, Finite(lock.start_ts), Finite(lock.for_update_ts), Finite(lock.min_commit_ts)});
    }
  }
  RETURN_IF_ERROR(locks->status());
  const engine::SummaryFilter has_later = [ts](std::string_view bytes) {
    const std::optional<VersionSummary> summary = VersionSummary::Decode(bytes);
    return !summary || summary->records.MayHave(*ts, kMaxTimestamp);
  };
  const auto writes =
      engine.NewIterator(engine::Cf::kWrite, {.fill_cache = false, .needs_file = &has_later});
  for (writes->SeekToFirst(); writes->Valid(); writes->Next()) {
    // A raw client may have put anything here.
    const std::string_view key = KeyOfVersion(writes->key());
    if (key.empty() || WithoutVersionSuffix(StripDataPrefix(writes->key())) != key) continue;
    *ts = std::max(*ts, Finite(DecodeTimestamp(writes->key())));
  }
  return writes->status();
}

absl::Status RaiseToStoredKeyspaces(const engine::Reader& engine, uint32_t* id) {
  for (const engine::Cf cf : {engine::Cf::kDefault, engine::Cf::kLock, engine::Cf::kWrite}) {
    for (const auto& [first, end] : {std::pair("r", "s"), std::pair("x", "y")}) {
      const auto it = engine.NewIterator(cf, {DataKey(first), DataKey(end)});
      it->SeekToLast();
      RETURN_IF_ERROR(it->status());
      if (!it->Valid()) continue;
      *id = std::max(*id, protocol::KeyspaceOf(StripDataPrefix(it->key())).value_or(0));
    }
  }
  return absl::OkStatus();
}

http::Response RecoveryResponse(const absl::StatusOr<protocol::RecoveryInfo>& info) {
  if (!info.ok()) return http::Response::Text(500, fmt::format("{}\n", Message(info.status())));
  const nlohmann::json json = {{"cluster_id", info->cluster_id},
                               {"store_id", info->store_id},
                               {"max_id", info->max_id},
                               {"max_ts", info->max_ts},
                               {"max_keyspace_id", info->max_keyspace_id},
                               {"gc_safe_point", info->gc_safe_point},
                               {"cluster_format", info->cluster_format},
                               {"access_mode", info->access_mode},
                               {"peer_stores", info->peer_stores}};
  return http::Response::Json(200, json.dump());
}

}  // namespace

absl::StatusOr<protocol::RecoveryInfo> ReadRecoveryInfo(const engine::Reader& engine,
                                                        TxnStorage* running, WallTime now) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool found, engine.Get(engine::Cf::kRaft, kStoreIdentKey, &bytes));
  raft_serverpb::StoreIdent ident;
  if (!found || !ident.ParseFromString(bytes))
    return FailedPrecondition("this store has never joined a cluster");
  protocol::RecoveryInfo info{.cluster_id = ident.cluster_id(),
                              .store_id = ident.store_id(),
                              .max_id = ident.store_id(),
                              .max_ts = static_cast<uint64_t>(now.millis())
                                        << protocol::kLogicalBits};
  ASSIGN_OR_RETURN(const SafePoints points, ReadSavedSafePoints(engine));
  info.gc_safe_point = points.In("", "").lowest;  // The new PD has one for all keyspaces.
  info.max_ts = std::max(
      {info.max_ts, running != nullptr ? running->max_ts() : 0, points.In("", "").highest});
  ASSIGN_OR_RETURN(info.cluster_format, ReadRecordedFormat(engine));
  ASSIGN_OR_RETURN(const protocol::AccessTable table, ReadAccessTable(engine));
  info.access_mode = table.mode();
  RETURN_IF_ERROR(AddRegionIds(engine, &info));
  RETURN_IF_ERROR(RaiseToStoredTimestamps(engine, &info.max_ts));
  if (ident.api_version() == kvrpcpb::V2) {
    RETURN_IF_ERROR(RaiseToStoredKeyspaces(engine, &info.max_keyspace_id));
  }
  return info;
}

void RegisterRecoveryInfo(http::Router* router, const engine::Reader* engine, TxnStorage* running,
                          Clock* clock, TaskRunner* background) {
  const auto busy = std::make_shared<std::atomic<bool>>(false);
  router->Handle("GET", "/recovery-info", [=](const http::Request&, http::Responder responder) {
    if (busy->exchange(true))
      return responder.Send(
          http::Response::Text(503, "another request for /recovery-info is running\n"));
    background->Post([=, responder = std::move(responder)]() mutable {
      http::Response response = RecoveryResponse(ReadRecoveryInfo(*engine, running, clock->Wall()));
      *busy = false;
      responder.Send(std::move(response));
    });
  });
}

}  // namespace tikv::server
