#include "server/node/replication.h"

#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/await.h"
#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "protocol/announcement.h"
#include "server/control/log_owner.h"
#include "server/control/recovery_info.h"
#include "server/control/region_metrics.h"
#include "server/control/rollback_check.h"

namespace tikv::server {

absl::Status Replication::ConnectPd(const std::function<bool()>& interrupted,
                                    access::Authorizer* authorizer) {
  pdchannel::PdChannelOptions options;
  options.endpoints = process.config.pd.endpoints;
  options.max_backoff = process.config.pd.retry_interval;
  auto& searches = process.metrics.AddCounterFamily("tikv_pd_reconnect_total",
                                                    "Attempts to find the PD leader.", {"type"});
  options.on_search = [&searches](std::string_view event) { searches.With({event}).Add(); };
  pd_channel.emplace(std::move(options), &channels, &threads.pd, &process.clock);
  auto& durations = process.metrics.AddHistogramFamily(
      "tikv_pd_request_duration_seconds", "Duration of requests to PD.", {"type"},
      {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10});
  pd.emplace(&*pd_channel, &process.clock, [&durations](std::string_view type, Duration took) {
    durations.With({type}).Observe(took);
  });
  if (process.config.api() == ApiVersion::kV2) pd->AnnounceApiV2();
  http::Router router;
  std::unique_ptr<http::Server> waiting_server;
  for (;;) {
    const absl::Status status = Await<absl::Status>(
        [&](auto done) { pd_channel->WaitForLeader(std::chrono::seconds(2), std::move(done)); });
    if (status.ok()) return absl::OkStatus();
    LOG_WARN(process.log, "PD cannot be reached, trying again",
             {"endpoints", fmt::format("{}", fmt::join(process.config.pd.endpoints, ","))},
             {"error", status});
    if (interrupted()) return Cancelled("stopped while waiting for PD");
    if (waiting_server != nullptr || process.config.server.status_addr.empty()) continue;
    // PD may be lost for good, and is rebuilt from what the stores know.
    RegisterRecoveryInfo(&router, engines.kv.get(), nullptr, &process.clock, &threads.background);
    authorizer->Guard(&router);
    waiting_server = process.NewStatusServer(&router);
    waiting_server->Listen(process.config.server.status_addr).IgnoreError();  // Reported later.
  }
}

absl::Status Replication::Identify() {
  ASSIGN_OR_RETURN(identity, Await<absl::StatusOr<StoreIdentity>>([this](auto done) {
                     LoadOrCreateIdentity(engines.kv.get(), &*pd, process.config.api(),
                                          process.config.storage.data_dir, std::move(done));
                   }));
  store.set_id(identity.store.value);
  store.set_address(process.config.server.advertise_addr);
  store.set_peer_address(process.config.server.advertise_peer_addr);
  store.set_status_address(process.config.server.advertise_status_addr);
  store.set_version(std::string(ReportedVersion()));
  protocol::AnnounceFormat(&store);
  store.set_start_timestamp(process.clock.Wall().seconds());
  store.set_deploy_path(process.config.storage.data_dir);
  for (const auto& [key, value] : process.config.server.labels) {
    metapb::StoreLabel* label = store.add_labels();
    label->set_key(key);
    label->set_value(value);
  }
  ASSIGN_OR_RETURN(const bool rolled_back, Await<absl::StatusOr<bool>>([this](auto done) {
                     CheckForRollback(&*pd, engines.raft_log.get(), store, std::move(done));
                   }));
  if (rolled_back) {
    LOG_WARN(process.log,
             "this store starts from an older copy of its data: until a replica has caught up, its "
             "region can elect a leader only without it or with all replicas",
             {"data-dir", process.config.storage.data_dir});
  }
  RETURN_IF_ERROR(ClaimLog(identity, engines.kv.get(), engines.raft_log.get()));
  const absl::Status begun = Await<absl::Status>(
      [this](auto done) { BootstrapCluster(engines.kv.get(), &*pd, store, std::move(done)); });
  return IsServerTooOld(begun) ? begun : Annotate(begun, "cluster bootstrap failed");
}

RaftStoreOptions Replication::RegionsOptions() {
  RaftStoreOptions options;
  options.config = engines.RegionsConfig(process.config);
  options.store = identity.store;
  options.engine = engines.kv.get();
  options.log = engines.raft_log.get();
  options.fs = process.directory.user_files();
  options.clock = &process.clock;
  options.pd = &*pd;
  options.streams = &streams;
  options.shards = threads.raft.shards();
  options.log_writer = threads.raft.log_writer();
  options.log_syncer = threads.raft.log_syncer();
  options.apply_workers = threads.raft.apply_workers();
  options.snapshot_threads = threads.StartSnapshotThreads();
  options.install_thread = &threads.install;
  options.background = &threads.background;
  options.log_reader = &threads.log_reader;
  options.checksums = &threads.checksums;
  options.expiry = engines.ttl_filter.get();
  options.reaches_pd = [this] { return pd_channel->reaches_leader(); };
  options.on_slowness_change = [this] { reporter->ReportNow(); };
  options.last_vote_delay = engines.last_vote_delay;
  options.seed = EntropySeed();
  options.metrics = &process.metrics;
  options.admission = &process.admission;
  options.logger = process.log;
  options.on_fatal = std::bind_front(&Replication::ExitFatally, this);
  return options;
}

absl::Status Replication::StartRegions() {
  regions = std::make_unique<RaftStore>(RegionsOptions());
  process.AddCollector(RegionCollector(&regions->stats(), &process.metrics));
  reporter.emplace(ReporterDependencies{
                       &*pd, regions.get(), engines.kv.get(), engines.raft_log.get(),
                       &process.files, &process.clock, &threads.pd, process.log, &process.metrics,
                       [this](pdpb::StoreStats* stats) { AddLoad(stats); }, [this] { OnRemoved(); },
                       std::bind_front(&Replication::LeaveCluster, this),
                       [this](int format) { return engines.kv->UseFormat(format); }},
                   store, process.config.storage.data_dir, process.config.raftstore.capacity.bytes,
                   process.config.raftstore.pd_store_heartbeat_tick_interval);
  pd->ObserveStores([this](const metapb::Store& peer) { reporter->OnPeer(peer); });
  if (engines.ttl_filter != nullptr) {
    ttl_checker.emplace(
        engines.kv.get(), [this]() -> uint64_t { return regions->stats().regions; }, &process.clock,
        &threads.completions, &threads.compactions, process.log, &process.metrics);
  }
  RETURN_IF_ERROR(regions->Start(reporter->initial_commit_rule()));
  engines.inspector.Start();
  // A failed flush shows as a background error.
  threads.Repeat(std::chrono::minutes(1),
                 [this] { engines.kv->ReleaseIdleReferences().IgnoreError(); });
  StartSpaceReclaimer();
  StartLoadMonitor();
  StartDamageRepair();
  return absl::OkStatus();
}

void Replication::StartSpaceReclaimer() {
  space_reclaimer.emplace(SpaceReclaimerDependencies{
      .engine = engines.kv.get(),
      .clock = &process.clock,
      .timers = &threads.completions,
      .compactions = &threads.compactions,
      .log = process.log,
      .metrics = &process.metrics,
      .interval =
          [this] { return process.live_config.Get()->raftstore.region_compact_check_interval; },
      .has_room = [this] { return engines.disks->has_room_to_reclaim(); },
      .bytes_until_full = [this] { return engines.disks->bytes_until_full(); },
      .on_shrunk = std::bind_front(&RaftStore::OnDataShrunk, regions.get())});
  space_reclaimer->Start();
}

void Replication::StartLoadMonitor() {
  const auto options = [this] {
    const SplitConfig split = process.live_config.Get()->split;
    return LoadSplitOptions{.qps_threshold = split.qps_threshold,
                            .byte_threshold = split.byte_threshold.bytes,
                            .detect_times = split.detect_times,
                            .sample_num = split.sample_num,
                            .sample_threshold = split.sample_threshold,
                            .balance_score = split.split_balance_score,
                            .contained_score = split.split_contained_score};
  };
  load_monitor.emplace(LoadMonitorDependencies{.store = identity.store,
                                               .encode_raw_keys = identity.api == ApiVersion::kV2,
                                               .sampler = &process.load_sampler,
                                               .admin = regions.get(),
                                               .clock = &process.clock,
                                               .strand = &threads.pd,
                                               .log = process.log,
                                               .metrics = &process.metrics,
                                               .options = options});
  load_monitor->Start();
}

// Nothing that this process says can be trusted from here on: no destructor may run.
void Replication::ExitFatally(const absl::Status& status) {
  if (absl::IsResourceExhausted(status)) process.directory.ExitOnFullDisk(status);
  process.directory.ExitOnError(status);
}

void Replication::StartDamageRepair() {
  damage_repair.emplace(
      DamageRepairDependencies{.damage = engines.kv->damage(),
                               .regions = regions->region_map(),
                               .timers = &threads.completions,
                               .background = &threads.background,
                               .log = process.log,
                               .metrics = &process.metrics,
                               .on_change = [this] { reporter->ReportNow(); },
                               .on_fatal = std::bind_front(&Replication::ExitFatally, this)});
  damage_repair->Start();
}

void Replication::StartReporting(const ReadFlow* reads,
                                 std::function<void(pdpb::StoreStats*)> add_history) {
  add_history_ = std::move(add_history);
  reads_ = reads;
  reporter->Start();
  threads.pd.Post([this] { ThrottleSnapshots(0); });
}

// It goes by requests whose work is about the same each time, and that wait for no lock.
void Replication::ThrottleSnapshots(uint64_t ended_before) {
  SnapshotThrottle::Totals totals;
  for (const Method method :
       {Method::kRawGet, Method::kRawPut, Method::kGet, Method::kPrewrite, Method::kCommit}) {
    const metrics::Histogram::Snapshot durations = process.service_metrics.Durations(method);
    totals.requests += durations.count;
    totals.seconds += durations.sum;
  }
  const RaftStoreStats& stats = regions->stats();
  const uint64_t ended = stats.snapshots_ended;
  const double share = throttle_.share();
  throttle_.OnRound(
      totals, ended != ended_before || stats.sending_snapshots + stats.receiving_snapshots > 0);
  if (throttle_.share() != share) regions->SetSnapshotShare(throttle_.share());
  threads.pd.PostAfter(std::chrono::seconds(1), [this, ended] { ThrottleSnapshots(ended); });
}

// From 80 on, client-go avoids a store and PD sends it no leaders.  At 100, PD's evict-slow-store
// would keep them away for half an hour after the store has recovered.
int32_t Replication::SlowScore() const {
  return std::max(engines.inspector.slow_score(), regions->IsSlow() ? 80 : 0);
}

void Replication::AddLoad(pdpb::StoreStats* stats) {
  CHECK(reads_ != nullptr) << "a heartbeat before StartReporting";
  load_monitor->Report(stats);
  for (const RegionId id : damage_repair->damaged_regions()) {
    stats->add_damaged_regions_id(id.value);
  }
  load_.Report(regions->stats(), *reads_, process.service_metrics, process.admission, stats);
  stats->set_slow_score(static_cast<uint64_t>(SlowScore()));
  ReportSplitLimits(RaftStoreConfigOf(*process.live_config.Get(), process.memory_limit), stats);
  ReportSnapshotRate(regions->snapshot_rate(), stats);
  ReportDisks(engines.disks->Measure(), stats);
  add_history_(stats);
}

void Replication::OnRemoved() {
  LeaveCluster(FailedPrecondition(
      "store {} was removed from the cluster (Tombstone) and cannot serve again; to add a new "
      "store here, start with an empty data directory instead of {}",
      identity.store.value, process.config.storage.data_dir));
}

void Replication::LeaveCluster(const absl::Status& why) {
  if (removed_) return;
  why_removed_ = why;
  removed_ = true;
  LOG_ERROR(process.log, Message(why));
  kill(getpid(), SIGTERM);  // The main thread waits for signals.
}

}  // namespace tikv::server
