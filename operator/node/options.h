// The command line of tikv-operator.
#pragma once

#include <string>
#include <vector>

#include "lib/log/level.h"

namespace tikv_operator::node {

// What it asks for.
struct Options {
  enum class Action {
    kRun,          // The operator itself.
    kCheck,        // Whether it could run here.
    kDefinitions,  // Its custom resource definitions, printed.
    kPrint,        // `text`, and end well.
    kFail,         // `text`, and end badly.
  };
  Action action = Action::kRun;
  std::string text;

  std::string kubeconfig;               // One file, which must exist.
  std::string kubeconfig_list;          // $KUBECONFIG, used without `kubeconfig`.
  std::string context;                  // Of the kubeconfig; empty: the current one.
  std::vector<std::string> namespaces;  // That it looks at; none: all.
  std::string http_address = "[::]:8080";
  bool elect = true;  // Work only while holding the lease.
  int workers = 4;
  bool allow_privileged_pods = false;  // In podTemplate.
  tikv::log::Level log_level = tikv::log::Level::kInfo;

  // What Kubernetes tells its pods by the environment.
  std::string service_host, service_port, host_name = "tikv-operator";
};

// Never fails: a mistake is an action, too.
Options ParseOptions(int argc, char** argv);

}  // namespace tikv_operator::node
