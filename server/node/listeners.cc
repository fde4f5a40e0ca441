#include "server/node/listeners.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/status.h"
#include "lib/diagnostics/log_search.h"
#include "lib/rpc/connection_limit.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/server_metrics.h"
#include "server/config/config_metrics.h"
#include "server/config/config_service.h"
#include "server/control/lock_census.h"
#include "server/control/lock_free_regions.h"
#include "server/control/lock_patrol_service.h"
#include "server/control/recovery_info.h"
#include "server/control/replica_service.h"
#include "server/metrics/rpc_metrics.h"
#include "server/process/heap_profile.h"
#include "server/service/change_data_service.h"
#include "server/service/destroy_range.h"
#include "server/service/safe_ts_service.h"

namespace tikv::server {
namespace {

constexpr const char* kServerThreads = "grpc-server";
constexpr std::string_view kStoreToStoreMethods[] = {"/tikvpb.Tikv/Raft", "/tikvpb.Tikv/BatchRaft",
                                                     "/tikvpb.Tikv/Snapshot", kDetectPath};

// What is being received is nobody's work yet, and what is answered no more: only their amounts can
// be bounded.
void LeaveRoom(uint64_t memory, rpc::ServerLimits* limits) {
  const auto bound = [](size_t* bytes, uint64_t most) {
    *bytes = std::min<uint64_t>(*bytes, most);
  };
  bound(&limits->max_message_bytes, memory / 4);
  bound(&limits->max_unfinished_bytes, memory / 4);
  bound(&limits->max_unfinished_bytes_per_connection, memory / 8);
  bound(&limits->max_output_bytes, memory / 8);
}

absl::Status ExplainListen(const absl::Status& status, const std::string& address,
                           std::string_view flag) {
  if (!absl::IsAlreadyExists(status)) return status;
  return AlreadyExists(
      "address {} is in use by another program: stop that program, or use another {}", address,
      flag);
}

}  // namespace

void Listeners::Register(std::string arguments) {
  RegisterGrpc();
  bulk_.RegisterImport(server_.get());
  bulk_.RegisterBackup(server_.get());
  RegisterStatus(std::move(arguments));
  ObserveImportCalls(server_.get(), &process_.metrics);
  tenancy_.authorizer()->Guard(server_.get());
  tenancy_.authorizer()->Guard(&router_);
}

absl::Status Listeners::Listen() {
  if (const auto port = server_->Listen(process_.config.server.addr); !port.ok()) {
    return ExplainListen(port.status(), process_.config.server.addr, "--addr");
  }
  if (!process_.config.server.status_addr.empty()) {
    if (const auto port = status_server_->Listen(process_.config.server.status_addr); !port.ok()) {
      return ExplainListen(port.status(), process_.config.server.status_addr, "--status-addr");
    }
  }
  RETURN_IF_ERROR(ServeProbes());
  transport_load_.emplace(&process_.files, &process_.clock, kServerThreads);
  SampleLoad();
  return absl::OkStatus();
}

absl::Status Listeners::ServeProbes() {
  if (process_.command.probe_addr.empty()) return absl::OkStatus();
  status_service_->Register(&probe_routes_);
  const auto paths = {"/ready", "/status"};
  return probe_server_.emplace(&probe_routes_, paths).Listen(process_.command.probe_addr);
}

void Listeners::Drain() {
  if (server_ != nullptr) server_->Drain(std::chrono::milliseconds(1'500));
}

void Listeners::Stop() {
  if (server_ != nullptr) server_->Stop();
  if (probe_server_) probe_server_->Stop();
  if (status_server_ != nullptr) status_server_->Stop();
}

rpc::ServerOptions Listeners::GrpcOptions() {
  rpc::ServerOptions options;
  options.loops = static_cast<int>(process_.config.server.grpc_concurrency);
  options.thread_name = kServerThreads;
  options.tls = process_.Tls();
  options.on_tls_reload = [this](const absl::Status& s) {
    if (s.ok()) {
      LOG_INFO(process_.log, "reloaded the TLS files");
    } else {
      LOG_ERROR(process_.log, "cannot load the new TLS files, keeping the old ones", {"error", s});
    }
  };
  options.limits.max_concurrent_streams =
      static_cast<uint32_t>(process_.config.server.grpc_concurrent_stream);
  options.limits.stream_window_bytes =
      static_cast<uint32_t>(process_.config.server.grpc_stream_initial_window_size.bytes);
  LeaveRoom(process_.memory_limit, &options.limits);
  rpc::LimitConnections(process_.config.server.max_connections, process_.memory_limit,
                        &options.limits);
  options.limits.max_connections = std::min<uint64_t>(
      options.limits.max_connections, process_.config.open_file_shares().grpc_connections);
  options.keepalive_interval = std::chrono::duration_cast<std::chrono::milliseconds>(
      process_.config.server.grpc_keepalive_time);
  options.keepalive_timeout = std::chrono::duration_cast<std::chrono::milliseconds>(
      process_.config.server.grpc_keepalive_timeout);
  return options;
}

void Listeners::RegisterGrpc() {
  server_ = std::make_unique<rpc::Server>(GrpcOptions());
  process_.AddCollector(std::bind_front(CollectRpcServer, std::cref(*server_)));
  rpc::ExportCertificates(*server_, "tikv", &process_.metrics);
  process_.AddCollector(std::bind_front(CollectConfig, &process_.live_config));

  BatchDependencies deps{&*apis_.gate,
                         &*apis_.raw_commands,
                         &apis_.transactions->commands,
                         &*apis_.health_feedback,
                         &process_.service_metrics,
                         &process_.calls,
                         &process_.clock,
                         &threads_.completions,
                         threads_.raft.shards()};
  deps.admission = &process_.admission;
  deps.coprocessor = &*apis_.coprocessor;
  deps.load = &process_.load_sampler;
  deps.tenants = tenancy_.gates();
  tikv_service_.emplace(deps, replication_.regions.get());
  tikv_service_->Register(server_.get());
  RegisterDestroyRange(server_.get(), &*apis_.gate, engines_.kv.get(), &threads_.background,
                       bulk_.range_changes(), &apis_.transactions->storage.safe_points());
  apis_.transactions->storage.deletions().SetCensus(
      CensusOfAllStores(&*replication_.pd, &replication_.channels, &threads_.completions));
  apis_.transactions->commands.ReportRangeDeletions(bulk_.range_changes());
  apis_.transactions->deadlocks.SetLockRights(
      std::bind_front(&TenantTable::MayLock, tenancy_.gates()->table));
  apis_.transactions->deadlocks.Register(server_.get(), process_.config.storage.max_key_size);
  RegisterSafeTs(server_.get(), &apis_.transactions->resolver);
  RegisterChangeData(server_.get(), &apis_.transactions->feed, tenancy_.gates());
  health_.Register(server_.get());
  debug_.emplace(DebugDependencies{
      engines_.kv.get(), replication_.regions.get(), &threads_.background, &threads_.compactions,
      replication_.identity.store, replication_.identity.cluster, replication_.identity.api,
      [this] { return process_.metrics.Text(); },
      [this] { return engines_.kv->RewriteBlobFiles(); }});
  debug_->Register(server_.get());
  RegisterModifyConfig(server_.get(), &process_.live_config, &threads_.background);
  diagnostics_.emplace(&process_.files, &threads_.background,
                       diagnostics::LogFiles(process_.config.log.file.filename,
                                             process_.config.log.file.max_backups),
                       process_.config.storage.data_dir);
  diagnostics_->Register(server_.get());
  RegisterReplicaService(server_.get(), replication_.identity.cluster, replication_.regions.get());
  RegisterLockFreeRegions(
      server_.get(), {replication_.identity.cluster, replication_.identity.store, engines_.kv.get(),
                      &apis_.transactions->resolver, &threads_.background});
  const bool has_transactions = replication_.identity.api != ApiVersion::kV1Ttl;
  RegisterLockPatrol(server_.get(), replication_.identity.cluster,
                     has_transactions ? &apis_.transactions->resolver : nullptr);
  // A false push would let feeds and backups pass a commit.
  rpc::RestrictToMembers(server_.get(), kLockPatrolPath, process_.config.security.member_cn);
  RegisterSafePointRefresh(server_.get(), &apis_.transactions->storage.safe_points());
  replication_.regions->RegisterServices(server_.get());
  for (const std::string_view path : kStoreToStoreMethods) {
    rpc::RestrictToMembers(server_.get(), path, process_.config.security.member_cn);
  }
  const auto list_stores = [this](auto done) { replication_.pd->GetAllStores(std::move(done)); };
  const auto full = [this](size_t unread) {
    return process_.memory_guard.Full(process_.clock.Now(), unread);
  };
  forwarder_.emplace(&replication_.channels, list_stores, &process_.clock,
                     ForwardLimits{.memory_full = full});
  forwarder_->Register(server_.get());
}

void Listeners::RegisterStatus(std::string arguments) {
  StatusDependencies deps;
  deps.config = &process_.live_config;
  deps.metrics = &process_.metrics;
  deps.admin = replication_.regions.get();
  deps.background = &threads_.background;
  deps.log = process_.log;
  deps.connected_to_pd = [this] { return replication_.reporter->connected(); };
  deps.serving = [this] { return !process_.stopping && replication_.regions->CaughtUp(); };
  deps.cpu_profile = [this](int duration, int hertz, auto done) {
    process_.profiler.Profile(&threads_.completions, std::chrono::seconds(duration), hertz,
                              std::move(done));
  };
  deps.heap_profile = [] { return HeapProfile(); };
  deps.command_line = std::move(arguments);
  deps.recorder = &process_.calls;
  status_service_.emplace(std::move(deps));
  status_service_->Register(&router_);
  RegisterSafeTs(&router_, &apis_.transactions->resolver);
  // Few patterns, and methods that have a handler: the labels stay few.
  metrics::Family<metrics::Histogram>& seconds = process_.metrics.AddHistogramFamily(
      "tikv_status_server_request_duration_seconds", "Duration of requests to the status server.",
      {"method", "path"}, metrics::ExponentialBounds(0.0001, 2, 24));
  router_.Observe(&process_.clock,
                  [&seconds](const std::string& method, const std::string& path, Duration took) {
                    seconds.With({method, path}).Observe(took);
                  });
  RegisterRecoveryInfo(&router_, engines_.kv.get(), &apis_.transactions->storage, &process_.clock,
                       &threads_.background);
  status_server_ = process_.NewStatusServer(&router_);
}

void Listeners::SampleLoad() {
  threads_.completions.PostAfter(std::chrono::seconds(1), [this] {
    apis_.health_feedback->set_transport_load(transport_load_->Sample());
    apis_.health_feedback->set_slow_score(replication_.SlowScore());
    process_.admission.OnWritePressure(engines_.kv->WritePressure());
    SampleLoad();
  });
}

}  // namespace tikv::server
