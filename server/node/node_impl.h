// Inside Node: the parts of a running store, in the order in which they depend on each other.
#pragma once

#include <array>
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/await.h"
#include "lib/base/cluster_format.h"
#include "lib/diagnostics/diagnostics_service.h"
#include "lib/encryption/encrypted_files.h"
#include "lib/engine/rocks/rocks_engine.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/machine.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/http/probe_server.h"
#include "lib/http/server.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "lib/pdchannel/pd_channel.h"
#include "lib/raftlog/raft_log.h"
#include "lib/rpc/server.h"
#include "lib/rpc/stream_client.h"
#include "server/backup/downloader.h"
#include "server/importer/importer.h"
#include "server/importer/peer_cleaner.h"
#include "server/load/load_monitor.h"
#include "server/node/config_metrics.h"
#include "server/node/cpu_profiler.h"
#include "server/node/damage_repair.h"
#include "server/node/disk_inspector.h"
#include "server/node/disk_watch.h"
#include "server/node/engine_metrics.h"
#include "server/node/engine_options.h"
#include "server/node/heap_profile.h"
#include "server/node/identity.h"
#include "server/node/live_config.h"
#include "server/node/memory_keeper.h"
#include "server/node/node.h"
#include "server/node/own_memory.h"
#include "server/node/pool_metrics.h"
#include "server/node/raft_threads.h"
#include "server/node/region_metrics.h"
#include "server/node/rpc_metrics.h"
#include "server/node/service_metrics.h"
#include "server/node/space_reclaimer.h"
#include "server/node/start_memory.h"
#include "server/node/store_reporter.h"
#include "server/node/transactions.h"
#include "server/node/transport_load.h"
#include "server/node/ttl_checker.h"
#include "server/pdclient/pd_client_grpc.h"
#include "server/raftstore/store/raft_store.h"
#include "server/service/call_recorder.h"
#include "server/service/debug_service.h"
#include "server/service/forwarder.h"
#include "server/service/health_service.h"
#include "server/service/status_service.h"
#include "server/service/tikv_service.h"
#include "server/storage/raw/ttl_filter.h"

namespace tikv::server {

// See Node.  Destroyed bottom up; threads are stopped by Stop before that.
class Node::Impl {
 public:
  Impl(CommandLine command, int argc, char** argv);

  absl::Status Start(std::function<bool()> interrupted);
  void Stop();
  void ReloadConfig();
  void LogStatistics();
  absl::Status CheckNotRemoved() const;

 private:
  static constexpr const char* kServerThreads = "grpc-server";

  // The steps of Start.
  absl::Status StartLog();
  absl::StatusOr<std::shared_ptr<log::Output>> OpenLog(const std::string& name) const;
  absl::Status StartSlowLog();
  absl::Status CheckOpenFilesLimit() const;
  absl::Status CheckExpectedIdentity();
  absl::Status LockFolder();
  absl::Status AwaitDisk(const std::function<bool()>& interrupted);
  absl::Status OpenData();
  absl::Status OpenRaftLog();
  absl::Status ExplainMissingLog(const absl::Status& status);
  absl::Status ConnectPd(const std::function<bool()>& interrupted);
  absl::Status Identify();
  absl::Status StartRegions();
  absl::Status Serve();

  void StartMetrics();
  void AddTtlFilter(engine::RocksOptions* options);
  void StartSpaceReclaimer();
  void StartDamageRepair();
  void StartLoadMonitor();
  void StartStorage();
  void StartTransactions();
  void ConfigureTransactions(const NodeConfig& config);
  void RegisterGrpc();
  void RegisterImport();
  void RegisterBackup();
  void ResizeBackupPools(const NodeConfig& config);
  RangeChangeLog::Dependencies RangeChangePorts();
  const RangeChangeLog* ChangeReporter() const { return &range_changes_; }
  std::string ImportDir() const;
  void RegisterStatus();
  absl::Status ServeProbes();
  std::unique_ptr<http::Server> NewStatusServer(http::Router* router);
  void SampleLoad();
  void FlushDeletedLocks();
  void ReleaseIdleLogSegments();
  std::vector<WatchedDisk> MeasureDisks();  // Without those that cannot be measured.
  void WatchDisks();
  void SetDiskUsage(const WatchedDisk& fullest);
  [[noreturn]] void EndWithoutRoom(const absl::Status& status);
  void CollectRejections(metrics::Samples* samples) const;
  void CollectEncryption(metrics::Samples* samples);
  void AddLoad(pdpb::StoreStats* stats);
  bool RefuseStranger(http::Request& request, std::unique_ptr<http::Responder>& responder) const;
  void OnRemoved();
  void LeaveCluster(const absl::Status& why);  // On the PD strand.
  void FollowConfig();
  engine::RocksOptions EngineOptions(const NodeConfig& config);
  RaftStoreConfig RegionsConfig(const NodeConfig& config);
  int32_t ReportedSlowScore() const;
  void ConfigureQuota(const QuotaConfig& config);
  void ResizeReadPool(const NodeConfig& config);
  void ProfileCpu(int duration, int hertz, Callback<absl::StatusOr<std::string>> done);
  rpc::TlsFiles Tls() const;
  absl::Status ExplainOpen(const absl::Status& status, std::string_view what) const;
  absl::Status ExplainListen(const absl::Status& status, const std::string& address,
                             std::string_view flag) const;

  // ---- what was asked for ----
  const CommandLine command_;
  const NodeConfig config_;  // As of the start.
  std::string command_line_;

