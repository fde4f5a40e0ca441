// The node's addresses: gRPC services, the status address, and what they need.
#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "lib/base/status.h"
#include "lib/diagnostics/log_search.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/server_metrics.h"
#include "server/node/config_service.h"
#include "server/node/heap_profile.h"
#include "server/node/lock_free_regions.h"
#include "server/node/node_impl.h"
#include "server/node/recovery_info.h"
#include "server/node/replica_service.h"
#include "server/service/destroy_range.h"
#include "server/service/safe_ts_service.h"

namespace tikv::server {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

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

}  // namespace

absl::Status Node::Impl::Serve() {
  health_feedback_.emplace(identity_.store, &clock_);
  gate_.emplace(identity_.cluster, identity_.api, &clock_);
  StartStorage();
  ConfigureQuota(config_.quota);
  RegisterGrpc();
  RegisterImport();
  RegisterBackup();
  RegisterStatus();
  ObserveImportCalls(server_.get(), &metrics_);
  if (config_.storage.reserve_space.bytes > 0) WatchDisks();  // Before the first write arrives.
  if (const auto port = server_->Listen(config_.server.addr); !port.ok()) {
    return ExplainListen(port.status(), config_.server.addr, "--addr");
  }
  if (!config_.server.status_addr.empty()) {
    if (const auto port = status_server_->Listen(config_.server.status_addr); !port.ok()) {
      return ExplainListen(port.status(), config_.server.status_addr, "--status-addr");
    }
  }
  RETURN_IF_ERROR(ServeProbes());
  transport_load_.emplace(&files_, &clock_, kServerThreads);
  SampleLoad();
  FlushDeletedLocks();
  FollowConfig();
  return absl::OkStatus();
}

absl::Status Node::Impl::ServeProbes() {
  if (command_.probe_addr.empty()) return absl::OkStatus();
  status_service_->Register(&probe_routes_);
  const auto paths = {"/ready", "/status"};
  return probe_server_.emplace(&probe_routes_, paths).Listen(command_.probe_addr);
}

absl::Status Node::Impl::ExplainListen(const absl::Status& status, const std::string& address,
                                       std::string_view flag) const {
  if (!absl::IsAlreadyExists(status)) return status;
  return AlreadyExists(
      "address {} is in use by another program: stop that program, or use another {}", address,
      flag);
}

void Node::Impl::RegisterGrpc() {
  rpc::ServerOptions options;
  options.loops = static_cast<int>(config_.server.grpc_concurrency);
  options.thread_name = kServerThreads;
  options.tls = Tls();
  options.on_tls_reload = [this](const absl::Status& s) {
    if (s.ok()) {
      LOG_INFO(log_, "reloaded the TLS files");
    } else {
      LOG_ERROR(log_, "cannot load the new TLS files, keeping the old ones", {"error", s});
    }
  };
  options.limits.max_concurrent_streams =
      static_cast<uint32_t>(config_.server.grpc_concurrent_stream);
  options.limits.stream_window_bytes =
      static_cast<uint32_t>(config_.server.grpc_stream_initial_window_size.bytes);
  LeaveRoom(memory_limit_, &options.limits);
  options.limits.max_connections = std::min<uint64_t>(options.limits.max_connections,
                                                      config_.open_file_shares().grpc_connections);
  options.keepalive_interval =
      std::chrono::duration_cast<milliseconds>(config_.server.grpc_keepalive_time);
  options.keepalive_timeout =
      std::chrono::duration_cast<milliseconds>(config_.server.grpc_keepalive_timeout);
  server_ = std::make_unique<rpc::Server>(options);
  rpc_metrics_.emplace(server_.get(), &metrics_);
  rpc::ExportCertificates(*server_, "tikv", &metrics_);
  config_metrics_.emplace(&live_config_, &metrics_);

  BatchDependencies deps{&*gate_,
                         &*raw_commands_,
                         &transactions_->commands,
                         &*health_feedback_,
                         &service_metrics_,
                         &calls_,
                         &clock_,
                         &completions_,
                         raft_threads_.shards()};
  deps.admission = &admission_;
  deps.coprocessor = &*coprocessor_;
  deps.load = &load_sampler_;
  tikv_service_.emplace(deps, regions_.get());
  tikv_service_->Register(server_.get());
  RegisterDestroyRange(server_.get(), &*gate_, engine_.get(), &background_, ChangeReporter());
  transactions_->commands.ReportRangeDeletions(ChangeReporter());
  transactions_->deadlocks.Register(server_.get(), config_.storage.max_key_size);
  RegisterSafeTs(server_.get(), &transactions_->resolver);
  health_.Register(server_.get());
  debug_.emplace(DebugDependencies{engine_.get(), regions_.get(), &background_, &compactions_,
                                   identity_.store, identity_.cluster, identity_.api,
                                   [this] { return metrics_.Text(); }});
  debug_->Register(server_.get());
  RegisterModifyConfig(server_.get(), &live_config_, &background_);
  diagnostics_.emplace(
      &files_, &background_,
      diagnostics::LogFiles(config_.log.file.filename, config_.log.file.max_backups),
      config_.storage.data_dir);
  diagnostics_->Register(server_.get());
  RegisterReplicaService(server_.get(), identity_.cluster, regions_.get());
  RegisterLockFreeRegions(server_.get(), {identity_.cluster, identity_.store, engine_.get(),
                                          &transactions_->resolver, &background_});
  RegisterSafePointRefresh(server_.get(), &transactions_->storage.safe_points());
  regions_->RegisterServices(server_.get());
  for (const std::string_view path : kStoreToStoreMethods) {
    rpc::RestrictToMembers(server_.get(), path, config_.security.member_cn);
  }
  const auto list_stores = [this](auto done) { pd_->GetAllStores(std::move(done)); };
  const auto full = [this](size_t unread) { return memory_guard_.Full(clock_.Now(), unread); };
  forwarder_.emplace(&channels_, list_stores, &clock_, ForwardLimits{.memory_full = full});
  forwarder_->Register(server_.get());
}

