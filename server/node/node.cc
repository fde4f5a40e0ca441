#include "server/node/node.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "lib/base/build_info.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/env/posix/room.h"
#include "lib/log/file_output.h"
#include "lib/metrics/process.h"
#include "lib/rpc/library_log.h"
#include "server/node/log_owner.h"
#include "server/node/node_impl.h"
#include "server/node/recovery_info.h"

namespace tikv::server {

using std::chrono::milliseconds;
using std::chrono::seconds;

Node::Node(CommandLine command, int argc, char** argv)
    : impl_(std::make_unique<Impl>(std::move(command), argc, argv)) {}

Node::~Node() { Stop(); }

absl::Status Node::Start(std::function<bool()> interrupted) {
  return impl_->Start(std::move(interrupted));
}

void Node::Stop() { impl_->Stop(); }

void Node::ReloadConfig() { impl_->ReloadConfig(); }

void Node::LogStatistics() { impl_->LogStatistics(); }

absl::Status Node::CheckNotRemoved() const { return impl_->CheckNotRemoved(); }

Node::Impl::Impl(CommandLine command, int argc, char** argv)
    : command_(std::move(command)),
      config_(command_.config.Effective()),
      memory_limit_(config_.memory_limit()),
      live_config_(command_.config, command_.config_path, &files_),
      clock_(),
      memory_quota_(
          metrics_.AddGauge("tikv_server_memory_quota_bytes",
                            "Memory limit in bytes, from memory-usage-limit or the machine.")),
      service_metrics_(&metrics_),
      calls_(&clock_, &completions_),
      channels_({.tls = Tls()}),
      streams_({.tls = Tls()}) {
  for (int i = 0; i < argc; ++i) command_line_.append(argv[i]).push_back('\0');
}

absl::Status Node::Impl::Start(std::function<bool()> interrupted) {
  RETURN_IF_ERROR(StartLog());
  RETURN_IF_ERROR(CheckOpenFilesLimit());
  RETURN_IF_ERROR(CheckExpectedIdentity());
  StartMetrics();
  RETURN_IF_ERROR(LockFolder());
  RETURN_IF_ERROR(AwaitDisk(interrupted));
  RETURN_IF_ERROR(OpenData());
  RETURN_IF_ERROR(OpenRaftLog());
  RETURN_IF_ERROR(ConnectPd(interrupted));
  RETURN_IF_ERROR(Identify());
  RETURN_IF_ERROR(StartRegions());
  RETURN_IF_ERROR(Serve());
  serving_ = true;
  reporter_->Start();
  health_.SetServing(true);
  completions_.PostAfter(seconds(3), [this] { DropStartMemory(&files_); });
  memory_.Start();
  LOG_INFO(log_, "TiKV is ready to serve", {"store", identity_.store},
           {"cluster", identity_.cluster}, {"addr", config_.server.addr});
  return absl::OkStatus();
}

void Node::Impl::StartMetrics() {
  StartHeapSampling();
  UseLargePages();
  metrics::AddProcessMetrics(&metrics_);
  metrics::AddThreadMetrics(&metrics_);
  metrics_.AddGaugeFamily("tikv_server_info", "Build information.", {"version", "hash"})
      .With({ReportedVersion(), BuildCommit()})
      .Set(1);
  memory_quota_.Set(static_cast<double>(memory_limit_));
  metrics_.AddGauge("tikv_server_cpu_cores_quota", "Cores that the process may use.")
      .Set(config_.machine.cores);
  worker_metrics_ = metrics_.AddCollector([this](metrics::Samples* samples) {
    CollectPool(background_, "background-worker", samples);
    CollectPool(read_pool_, "unified-read-pool", samples);
    for (const auto& [type, bytes] : AllocatorStats()) {
      samples->AddGauge("tikv_allocator_stats", "Memory allocator statistics.", {{"type", type}},
                        static_cast<double>(bytes));
    }
    if (ttl_filter_ != nullptr) {
      samples->AddCounter("tikv_ttl_expire_kv_count_total", "Expired values dropped.", {},
                          static_cast<double>(ttl_filter_->dropped()));
      samples->AddCounter("tikv_ttl_expire_kv_size_total", "Bytes of expired values dropped.", {},
                          static_cast<double>(ttl_filter_->dropped_bytes()));
    }
    samples->AddGauge("tikv_unified_read_pool_running_tasks", "Reads queued for the read pool.",
                      {{"name", "unified-read-po"}, {"priority", "low"}},
                      static_cast<double>(read_pool_.queued()));
    samples->AddGauge("tikv_unified_read_pool_thread_count", "Maximum number of read pool threads.",
                      {{"name", "unified-read-po"}},
                      static_cast<double>(live_config_.Get()->readpool.unified.max_thread_count));
  });
}

absl::Status Node::Impl::StartLog() {
  auto output = OpenLog(config_.log.file.filename);
  if (!output.ok()) {
    return Annotate(output.status(), "cannot write the log file, see --log-file");
  }
  // Never destroyed: gRPC's threads may log while the process ends.
  static PosixClock* const log_clock = new PosixClock;
  log_ = log::Logger(*std::move(output), log_clock,
                     log::ParseLevel(config_.log.level).value_or(log::Level::kInfo),
                     config_.log.style());
  log_.InstallFatalHook();
  rpc::SendLibraryLogTo(log_);
  live_config_.SetLog(log_);
  live_config_.Observe([log = log_](const NodeConfig& config) mutable {
    if (const auto level = log::ParseLevel(config.log.level)) log.SetLevel(*level);
    return absl::OkStatus();
  });
  LOG_INFO(log_, "Welcome to TiKV", {"version", ReportedVersion()},
           {"release", BuildDescription()});
  for (const std::string& warning : command_.warnings) LOG_WARN_ALWAYS(log_, warning);
  return StartSlowLog();
}

// "": standard error.
absl::StatusOr<std::shared_ptr<log::Output>> Node::Impl::OpenLog(const std::string& name) const {
  if (name.empty()) return log::StderrOutput();
  const LogConfig::File& file = config_.log.file;
  return log::FileOutput({.path = name,
                          .max_size_bytes = file.max_size << 20,
                          .max_backups = static_cast<int>(file.max_backups),
                          .max_days = static_cast<int>(file.max_days)});
}

absl::Status Node::Impl::StartSlowLog() {
  log::Logger slow = log_;
  if (!config_.slow_log_file.empty()) {
    auto output = OpenLog(config_.slow_log_file);
    if (!output.ok()) return Annotate(output.status(), "cannot write slow-log-file");
    slow = log::Logger(*std::move(output), &clock_, log::Level::kInfo, config_.log.style());
  }
  calls_.SetRedaction(config_.security.redact_info_log == "true");
  calls_.SetKeyMarkers(config_.security.redact_info_log == "marker");
  calls_.SetSlowLog(std::move(slow), config_.slow_log_threshold);
  live_config_.Observe([this](const NodeConfig& config) {
    calls_.SetThreshold(config.slow_log_threshold);
    return absl::OkStatus();
  });
  return absl::OkStatus();
}

absl::Status Node::Impl::ConnectPd(const std::function<bool()>& interrupted) {
  pdchannel::PdChannelOptions options;
  options.endpoints = config_.pd.endpoints;
  options.max_backoff = config_.pd.retry_interval;
  auto& searches = metrics_.AddCounterFamily("tikv_pd_reconnect_total",
                                             "Attempts to find the PD leader.", {"type"});
  options.on_search = [&searches](std::string_view event) { searches.With({event}).Add(); };
  pd_channel_.emplace(std::move(options), &channels_, &pd_strand_, &clock_);
  auto& durations = metrics_.AddHistogramFamily(
      "tikv_pd_request_duration_seconds", "Duration of requests to PD.", {"type"},
      {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10});
  pd_.emplace(&*pd_channel_, &clock_, [&durations](std::string_view type, Duration took) {
    durations.With({type}).Observe(std::chrono::duration<double>(took).count());
  });
  if (config_.api() == ApiVersion::kV2) pd_->AnnounceApiV2();
  http::Router router;
  std::unique_ptr<http::Server> waiting_server;
  for (;;) {
    const absl::Status status = Await<absl::Status>(
        [&](auto done) { pd_channel_->WaitForLeader(seconds(2), std::move(done)); });
    if (status.ok()) return absl::OkStatus();
    LOG_WARN(log_, "PD cannot be reached, trying again",
             {"endpoints", fmt::format("{}", fmt::join(config_.pd.endpoints, ","))},
             {"error", status});
    if (interrupted()) return Cancelled("stopped while waiting for PD");
    if (waiting_server != nullptr || config_.server.status_addr.empty()) continue;
    // PD may be lost for good, and is rebuilt from what the stores know.
    RegisterRecoveryInfo(&router, engine_.get(), nullptr, &clock_, &background_);
    waiting_server = NewStatusServer(&router);
    waiting_server->Listen(config_.server.status_addr).IgnoreError();  // Serve reports it.
  }
}

absl::Status Node::Impl::Identify() {
  ASSIGN_OR_RETURN(identity_, Await<absl::StatusOr<StoreIdentity>>([this](auto done) {
                     LoadOrCreateIdentity(engine_.get(), &*pd_, config_.api(),
                                          config_.storage.data_dir, std::move(done));
                   }));
  RETURN_IF_ERROR(ClaimLog(identity_, engine_.get(), raft_log_.get()));
  store_.set_id(identity_.store.value);
  store_.set_address(config_.server.advertise_addr);
  store_.set_peer_address(config_.server.advertise_peer_addr);
  store_.set_status_address(config_.server.advertise_status_addr);
  store_.set_version(std::string(ReportedVersion()));
  store_.set_git_hash(StoreAnnouncement());
  store_.set_start_timestamp(clock_.Wall().seconds());
  store_.set_deploy_path(config_.storage.data_dir);
  for (const auto& [key, value] : config_.server.labels) {
    metapb::StoreLabel* label = store_.add_labels();
    label->set_key(key);
    label->set_value(value);
  }
  const absl::Status begun = Await<absl::Status>(
      [this](auto done) { BootstrapCluster(engine_.get(), &*pd_, store_, std::move(done)); });
  return IsServerTooOld(begun) ? begun : Annotate(begun, "cluster bootstrap failed");
}

absl::Status Node::Impl::StartRegions() {
  RaftStoreOptions options;
  options.config = RegionsConfig(config_);
  options.store = identity_.store;
  options.engine = engine_.get();
  options.log = raft_log_.get();
  options.fs = &*data_files_;
  options.clock = &clock_;
  options.pd = &*pd_;
  options.streams = &streams_;
  options.shards = raft_threads_.shards();
  options.log_writer = raft_threads_.log_writer();
  options.apply_workers = raft_threads_.apply_workers();
  while (snapshot_strands_.size() <
         std::clamp<uint64_t>(config_.raftstore.snap_generator_pool_size, 1, 64)) {
    Executor& strand =
        snapshot_strands_.emplace_back(ThreadExecutor::Options{.name = "snapshot_worker"}, &clock_);
    // Requests go first when a core has to choose.  On Linux, a nice value is per thread.
    strand.Post([] { setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + 10); });
    options.snapshot_threads.push_back(&strand);
  }
  options.install_thread = &install_strand_;
  options.background = &background_;
  options.log_reader = &log_reader_;
  options.checksums = &checksums_;
  options.expiry = ttl_filter_.get();
  options.reaches_pd = [this] { return pd_channel_->reaches_leader(); };
  options.on_slowness_change = [this] { reporter_->ReportNow(); };
  options.last_vote_delay = last_vote_delay_;
  options.seed = EntropySeed();
  options.metrics = &metrics_;
  options.admission = &admission_;
  options.logger = log_;
  // Nothing that this process says can be trusted from here on: no destructor may run.
  options.on_fatal = [this](const absl::Status& status) {
    if (absl::IsResourceExhausted(status)) EndWithoutRoom(status);
    LOG_FATAL(log_, "fatal store error", {"error", status});
    CHECK(false) << "fatal store error: " << Message(status);
  };
  regions_ = std::make_unique<RaftStore>(std::move(options));
  region_metrics_.emplace(&regions_->stats(), &metrics_);
  reporter_.emplace(
      ReporterDependencies{&*pd_, regions_.get(), engine_.get(), raft_log_.get(), &files_, &clock_,
                           &pd_strand_, log_, &metrics_,
                           [this](pdpb::StoreStats* stats) { AddLoad(stats); },
                           [this] { OnRemoved(); }, std::bind_front(&Impl::LeaveCluster, this),
                           [this](int format) { return engine_->UseFormat(format); }},
      store_, config_.storage.data_dir, config_.raftstore.capacity.bytes,
      config_.raftstore.pd_store_heartbeat_tick_interval);
  pd_->ObserveStores([this](const metapb::Store& store) { reporter_->OnPeer(store); });
  if (ttl_filter_ != nullptr) {
    ttl_checker_.emplace(engine_.get(), &regions_->stats(), &clock_, &completions_, &compactions_,
                         log_, &metrics_);
  }
  RETURN_IF_ERROR(regions_->Start(reporter_->initial_commit_rule()));
  disk_inspector_.Start();
  ReleaseIdleLogSegments();
  StartSpaceReclaimer();
  StartLoadMonitor();
  StartDamageRepair();
  return absl::OkStatus();
}

