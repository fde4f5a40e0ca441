#include "server/raftstore/store/store_services.h"

#include <functional>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/raftstore/store/shard_runner.h"

namespace tikv::server {
namespace {

// Elections and membership at Info; the rest of what Raft says is for debugging.
class LoggedRaftEvents : public raft::EventLog {
 public:
  explicit LoggedRaftEvents(log::Logger logger) : logger_(std::move(logger)) {}
  bool Enabled(Level level) const override { return logger_.Enabled(ToLog(level)); }
  void Write(Level level, const std::string& text) override {
    // Routine here, where several writes of a log are in flight.
    if (text.ends_with("missing from unstable log; ignoring")) level = Level::kDebug;
    TIKV_LOG(logger_, ToLog(level), text);
  }

 private:
  static log::Level ToLog(Level level) {
    switch (level) {
      case Level::kDebug:
        return log::Level::kDebug;
      case Level::kInfo:
        return log::Level::kInfo;
      case Level::kWarn:
        return log::Level::kWarn;
      default:
        return log::Level::kError;
    }
  }
  log::Logger logger_;
};

}  // namespace

StoreServices::StoreServices(RaftStoreOptions given)
    : options(std::move(given)),
      own_registry(options.metrics == nullptr ? std::make_unique<metrics::Registry>() : nullptr),
      registry(options.metrics == nullptr ? own_registry.get() : options.metrics),
      metrics(registry, options.clock),
      events(std::make_unique<LoggedRaftEvents>(options.logger)),
      observer(options.observer == nullptr ? &no_observer : options.observer),
      delegates(options.store),
      pipeline{.store = options.store,
               .engine = options.engine,
               .log = options.log,
               .regions = &regions,
               .metrics = &metrics,
               .clock = options.clock,
               .subscriber = &subscriber,
               .fatal = std::bind_front(&StoreServices::Fatal, this),
               .files = options.fs,
               .scratch_dir = options.config.snapshot_dir},
      log_writer(&pipeline, options.log_writer),
      addresses(options.pd, options.shards.at(0)),
      compressor(NewCompressor()),
      snapshot_sender(options.streams, &addresses, options.snapshot_thread, options.clock,
                      options.config, std::bind_front(&StoreServices::OnSnapshotSent, this),
                      options.logger, compressor.get()),
      snapshot_receiver(std::make_shared<SnapshotReceiver>(
          options.engine, options.fs, options.snapshot_thread, options.clock, options.config,
          std::bind_front(&StoreServices::OnSnapshotReceived, this),
          std::bind_front(&StoreServices::MayTakeSnapshot, this), options.logger)),
      reporter_({.send_heartbeat = std::bind_front(&PdClient::RegionHeartbeat, options.pd),
                 .send_split = std::bind_front(&StoreServices::SendSplit, this)}) {
  CHECK(options.log_writer != nullptr && !options.apply_workers.empty());
  CHECK_LE(options.apply_workers.size(), Milestones::kMaxWriters);
}

StoreServices::~StoreServices() = default;

std::unique_ptr<Compressor> StoreServices::NewCompressor() {
  if (!options.config.compress) return nullptr;
  const auto is_near = [this](StoreId to) { return InSameZone(options.store, to); };
  return std::make_unique<Compressor>(options.config.compress_from_bytes, is_near, registry);
}

void StoreServices::PostToAll(const std::function<void(Shard&)>& work) const {
  for (const auto& runner : runners)
    runner->Post([shard = &runner->shard(), work] { work(*shard); });
}

void StoreServices::OnSnapshotSent(RegionId region, PeerId to, bool success, Duration took,
                                   uint64_t bytes) {
  CHECK_GT(stats.sending_snapshots.load(), 0U) << "a snapshot was reported twice";
  --stats.sending_snapshots;
  metrics.CountSnapshot("generate", success ? "success" : "fail");
  metrics.snapshot_read.Add(bytes);
  metrics.snapshot_sent.Add(bytes);
  if (success) {
    metrics.snapshot_send.Observe(std::chrono::duration<double>(took).count());
  } else {
    metrics.CountSnapshotTask("send_dropped");
  }
  ShardRunner& runner = RunnerOf(region);
  runner.Post(
      [&runner, region, to, success] { runner.shard().OnSnapshotSent(region, to, success); });
}

void StoreServices::OnSnapshotReceived(raft_serverpb::RaftMessage message,
                                       std::shared_ptr<SnapshotFiles> files) {
  metrics.CountSnapshotTask("recv");
  metrics.snapshot_received.Add(files->bytes);
  ShardRunner& runner = RunnerOf(RegionId(message.region_id()));
  runner.Post([this, &runner, message = std::move(message), files = std::move(files)]() mutable {
    runner.shard().OnMessage(std::move(message), std::move(files), options.clock->Now());
  });
}

void StoreServices::MayTakeSnapshot(raft_serverpb::RaftMessage message,
                                    Callback<bool> answer) const {
  ShardRunner& runner = RunnerOf(RegionId(message.region_id()));
  runner.Post([&runner, message = std::move(message), answer = std::move(answer)]() mutable {
    std::move(answer)(runner.shard().MayTakeSnapshot(message));
  });
}

void StoreServices::ReportRegions(std::vector<pdpb::RegionHeartbeatRequest> heartbeats) {
  first_shard().Post([this, heartbeats = std::move(heartbeats)]() mutable {
    for (auto& heartbeat : heartbeats) reporter_.Heartbeat(std::move(heartbeat));
  });
}

void StoreServices::ReportSplit(std::vector<metapb::Region> parts) {
  first_shard().Post(
      [this, parts = std::move(parts)]() mutable { reporter_.Split(std::move(parts)); });
}

void StoreServices::SendSplit(const std::vector<metapb::Region>& parts) {
  options.pd->ReportBatchSplit(parts, [this](const absl::Status& status) {
    if (!status.ok()) {
      LOG_WARN(options.logger, "cannot report a split to PD", {"error", Message(status)});
    }
    first_shard().Post([this, status] { reporter_.OnSplitAnswered(status); });
  });
}

void StoreServices::CountUnreachable(StoreId store) {
  first_shard().Post([this, store] {
    if (addresses.Known(store)) metrics.CountFailureOf(store, "unreachable");
  });
}

void StoreServices::Fatal(const absl::Status& status) {
  CHECK(!status.ok());
  if (failed_.exchange(true)) return;
  metrics.critical_errors.Add();
  LOG_FATAL(options.logger, "this store must stop", {"error", Message(status)});
  CHECK(options.on_fatal != nullptr) << status.ToString();
  options.on_fatal(status);
}

}  // namespace tikv::server