  // ---- the machine ----
  PosixFileSystem files_;
  const uint64_t memory_limit_;  // As of the start.
  OwnMemory own_memory_{&files_};
  MemoryGuard memory_guard_{&own_memory_, memory_limit_};
  LiveConfig live_config_;
  PosixClock clock_;
  log::Logger log_;
  metrics::Registry metrics_;
  metrics::Gauge& memory_quota_;
  ServiceMetrics service_metrics_;
  CallRecorder calls_;
  AdmissionController admission_{&memory_guard_};
  LoadSampler load_sampler_;
  CpuProfiler profiler_;
  std::atomic<bool> stopping_{false};
  std::atomic<bool> removed_{false};
  absl::Status why_removed_;                               // Written once, before `removed_`.
  bool serving_ = false;                                   // The start has come to its end.
  std::atomic<DiskUsage> disk_usage_{DiskUsage::kNormal};  // Written by WatchDisks only,
  std::atomic<bool> room_to_reclaim_{true};                // as is this.
  std::array<uint64_t, 16> reported_{};                    // See AddLoad; on the PD strand.
  std::chrono::milliseconds last_vote_delay_{0};
  std::unique_ptr<FileLock> folder_lock_;
  std::unique_ptr<encryption::KeyRing> keys_;  // Null without encryption.
  std::optional<encryption::EncryptedFiles>
      data_files_;  // For users' data outside of the engine and the Raft log.
  std::shared_ptr<TtlFilterFactory> ttl_filter_;

  // ---- threads ----
  ThreadExecutor pd_strand_{{.name = "pd-worker"}, &clock_};
  RaftThreads raft_threads_{config_.raftstore.store_pool_size, config_.raftstore.apply_pool_size,
                            &clock_};
  std::deque<ThreadExecutor> snapshot_strands_;
  ThreadExecutor install_strand_{{.name = "region-worker"}, &clock_};
  ThreadExecutor completions_{{.name = "grpc-batch"}, &clock_};
  ThreadExecutor gc_strand_{{.name = "gc-worker"}, &clock_};
  ThreadExecutor resolver_strand_{{.name = "resolved-ts"}, &clock_};
  ThreadExecutor memory_strand_{{.name = "memory-keeper"}, &clock_};
  MemoryKeeper memory_{&memory_strand_, LargePagesAllowed(&files_)};
  ThreadPool read_pool_{Measured({.name = "unified-read-po"}, &clock_, &metrics_)};
  // With one thread, a long debug request would hold up log truncation.
  ThreadPool background_{{.name = "background",
                          .threads = std::max<size_t>(2, config_.server.background_thread_count)}};
  ThreadPool log_reader_{{.name = "raftlog-fetch", .threads = 2}};
  ThreadPool checksums_{{.name = "consistency", .threads = 1}};
  ThreadPool import_pool_{{.name = "sst-importer", .threads = config_.importer.num_threads}};
  ThreadPool backup_pool_{{.name = "backup-worker"}};
  ThreadPool idle_backup_pool_{{.name = "backup-idle"}};
  ThreadPool download_pool_{{.name = "sst-download"}};
  // Which may take hours, and must not hold up what the regions need.
  ThreadPool compactions_{{.name = "compactions", .threads = 1}};

  DiskInspector disk_inspector_{&clock_, raft_threads_.log_writer(), &completions_, &metrics_};
  TimedFiles log_files_{&files_, &clock_, &disk_inspector_};  // Of the Raft log.

  // ---- data, PD, regions ----
  std::unique_ptr<engine::RocksKvEngine> engine_;
  std::optional<EngineMetrics> engine_metrics_;
  std::unique_ptr<raftlog::RaftLog> raft_log_;
  rpc::GrpcChannelPool channels_;
  rpc::Http2StreamClient streams_;  // Raft messages and snapshots.
  std::optional<pdchannel::PdChannel> pd_channel_;
  std::optional<PdClientGrpc> pd_;
  StoreIdentity identity_;
  metapb::Store store_;
  std::unique_ptr<RaftStore> regions_;
  std::optional<RegionMetrics> region_metrics_;
  std::optional<LoadMonitor> load_monitor_;
  std::optional<StoreReporter> reporter_;
  std::optional<TtlChecker> ttl_checker_;  // Where values may expire.
  std::optional<SpaceReclaimer> space_reclaimer_;
  std::optional<DamageRepair> damage_repair_;

  // ---- services ----
  std::optional<HealthFeedbackSource> health_feedback_;
  std::optional<RequestGate> gate_;
  std::optional<ReadScheduler> reads_;
  std::optional<RawStorage> raw_storage_;
  std::optional<RawCommands> raw_commands_;
  std::optional<Transactions> transactions_;
  std::optional<copr::Endpoint> coprocessor_;
  const RangeChangeLog range_changes_{RangeChangePorts()};
  std::optional<StagingArea> staging_;
  std::optional<PeerCleaner> peer_cleaner_;
  std::optional<Importer> importer_;
  std::optional<objstore::Connector> object_stores_;
  std::optional<ExternalStorage> external_storage_;
  std::optional<Downloader> downloader_;
  std::optional<TikvService> tikv_service_;
  HealthService health_;
  std::optional<Forwarder> forwarder_;
  std::optional<DebugService> debug_;
  std::optional<diagnostics::DiagnosticsService> diagnostics_;
  std::optional<StatusService> status_service_;
  http::Router router_;
  std::optional<TransportLoad> transport_load_;
  std::unique_ptr<rpc::Server> server_;
  std::optional<RpcMetrics> rpc_metrics_;
  std::optional<ConfigMetrics> config_metrics_;
  uint64_t worker_metrics_ = 0;
  uint64_t txn_metrics_ = 0;
  std::unique_ptr<http::Server> status_server_;
  http::Router probe_routes_;  // Unlike router_, it does not ask for the client's name.
  std::optional<http::ProbeServer> probe_server_;
};

}  // namespace tikv::server
