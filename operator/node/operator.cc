#include "operator/node/operator.h"

#include <link.h>
#include <malloc.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <future>

#include "lib/base/build_info.h"
#include "lib/base/status.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/machine.h"
#include "lib/env/posix/stop_signals.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/http/server.h"
#include "lib/log/logger.h"
#include "lib/metrics/process.h"
#include "operator/kube/lease.h"
#include "operator/node/cluster_metrics.h"
#include "operator/node/clusters.h"
#include "operator/node/connection.h"
#include "operator/node/pds.h"
#include "operator/node/sql_client.h"

namespace tikv_operator::node {
namespace {

using tikv::http::Response;

constexpr std::chrono::seconds kCallTimeout{30};
constexpr std::chrono::seconds kLeaseCallTimeout{3};  // Well within the lease's margin.
constexpr tikv::Duration kLookAgain = std::chrono::milliseconds(100);
constexpr tikv::Duration kBeat = std::chrono::seconds(5);
constexpr tikv::Duration kHung = std::chrono::minutes(1);
constexpr size_t kQueuedLogLines = 256;

// Half of the code in memory is of libraries that only the start needed.  What is wanted again
// comes from the page cache.
void ForgetCode() {
  const auto forget = [](dl_phdr_info* library, size_t, void*) {
    const auto page = static_cast<uintptr_t>(getpagesize());
    for (int i = 0; i < library->dlpi_phnum; ++i) {
      const ElfW(Phdr)& part = library->dlpi_phdr[i];
      if (part.p_type != PT_LOAD || (part.p_flags & PF_W) != 0) continue;
      const uintptr_t begin = library->dlpi_addr + part.p_vaddr;
      const uintptr_t start = begin / page * page;
      madvise(reinterpret_cast<void*>(start), begin + part.p_memsz - start, MADV_DONTNEED);
    }
    return 0;
  };
  dl_iterate_phdr(forget, nullptr);
}

// Waits until the strand has done all that it was given before; false: it takes too long.
bool Drain(tikv::Executor* strand, std::chrono::seconds limit) {
  auto done = std::make_shared<std::promise<void>>();
  std::future<void> future = done->get_future();
  strand->Post([done] { done->set_value(); });
  return future.wait_for(limit) == std::future_status::ready;
}

// Clusters that are looked after together: those of one namespace, or all.
struct Scope {
  std::unique_ptr<Cache> cache;
  std::unique_ptr<Clusters> clusters;
};

struct Operator {
  explicit Operator(Options o) : options(std::move(o)) {}
  ~Operator() { Stop(); }

  absl::Status Start();
  void Stop();
  absl::Status Connect();
  void MakeParts();
  absl::Status Serve();
  void Beat();
  void BeginWhenReady();
  Response Health();
  Response Readiness();
  Scope MakeScope(const std::string& ns);
  kube::Outcome Pass(const std::string& cluster);
  bool IsLeader() const { return !options.elect || lease->held(); }
  bool Synced() const {
    return std::ranges::all_of(scopes, [](const auto& s) { return s.second.cache->synced(); });
  }

  const Options options;
  std::string home;  // Our own namespace.

  // Destroyed from below: what is used after what uses it.
  tikv::PosixClock clock;
  tikv::PosixFileSystem fs;
  tikv::Random random{tikv::EntropySeed()};
  tikv::Random lease_random{tikv::EntropySeed()};  // Another strand's.
  tikv::log::Logger log{tikv::log::StderrOutput(kQueuedLogLines), &clock, options.log_level};
  tikv::metrics::Registry metrics;
  Connection connection, lease_connection;
  HttpPds pds{&clock};

