#include "server/node/node.h"

#include <fmt/format.h>
#include <signal.h>
#include <sysexits.h>

#include <chrono>
#include <utility>

#include "lib/base/await.h"
#include "lib/base/status.h"
#include "lib/env/posix/stop_signals.h"
#include "lib/tls/source.h"
#include "server/metrics/store_metrics.h"
#include "server/node/listeners.h"
#include "server/process/start_memory.h"

namespace tikv::server {
namespace {

// A code of its own tells supervisors that starting the store again is of no use.
constexpr int kExitRemoved = EX_CONFIG;

// Starts and stops the parts in order.  Each uses only those declared before it, and they are
// destroyed in reverse, which requires Stop.  For the main thread.
class Node {
 public:
  explicit Node(CommandLine command) : process_(std::move(command), &threads_.completions) {}

  // Returns when the store serves, or Cancelled if `interrupted` says to give up waiting.
  absl::Status Start(std::string arguments, const std::function<bool()>& interrupted);
  // Within about ten seconds: tells clients to go elsewhere, hands leaders over, lets calls end,
  // closes.  Call it once, also after a failed Start.
  void Stop();

  // The outcome goes to the log.  REQUIRES: the store serves.
  void ReloadConfig();
  void LogStatistics();

  absl::Status CheckNotRemoved() const { return replication_.CheckNotRemoved(); }

 private:
  void StartMetrics();
  absl::Status Serve(std::string arguments);
  void OnDisksChecked(bool changed);
  void FollowConfig();

