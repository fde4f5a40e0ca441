// Where the API server is and who we are to it.
#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>

#include "lib/env/file_system.h"
#include "lib/http/rest_client.h"
#include "operator/kube/exec_plugin.h"

namespace tikv_operator::kube {

// How to reach a cluster; a plain value.
struct Config {
  tikv::http::RestClientOptions server;
  std::string token;       // Sent as it is...
  std::string token_path;  // ...or read from here, again and again: projected tokens expire.
  std::string ns;          // Ours; "default" when nobody says.
  std::optional<ExecPlugin> exec;     // Set only if there is no token or client certificate.
  tikv::http::Headers impersonation;  // Impersonate-User and its companions.
};

// As every pod finds it: the address from the environment, the rest in files.  `host` and `port`
// are KUBERNETES_SERVICE_HOST and _PORT.  FailedPrecondition when this is no pod.
absl::StatusOr<Config> InClusterConfig(tikv::FileSystem* fs, std::string_view host,
                                       std::string_view port);

// From a kubeconfig file, as kubectl reads it; an empty `context` means its current one. Relative
// paths are relative to the file. A setting of the chosen context that we cannot honour is
// Unimplemented: auth-provider, passwords, proxies other than http:// without a password, and
// impersonating several groups.
absl::StatusOr<Config> KubeConfig(tikv::FileSystem* fs, const std::string& path,
                                  const std::string& context);

// The same from a colon-separated list of files, as in $KUBECONFIG. Missing files are skipped. The
// first file to set current-context, or to define a context, cluster or user of some name, wins.
// FailedPrecondition when none of the files exists.
absl::StatusOr<Config> MergedKubeConfig(tikv::FileSystem* fs, const std::string& paths,
                                        const std::string& context);

}  // namespace tikv_operator::kube
