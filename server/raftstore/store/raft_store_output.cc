// What RaftStore does for its Store.
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/env/wake_later.h"
#include "server/raftstore/store/background.h"
#include "server/raftstore/store/raft_store.h"
#include "server/raftstore/store/split_check.h"

namespace tikv::server {
namespace {

constexpr Duration kCleanPause = std::chrono::seconds(10);

}  // namespace

void RaftStore::Send(raft_serverpb::RaftMessage message) {
  ++stats_.messages_sent;
  sender_.Send(message);
}

void RaftStore::SendSnapshot(raft_serverpb::RaftMessage message,
                             std::shared_ptr<const engine::Snapshot> data) {
  ++stats_.sending_snapshots;
  metrics_.CountSnapshot("generate", "all");
  metrics_.CountSnapshotTask("send");
  options_.snapshot_thread->Post([this, ordered = metrics_.Now(), message = std::move(message),
                                  data = std::move(data)]() mutable {
    metrics_.ObserveSince(ordered, &metrics_.snapshot_queue);
    snapshot_sender_.Send(std::move(message), std::move(data));
  });
}

void RaftStore::FlushMessages() { sender_.Flush(); }

void RaftStore::AnswerTogether(absl::FunctionRef<void()> answers) {
  const WakeLater together;
  answers();
}

void RaftStore::Install(InstallTask task) {
  ++stats_.applying_snapshots;
  options_.snapshot_thread->Post(
      [this, ordered = metrics_.Now(), task = std::move(task)]() mutable {
        const RegionId region(task.region.id());
        const MonotonicTime begin = metrics_.Now();
        metrics_.ObserveSince(ordered, &metrics_.snapshot_wait);
        metrics_.snapshot_size.Observe(static_cast<double>(task.files->bytes));
        metrics_.snapshot_keys.Observe(static_cast<double>(task.files->keys));
        absl::Status status = InstallSnapshot(options_.engine, task, &metrics_);
        metrics_.ObserveSince(begin, &metrics_.snapshot_apply);
        metrics_.CountSnapshot("apply", "all");
        metrics_.CountSnapshot("apply", status.ok() ? "success" : "fail");
        --stats_.applying_snapshots;
        task.files.reset();
        LOG_INFO(options_.logger, "installed a snapshot", {"region_id", region.value},
                 {"index", task.state.applied}, {"result", status.ok() ? "ok" : Message(status)});
        Enter([this, region, status = std::move(status)] { store_.OnInstalled(region, status); });
      });
}

void RaftStore::DeleteData(std::string start, std::string end) {
  metrics_.ranges_to_clean.Add(1);
  options_.background->Post([this, start = std::move(start), end = std::move(end)] {
    absl::Status status = DeleteUserData(options_.engine, start, end, &metrics_);
    metrics_.ranges_to_clean.Add(-1);
    metrics_.cleaned_ranges.Add();
    Enter([this, start, end, status] {
      // Room may come back.  The range stays blocked meanwhile, so that nothing new is there then.
      if (absl::IsResourceExhausted(status)) {
        LOG_WARN(options_.logger,
                 "not enough disk space to delete the data of a removed region, trying again",
                 {"error", Message(status)});
        raft_->PostAfter(kCleanPause, [this, start, end] { DeleteData(start, end); });
        return;
      }
      store_.OnCleaned(start, end, status);
    });
  });
}

void RaftStore::CheckSplit(SplitCheckTask task) {
  options_.background->Post([this, config = config_, task = std::move(task)] {
    const MonotonicTime begin = metrics_.Now();
    SplitCheckResult result = RunSplitCheck(*options_.engine, config, task);
    metrics_.ObserveSince(begin, &metrics_.split_check);
    metrics_.split_checks.Add();
    (result.split_keys.empty() ? metrics_.splits_not_needed : metrics_.splits_found).Add();
    Enter([this, result = std::move(result)] { store_.OnSplitChecked(result); });
  });
}

void RaftStore::SyncEngine() {
  options_.background->Post([this] {
    const MonotonicTime begin = metrics_.Now();
    absl::Status status = options_.engine->Sync();
    metrics_.ObserveSince(begin, &metrics_.engine_sync);
    Enter([this, status = std::move(status)] { store_.OnEngineSynced(status); });
  });
}

void RaftStore::ReportRegion(pdpb::RegionHeartbeatRequest heartbeat) {
  if (heartbeat.has_interval()) {
    const auto now = static_cast<uint64_t>(options_.clock->Wall().seconds());
    pdpb::TimeInterval* interval = heartbeat.mutable_interval();
    interval->set_start_timestamp(now - interval->end_timestamp());
    interval->set_end_timestamp(now);
  }
  reporter_.Heartbeat(std::move(heartbeat));
}

void RaftStore::AskSplitIds(metapb::Region region, uint32_t count, uint64_t token) {
  options_.pd->AskBatchSplit(
      std::move(region), count, [this, token](absl::StatusOr<std::vector<pdpb::SplitID>> ids) {
        Enter([this, token, ids = std::move(ids)] { store_.OnSplitIds(token, ids); });
      });
}

void RaftStore::ReportSplit(std::vector<metapb::Region> regions) {
  reporter_.Split(std::move(regions));
}

RegionReporter::Output RaftStore::ReporterOutput() {
  RegionReporter::Output output;
  output.send_heartbeat = [this](pdpb::RegionHeartbeatRequest heartbeat) {
    options_.pd->RegionHeartbeat(std::move(heartbeat));
  };
  output.send_split = [this](const std::vector<metapb::Region>& regions) {
    options_.pd->ReportBatchSplit(regions, [this](const absl::Status& status) {
      if (!status.ok()) {
        LOG_WARN(options_.logger, "cannot report a split to PD", {"error", Message(status)});
      }
      Enter([this, status] { reporter_.OnSplitAnswered(status); });
    });
  };
  return output;
}

void RaftStore::AskRegion(RegionId region) {
  options_.pd->GetRegionById(region, [this, region](absl::StatusOr<PdRegion> found) {
    absl::StatusOr<metapb::Region> info = metapb::Region();
    if (found.ok()) {
      info = std::move(found->region);
    } else {
      info = found.status();
    }
    Enter([this, region, info = std::move(info)] { store_.OnRegionInfo(region, info); });
  });
}

void RaftStore::Fatal(const absl::Status& status) {
  closing_ = true;
  metrics_.critical_errors.Add();
  LOG_FATAL(options_.logger, "this store must stop", {"error", Message(status)});
  CHECK(options_.on_fatal != nullptr) << status.ToString();
  options_.on_fatal(status);
}

}  // namespace tikv::server
