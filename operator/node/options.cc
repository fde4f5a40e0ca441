#include "operator/node/options.h"

#include <fmt/core.h>

#include "lib/base/build_info.h"
#include "lib/config/command_line.h"

namespace tikv_operator::node {
namespace {

constexpr char kFooter[] =
    "In a pod no options are needed: the operator uses the in-cluster configuration.\nElsewhere it "
    "reads a kubeconfig, as kubectl does.\nExamples:\n  tikv-operator                              "
    "run, for all namespaces\n  tikv-operator --namespaces kv              run, for one\n  "
    "tikv-operator check --kubeconfig ~/.kube/config\n  tikv-operator crds | kubectl apply "
    "--server-side -f -\nIt serves /metrics, /healthz and /readyz.  On SIGTERM it finishes the "
    "work in progress and\nexits, and another replica takes over within seconds.";

void DeclareConnection(CLI::App* app, Options* options) {
  app->add_option("--kubeconfig", options->kubeconfig,
                  "Kubeconfig file [the files in $KUBECONFIG, merged]");
  app->add_option("--context", options->context, "Kubeconfig context [the current one]");
  app->add_option("-n,--namespaces", options->namespaces,
                  "Manage clusters in these namespaces only: a,b [all]")
      ->delimiter(',');
  // Hidden: only ever from the environment.
  app->add_option("--kubeconfig-list", options->kubeconfig_list)->envname("KUBECONFIG")->group("");
  app->add_option("--service-host", options->service_host)
      ->envname("KUBERNETES_SERVICE_HOST")
      ->group("");
  app->add_option("--service-port", options->service_port)
      ->envname("KUBERNETES_SERVICE_PORT")
      ->group("");
  app->add_option("--host-name", options->host_name)->envname("HOSTNAME")->group("");
}

void DeclareRunning(CLI::App* app, Options* options, std::string* level) {
  app->add_option("--http-addr", options->http_address, "Listen address for metrics and probes")
      ->capture_default_str();
  app->add_option("--workers", options->workers, "Number of clusters reconciled concurrently")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  app->add_flag("--elect,!--no-elect", options->elect,
                "Use leader election, so that only one replica is active [on]");
  app->add_flag("--allow-privileged-pods", options->allow_privileged_pods,
                "Allow TikvClusters to ask for host paths, host networking and other privileges");
  app->add_option("-L,--log-level", *level, "debug, info, warn or error")->capture_default_str();
}

Options Ended(Options::Action action, std::string text) {
  Options options;
  options.action = action;
  options.text = std::move(text);
  return options;
}

}  // namespace

Options ParseOptions(int argc, char** argv) {
  using Action = Options::Action;
  CLI::App app{"tikv-operator: runs TiKV clusters on Kubernetes", "tikv-operator"};
  Options options;
  std::string level = "info";
  app.set_help_flag("-h,--help", "Print this text and exit");
  app.set_version_flag("-V,--version", "tikv-operator " + tikv::BuildDescription());
  app.footer(kFooter);
  app.fallthrough();  // --kubeconfig may stand after the command, too.
  app.require_subcommand(0, 1);
  DeclareConnection(&app, &options);
  DeclareRunning(&app, &options, &level);
  app.add_subcommand("run", "Run the operator (the default command)");
  app.add_subcommand("check", "Check the connection, permissions and CRDs that the operator needs")
      ->callback([&] { options.action = Action::kCheck; });
  app.add_subcommand("crds", "Print the custom resource definitions")->callback([&] {
    options.action = Action::kDefinitions;
  });
  if (auto end = tikv::config::Parse(&app, argc, argv)) {
    return Ended(end->asked ? Action::kPrint : Action::kFail, std::move(end->text));
  }
  const std::optional<tikv::log::Level> parsed = tikv::log::ParseLevel(level);
  if (!parsed)
    return Ended(Action::kFail, fmt::format("tikv-operator: unknown log level {}\n", level));
  options.log_level = *parsed;
  return options;
}

}  // namespace tikv_operator::node
