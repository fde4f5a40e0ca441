#include "operator/kube/exec_plugin.h"

#include <absl/strings/ascii.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

#include "lib/base/status.h"
#include "operator/kube/object.h"

namespace tikv_operator::kube {
namespace {

constexpr size_t kMaxPluginOutput = 1 << 20;

std::vector<std::string> PluginEnvironment(const ExecPlugin& plugin, bool interactive) {
  Json info{{"apiVersion", plugin.api_version},
            {"kind", "ExecCredential"},
            {"spec", {{"interactive", interactive}}}};
  if (!plugin.cluster_info.empty()) {
    info["spec"]["cluster"] = Json::parse(plugin.cluster_info, nullptr, false);
  }
  std::map<std::string, std::string> own = plugin.env;
  own["KUBERNETES_EXEC_INFO"] = ToText(info);
  std::vector<std::string> out;
  for (char** inherited = environ; *inherited != nullptr; ++inherited) {
    const std::string entry = *inherited;
    if (!own.contains(entry.substr(0, entry.find('=')))) out.push_back(entry);
  }
  for (const auto& [name, value] : own) out.push_back(name + "=" + value);
  return out;
}

std::vector<char*> NullTerminated(std::vector<std::string>* texts) {
  std::vector<char*> out;
  for (std::string& text : *texts) out.push_back(text.data());
  out.push_back(nullptr);
  return out;
}

// Starts the plugin with `output` as its standard output.
absl::StatusOr<pid_t> SpawnPlugin(const ExecPlugin& plugin, bool interactive, int output) {
  std::vector<std::string> args = plugin.args;
  args.insert(args.begin(), plugin.command);
  std::vector<std::string> env = PluginEnvironment(plugin, interactive);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  if (!interactive) {
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  // The operator blocks SIGINT and SIGTERM; a plugin that inherited this could not be interrupted.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t pid = 0;
  const int error = posix_spawnp(&pid, plugin.command.c_str(), &files, &attributes,
                                 NullTerminated(&args).data(), NullTerminated(&env).data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error == ENOENT) {
    return tikv::NotFound("not found{}{}", plugin.install_hint.empty() ? "" : "\n\n",
                          plugin.install_hint);
  }
  if (error != 0) return tikv::ErrnoStatus(error, "cannot be started");
  return pid;
}

absl::StatusOr<std::string> ReadPluginOutput(int pipe) {
  std::string out;
  char buffer[4096];
  while (out.size() <= kMaxPluginOutput) {
    const ssize_t count = ::read(pipe, buffer, sizeof buffer);
    if (count == 0) return out;
    if (count < 0 && errno != EINTR) return tikv::ErrnoStatus(errno, "reading its output");
    if (count > 0) out.append(buffer, static_cast<size_t>(count));
  }
  return tikv::ResourceExhausted("printed more than {} bytes", kMaxPluginOutput);
}

absl::Status WaitForPlugin(pid_t pid) {
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0) {
    if (errno != EINTR) return tikv::ErrnoStatus(errno, "waiting for it");
  }
  if (WIFSIGNALED(status)) return tikv::Aborted("killed by signal {}", WTERMSIG(status));
  if (WEXITSTATUS(status) != 0) {
    return tikv::Aborted("failed with exit code {}", WEXITSTATUS(status));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> PluginOutput(const ExecPlugin& plugin, bool interactive) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return tikv::ErrnoStatus(errno, "creating a pipe");
  const absl::StatusOr<pid_t> pid = SpawnPlugin(plugin, interactive, ends[1]);
  ::close(ends[1]);
  absl::StatusOr<std::string> output = ReadPluginOutput(ends[0]);
  ::close(ends[0]);
  RETURN_IF_ERROR(pid.status());
  if (!output.ok()) ::kill(*pid, SIGKILL);
  const absl::Status ended = WaitForPlugin(*pid);
  if (output.ok()) RETURN_IF_ERROR(ended);
  return output;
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
  const Json* expiry = Find(json, {"status", "expirationTimestamp"});
  std::string error;
  if (expiry != nullptr && !expiry->is_null() &&
      !absl::ParseTime(absl::RFC3339_full, TextAt(json, {"status", "expirationTimestamp"}),
                       &out.expiry, &error)) {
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
