#include "pd/node/node.h"

#include <signal.h>
#include <unistd.h>

#include <future>

#include "lib/base/await.h"
#include "lib/base/status.h"
#include "lib/diagnostics/diagnostics_service.h"
#include "lib/diagnostics/log_search.h"
#include "lib/encryption/encrypted_files.h"
#include "lib/engine/rocks/rocks_engine.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/machine.h"
#include "lib/env/posix/open_files.h"
#include "lib/env/posix/room.h"
#include "lib/env/posix/stop_signals.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/http/client.h"
#include "lib/http/probe_server.h"
#include "lib/http/server.h"
#include "lib/log/file_output.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "lib/metrics/process.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/connection_limit.h"
#include "lib/rpc/library_log.h"
#include "lib/rpc/method_metrics.h"
#include "lib/rpc/server.h"
#include "lib/rpc/server_metrics.h"
#include "lib/tls/source.h"
#include "pd/cluster/cluster.h"
#include "pd/dashboard/register.h"
#include "pd/meta/store/replicated_store.h"
#include "pd/node/engines.h"
#include "pd/node/force_guard.h"
#include "pd/node/join.h"
#include "pd/node/member.h"
#include "pd/node/upkeep.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kResignTimeout{2'000};
constexpr milliseconds kDrainTimeout{1'000};
// gRPC's own overhead on top of the largest request, as etcd allows it.
constexpr size_t kMessageOverhead = 512 << 10;

// Logs who leads.
class LeadershipLog : public meta::LeaderListener {
 public:
  explicit LeadershipLog(log::Logger log) : log_(std::move(log)) {}
  void OnBecomeLeader(uint64_t term) override {
    LOG_INFO(log_, "this member became the leader", {"term", term});
  }
  void OnLoseLeadership(uint64_t term) override {
    LOG_WARN(log_, "this member is no longer the leader", {"term", term});
  }

 private:
  log::Logger log_;
};

ThreadExecutor::Options Named(std::string name) { return {.name = std::move(name)}; }

std::string AbsolutePath(const std::string& path) {
  if (!path.empty() && path[0] == '/') return path;
  char cwd[4096];
  return getcwd(cwd, sizeof(cwd)) != nullptr ? JoinPath(cwd, path) : path;
}

// Declared in the order in which the parts are made; what is destroyed later may be used by what
// is destroyed earlier.
struct Node {
  explicit Node(CommandLine c)
      : command(std::move(c)), config(command.config), seed(EntropySeed()) {}

  absl::Status Start();
  absl::Status OpenLog();
  absl::Status CheckIdentity(const config::DataIdentity& found) const;
  absl::Status CheckClusterId(uint64_t id) const;
  absl::Status LockDataDir();
  absl::Status AwaitDisk();
  absl::Status OpenStorage();
  absl::Status CreateMember();
  void RegisterServices();
  absl::Status Listen();
  void HandOver();
  void Stop();
  void OnFatal(const absl::Status& status);

  rpc::TlsFiles Tls() const { return TlsFilesOf(config); }

  const CommandLine command;
  const NodeConfig config;
  const uint64_t seed;
  PosixClock clock;
  PosixFileSystem fs;
  log::Logger log;
  metrics::Registry registry;
  std::unique_ptr<FileLock> lock;
  std::unique_ptr<encryption::KeyRing> keys;             // Null without encryption.
  std::optional<encryption::EncryptedFiles> data_files;  // Encrypts received snapshots.

  std::unique_ptr<meta::Storage> storage;
  engine::RocksKvEngine* meta_engine = nullptr;  // Lives as long as `storage`, then as `member`.
  std::optional<Upkeep> upkeep;
  std::unique_ptr<ThreadPool> pool;
  std::unique_ptr<ThreadPool> diagnostics_pool;  // Its own: a log search can take long.
  std::optional<diagnostics::DiagnosticsService> diagnostics_service;
  std::unique_ptr<ThreadExecutor> meta_strand, watch_strand, tso_strand, core_strand, file_strand;
  std::unique_ptr<rpc::ChannelPool> channels;
  std::optional<ForceGuard> force_guard;  // Until the peer port is served.
  std::unique_ptr<LeadershipLog> leadership_log;
  std::unique_ptr<Member> member;
  http::Router router;
  std::unique_ptr<Api> http_services;
  std::unique_ptr<Api> status_page;
  std::unique_ptr<http::Client> http_client;  // Its requests use `member` until they are cancelled.
  std::unique_ptr<http::Server> http_server;
  std::optional<http::ProbeServer> probe_server;
  std::unique_ptr<rpc::Server> client_server, peer_server;
  std::optional<rpc::ServerMetrics> client_server_metrics, peer_server_metrics;
};

absl::Status Node::OpenLog() {
  std::shared_ptr<log::Output> output = log::StderrOutput();
  if (const std::string& path = config.log.file.filename; !path.empty()) {
    RETURN_IF_ERROR(fs.CreateDirs(DirName(path)));
    const NodeConfig::Log::File& file = config.log.file;
    ASSIGN_OR_RETURN(output, log::FileOutput({.path = path,
                                              .max_size_bytes = file.max_size << 20,
                                              .max_backups = static_cast<int>(file.max_backups),
                                              .max_days = static_cast<int>(file.max_days)}));
  }
  // Never destroyed: gRPC's threads may log while the process ends.
  static PosixClock* const log_clock = new PosixClock;
  log = log::Logger(std::move(output), log_clock, *log::ParseLevel(config.log.level),
                    config.log.style());
  log.InstallFatalHook();
  rpc::SendLibraryLogTo(log);
  for (const std::string& warning : command.warnings) LOG_WARN_ALWAYS(log, warning);
  LOG_INFO(log, "starting pd-server", {"version", OwnVersion()}, {"name", config.name},
           {"data_dir", config.data_dir});
  return absl::OkStatus();
}

absl::Status Node::AwaitDisk() {
  constexpr uint64_t kRoom = 32 << 20;  // A segment of the log, and what was only in memory.
  return AwaitRoom(&fs, {config.data_dir}, kRoom, &StopSignalPending,
                   [this](const std::string& folder, uint64_t free) {
                     constexpr std::string_view kText = "the disk is full, waiting for free space";
                     LOG_WARN(log, kText, {"folder", folder}, {"free_bytes", free});
                     if (!config.log.file.filename.empty()) {  // Perhaps on the same disk.
                       log::PrintToStderr("pd-server",
                                          fmt::format("{} (directory {})", kText, folder),
                                          log.style());
                     }
                   });
}

absl::Status Node::CheckIdentity(const config::DataIdentity& found) const {
  return config::CheckDataIdentity(command.expected, found, "member", config.data_dir);
}

// A member that stopped right after its first start learns its cluster's id only later. It must
// not learn another than the expected one, nor choose a new one (`id` 0).
absl::Status Node::CheckClusterId(uint64_t id) const {
  if (command.expected.cluster_id == 0) return absl::OkStatus();
  if (id != 0) return CheckIdentity({.cluster_id = id});
  return FailedPrecondition(
      "data directory {} has no cluster id, but should hold the data of cluster {}",
      config.data_dir, command.expected.cluster_id);
}

absl::Status Node::LockDataDir() {
  if (!command.expected.empty() && !meta::Storage::Exists(&fs, config.data_dir)) {
    RETURN_IF_ERROR(config::CheckNoData(&fs, config.data_dir, config::DataIn::kSubfolders,
                                        config.log.file.filename));
    return CheckIdentity({});
  }
  RETURN_IF_ERROR(fs.CreateDirs(config.data_dir));
  if (fs.Exists(JoinPath(config.data_dir, "member"))) {
    return FailedPrecondition(
        "the data directory {} belongs to upstream PD, whose format this server does not read; "
        "join its cluster as a new member with an empty directory instead",
        config.data_dir);
  }
  if (fs.Exists(JoinPath(config.data_dir, "raft-engine"))) {
    return FailedPrecondition("the data directory {} belongs to a store; use another --data-dir",
                              config.data_dir);
  }
  absl::StatusOr<std::unique_ptr<FileLock>> held = fs.Lock(JoinPath(config.data_dir, "LOCK"));
  if (absl::IsUnavailable(held.status())) {
    return Unavailable("another process uses the data directory {}", config.data_dir);
  }
  if (!held.ok()) return held.status();
  lock = *std::move(held);
  return absl::OkStatus();
}

absl::Status Node::OpenStorage() {
  rpc::ChannelPoolOptions options;
  options.tls = Tls();
  options.thread_name = "pd-channels";
  options.initial_backoff = milliseconds(50);
  options.max_backoff = milliseconds(500);
  options.connect_timeout = milliseconds(1'000);
  // Until then a member that came back after a power cut gets no votes from this one.
  options.keepalive_interval = milliseconds(3'000);
  options.keepalive_timeout = milliseconds(2'000);
  channels = std::make_unique<rpc::GrpcChannelPool>(options);
  file_strand = std::make_unique<ThreadExecutor>(Named("pd-files"), &clock);
  ASSIGN_OR_RETURN(
      keys, encryption::KeyRing::Open(&fs, &clock, config.data_dir, config.security.encryption));
  data_files.emplace(&fs, keys.get(), ".snap");
  // Only a member with an identity keeps regions.  It must not found another cluster beside them.
  const bool has_regions = fs.Exists(JoinPath(config.data_dir, "region-meta/CURRENT"));
  const bool must_exist = !command.expected.empty() || (has_regions && config.join.empty());
  ASSIGN_OR_RETURN(
      storage, meta::Storage::Open(&*data_files, config.data_dir,
                                   std::bind_front(OpenMetaEngine, keys.get(), &meta_engine), seed,
                                   {.must_exist = must_exist, .keys = keys.get()}));
  RETURN_IF_ERROR(CheckIdentity({meta::ReadClusterId(*storage->machine()),
                                 storage->identity() ? storage->identity()->member_id : 0}));
  force_guard.emplace(config, &fs, file_strand.get(), Tls());
  ASSIGN_OR_RETURN(const std::string warning,
                   force_guard->Apply(storage.get(), &clock, EntropySeed()));
  if (!warning.empty()) LOG_WARN_ALWAYS(log, warning);
  if (storage->identity()) return absl::OkStatus();
  const auto find = [this](auto done) {
    FindIdentity(config, channels.get(), file_strand.get(), done);
  };
  ASSIGN_OR_RETURN(meta::Identity identity, Await<absl::StatusOr<meta::Identity>>(find));
  return storage->Initialize(std::move(identity), /*bootstrap=*/config.join.empty());
}

absl::Status Node::CreateMember() {
  pool = std::make_unique<ThreadPool>(ThreadPool::Options{.name = "pd-pool", .threads = 4});
  meta_strand = std::make_unique<ThreadExecutor>(Named("pd-meta"), &clock);
  watch_strand = std::make_unique<ThreadExecutor>(Named("pd-watch"), &clock);
  tso_strand = std::make_unique<ThreadExecutor>(Named("pd-tso"), &clock);
  core_strand = std::make_unique<ThreadExecutor>(Named("pd-core"), &clock);
  KeepHeapsSmall();

  MemberOptions options;
  options.config = config;
  options.config_text = command.config_text;
  options.deploy_path = DirName(AbsolutePath(config.data_dir));
  options.reported_version = ReportedVersion();
  options.own_version = OwnVersion();
  options.seed = seed;
  options.patrol.interval = duration_cast<milliseconds>(config.lock_patrol_interval);
  MemberPorts ports;
  ports.clock = &clock;
  ports.fs = &*data_files;
  ports.channels = channels.get();
  ports.meta = meta_strand.get();
  ports.watch = watch_strand.get();
  ports.tso = tso_strand.get();
  ports.core = core_strand.get();
  ports.files = file_strand.get();
  ports.pool = pool.get();
  metrics::AddProcessMetrics(&registry);
  registry.AddGauge("pd_service_maxprocs", "Cores that the process may use.")
      .Set(MachineCores(&fs));
  registry.AddGauge("pd_service_memory_quota_bytes", "Memory that the process may use.")
      .Set(static_cast<double>(MachineMemory(&fs)));
  ports.registry = &registry;
  ports.log = log;
  ports.new_region_engine = std::bind_front(OpenRegionEngine, keys.get());
  ports.on_fatal = [this](const absl::Status& status) { OnFatal(status); };
  ports.check_cluster_id = [this](uint64_t id) { return CheckClusterId(id); };
  ports.report = [this](std::string_view what, std::string_view why) {
    LOG_ERROR(log, what, {"reason", std::string(why)});
  };
  ports.warn = [this](std::string_view sentence) { LOG_WARN_ALWAYS(log, sentence); };
  ASSIGN_OR_RETURN(member,
                   Member::Create(std::move(options), std::move(ports), std::move(storage)));
  leadership_log = std::make_unique<LeadershipLog>(log);
  member->store().AddLeaderListener(leadership_log.get());
  upkeep.emplace(Upkeep::Ports{.clock = &clock,
                               .fs = &fs,
                               .timers = file_strand.get(),
                               .pool = pool.get(),
                               .meta_engine = meta_engine,
                               .cluster = &member->cluster(),
                               .log = log},
                 config.data_dir);
  return absl::OkStatus();
}

void Node::RegisterServices() {
  rpc::ServerOptions options;
  options.tls = Tls();
  options.on_tls_reload = [this](const absl::Status& s) {
    if (s.ok()) {
      LOG_INFO(log, "reloaded the TLS files");
    } else {
      LOG_ERROR(log, "cannot load the new TLS files, keeping the old ones",
                {"error", std::string(Message(s))});
    }
  };
  options.thread_name = "pd-client-port";
  options.loops = std::clamp(static_cast<int>(MachineCores(&fs) / 2), 2, 16);
  // What there is no time for waits with the clients, who give up on it, and not in the sockets.
  options.limits.max_short_streams = 100;
  options.limits.max_lateness = std::chrono::milliseconds(60);
  options.limits.max_message_bytes = config.max_request_bytes.bytes + kMessageOverhead;
  rpc::LimitConnections(config.max_connections, MachineMemory(&fs), &options.limits);
  client_server = std::make_unique<rpc::Server>(options);
  client_server_metrics.emplace(client_server.get(), "pd_rpc_server",
                                metrics::Labels{{"port", "client"}}, &registry);
  rpc::ExportCertificates(*client_server, "pd", &registry);
  member->RegisterClientPort(client_server.get(), &router);
  diagnostics_pool = std::make_unique<ThreadPool>(
      ThreadPool::Options{.name = "pd-diagnose", .threads = 2, .max_queued = 64});
  diagnostics_service.emplace(
      &fs, diagnostics_pool.get(),
      diagnostics::LogFiles(config.log.file.filename, config.log.file.max_backups),
      config.data_dir);
  diagnostics_service->Register(client_server.get());
  rpc::CountMethods(client_server.get(), &registry);

  http::ClientOptions client;
  client.ca_path = config.security.cacert_path;
  client.cert_path = config.security.cert_path;
  client.key_path = config.security.key_path;
  client.own_names = Tls().own_names;
  http_client = std::make_unique<http::Client>(client);
  HttpContext http_context;
  http_context.cluster = &member->cluster();
  http_context.client = http_client.get();
  http_context.channels = channels.get();
  http_context.lock_patrol = &member->lock_patrol();
  http_context.registry = &registry;
  http_context.set_log_level = [this](const std::string& level) {
    if (auto parsed = log::ParseLevel(level)) log.SetLevel(*parsed);
  };
  http_services = RegisterHttpRoutes(http_context, &router);
  status_page = dashboard::RegisterRoutes(http_context, &router);
  member->GuardClientPort(client_server.get(), &router);
  http::ServerOptions http_options;
  http_options.thread_name = "pd-http";
  http_options.cores = [this] { return MachineCores(&fs); };
  http_options.tls = Tls();
  http_server = std::make_unique<http::Server>(http_options, &router);
  client_server->SetHttpHandler([this](rpc::HandedOver h) {
    http_server->Adopt(h.fd, std::move(h.bytes), std::move(h.peer), h.tls, std::move(h.session));
  });

  options.thread_name = "pd-peer-port";
  options.limits.max_short_streams = UINT32_MAX;
  options.limits.max_lateness = {};
  options.loops = 1;
  options.limits.max_message_bytes = size_t{512} << 20;
  peer_server = std::make_unique<rpc::Server>(options);
  peer_server_metrics.emplace(peer_server.get(), "pd_rpc_server", metrics::Labels{{"port", "peer"}},
                              &registry);
  member->RegisterPeerPort(peer_server.get());
}

absl::Status Node::Listen() {
  force_guard.reset();
  for (const std::string& url : SplitCommas(config.peer_urls)) {
    RETURN_IF_ERROR(peer_server->Listen(HostPort(url)).status());
  }
  member->Start();
  for (const std::string& url : SplitCommas(config.client_urls)) {
    RETURN_IF_ERROR(client_server->Listen(HostPort(url)).status());
  }
  if (!command.probe_addr.empty()) {
    const auto paths = {"/pd/api/v2/readyz", "/pd/api/v2/livez"};
    RETURN_IF_ERROR(probe_server.emplace(&router, paths).Listen(command.probe_addr));
  }
  LOG_INFO(log, "pd-server serves", {"client_urls", config.client_urls},
           {"peer_urls", config.peer_urls});
  return absl::OkStatus();
}

// On a strand of ours, which cannot stop itself: what is durable is so already.
void Node::OnFatal(const absl::Status& status) {
  std::string reason(Message(status));
  if (reason.find("No space left on device") != reason.npos) {
    reason +=
        "; no acknowledged write is lost, and after a restart the member waits for free space";
  }
  LOG_FATAL(log, "pd-server is exiting", {"reason", reason});
  log::PrintToStderr("pd-server", reason, log.style());
  std::fflush(stderr);
  _exit(config::ExitCodeOf(status));
}

void Node::HandOver() {
  if (member == nullptr || !member->store().IsLeader()) return;
  const auto resigned = std::make_shared<std::promise<void>>();
  const std::future<void> done = resigned->get_future();
  member->store().Resign([resigned](absl::Status) { resigned->set_value(); });
  done.wait_for(kResignTimeout);
}

void Node::Stop() {
  LOG_INFO(log, "stopping");
  HandOver();
  if (client_server != nullptr) client_server->Drain(kDrainTimeout);
  if (probe_server) probe_server->Stop();
  if (http_server != nullptr) http_server->Stop();
  if (member != nullptr) {
    meta_engine->EndManualCompactions();
    member->Stop();
  }
  if (peer_server != nullptr) peer_server->Stop();
  for (ThreadExecutor* strand : {core_strand.get(), tso_strand.get(), meta_strand.get(),
                                 watch_strand.get(), file_strand.get()}) {
    if (strand != nullptr) strand->Stop();
  }
  if (pool != nullptr) pool->Stop();
  if (diagnostics_pool != nullptr) diagnostics_pool->Stop();
}

absl::Status Node::Start() {
  RETURN_IF_ERROR(OpenLog());
  RETURN_IF_ERROR(tls::CheckFiles(Tls(), tls::Side::kServer));
  RETURN_IF_ERROR(LockDataDir());
  RETURN_IF_ERROR(AwaitDisk());
  RETURN_IF_ERROR(OpenStorage());
  RETURN_IF_ERROR(CreateMember());
  RegisterServices();
  return Listen();
}

}  // namespace

int RunNode(CommandLine command) {
  RaiseOpenFilesLimit();
  // Service managers and log rotation send these; PD has nothing to reload.
  for (const int ignored : {SIGHUP, SIGUSR1, SIGUSR2}) signal(ignored, SIG_IGN);
  const sigset_t signals = BlockSignals({SIGTERM, SIGINT});
  const log::Style style = command.config.log.style();
  auto node = std::make_unique<Node>(std::move(command));
  const absl::Status status = node->Start();
  if (int received = 0; status.ok()) {
    sigwait(&signals, &received);
  } else if (!StopSignalPending()) {
    LOG_ERROR(node->log, "pd-server cannot start", {"reason", std::string(Message(status))});
  }
  node->Stop();
  node = nullptr;  // It logs, and the reason is to be the last line.
  // Cancelled: asked to stop before it had begun.
  if (status.ok() || (absl::IsCancelled(status) && StopSignalPending())) return 0;
  log::PrintToStderr("pd-server", Message(status), style);
  return config::ExitCodeOf(status);
}

}  // namespace tikv::pd
