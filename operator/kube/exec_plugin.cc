#include "operator/kube/exec_plugin.h"

#include <absl/strings/ascii.h>
#include <unistd.h>

#include <algorithm>

#include "lib/base/status.h"
#include "lib/env/posix/program.h"
#include "operator/kube/object.h"

namespace tikv_operator::kube {
namespace {

absl::StatusOr<std::string> PluginOutput(const ExecPlugin& plugin, bool interactive) {
  Json info{{"apiVersion", plugin.api_version},
            {"kind", "ExecCredential"},
            {"spec", {{"interactive", interactive}}}};
  if (!plugin.cluster_info.empty()) {
    info["spec"]["cluster"] = Json::parse(plugin.cluster_info, nullptr, false);
  }
  tikv::Program program{.arguments = plugin.args,
                        .environment = plugin.env,
                        .shares_input = interactive,
                        .shares_errors = true};
  program.arguments.insert(program.arguments.begin(), plugin.command);
  program.environment["KUBERNETES_EXEC_INFO"] = ToText(info);
  absl::StatusOr<std::string> output = tikv::OutputOf(program, [] { return false; });
  if (!absl::IsNotFound(output.status())) return output;
  return tikv::NotFound("not found{}{}", plugin.install_hint.empty() ? "" : "\n\n",
                        plugin.install_hint);
}

absl::StatusOr<ExecCredential> ParseCredential(const std::string& output,
                                               const std::string& api_version) {
  const Json json = Json::parse(output, nullptr, false);
  if (!json.is_object()) return tikv::InvalidArgument("did not print a JSON object");
  if (TextAt(json, {"kind"}) != "ExecCredential" || TextAt(json, {"apiVersion"}) != api_version) {
    return tikv::InvalidArgument("did not print an ExecCredential of {}, the kubeconfig's version",
                                 api_version);
  }
  ExecCredential out{TextAt(json, {"status", "token"}),
                     TextAt(json, {"status", "clientCertificateData"}),
                     TextAt(json, {"status", "clientKeyData"})};
  if (out.cert.empty() != out.key.empty()) {
    return tikv::InvalidArgument("returned a certificate or a key, but not both");
  }
  if (out.token.empty() && out.cert.empty()) {
    return tikv::InvalidArgument("returned neither a token nor a certificate");
  }
  if (!IsHeaderValue(out.token)) {
    return tikv::InvalidArgument("returned a token with control characters");
  }
  if (!api::At(json, {"status", "expirationTimestamp"}).is_null() &&
      !absl::ParseTime(absl::RFC3339_full, TextAt(json, {"status", "expirationTimestamp"}),
                       &out.expiry, nullptr)) {
    return tikv::InvalidArgument("returned an expirationTimestamp that is not an RFC 3339 time");
  }
  return out;
}

absl::StatusOr<ExecCredential> AskPlugin(const ExecPlugin& plugin) {
  const bool interactive =
      plugin.interactive != ExecPlugin::Interactive::kNever && ::isatty(STDIN_FILENO) == 1;
  if (plugin.interactive == ExecPlugin::Interactive::kAlways && !interactive) {
    return tikv::FailedPrecondition(
        "interactiveMode is Always, but standard input is not a terminal");
  }
  ASSIGN_OR_RETURN(const std::string output, PluginOutput(plugin, interactive));
  return ParseCredential(output, plugin.api_version);
}

}  // namespace

absl::StatusOr<ExecCredential> RunExecPlugin(const ExecPlugin& plugin) {
  absl::StatusOr<ExecCredential> credential = AskPlugin(plugin);
  if (credential.ok()) return credential;
  return tikv::Unauthenticated("credential plugin {}: {}", plugin.command,
                               tikv::Message(credential.status()));
}

bool IsHeaderValue(std::string_view text) {
  return std::none_of(text.begin(), text.end(),
                      [](unsigned char c) { return absl::ascii_iscntrl(c); });
}

}  // namespace tikv_operator::kube