void Node::Impl::StartSpaceReclaimer() {
  space_reclaimer_.emplace(SpaceReclaimerDependencies{
      .engine = engine_.get(),
      .clock = &clock_,
      .timers = &completions_,
      .compactions = &compactions_,
      .log = log_,
      .metrics = &metrics_,
      .interval = [this] { return live_config_.Get()->raftstore.region_compact_check_interval; },
      .has_room = [this] { return room_to_reclaim_.load(); },
      .on_shrunk = std::bind_front(&RaftStore::OnDataShrunk, regions_.get())});
  space_reclaimer_->Start();
}

void Node::Impl::LeaveCluster(const absl::Status& why) {
  if (removed_) return;
  why_removed_ = why;
  removed_ = true;
  LOG_ERROR(log_, Message(why));
  kill(getpid(), SIGTERM);  // The main thread waits for signals.
}

absl::Status Node::Impl::CheckNotRemoved() const {
  return removed_ ? why_removed_ : absl::OkStatus();
}

void Node::Impl::OnRemoved() {
  LeaveCluster(FailedPrecondition(
      "store {} was removed from the cluster (Tombstone) and cannot serve again; to add a new "
      "store here, start with an empty data directory instead of {}",
      identity_.store.value, config_.storage.data_dir));
}

void Node::Impl::ReloadConfig() {
  if (const auto reloaded = live_config_.Reload(); reloaded.ok()) {
    LOG_INFO(log_, "configuration file reloaded");
  } else {
    LOG_WARN_ALWAYS(log_, "configuration not reloaded", {"error", reloaded.status()});
  }
}

