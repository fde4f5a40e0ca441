#include "operator/kube/config.h"

#include <absl/strings/escaping.h>
#include <yaml-cpp/yaml.h>

#include "lib/base/status.h"

namespace tikv_operator::kube {
namespace {

using tikv::http::Pem;

constexpr char kAccount[] = "/var/run/secrets/kubernetes.io/serviceaccount/";

std::string Text(const YAML::Node& node, const char* key) {
  const YAML::Node value = node[key];
  return value && value.IsScalar() ? value.Scalar() : std::string();
}

// The `inner` member of the entry of `list` that has this name.
absl::StatusOr<YAML::Node> Named(const YAML::Node& list, const std::string& name,
                                 const char* inner) {
  if (list && list.IsSequence()) {
    for (const YAML::Node& entry : list) {
      if (entry.IsMap() && Text(entry, "name") == name && entry[inner] && entry[inner].IsMap()) {
        return entry[inner];
      }
    }
  }
  return tikv::InvalidArgument("there is no {} \"{}\"", inner, name);
}

// Paths are relative to the file that names them.
Pem ReadPem(const YAML::Node& node, const std::string& key, const std::string& folder) {
  Pem pem;
  std::string decoded;
  if (absl::Base64Unescape(Text(node, (key + "-data").c_str()), &decoded)) pem.text = decoded;
  if (pem.text.empty()) pem.path = Text(node, key.c_str());
  if (!pem.path.empty() && !pem.path.starts_with('/')) pem.path.insert(0, folder);
  return pem;
}

absl::Status ReadUser(const YAML::Node& user, const std::string& folder, Config* config) {
  if (user["exec"] || user["auth-provider"]) {
    return tikv::Unimplemented(
        "credential plugins are not supported: use a kubeconfig user with a token or a "
        "certificate");
  }
  if (user["username"]) return tikv::Unimplemented("API servers no longer accept passwords");
  config->server.cert = ReadPem(user, "client-certificate", folder);
  config->server.key = ReadPem(user, "client-key", folder);
  config->token = Text(user, "token");
  config->token_path = Text(user, "tokenFile");
  return absl::OkStatus();
}

absl::StatusOr<Config> Read(const YAML::Node& file, std::string context, std::string folder) {
  if (!file.IsMap()) return tikv::InvalidArgument("not a kubeconfig");
  if (context.empty()) context = Text(file, "current-context");
  ASSIGN_OR_RETURN(const YAML::Node chosen, Named(file["contexts"], context, "context"));
  ASSIGN_OR_RETURN(const YAML::Node cluster,
                   Named(file["clusters"], Text(chosen, "cluster"), "cluster"));
  ASSIGN_OR_RETURN(const YAML::Node user, Named(file["users"], Text(chosen, "user"), "user"));
  Config config;
  config.server.base_url = Text(cluster, "server");
  config.server.ca = ReadPem(cluster, "certificate-authority", folder);
  config.server.server_name = Text(cluster, "tls-server-name");
  config.server.proxy_url = Text(cluster, "proxy-url");
  config.server.verify = Text(cluster, "insecure-skip-tls-verify") != "true";
  RETURN_IF_ERROR(ReadUser(user, folder, &config));
  config.ns = Text(chosen, "namespace");
  if (config.ns.empty()) config.ns = "default";
  return config;
}

}  // namespace

absl::StatusOr<Config> InClusterConfig(tikv::FileSystem* fs, std::string_view host,
                                       std::string_view port) {
  if (host.empty() || port.empty()) {
    return tikv::FailedPrecondition("not in a pod: KUBERNETES_SERVICE_HOST and _PORT are not set");
  }
  const std::string folder = kAccount;
  Config config;
  const bool v6 = host.find(':') != std::string_view::npos;
  config.server.base_url =
      fmt::format("https://{}{}{}:{}", v6 ? "[" : "", host, v6 ? "]" : "", port);
  config.server.ca.path = folder + "ca.crt";
  config.token_path = folder + "token";
  ASSIGN_OR_RETURN(config.ns, tikv::ReadFile(fs, folder + "namespace"));
  return config;
}

absl::StatusOr<Config> KubeConfig(tikv::FileSystem* fs, const std::string& path,
                                  const std::string& context) {
  ASSIGN_OR_RETURN(const std::string text, tikv::ReadFile(fs, path));
  try {
    absl::StatusOr<Config> config =
        Read(YAML::Load(text), context, path.substr(0, path.rfind('/') + 1));
    if (!config.ok()) return tikv::Annotate(config.status(), path);
    return config;
  } catch (const YAML::Exception& e) {
    return tikv::InvalidArgument("{}: {}", path, e.what());
  }
}

}  // namespace tikv_operator::kube