void Node::Impl::RegisterStatus() {
  StatusDependencies deps;
  deps.config = &live_config_;
  deps.metrics = &metrics_;
  deps.admin = regions_.get();
  deps.background = &background_;
  deps.log = log_;
  deps.connected_to_pd = [this] { return reporter_->connected(); };
  deps.serving = [this] { return !stopping_ && regions_->CaughtUp(); };
  deps.cpu_profile = [this](int duration, int hertz, auto done) {
    ProfileCpu(duration, hertz, std::move(done));
  };
  deps.heap_profile = [] { return HeapProfile(); };
  deps.command_line = command_line_;
  deps.recorder = &calls_;
  status_service_.emplace(std::move(deps));
  status_service_->Register(&router_);
  RegisterSafeTs(&router_, &transactions_->resolver);
  // Few patterns, and methods that have a handler: the labels stay few.
  metrics::Family<metrics::Histogram>& seconds = metrics_.AddHistogramFamily(
      "tikv_status_server_request_duration_seconds", "Duration of requests to the status server.",
      {"method", "path"}, metrics::ExponentialBounds(0.0001, 2, 24));
  router_.Observe(
      &clock_, [&seconds](const std::string& method, const std::string& path, Duration took) {
        seconds.With({method, path}).Observe(std::chrono::duration<double>(took).count());
      });
  RegisterRecoveryInfo(&router_, engine_.get(), &transactions_->storage, &clock_, &background_);
  status_server_ = NewStatusServer(&router_);
}

std::unique_ptr<http::Server> Node::Impl::NewStatusServer(http::Router* router) {
  if (!config_.security.cert_allowed_cn.empty()) {
    router->Intercept([this](http::Request& request, std::unique_ptr<http::Responder>& responder) {
      return RefuseStranger(request, responder);
    });
  }
  http::ServerOptions options;
  options.thread_name = "status-server";
  options.max_body_bytes = 1 << 20;
  options.max_connections =
      std::min<uint64_t>(options.max_connections, config_.open_file_shares().status_connections);
  options.cores = [this] { return MachineCores(&files_); };
  options.tls.ca_path = config_.security.ca_path;
  options.tls.cert_path = config_.security.cert_path;
  options.tls.key_path = config_.security.key_path;
  return std::make_unique<http::Server>(options, router);
}

// Whose name is not on the list may only look at what monitoring needs.
bool Node::Impl::RefuseStranger(http::Request& request,
                                std::unique_ptr<http::Responder>& responder) const {
  const std::vector<std::string> allowed = Tls().allowed_names;
  if (std::find(allowed.begin(), allowed.end(), request.common_name) != allowed.end()) return false;
  if (request.method == "GET") {
    for (const char* open : {"/metrics", "/status", "/config", "/debug/pprof/profile"}) {
      if (request.target.substr(0, request.target.find('?')) == open) return false;
    }
  }
  responder->Send(http::Response::Text(403, "certificate role error\n"));
  return true;
}

rpc::TlsFiles Node::Impl::Tls() const {
  return {config_.security.ca_path, config_.security.cert_path, config_.security.key_path,
          rpc::AdmittedNames(config_.security.cert_allowed_cn, config_.security.member_cn)};
}

void Node::Impl::ProfileCpu(int duration, int hertz, Callback<absl::StatusOr<std::string>> done) {
  completions_.Post([this, duration, hertz, done = std::move(done)]() mutable {
    if (absl::Status s = profiler_.Start(hertz); !s.ok()) return std::move(done)(std::move(s));
    completions_.PostAfter(seconds(duration), [this, done = std::move(done)]() mutable {
      std::move(done)(profiler_.Finish());
    });
  });
}

// Every commit leaves a tombstone among the locks.  A failed flush shows as a background error.
void Node::Impl::FlushDeletedLocks() {
  completions_.PostAfter(seconds(1), [this] {
    background_.Post([this] {
      engine_->FlushIdleTombstones(engine::Cf::kLock).IgnoreError();
      FlushDeletedLocks();
    });
  });
}

void Node::Impl::SampleLoad() {
  completions_.PostAfter(seconds(1), [this] {
    health_feedback_->set_transport_load(transport_load_->Sample());
    health_feedback_->set_slow_score(ReportedSlowScore());
    admission_.OnWritePressure(engine_->WritePressure());
    SampleLoad();
  });
}

}  // namespace tikv::server