void Node::Impl::LogStatistics() {
  std::string engine;
  for (const auto& [name, value] : engine_->Stats()) engine += fmt::format("{}={} ", name, value);
  LOG_INFO(log_, "statistics", {"resident_bytes", own_memory_.Resident()},
           {"raft_log_bytes", raft_log_->Stats().disk_bytes}, {"engine", engine});
}

// From here on changes reach every part.
void Node::Impl::FollowConfig() {
  live_config_.Observe([this](const NodeConfig& config) {
    const uint64_t memory = config.memory_limit();
    memory_guard_.SetLimit(memory);
    memory_quota_.Set(static_cast<double>(memory));
    RETURN_IF_ERROR(engine_->Reconfigure(EngineOptions(config)));
    regions_->Reconfigure(RegionsConfig(config));
    reporter_->SetInterval(config.raftstore.pd_store_heartbeat_tick_interval);
    ResizeReadPool(config);
    import_pool_.Resize(config.importer.num_threads, ThreadPool::Options().max_queued);
    ResizeBackupPools(config);
    ConfigureTransactions(config);
    ConfigureQuota(config.quota);
    if (ttl_checker_) ttl_checker_->SetInterval(config.storage.ttl_check_poll_interval);
    return absl::OkStatus();
  });
  ResizeReadPool(config_);
  if (ttl_checker_) ttl_checker_->SetInterval(config_.storage.ttl_check_poll_interval);
}

