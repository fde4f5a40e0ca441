#include "server/control/store_reporter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "protocol/pd_recovery.h"
#include "server/control/rollback_check.h"
#include "server/disk/disk_monitor.h"

namespace tikv::server {
namespace {

constexpr Duration kRetry = std::chrono::seconds(1);
// Writes may be waiting for the replication state that the next answer brings.
constexpr Duration kDrInterval = std::chrono::seconds(1);
constexpr Duration kRecoveryInterval = std::chrono::milliseconds(250);

// The code alone could also mean a cluster that is not bootstrapped.
bool SaysTombstone(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) &&
         Message(status).find("tombstone") != std::string_view::npos;
}

}  // namespace

StoreReporter::StoreReporter(ReporterDependencies deps, metapb::Store store, std::string data_dir,
                             uint64_t capacity, Duration interval)
    : deps_(std::move(deps)),
      store_(std::move(store)),
      data_dir_(std::move(data_dir)),
      capacity_(capacity),
      interval_(interval),
      start_seconds_(deps_.clock->Wall().seconds()),
      last_report_seconds_(start_seconds_),
      last_load_(deps_.clock->Now()),
      size_(deps_.metrics->AddGaugeFamily(
          "tikv_store_size_bytes", "Size and usage of the data directory's disk.", {"type"})),
      heartbeats_sent_(deps_.metrics->AddCounter("tikv_pd_heartbeat_message_total",
                                                 "Messages on the heartbeat stream.",
                                                 {"type", "send"})),
      busy_(deps_.metrics->AddGauge(
          "tikv_raftstore_process_busy",
          "Whether the store rejected requests as busy before the last heartbeat.",
          {"type", "raftstore_busy"})),
      write_flow_(deps_.metrics->AddGauge(
          "tikv_scheduler_write_flow",
          "Bytes written by clients per second, between the last two heartbeats.")) {}

void StoreReporter::Start() {
  deps_.strand->Post([this] { Register(); });
}

void StoreReporter::Leave() {
  leaving_ = true;
  deps_.strand->Post([this] {
    if (!stopped_) Report();
  });
}

void StoreReporter::ReportNow() {
  deps_.strand->Post([this] {
    stats_due_ = MonotonicTime();
    report_again_ = !deps_.strand->Cancel(next_report_);
    if (!report_again_ && !stopped_) Report();
  });
}

TimerId StoreReporter::Later(Duration delay, void (StoreReporter::*step)()) {
  if (stopped_) return TimerId::kNone;
  return deps_.strand->PostAfter(delay, [this, step] {
    if (!stopped_) (this->*step)();
  });
}

void StoreReporter::Register() {
  metapb::Store store = store_;
  Extend(&store, RollbackFieldsOf(*deps_.raft_log));
  deps_.pd->PutStore(std::move(store), [this](const absl::StatusOr<int>& format) {
    const absl::Status& status = format.status();
    if (IsServerTooOld(status)) return deps_.on_too_old(status);
    if (format.ok() && !FollowFormat(*format)) return;
    connected_ = status.ok();
    if (status.ok()) return Report();
    if (SaysTombstone(status)) return deps_.on_removed();
    LOG_WARN(deps_.log, "cannot register this store with PD yet, trying again", {"error", status});
    Later(kRetry, &StoreReporter::Register);
  });
}

bool StoreReporter::FollowFormat(int format) {
  absl::Status status = format_.OnReply(format);
  if (status.ok() && deps_.use_format) status = deps_.use_format(format_.recorded());
  if (IsServerTooOld(status)) {
    deps_.on_too_old(status);
    return false;
  }
  if (!status.ok()) LOG_WARN(deps_.log, "cannot record the cluster format", {"error", status});
  return true;
}

// These stay on.  An older store that a PD of 0.1.0 admits later never agrees to sleep, and never
// answers a request for a snapshot, which the leader then sends itself.
void StoreReporter::EnableFeatures(int format) {
  if (!stopped_) deps_.regions->EnableFeatures(format);
}

void StoreReporter::Report() {
  pdpb::StoreHeartbeatRequest heartbeat;
  AddClusterFormat(&heartbeat, format_.recorded());
  replication_.Acknowledge(&heartbeat);  // True by the time that the shards have counted.
  deps_.regions->CountRegions([this, heartbeat](size_t count) {
    // Answered on the raft thread; collecting touches the disk.
    deps_.strand->Post([this, heartbeat, count] { Send(heartbeat, count); });
  });
}

