// kubectl-tikv: with it in the path, `kubectl tikv` works.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <functional>

#include "lib/base/build_info.h"
#include "lib/base/status.h"
#include "lib/config/command_line.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/program.h"
#include "operator/kubectl/commands.h"
#include "operator/kubectl/jobs.h"
#include "operator/kubectl/report.h"
#include "operator/node/connection.h"

namespace tikv_operator::kubectl {
namespace {

using Result = absl::StatusOr<std::string>;
using Command = std::function<Result(Commands*, absl::Time now)>;

// What the command line says.
struct Request {
  node::Options connection;
  std::string ns, home;
  std::string name;
  LogOptions logs;
  JobOptions job;
  ReportOptions report;
  std::string output;
  bool confirmed = false;
  bool in_cluster = false;  // This is a pod of the Kubernetes that it talks to.
  Command command;
};

CLI::App* Add(CLI::App* app, Request* request, const char* verb, const char* help, const char* of,
              bool required, Command command) {
  CLI::App* sub = app->add_subcommand(verb, help);
  sub->add_option("name", request->name, of)->required(required);
  sub->callback([request, command = std::move(command)] { request->command = command; });
  return sub;
}

constexpr char kCluster[] = "TikvCluster [the only one in the namespace]";
constexpr char kYesHelp[] = "Do it; without this flag it only explains the effects";

void AddJobs(CLI::App* app, Request* r) {
  JobOptions& job = r->job;
  CLI::App* backup =
      Add(app, r, "backup", "Back a cluster up now", kCluster, false,
          [r](Commands* c, absl::Time now) { return BackUp(c, r->name, r->job, now); });
  backup->add_flag("--incremental", job.incremental, "Only the changes since the latest backup");
  backup->add_flag("--no-wait", job.no_wait, "Only create the TikvBackup");

  CLI::App* promote =
      Add(app, r, "promote", "Make a standby the primary", "The standby's TikvCluster", true,
          [r](Commands* c, absl::Time) { return Promote(c, r->name, r->job); });
  CLI::Option* accept_loss = promote->add_flag(
      "--accept-loss", job.accept_loss,
      "Do not ask the primary to hand over; the commits that its log lacks are lost");
  promote
      ->add_flag("--detach", job.detach,
                 "Leave the bucket and the primary's backups alone: for a drill, or a lost bucket")
      ->excludes(accept_loss);

  CLI::App* quorum = app->add_subcommand(
      "recover-quorum", "Make regions serve again after most of their replicas are lost");
  quorum->add_option("stores", job.lost_stores, "The lost stores, as named by `status`")
      ->required();
  CLI::Option* yes = quorum->add_flag("--yes", job.confirmed, kYesHelp);
  quorum->add_flag("--dry-run", job.dry_run, "Only show which ranges may lose writes")
      ->excludes(yes);
  quorum->callback([r] {
    r->command = [r](Commands* c, absl::Time now) { return RecoverQuorum(c, r->job, now); };
  });

  CLI::App* pd = Add(
      app, r, "rebuild-pd", "Rebuild PD from the stores after all its volumes are lost", kCluster,
      false, [r](Commands* c, absl::Time now) { return RebuildPd(c, r->name, r->job, now); });
  pd->add_option("--lost", job.lost_stores, "Stores that are gone for good, too")->delimiter(',');
  pd->add_flag("--yes", job.confirmed, kYesHelp);
}

Result RunKubectl(const node::Options& connection, const std::vector<std::string>& args) {
  tikv::Program program{.arguments = {"kubectl"}, .shares_errors = true};
  std::vector<std::string>& all = program.arguments;
  if (!connection.kubeconfig.empty()) all.push_back("--kubeconfig=" + connection.kubeconfig);
  if (!connection.context.empty()) all.push_back("--context=" + connection.context);
  all.insert(all.end(), args.begin(), args.end());
  tikv::PosixClock clock;
  const tikv::MonotonicTime deadline = clock.Now() + std::chrono::seconds(30);
  return tikv::OutputOf(program, [&] { return clock.Now() >= deadline; });
}

PdAccess PdAccessOf(const Request& request) {
  PdAccess access{.kubectl = std::bind_front(RunKubectl, request.connection)};
  if (request.in_cluster) {
    access.fetch = [](const tikv::http::ClientOptions& options, const std::string& url) {
      return tikv::http::Client(options).Fetch({.url = url});
    };
  }
  return access;
}

Result WriteReport(Commands* commands, const Request& request, absl::Time now) {
  tikv::PosixFileSystem fs;
  ASSIGN_OR_RETURN(const std::string cluster, commands->NameOf(request.name));
  std::string path = request.output;
  if (path.empty())
    path = cluster + absl::FormatTime("-report-%Y%m%d-%H%M%S.tar.gz", now, absl::UTCTimeZone());
  if (path == "-" && ::isatty(STDOUT_FILENO) == 1)
    return tikv::InvalidArgument("standard output is a terminal: redirect it to a file");
  if (path != "-" && fs.Exists(path)) return tikv::AlreadyExists("{} exists already", path);
  fmt::print(stderr, "collecting the report of {}/{}\n", commands->ns(), cluster);
  ASSIGN_OR_RETURN(const Report report,
                   CollectReport(commands->client(), {&api::kTikvClusters, commands->ns(), cluster},
                                 PdAccessOf(request), request.report, now));
  for (const std::string& line : report.missing) fmt::print(stderr, "missing: {}\n", line);
  ASSIGN_OR_RETURN(std::string archive, TarGzip("tikv-report", report.files, now));
  if (path == "-") return archive;
  RETURN_IF_ERROR(tikv::WriteFileAtomic(&fs, path, archive));
  return fmt::format("wrote {} with {} files\n", path, report.files.size());
}

void AddReport(CLI::App* app, Request* r) {
  CLI::App* report =
      Add(app, r, "report",
          "Archive objects, events, logs and PD's state, without secrets or users' keys", kCluster,
          false, [r](Commands* c, absl::Time now) { return WriteReport(c, *r, now); });
  report->add_option("-o,--output", r->output,
                     "File, or - for standard output [CLUSTER-report-TIME.tar.gz]");
  report->add_option("--lines", r->report.lines, "Lines per log")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  report->add_option("--max-mib", r->report.max_mib, "Size limit before compression")
      ->check(CLI::Range(1, 1024))
      ->capture_default_str();
  report->add_option("--operator-namespace", r->report.operator_ns,
                     "Where the operator runs [any namespace]");
}

void AddCommands(CLI::App* app, Request* r) {
  constexpr char kInstance[] = "Store or PD member, as named by `status`";
  Add(app, r, "status", "Show a cluster's state and what the operator is waiting for", kCluster,
      false, [r](Commands* c, absl::Time now) { return c->Status(r->name, now); });
  Add(app, r, "stores", "Show only the cluster's stores", kCluster, false,
      [r](Commands* c, absl::Time) { return c->Stores(r->name); });
  Add(app, r, "decommission", "Replace a store or PD member, moving its data away first", kInstance,
      true, [r](Commands* c, absl::Time) { return c->Decommission(r->name); });
  Add(app, r, "evict", "Keep leaders off a store, for example before node maintenance",
      "Store, as named by `status`", true,
      [r](Commands* c, absl::Time) { return c->Evict(r->name); });
  Add(app, r, "cancel", "Cancel a decommission or an eviction", kInstance, true,
      [r](Commands* c, absl::Time) { return c->Cancel(r->name); });
  Add(app, r, "restart", "Do a rolling restart, without failing requests",
      "Cluster, group, store or PD member", true,
      [r](Commands* c, absl::Time now) { return c->Restart(r->name, now); });
  Add(app, r, "pause", "Pause the operator's management of a cluster", kCluster, false,
      [r](Commands* c, absl::Time) { return c->SetPaused(r->name, true); });
  Add(app, r, "resume", "Resume the operator's management of a cluster", kCluster, false,
      [r](Commands* c, absl::Time) { return c->SetPaused(r->name, false); });
  Add(app, r, "stop", "Stop all pods of a cluster and keep its volumes", kCluster, false,
      [r](Commands* c, absl::Time) { return c->SetStopped(r->name, true); });
  Add(app, r, "start", "Start a stopped cluster", kCluster, false,
      [r](Commands* c, absl::Time) { return c->SetStopped(r->name, false); });
  Add(app, r, "recover-pd", "Rebuild PD from one member after it has lost its quorum for good",
      "The surviving PD member, as named by `status`", true,
      [r](Commands* c, absl::Time now) { return c->RecoverPd(r->name, r->confirmed, now); })
      ->add_flag("--yes", r->confirmed, kYesHelp);
  AddJobs(app, r);
  CLI::App* logs = Add(app, r, "logs", "Show the last lines of logs", "Cluster, store or PD member",
                       true, [r](Commands* c, absl::Time) { return c->Logs(r->name, r->logs); });
  logs->add_option("--lines", r->logs.lines, "Lines per pod")->capture_default_str();
  logs->add_option("-c,--container", r->logs.container, "Container [pd, tikv or tidb]");
  logs->add_flag("-p,--previous", r->logs.previous, "Show the log from before the last restart");
  AddReport(app, r);
  Add(app, r, "debug", "Print objects and logs as JSON, unredacted; to share them, use `report`",
      kCluster, false, [r](Commands* c, absl::Time) { return c->Debug(r->name); });
}

Result Run(Request* request) {
  tikv::PosixFileSystem fs;
  tikv::PosixClock clock;
  tikv::metrics::Registry metrics;
  std::string& files = request->connection.kubeconfig_list;
  if (files.empty() && !request->home.empty()) files = request->home + "/.kube/config";
  ASSIGN_OR_RETURN(const kube::Config config, node::FindCluster(request->connection, &fs));
  ASSIGN_OR_RETURN(const node::Connection connection,
                   node::Connect(config, std::chrono::seconds(30), &fs, &clock, &metrics));
  const auto own = kube::InClusterConfig(&fs, request->connection.service_host,
                                         request->connection.service_port);
  request->in_cluster = own.ok() && own->server.base_url == config.server.base_url;
  Commands commands(connection.client.get(), request->ns.empty() ? config.ns : request->ns);
  return request->command(&commands, absl::FromUnixNanos(clock.Wall().nanos));
}

int Main(int argc, char** argv) {
  CLI::App app{"kubectl tikv: inspect and manage the TiKV clusters that tikv-operator runs",
               "kubectl tikv"};
  Request request;
  app.set_help_flag("-h,--help", "Print this text and exit");
  app.set_version_flag("-V,--version", "kubectl-tikv " + tikv::BuildDescription());
  app.footer(
      "Examples:\n"
      "  kubectl tikv status\n"
      "  kubectl tikv decommission basic-tikv-2 -n kv\n"
      "  kubectl tikv report basic");
  app.fallthrough();
  app.require_subcommand(1);
  app.add_option("-n,--namespace", request.ns, "Namespace [the context's namespace]");
  app.add_option("--kubeconfig", request.connection.kubeconfig,
                 "Kubeconfig file [the files in $KUBECONFIG, merged, or ~/.kube/config]");
  app.add_option("--context", request.connection.context, "Kubeconfig context [the current one]");
  // Hidden: these come from the environment.
  node::Options& connection = request.connection;
  app.add_option("--kubeconfig-list", connection.kubeconfig_list)->envname("KUBECONFIG")->group("");
  app.add_option("--service-host", connection.service_host)
      ->envname("KUBERNETES_SERVICE_HOST")
      ->group("");
  app.add_option("--service-port", connection.service_port)
      ->envname("KUBERNETES_SERVICE_PORT")
      ->group("");
  app.add_option("--home", request.home)->envname("HOME")->group("");
  AddCommands(&app, &request);
  if (const auto end = tikv::config::Parse(&app, argc, argv)) {
    std::fputs(end->text.c_str(), end->asked ? stdout : stderr);
    return end->asked ? 0 : 2;
  }
  Result result = Run(&request);
  if (result.ok()) {
    const size_t written = std::fwrite(result->data(), 1, result->size(), stdout);
    if (written == result->size() && std::fflush(stdout) == 0) return 0;
    result = tikv::ErrnoStatus(errno, "writing to standard output");
  }
  const std::string_view why = tikv::Message(result.status());
  std::fprintf(stderr, "kubectl tikv: %.*s\n", static_cast<int>(why.size()), why.data());
  return 1;
}

}  // namespace
}  // namespace tikv_operator::kubectl

int main(int argc, char** argv) { return tikv_operator::kubectl::Main(argc, argv); }