  tikv::ThreadExecutor strand{{.name = "kube"}, &clock};
  tikv::ThreadExecutor lease_strand{{.name = "lease"}, &clock};
  tikv::ThreadExecutor events_strand{{.name = "events", .max_queued = 1000}, &clock};
  tikv::ThreadPool workers{{.name = "pass", .threads = static_cast<size_t>(options.workers)}};
  tikv::ThreadPool pd_pool{{.name = "pd", .threads = 256}};  // One for each PD that hangs.

  std::unique_ptr<kube::EventRecorder> events;
  std::unique_ptr<kube::Controller> controller;
  std::map<std::string, Scope> scopes;  // By namespace; "": all.
  std::unique_ptr<kube::Lease> lease;

  tikv::http::Router router;
  std::unique_ptr<tikv::http::Server> server;
  std::atomic<bool> leads = false, lost = false, stopping = false;
  std::atomic<int64_t> last_beat = 0;
  uint64_t collector = 0;
};

absl::Status Operator::Connect() {
  ASSIGN_OR_RETURN(kube::Config config, FindCluster(options, &fs));
  home = config.ns;
  config.server.on_tls_reload = [log = log](const absl::Status& s) {
    if (!s.ok())
      LOG_ERROR(log, "cannot load the new TLS files, keeping the old ones", {"error", s});
  };
  ASSIGN_OR_RETURN(connection, node::Connect(config, kCallTimeout, &fs, &clock, &metrics));
  // Of its own: the lease must not wait behind other calls.
  ASSIGN_OR_RETURN(lease_connection,
                   node::Connect(std::move(config), kLeaseCallTimeout, &fs, &clock, &metrics));
  return absl::OkStatus();
}

void Operator::MakeParts() {
  kube::Client* client = connection.client.get();
  events =
      std::make_unique<kube::EventRecorder>(client, &events_strand, &clock, "tikv-operator", log);
  controller = std::make_unique<kube::Controller>(
      kube::ControllerPorts{&strand, &workers, &clock, &metrics, log}, "tikvcluster",
      options.workers, [this](const std::string& cluster) { return Pass(cluster); });
  for (const std::string& ns : options.namespaces) scopes[ns] = MakeScope(ns);
  if (scopes.empty()) scopes[""] = MakeScope("");
  collector = metrics.AddCollector([this](tikv::metrics::Samples* samples) {
    if (!IsLeader()) return;  // Else every cluster would show twice.
    for (const auto& [ns, scope] : scopes) {
      for (const std::string& cluster : scope.cache->Clusters()) {
        AddClusterSamples(scope.cache->Observe(cluster), samples);
      }
    }
  });
  const std::string holder = fmt::format("{}_{:016x}", options.host_name, lease_random.Next());
  lease = std::make_unique<kube::Lease>(
      kube::LeasePorts{lease_connection.client.get(), &lease_strand, &clock, &lease_random,
                       &metrics, log},
      kube::LeaseOptions{.ns = home, .name = "tikv-operator", .holder = holder},
      [this] { leads = true; },
      [this] {
        lost = true;
        kill(getpid(), SIGTERM);
      });
}

Scope Operator::MakeScope(const std::string& ns) {
  kube::Client* client = connection.client.get();
  Scope scope;
  scope.cache = std::make_unique<Cache>(
      kube::Reflector::Ports{client, &strand, &clock, &random, log}, ns,
      [this](const std::string& cluster, kube::Lane lane) { controller->Add(cluster, lane); });
  scope.clusters = std::make_unique<Clusters>(ClusterPorts{
      scope.cache.get(), client, events.get(), &pds,
      [this](const Credentials& who) { return std::make_unique<HttpPds>(&clock, who); }, &clock,
      [this] { return IsLeader(); }, log, options.allow_privileged_pods, &pd_pool,
      [this](const std::string& cluster) { controller->Add(cluster, kube::Lane::kSoon); },
      RunSqlAsRoot});
  return scope;
}

kube::Outcome Operator::Pass(const std::string& cluster) {
  const auto own = scopes.find(cluster.substr(0, cluster.find('/')));
  return (own != scopes.end() ? own : scopes.begin())->second.clusters->Pass(cluster);
}

// --- Probes.

void Operator::Beat() {
  last_beat = clock.Now().nanos;
  strand.PostAfter(kBeat, [this] { Beat(); });
}

Response Operator::Health() {
  const tikv::Duration since = clock.Now() - tikv::MonotonicTime{last_beat};
  return since < kHung ? Response::Text(200, "ok\n") : Response::Text(500, "a thread hangs\n");
}

Response Operator::Readiness() {
  if (stopping) return Response::Text(503, "stopping\n");
  if (Synced()) return Response::Text(200, "ok\n");
  absl::Status why;
  for (const auto& [ns, scope] : scopes) why.Update(scope.cache->failing());
  return Response::Text(503, fmt::format("the initial lists are not complete{}{}\n",
                                         why.ok() ? "" : ": ", tikv::Message(why)));
}

absl::Status Operator::Serve() {
  using tikv::http::Request;
  using tikv::http::Responder;
  router.Handle("GET", "/healthz", [this](Request, Responder r) { r.Send(Health()); });
  router.Handle("GET", "/readyz", [this](Request, Responder r) { r.Send(Readiness()); });
  router.Handle("GET", "/metrics",
                [this](Request, Responder r) { r.Send(Response::Text(200, metrics.Text())); });
  const tikv::http::ServerOptions bounds{.cores = [this] { return tikv::MachineCores(&fs); }};
  server = std::make_unique<tikv::http::Server>(bounds, &router);
  return server->Listen(options.http_address).status();
}

// A pass over half-filled caches would take what it does not see for gone.
void Operator::BeginWhenReady() {
  if (Synced() && (leads || !options.elect)) {
    LOG_INFO(log, "working");
    malloc_trim(0);  // Of the lists that filled the caches.
    ForgetCode();
    return controller->Start();
  }
  strand.PostAfter(kLookAgain, [this] { BeginWhenReady(); });
}

// --- Life.

absl::Status Operator::Start() {
  log.InstallFatalHook();
  tikv::metrics::AddProcessMetrics(&metrics);
  RETURN_IF_ERROR(Connect());
  MakeParts();
  RETURN_IF_ERROR(Serve());
  LOG_INFO(log, "started", {"version", tikv::BuildVersion()}, {"commit", tikv::BuildCommit()},
           {"address", options.http_address});
  strand.Post([this] {
    Beat();
    for (auto& [ns, scope] : scopes) scope.cache->Start();
    BeginWhenReady();
  });
  if (options.elect) lease->Start();
  return absl::OkStatus();
}

void Operator::Stop() {
  if (stopping.exchange(true) || lease == nullptr) return;
  LOG_INFO(log, "stopping");
  auto idle = std::make_shared<std::promise<void>>();
  std::future<void> passes_ended = idle->get_future();
  controller->Stop([idle] { idle->set_value(); });
  passes_ended.wait_for(std::chrono::seconds(30));
  Drain(&events_strand, std::chrono::seconds(5));
  lease_strand.Post([this] { lease->Release(); });
  Drain(&lease_strand, std::chrono::seconds(5));
  if (server != nullptr) server->Stop();
  workers.Stop();
  pd_pool.Stop();
  lease_strand.Stop();
  events_strand.Stop();
  strand.Stop();
  LOG_INFO(log, "stopped");
}

}  // namespace

absl::StatusOr<int> RunOperator(Options options) {
  mallopt(M_ARENA_MAX, 2);  // A dozen threads that mostly sleep need no heap each.
  const sigset_t signals = tikv::BlockSignals({SIGTERM, SIGINT});
  Operator op(std::move(options));
  RETURN_IF_ERROR(op.Start());
  int signal = 0;
  sigwait(&signals, &signal);
  op.Stop();
  return op.lost ? 1 : 0;
}

}  // namespace tikv_operator::node