void StoreReporter::Send(pdpb::StoreHeartbeatRequest heartbeat, size_t regions) {
  if (stopped_) return;
  heartbeats_sent_.Add();
  // PD's hot-region scheduler counts in reports of load, so those keep the configured pace.
  if (!heartbeat.has_dr_autosync_status() || leaving_ || deps_.clock->Now() >= stats_due_) {
    stats_ = Collect(regions);
    stats_due_ = deps_.clock->Now() + interval_.load();
  }
  *heartbeat.mutable_stats() = stats_;
  Extend(&heartbeat, RollbackFieldsOf(*deps_.raft_log));
  epoch_.AddTo(&heartbeat);
  AddKeyKinds(&heartbeat, key_kinds_.all());
  const uint64_t page = recovery_.AddReport(&heartbeat);
  deps_.pd->StoreHeartbeat(std::move(heartbeat),
                           [this, page, sent = deps_.clock->Now()](const auto& reply) {
                             if (reply.ok() && !stopped_)
                               recovery_.OnReply(page, reply->recovery_plan());
                             OnReply(reply, sent);
                           });
}

void StoreReporter::OnReply(const absl::StatusOr<pdpb::StoreHeartbeatResponse>& reply,
                            MonotonicTime sent) {
  connected_ = reply.ok();
  if (reply.ok() ? reply->state() == metapb::NodeState::Removed : SaysTombstone(reply.status())) {
    return deps_.on_removed();
  }
  if (stopped_) return;
  if (!reply.ok() && Message(reply.status()).ends_with(protocol::kRegisterAgain) &&
      deps_.pd->cluster_id() == cluster_)
    return Register();
  if (reply.ok()) {
    if (!FollowFormat(ClusterFormatIn(*reply))) return;
    FollowReplicationMode(reply->replication_status(), sent);
    if (const absl::Status saved = epoch_.Follow(*reply); !saved.ok())
      LOG_WARN(deps_.log, "cannot record the history epoch", {"error", saved});
    // Only a leader sees them written, and range deletions must spare them on every store.
    if ((KeyKindsIn(*reply) & protocol::kLookalikeKeys) != 0)
      key_kinds_.Note(protocol::kLookalikeKeys);
  } else {
    LOG_WARN(deps_.log, "store heartbeat failed", {"error", reply.status()});
  }
  Duration pause = std::exchange(report_again_, false) ? Duration() : interval_.load();
  if (replication_.dr_auto_sync()) pause = std::min(pause, kDrInterval);
  if (reply.ok() && reply->has_recovery_plan()) pause = std::min(pause, kRecoveryInterval);
  next_report_ = Later(pause, &StoreReporter::Report);
}

void StoreReporter::FollowReplicationMode(const replication_modepb::ReplicationStatus& status,
                                          MonotonicTime sent) {
  const bool was_on = replication_.dr_auto_sync();
  if (const absl::Status s = replication_.Update(status, sent); !s.ok()) {
    LOG_WARN(deps_.log, "cannot record the replication mode in the data directory", {"error", s});
  }
  if (was_on || replication_.dr_auto_sync()) deps_.regions->SetCommitRule(replication_.rule());
}

pdpb::StoreStats StoreReporter::Collect(size_t regions) {
  pdpb::StoreStats stats;
  const uint64_t used = UsedBytes(*deps_.engine, *deps_.raft_log);
  if (const auto space = deps_.files->Space(data_dir_); space.ok()) {
    const uint64_t capacity =
        capacity_ == 0 ? space->capacity : std::min(capacity_, space->capacity);
    stats.set_capacity(capacity);
    stats.set_available(AvailableOf(capacity, used, space->available));
    size_.With({"capacity"}).Set(static_cast<double>(stats.capacity()));
    size_.With({"available"}).Set(static_cast<double>(stats.available()));
  }
  size_.With({"used"}).Set(static_cast<double>(used));
  const int64_t now = deps_.clock->Wall().seconds();
  stats.set_store_id(store_.id());
  stats.set_is_stopping(leaving_);
  stats.set_used_size(used);
  stats.set_region_count(static_cast<uint32_t>(regions));
  stats.set_start_time(static_cast<uint32_t>(start_seconds_));
  stats.mutable_interval()->set_start_timestamp(static_cast<uint64_t>(last_report_seconds_));
  stats.mutable_interval()->set_end_timestamp(static_cast<uint64_t>(now));
  last_report_seconds_ = now;
  if (deps_.add_load) deps_.add_load(&stats);
  ShowLoad(stats);
  return stats;
}

void StoreReporter::ShowLoad(const pdpb::StoreStats& stats) {
  busy_.Set(stats.is_busy() ? 1 : 0);
  const MonotonicTime now = deps_.clock->Now();
  const double seconds =
      std::chrono::duration<double>(now - std::exchange(last_load_, now)).count();
  if (seconds > 0) write_flow_.Set(static_cast<double>(stats.bytes_written()) / seconds);
}

}  // namespace tikv::server
