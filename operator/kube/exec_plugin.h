// Credential plugins: programs that a kubeconfig names and that print a token or a certificate.
#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <map>
#include <string>
#include <vector>

namespace tikv_operator::kube {

// The `exec` section of a kubeconfig user; a plain value.
struct ExecPlugin {
  // Whether the plugin may read the user's terminal.
  enum class Interactive { kNever, kIfAvailable, kAlways };

  std::string api_version;  // "client.authentication.k8s.io/v1" or ".../v1beta1".
  std::string command;      // Looked up in $PATH unless it contains a slash.
  std::vector<std::string> args;
  std::map<std::string, std::string> env;  // Overrides our own environment.
  Interactive interactive = Interactive::kIfAvailable;
  std::string install_hint;  // Shown when the command is missing.
  std::string cluster_info;  // JSON for spec.cluster; empty unless provideClusterInfo is set.
};

// What a plugin returned: a token, a PEM certificate with its key, or both.
struct ExecCredential {
  std::string token, cert, key;
  absl::Time expiry = absl::InfiniteFuture();
};

// Runs the plugin without a shell and waits for it. As in kubectl there is no timeout, because a
// person may be logging in. The plugin shares our standard error, and our standard input if it is
// interactive. Every failure is Unauthenticated, and no message quotes the plugin's output.
absl::StatusOr<ExecCredential> RunExecPlugin(const ExecPlugin& plugin);

// Whether `text` can be sent as an HTTP header value, that is, has no control characters.
bool IsHeaderValue(std::string_view text);

}  // namespace tikv_operator::kube
