// The positions of a continuous backup and of a standby, which tikv-ctl keeps in PD.
#include "protocol/backup.h"

#include <absl/time/time.h>

#include <algorithm>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/metrics/metrics.h"
#include "pd/service/http/api.h"
#include "pd/tso/tso.h"
#include "protocol/key_kinds.h"

namespace tikv::pd {
namespace {

std::string BackupItemKey(std::string_view item) {
  return std::string(protocol::kBackupConfigPath).append(item);
}

// nullopt without the item.  Any client can write it, so what is no number counts as 0.
absl::StatusOr<std::optional<uint64_t>> ReadPosition(Cluster& cluster, std::string_view item) {
  ASSIGN_OR_RETURN(const meta::RangeResult found,
                   cluster.host().meta->RangeLocal(meta::KeySelector::Single(BackupItemKey(item))));
  if (found.kvs.empty()) return std::optional<uint64_t>();
  return std::optional(ParseDecimal(found.kvs[0].value).value_or(0));
}

// Null without the item, or if it is malformed.
absl::StatusOr<Json> ReadRecord(Cluster& cluster, std::string_view item) {
  ASSIGN_OR_RETURN(const meta::RangeResult found,
                   cluster.host().meta->RangeLocal(meta::KeySelector::Single(BackupItemKey(item))));
  const Json record = found.kvs.empty() ? Json() : ParseJson(found.kvs[0].value).value_or(Json());
  return record.is_object() ? record : Json();
}

double LagSeconds(Cluster& cluster, uint64_t position) {
  const int64_t lag_ms = cluster.NowMs() - tso::Timestamp::Decompose(position).physical;
  return static_cast<double>(std::max<int64_t>(lag_ms, 0)) / 1000;
}

Json PositionJson(Cluster& cluster, uint64_t position) {
  Json json = {{"timestamp", std::to_string(position)}};
  if (position == 0) return json;
  const absl::Time time = absl::FromUnixMillis(tso::Timestamp::Decompose(position).physical);
  json["time"] = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
  json["lag_seconds"] = LagSeconds(cluster, position);
  return json;
}

absl::StatusOr<Json> BackupStatusJson(Cluster& cluster) {
  // First, as for a client's read: a later timestamp may already follow a newer position.
  const absl::StatusOr<tso::Timestamp> fresh = cluster.host().tso->Allocate(1);
  ASSIGN_OR_RETURN(const auto log, ReadPosition(cluster, protocol::kLogPositionItem));
  ASSIGN_OR_RETURN(const auto standby, ReadPosition(cluster, protocol::kStandbyPositionItem));
  Json status = Json::object();
  if (log) {
    status["log"] = PositionJson(cluster, *log);
    status["log"]["gc_target"] =
        std::to_string(cluster.Read([](const ClusterState& s) { return s.gc.highest_target(); }));
    ASSIGN_OR_RETURN(const Json coverage, ReadRecord(cluster, protocol::kLogCoverageItem));
    if (!coverage.is_null()) status["log"]["backed_up"] = coverage;
  }
  const uint32_t kinds = cluster.Read([](const ClusterState& s) { return s.key_kinds(); });
  if (log && (kinds & protocol::kRawKeys) != 0) status["log"]["lacks_raw_keys"] = true;
  if (standby) {
    status["standby"] = PositionJson(cluster, *standby);
    status["standby"]["readable"] = *standby != 0 && fresh.ok() && fresh->Compose() <= *standby;
    ASSIGN_OR_RETURN(Json restore, ReadRecord(cluster, protocol::kRestoreItem));
    if (restore["promoting"].is_boolean()) status["standby"]["promoting"] = restore["promoting"];
    if (restore["origin"].is_number() && restore["origin"] != 0 &&
        restore["ts"].is_number_unsigned())
      status["standby"]["demoted_at"] =
          PositionJson(cluster, restore["ts"].get<uint64_t>())["time"];
  }
  return status;
}

void GetBackupStatus(Api& api, const CallPtr& call) {
  absl::StatusOr<Json> status = BackupStatusJson(api.cluster());
  status.ok() ? call->Reply(*std::move(status)) : call->Error(status.status());
}

void DeleteBackupItem(Api& api, std::string_view item, Callback<absl::Status> done) {
  meta::Txn txn;
  txn.then = {meta::Op::Delete(BackupItemKey(item))};
  api.meta().Commit(std::move(txn), [done = std::move(done)](const auto& result) mutable {
    std::move(done)(result.status());
  });
}

void ReleaseLogHold(Api& api, GcState::Barrier kind, Callback<absl::Status> done) {
  api.cluster().safe_points().DeleteBarrier(
      kNullKeyspace, kind, protocol::kLogGcHolder,
      [done = std::move(done)](const auto& gone) mutable { std::move(done)(gone.status()); });
}

// The writer goes first, so that it stops renewing the rest.  The position goes last, so that the
// status shows the log until all of it is gone.
void EndBackupLog(Api& api, const CallPtr& call, int step) {
  const auto next = [&api, call, step](const absl::Status& s) {
    if (!s.ok()) return call->Error(s);
    api.cluster().host().executor->Post([&api, call, step] { EndBackupLog(api, call, step + 1); });
  };
  switch (step) {
    case 0:
      return DeleteBackupItem(api, protocol::kLogWriterItem, next);
    case 1:
      return ReleaseLogHold(api, GcState::Barrier::kOfKeyspace, next);
    case 2:
      return ReleaseLogHold(api, GcState::Barrier::kGlobal, next);
    default:
      return DeleteBackupItem(api, protocol::kLogPositionItem,
                              call->Then("The continuous backup is ended."));
  }
}

void CollectBackupLags(Cluster& cluster, metrics::Samples* out) {
  if (!cluster.serving()) return;
  const auto gauge = [&](const char* name, const char* help, std::string_view item) {
    const uint64_t position = ReadPosition(cluster, item).value_or(std::nullopt).value_or(0);
    if (position != 0) out->AddGauge(name, help, {}, LagSeconds(cluster, position));
  };
  gauge("pd_backup_log_lag_seconds", "Age of the latest moment that the continuous backup has.",
        protocol::kLogPositionItem);
  gauge("pd_standby_lag_seconds", "Age of the latest moment that this standby has.",
        protocol::kStandbyPositionItem);
}

}  // namespace

void RegisterBackupRoutes(Api& api) {
  api.Route("GET", "backup/status", Served::kLeader, GetBackupStatus);
  api.Route("DELETE", "backup/log", Served::kCluster,
            [](Api& routes, const CallPtr& call) { EndBackupLog(routes, call, 0); });
  if (api.context().registry == nullptr) return;
  api.context().registry->AddCollector(
      [cluster = &api.cluster()](metrics::Samples* out) { CollectBackupLags(*cluster, out); });
}

}  // namespace tikv::pd
