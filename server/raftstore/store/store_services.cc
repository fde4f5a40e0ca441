#include "server/raftstore/store/store_services.h"

#include <cmath>
#include <functional>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/raftstore/store/shard_runner.h"

namespace tikv::server {

StoreServices::StoreServices(RaftStoreOptions given)
    : options(std::move(given)),
      own_registry(options.metrics == nullptr ? std::make_unique<metrics::Registry>() : nullptr),
      registry(options.metrics == nullptr ? own_registry.get() : options.metrics),
      metrics(registry, options.clock),
      observer(options.observer == nullptr ? &no_observer : options.observer),
      delegates(options.store),
      pipeline{.store = options.store,
               .engine = options.engine,
               .log = options.log,
               .regions = &regions,
               .metrics = &metrics,
               .clock = options.clock,
               .observers = &observers,
               .fatal = std::bind_front(&StoreServices::Fatal, this),
               .files = options.fs,
               .scratch_dir = options.config.snapshot_dir},
      log_writer(&pipeline, options.log_writer, options.log_syncer),
      addresses(options.pd, options.shards.at(0)),
      compressor(NewCompressor()),
      snapshot_sender(options.streams, &addresses, options.snapshot_threads, options.clock,
                      options.config, std::bind_front(&StoreServices::OnSnapshotSent, this),
                      options.logger, compressor.get()),
      snapshot_receiver(std::make_shared<SnapshotReceiver>(
          options.engine, options.fs, options.snapshot_threads, options.clock, options.config,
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

void StoreServices::ConfigureSnapshots(const RaftStoreConfig& config) {
  snapshot_receiver->SetLimit(config.max_receiving_snapshots);
  options.snapshot_threads.front()->Post([this, config] {
    max_sending_ = config.max_sending_snapshots;
    configured_rate_ = config.snapshot_bytes_per_second;
    ApplySnapshotLimits();
  });
}

void StoreServices::SetSnapshotShare(double share) {
  options.snapshot_threads.front()->Post([this, share] {
    snapshot_share_ = share;
    ApplySnapshotLimits();
  });
}

void StoreServices::ApplySnapshotLimits() {
  // Less would help no request, and the pauses between chunks would look like a stall.
  constexpr uint64_t kLeastRate = 1 << 20;
  const auto share =
      static_cast<uint64_t>(std::ceil(snapshot_share_ * static_cast<double>(configured_rate_)));
  snapshot_rate_ = std::max(share, std::min<uint64_t>(kLeastRate, configured_rate_));
  snapshot_sender.SetLimits(max_sending_, snapshot_rate_);
  snapshot_receiver->SetRate(snapshot_rate_);
}

void StoreServices::OnSnapshotSent(RegionId region, PeerId to,
                                   const SnapshotSender::Outcome& outcome) {
  const bool success = outcome.success;
  CHECK_GT(stats.sending_snapshots.load(), 0U) << "a snapshot was reported twice";
  --stats.sending_snapshots;
  ++stats.snapshots_ended;
  metrics.CountSnapshot("generate", success ? "success" : "fail");
  metrics.snapshot_read.Add(outcome.read_bytes);
  metrics.snapshot_sent.Add(outcome.sent_bytes);
  if (success) {
    metrics.snapshot_send.Observe(outcome.took);
  } else {
    metrics.CountSnapshotTask("send_dropped");
  }
  ShardRunner& runner = RunnerOf(region);
  runner.Post(
      [&runner, region, to, success] { runner.shard().OnSnapshotSent(region, to, success); });
}

void StoreServices::OnSnapshotReceived(raft_serverpb::RaftMessage message,
                                       std::shared_ptr<SnapshotFiles> files) {
  ++stats.snapshots_ended;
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

void StoreServices::WatchHealth() {
  const MonotonicTime now = options.clock->Now();
  if (options.reaches_pd() || pd_seen_ == MonotonicTime()) pd_seen_ = now;
  health.Observe(Dependency::kPd, now - pd_seen_);
  const std::optional<Dependency> slow = health.slow();
  if (slow == logged_slow_) return;
  auto& gauges = registry->AddGaugeFamily(
      "tikv_raftstore_slow_store", "1 while the store gives up its leaders because it is slow.",
      {"cause"});
  if (logged_slow_) gauges.With({NameOf(*logged_slow_)}).Set(0);
  if (slow) {
    gauges.With({NameOf(*slow)}).Set(1);
    LOG_WARN(options.logger, "this store is much slower than the others, giving up its leaders",
             {"cause", NameOf(*slow)});
  } else {
    LOG_INFO(options.logger, "this store is no longer slow, taking leaders again");
  }
  logged_slow_ = slow;
  options.on_slowness_change();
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