  bool serving_ = false;
  Process process_;
  Threads threads_{&process_};
  Engines engines_{&threads_};
  Replication replication_{&engines_};
  Tenancy tenancy_{&replication_};
  StorageApis apis_{&replication_};
  BulkData bulk_{&apis_};
  Listeners listeners_{&apis_, &bulk_, &tenancy_};
};

absl::Status Node::Start(std::string arguments, const std::function<bool()>& interrupted) {
  const NodeConfig& config = process_.config;
  RETURN_IF_ERROR(process_.StartLog());
  RETURN_IF_ERROR(tls::CheckFiles(process_.Tls(), tls::Side::kServer));
  RETURN_IF_ERROR(process_.CheckOpenFilesLimit());
  RETURN_IF_ERROR(process_.directory.CheckExpectedIdentity(
      RocksOptionsOf(config, process_.memory_limit).dir, RaftLogOptionsOf(config).dir));
  StartMetrics();
  RETURN_IF_ERROR(process_.directory.Lock());
  RETURN_IF_ERROR(engines_.Open(interrupted));
  RETURN_IF_ERROR(tenancy_.Load());
  RETURN_IF_ERROR(replication_.ConnectPd(interrupted, tenancy_.authorizer()));
  RETURN_IF_ERROR(replication_.Identify());
  RETURN_IF_ERROR(tenancy_.FollowPd(interrupted));
  RETURN_IF_ERROR(replication_.StartRegions());
  RETURN_IF_ERROR(Serve(std::move(arguments)));
  serving_ = true;
  replication_.StartReporting(&apis_.reads->flow(),
                              std::bind_front(&StorageApis::ReportHistory, &apis_));
  process_.AddCollector(std::bind_front(&StorageApis::CollectHistory, &apis_));
  listeners_.SetServing(true);
  threads_.completions.PostAfter(std::chrono::seconds(3),
                                 [this] { DropStartMemory(&process_.files); });
  threads_.memory_keeper.Start();
  LOG_INFO(process_.log, "TiKV is ready to serve", {"store", replication_.identity.store},
           {"cluster", replication_.identity.cluster}, {"addr", config.server.addr});
  return absl::OkStatus();
}

void Node::StartMetrics() {
  process_.StartMetrics();
  process_.AddCollector([this](metrics::Samples* samples) {
    CollectPool(threads_.background, "background-worker", samples);
    CollectReadPool(threads_.reads, process_.live_config.Get()->readpool.unified.max_thread_count,
                    samples);
    CollectAllocator(samples);
    if (engines_.ttl_filter != nullptr) CollectExpired(*engines_.ttl_filter, samples);
  });
}

absl::Status Node::Serve(std::string arguments) {
  apis_.Start();
  process_.SetQuota(process_.config.quota);
  listeners_.Register(std::move(arguments));
  // Before the first write arrives.
  engines_.disks->Start(std::bind_front(&Node::OnDisksChecked, this));
  RETURN_IF_ERROR(listeners_.Listen());
  // Every commit leaves a tombstone among the locks.  A failed flush shows as a background error.
  threads_.Repeat(std::chrono::seconds(1),
                  [this] { engines_.kv->FlushIdleTombstones(engine::Cf::kLock).IgnoreError(); });
  FollowConfig();
  return absl::OkStatus();
}

void Node::OnDisksChecked(bool changed) {
  if (!changed) return;
  const DiskMonitor& disks = *engines_.disks;
  replication_.regions->SetDiskUsage(static_cast<DiskUsage>(disks.usage()),  // Same numbers.
                                     disks.has_room_to_reclaim());
  replication_.reporter->ReportNow();
}

// From here on changes reach every part.
void Node::FollowConfig() {
  std::optional<TtlChecker>& ttl = replication_.ttl_checker;
  process_.live_config.Observe([this, &ttl](const NodeConfig& config) {
    process_.SetMemoryLimit(config.memory_limit());
    RETURN_IF_ERROR(engines_.kv->Reconfigure(engines_.EngineOptions(config)));
    replication_.regions->Reconfigure(engines_.RegionsConfig(config));
    replication_.reporter->SetInterval(config.raftstore.pd_store_heartbeat_tick_interval);
    apis_.ResizeReadPool(config);
    threads_.imports.Resize(config.importer.num_threads, ThreadPool::Options().max_queued);
    bulk_.ResizeBackupPools(config);
    apis_.ConfigureTransactions(config);
    process_.SetQuota(config.quota);
    if (ttl) ttl->SetInterval(config.storage.ttl_check_poll_interval);
    return absl::OkStatus();
  });
  apis_.ResizeReadPool(process_.config);
  if (ttl) ttl->SetInterval(process_.config.storage.ttl_check_poll_interval);
}

void Node::Stop() {
  process_.stopping = true;
  LOG_INFO(process_.log, "stopping");
  listeners_.SetServing(false);
  if (serving_) replication_.reporter->Leave();
  if (RaftStore* regions = replication_.regions.get()) {
    Await<bool>(
        [regions](auto done) { regions->HandLeadersOver([done]() mutable { done(true); }); });
  }
  listeners_.Drain();
  if (replication_.reporter) replication_.reporter->Stop();
  process_.calls.EndTraces();
  listeners_.Stop();
  threads_.StopRequestThreads();
  apis_.DropWaiters();
  if (engines_.kv != nullptr) engines_.kv->EndManualCompactions();
  threads_.StopStoreThreads();
  process_.RemoveCollectors();
  replication_.regions.reset();
  engines_.Close();
  LOG_INFO(process_.log, "stopped");
}

void Node::ReloadConfig() {
  if (const auto reloaded = process_.live_config.Reload(); reloaded.ok()) {
    LOG_INFO(process_.log, "configuration file reloaded");
  } else {
    LOG_WARN_ALWAYS(process_.log, "configuration not reloaded", {"error", reloaded.status()});
  }
}

void Node::LogStatistics() {
  std::string engine;
  for (const auto& [name, value] : engines_.kv->Stats())
    engine += fmt::format("{}={} ", name, value);
  LOG_INFO(process_.log, "statistics", {"resident_bytes", process_.memory.Resident()},
           {"raft_log_bytes", engines_.raft_log->Stats().disk_bytes}, {"engine", engine});
}

}  // namespace

int RunNode(CommandLine command, std::string arguments) {
  const auto fail = [style = command.config.log.style()](const absl::Status& status, int code) {
    log::PrintToStderr("tikv-server", Message(status), style);
    return code;
  };
  const sigset_t signals = BlockSignals({SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2});
  Node node(std::move(command));
  if (absl::Status status = node.Start(std::move(arguments), &StopSignalPending); !status.ok()) {
    node.Stop();  // It logs, and the reason is to be the last line.
    // Asked to stop before it had begun.
    if (absl::IsCancelled(status) && StopSignalPending()) return 0;
    return fail(status, config::ExitCodeOf(status));
  }
  for (int signal = 0; signal != SIGTERM && signal != SIGINT;) {
    sigwait(&signals, &signal);
    if (signal == SIGHUP) node.ReloadConfig();
    if (signal == SIGUSR1) node.LogStatistics();
  }
  node.Stop();
  const absl::Status member = node.CheckNotRemoved();
  return member.ok() ? 0 : fail(member, kExitRemoved);
}

}  // namespace tikv::server