void Node::Impl::ConfigureQuota(const QuotaConfig& config) {
  admission_.SetQuota({.cpu_millis = config.foreground_cpu_time,
                       .write_bytes = config.foreground_write_bandwidth.bytes,
                       .read_bytes = config.foreground_read_bandwidth.bytes,
                       .max_delay = config.max_delay_duration});
}

void Node::Impl::ResizeReadPool(const NodeConfig& config) {
  const ReadPoolConfig::Unified& pool = config.readpool.unified;
  read_pool_.Resize(pool.max_thread_count, pool.max_thread_count * pool.max_tasks_per_worker);
  admission_.SetReadThreads(pool.max_thread_count);
  if (coprocessor_) coprocessor_->SetThreads(pool.max_thread_count);
}

void Node::Impl::Stop() {
  if (stopping_.exchange(true)) return;
  LOG_INFO(log_, "stopping");
  health_.SetServing(false);
  if (serving_) reporter_->Leave();
  if (regions_ != nullptr) {
    Await<bool>([this](auto done) { regions_->HandLeadersOver([done]() mutable { done(true); }); });
  }
  if (server_ != nullptr) server_->Drain(milliseconds(1'500));
  if (reporter_.has_value()) reporter_->Stop();
  calls_.EndTraces();
  if (server_ != nullptr) server_->Stop();
  if (probe_server_) probe_server_->Stop();
  if (status_server_ != nullptr) status_server_->Stop();
  // Their tasks wait for the threads that are stopped below.
  backup_pool_.Stop();
  idle_backup_pool_.Stop();
  download_pool_.Stop();
  gc_strand_.Stop();
  resolver_strand_.Stop();
  completions_.Stop();
  memory_strand_.Stop();
  import_pool_.Stop();
  read_pool_.Stop();
  if (coprocessor_) coprocessor_->DropSuspended();
  if (transactions_) transactions_->storage.safe_points().DropWaiters();
  if (engine_ != nullptr) engine_->EndManualCompactions();
  compactions_.Stop();
  background_.Stop();
  checksums_.Stop();
  log_reader_.Stop();
  for (ThreadExecutor& strand : snapshot_strands_) strand.Stop();
  install_strand_.Stop();
  raft_threads_.Stop();
  pd_strand_.Stop();
  if (worker_metrics_ != 0) metrics_.RemoveCollector(worker_metrics_);
  if (txn_metrics_ != 0) metrics_.RemoveCollector(txn_metrics_);
  rpc_metrics_.reset();
  config_metrics_.reset();
  region_metrics_.reset();
  engine_metrics_.reset();
  regions_.reset();
  if (const absl::Status s = raft_log_ ? raft_log_->Close() : absl::OkStatus(); !s.ok()) {
    LOG_WARN(log_, "the raft log did not close cleanly", {"error", s});
  }
  if (const absl::Status s = engine_ ? engine_->Close() : absl::OkStatus(); !s.ok()) {
    LOG_WARN(log_, "the engine did not close cleanly", {"error", s});
  }
  LOG_INFO(log_, "stopped");
}

}  // namespace tikv::server
