#include "server/raftstore/store/shard_runner.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/raftstore/store/background.h"
#include "server/raftstore/store/split_check.h"

namespace tikv::server {
namespace {

constexpr size_t kInputOverhead = 256;  // What an input costs beside its payload.
// What comes during a round is the next one's: in a flood each would be longer than the one before,
// nobody is answered until its end, and followers that hear nothing for so long elect another.
constexpr int kMaxPerRound = 512;
constexpr size_t kMaxBytesPerRound = 4 << 20;
constexpr Duration kCleanPause = std::chrono::seconds(10);

std::vector<ApplyWorker*> WorkersOf(const StoreServices& services) {
  std::vector<ApplyWorker*> workers;
  workers.reserve(services.apply_workers.size());
  for (const auto& worker : services.apply_workers) workers.push_back(worker.get());
  CHECK(!workers.empty());
  return workers;
}

Callback<absl::StatusOr<PdRegion>> WithoutLeader(Callback<absl::StatusOr<metapb::Region>> done) {
  return [done = std::move(done)](absl::StatusOr<PdRegion> found) mutable {
    if (!found.ok()) return std::move(done)(found.status());
    std::move(done)(std::move(found->region));
  };
}

}  // namespace

ShardRunner::ShardRunner(StoreServices* services, size_t index)
    : services_(*services),
      options_(services->options),
      metrics_(services->metrics),
      strand_(*options_.shards.at(index)),
      config_(options_.config),
      random_(options_.seed, fmt::format("raftstore_{}", index)),
      sender_(
          options_.streams, &services->addresses, &strand_, options_.clock, options_.logger,
          [this](StoreId store) {
            services_.CountUnreachable(store);
            shard_.OnUnreachable(store);
          },
          services->registry, services->compressor.get()),
      shard_({.index = index,
              .shards = options_.shards.size(),
              .config = &config_,
              .pipeline = &services->pipeline,
              .log_writer = &services->log_writer,
              .apply_workers = WorkersOf(*services),
              .strand = this,
              .output = this,
              .random = &random_,
              .delegates = &services->delegates,
              .admission = options_.admission,
              .log_reader = options_.log_reader,
              .health = &services->health,
              .logger = options_.logger,
              .observer = services->observer,
              .handover_check = &handover_check_}) {}

ShardRunner::~ShardRunner() = default;

void ShardRunner::Start() {
  strand_.Post([this] { Tick(); });
}

void ShardRunner::Reconfigure(RaftStoreConfig config) {
  Post([this, config = std::move(config)]() mutable {
    // Replicas were made with these.
    config.tick_interval = config_.tick_interval;
    config.heartbeat_ticks = config_.heartbeat_ticks;
    config.election_ticks = config_.election_ticks;
    config_ = std::move(config);
  });
}

void ShardRunner::SetHandoverCheck(HandoverCheck check) {
  Post([this, check = std::move(check)]() mutable { handover_check_ = std::move(check); });
}

void ShardRunner::HandLeadersOver(Callback<> done) {
  strand_.Post([this, done = std::move(done)]() mutable {
    ContinueHandover(options_.clock->Now() + config_.shutdown_transfer_timeout, std::move(done));
  });
}

// Goes on until the strand stops: PD, which does not know, may send a leader here at any time.
// Requests are served meanwhile, most of them by the name of the new leader.
void ShardRunner::ContinueHandover(MonotonicTime deadline, Callback<> done) {
  const size_t left = shard_.TransferLeadersAway();
  Round();
  if (done && (left == 0 || options_.clock->Now() >= deadline)) {
    LOG_INFO(options_.logger, "leaders handed over", {"left", left});
    std::exchange(done, nullptr)();
  }
  strand_.PostAfter(config_.tick_interval, [this, deadline, done = std::move(done)]() mutable {
    ContinueHandover(deadline, std::move(done));
  });
}

void ShardRunner::Post(Task task) {
  strand_.Post([this, task = std::move(task)]() mutable {
    std::move(task)();
    OnInput(0);
  });
}

void ShardRunner::PostView(Task task) {
  Post([this, task = std::move(task)]() mutable {
    if (!shard_.starts_children()) return std::move(task)();
    // The log writer answers in order.
    services_.log_writer.Append(
        {}, /*sync=*/false, this,
        [task = std::move(task)](const LogWritten&) mutable { std::move(task)(); });
  });
}

bool ShardRunner::TryPost(Task&& task) {
  if (!Reserve(0)) return false;
  PostReserved(0, [task = std::move(task)]() mutable { std::move(task)(); });
  return true;
}

bool ShardRunner::Reserve(size_t bytes) {
  const size_t shards = options_.shards.size();
  const bool many = queued_.fetch_add(1) * shards >= options_.config.max_inbox_messages;
  // One input of any size may always wait.
  const bool large =
      queued_bytes_.fetch_add(bytes + kInputOverhead) * shards >= options_.config.max_inbox_bytes;
  if (!many && !large) return true;
  Release(bytes);
  ++services_.stats.refused;
  return false;
}

void ShardRunner::Release(size_t bytes) {
  const size_t inputs = queued_.fetch_sub(1);
  const size_t reserved = queued_bytes_.fetch_sub(bytes + kInputOverhead);
  CHECK(inputs > 0 && reserved >= bytes + kInputOverhead) << "released more than was reserved";
}

void ShardRunner::OnInput(size_t bytes) {
  input_bytes_ += bytes;
  if (++inputs_ >= kMaxPerRound || input_bytes_ >= kMaxBytesPerRound) return Round();
  if (std::exchange(round_scheduled_, true)) return;
  round_asked_ = options_.clock->Now();
  strand_.Post([this] {
    round_scheduled_ = false;
    metrics_.ObserveSince(round_asked_, &metrics_.round_wait);
    Round();
  });
}

void ShardRunner::Round() {
  inputs_ = 0;
  input_bytes_ = 0;
  services_.stats.rounds.fetch_add(1, std::memory_order_relaxed);
  const MonotonicTime now = options_.clock->Now();
  last_round_.store(now.nanos, std::memory_order_relaxed);
  shard_.Round(now);
  if (!heartbeats_.empty()) services_.ReportRegions(std::exchange(heartbeats_, {}));
}

void ShardRunner::Tick() {
  // The next one a whole interval after this one began its work: a stall is not made up for, since
  // a burst of ticks would end leases and elections early.
  strand_.PostAfter(config_.tick_interval, [this] { Tick(); });
  if (&strand_ == options_.shards.front()) services_.WatchHealth();
  shard_.Tick(options_.clock->Now());
  Round();
  PublishCounts();
}

void ShardRunner::PublishCounts() {
  CHECK_LE(shard_.awake_count(), shard_.region_count());
  const Counts now{shard_.region_count(), shard_.leader_count(),
                   shard_.region_count() - shard_.awake_count()};
  RaftStoreStats& stats = services_.stats;
  // Unsigned differences add up correctly also when a count has fallen.
  stats.regions += now.regions - published_.regions;
  stats.leaders += now.leaders - published_.leaders;
  if (now.leaders > published_.leaders) stats.leaders_gained += now.leaders - published_.leaders;
  stats.sleeping += now.sleeping - published_.sleeping;
  stats.receiving_snapshots = services_.snapshot_receiver->sessions();
  published_ = now;
  caught_up_ = shard_.caught_up();
}

bool ShardRunner::StandsStill(MonotonicTime now) const {
  const MonotonicTime last{last_round_.load(std::memory_order_relaxed)};
  return now > last && now - last > 2 * options_.config.election_timeout();
}

bool ShardRunner::AllShardsRun() {
  const MonotonicTime now = options_.clock->Now();
  return std::ranges::none_of(services_.runners, [&](const auto& runner) {
    return runner.get() != this && runner->StandsStill(now);
  });
}

PipelineHealth ShardRunner::ShareHealth(PipelineHealth own) {
  health_ = own;
  for (const auto& runner : services_.runners) own = std::max(own, runner->health_.load());
  return own;
}

void ShardRunner::Send(raft_serverpb::RaftMessage message) {
  CHECK(message.message().msg_type() != eraftpb::MsgSnapshot) << "a snapshot without its data";
  ++unflushed_messages_;
  sender_.Send(message);
}

void ShardRunner::FlushMessages() {
  if (std::exchange(unflushed_messages_, 0) != 0) sender_.Flush();
}

void ShardRunner::SendSnapshot(raft_serverpb::RaftMessage message,
                               std::shared_ptr<const engine::Snapshot> data) {
  CHECK(message.message().msg_type() == eraftpb::MsgSnapshot && data != nullptr);
  ++services_.stats.sending_snapshots;
  metrics_.CountSnapshot("generate", "all");
  metrics_.CountSnapshotTask("send");
  options_.snapshot_threads.front()->Post([this, ordered = metrics_.Now(),
                                           message = std::move(message),
                                           data = std::move(data)]() mutable {
    metrics_.ObserveSince(ordered, &metrics_.snapshot_queue);
    services_.snapshot_sender.Send(std::move(message), std::move(data));
  });
}

void ShardRunner::HandOver(SplitChild child) {
  ShardRunner& owner = services_.RunnerOf(RegionId(child.region->id()));
  owner.Post(
      [&owner, child = std::move(child)]() mutable { owner.shard().AdoptChild(std::move(child)); });
}

void ShardRunner::Notify(MergeNotice notice) {
  ShardRunner& owner = services_.RunnerOf(notice.to);
  owner.Post([&owner, notice = std::move(notice)] { owner.shard().OnMergeNotice(notice); });
}

void ShardRunner::Doubt(RegionId region) {
  ShardRunner& owner = services_.RunnerOf(region);
  owner.TryPost([&owner, region] { owner.shard().Doubt(region); });
}

void ShardRunner::Install(InstallTask task, Task done) {
  CHECK(task.files != nullptr && task.state.applied == task.state.truncated_index);
  ++services_.stats.applying_snapshots;
  options_.install_thread->Post(
      [this, ordered = metrics_.Now(), task = std::move(task), done = std::move(done)]() mutable {
        const MonotonicTime begin = metrics_.Now();
        metrics_.ObserveSince(ordered, &metrics_.snapshot_wait);
        metrics_.snapshot_size.Observe(static_cast<double>(task.files->bytes));
        metrics_.snapshot_keys.Observe(static_cast<double>(task.files->keys));
        const absl::Status status = InstallSnapshot(options_.engine, task, &metrics_);
        metrics_.ObserveSince(begin, &metrics_.snapshot_apply);
        metrics_.CountSnapshot("apply", "all");
        metrics_.CountSnapshot("apply", status.ok() ? "success" : "fail");
        --services_.stats.applying_snapshots;
        task.files.reset();
        services_.observers.ForEach(
            [&](RegionObserver* observer) { observer->OnSnapshotInstalled(task.region); });
        LOG_INFO(options_.logger, "installed a snapshot", {"region_id", task.region.id()},
                 {"index", task.state.applied}, {"result", status.ok() ? "ok" : Message(status)});
        status.ok() ? Post(std::move(done)) : services_.Fatal(Annotate(status, "snapshot"));
      });
}

void ShardRunner::DeleteData(std::string start, std::string end, Task done) {
  CHECK(end.empty() || start < end);
  metrics_.ranges_to_clean.Add(1);
  options_.background->Post(
      [this, start = std::move(start), end = std::move(end), done = std::move(done)]() mutable {
        const absl::Status status = DeleteUserData(options_.engine, start, end, &metrics_);
        metrics_.ranges_to_clean.Add(-1);
        metrics_.cleaned_ranges.Add();
        if (status.ok()) return Post(std::move(done));
        // An engine that has turned read-only may stay so, and no other write need come to show it.
        if (!absl::IsResourceExhausted(status) || !options_.engine->background_error().ok())
          return services_.Fatal(Annotate(status, "engine"));
        // Room may come back.  The range stays blocked meanwhile, so nothing new is there then.
        LOG_WARN(options_.logger,
                 "not enough disk space to delete the data of a removed region, trying again",
                 {"error", Message(status)});
        strand_.PostAfter(kCleanPause, [this, start, end, done = std::move(done)]() mutable {
          DeleteData(start, end, std::move(done));
        });
      });
}

void ShardRunner::CheckSplit(SplitCheckTask task, Callback<SplitCheckResult> done) {
  options_.background->Post([this, config = config_, task = std::move(task),
                             answer = OnStrand(std::move(done))]() mutable {
    const MonotonicTime begin = metrics_.Now();
    SplitCheckResult result = RunSplitCheck(*options_.engine, config, task);
    metrics_.ObserveSince(begin, &metrics_.split_check);
    metrics_.split_checks.Add();
    (result.split_keys.empty() ? metrics_.splits_not_needed : metrics_.splits_found).Add();
    answer(std::move(result));
  });
}

void ShardRunner::Checksum(ChecksumTask task, Callback<replicapb::ReplicaChecksum> done) {
  options_.checksums->Post(
      [this, task = std::move(task), answer = OnStrand(std::move(done))]() mutable {
        answer(ComputeChecksum(task, options_.expiry, options_.clock));
      });
}

void ShardRunner::SyncEngine(Task done) {
  options_.background->Post([this, done = std::move(done)]() mutable {
    const MonotonicTime begin = metrics_.Now();
    const absl::Status status = options_.engine->Sync();
    metrics_.ObserveSince(begin, &metrics_.engine_sync);
    status.ok() ? Post(std::move(done)) : services_.Fatal(Annotate(status, "engine"));
  });
}

void ShardRunner::ReportRegion(pdpb::RegionHeartbeatRequest heartbeat) {
  if (heartbeat.has_interval()) {
    const auto now = static_cast<uint64_t>(options_.clock->Wall().seconds());
    pdpb::TimeInterval* interval = heartbeat.mutable_interval();
    interval->set_start_timestamp(now - interval->end_timestamp());
    interval->set_end_timestamp(now);
  }
  heartbeats_.push_back(std::move(heartbeat));
}

void ShardRunner::ReportSplit(std::vector<metapb::Region> regions) {
  CHECK(heartbeats_.empty()) << "the split would overtake older heartbeats";
  services_.ReportSplit(std::move(regions));
}

void ShardRunner::AskSplitIds(metapb::Region region, uint32_t count,
                              Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done) {
  options_.pd->AskBatchSplit(std::move(region), count, OnStrand(std::move(done)));
}

void ShardRunner::AskRegion(RegionId region, Callback<absl::StatusOr<metapb::Region>> done) {
  options_.pd->GetRegionById(region, WithoutLeader(OnStrand(std::move(done))));
}

void ShardRunner::AskRegionAt(std::string key, Callback<absl::StatusOr<metapb::Region>> done) {
  options_.pd->GetRegion(std::move(key), WithoutLeader(OnStrand(std::move(done))));
}

}  // namespace tikv::server
