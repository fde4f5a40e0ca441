#include "operator/kube/config.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>
#include <yaml-cpp/yaml.h>

#include "lib/base/status.h"
#include "operator/kube/object.h"

namespace tikv_operator::kube {
namespace {

using tikv::http::Pem;

constexpr char kAccount[] = "/var/run/secrets/kubernetes.io/serviceaccount/";
constexpr char kExecV1[] = "client.authentication.k8s.io/v1";
constexpr char kExecV1Beta1[] = "client.authentication.k8s.io/v1beta1";
constexpr char kExecExtension[] = "client.authentication.k8s.io/exec";

// The member `key` as a T, or T() if it is absent or null. Like all of yaml-cpp it throws on a
// value of another type; Parse turns that into a status.
template <class T>
T ValueOf(const YAML::Node& node, const std::string& key) {
  const YAML::Node value = node[key];
  return value && !value.IsNull() ? value.as<T>() : T();
}

std::string Text(const YAML::Node& node, const std::string& key) {
  return ValueOf<std::string>(node, key);
}

std::vector<YAML::Node> Items(const YAML::Node& node, const std::string& key) {
  return ValueOf<std::vector<YAML::Node>>(node, key);
}

// A context, cluster or user, and the file that defines it.
struct Section {
  YAML::Node node;
  std::string file;

  std::string Resolve(const std::string& path) const {
    if (path.empty() || path.starts_with('/')) return path;
    return file.substr(0, file.rfind('/') + 1) + path;
  }
};

// The contents of all files.
struct MergedFiles {
  std::string current_context;
  std::map<std::pair<std::string, std::string>, Section> sections;  // By kind and name.
};

// Calls `read` and names `where` in its errors.
absl::Status Parse(const std::string& where, const std::function<absl::Status()>& read) {
  try {
    const absl::Status status = read();
    return status.ok() ? status : tikv::Annotate(status, where);
  } catch (const YAML::Exception& e) {
    return tikv::InvalidArgument("{}: {}", where, e.what());
  }
}

absl::Status MergeFile(const std::string& path, const std::string& text, MergedFiles* merged) {
  const YAML::Node file = YAML::Load(text);
  if (file.IsNull()) return absl::OkStatus();
  if (!file.IsMap()) return tikv::InvalidArgument("not a kubeconfig");
  if (merged->current_context.empty()) merged->current_context = Text(file, "current-context");
  for (const std::string kind : {"context", "cluster", "user"}) {
    for (const YAML::Node& entry : Items(file, kind + "s")) {
      const YAML::Node body = entry[kind];
      merged->sections.emplace(
          std::pair(kind, Text(entry, "name")),
          Section{body && !body.IsNull() ? body : YAML::Node(YAML::NodeType::Map), path});
    }
  }
  return absl::OkStatus();
}

// yaml-cpp does not expand merge keys, so the settings behind one would be lost.
absl::Status CheckMapping(const YAML::Node& node) {
  if (!node.IsMap()) return tikv::InvalidArgument("expected a mapping");
  if (node["<<"]) return tikv::Unimplemented("YAML merge keys (<<) are not supported");
  return absl::OkStatus();
}

absl::Status ReadSection(const MergedFiles& merged, const std::string& kind,
                         const std::string& name,
                         const std::function<absl::Status(const Section&)>& read) {
  const auto found = merged.sections.find({kind, name});
  if (found == merged.sections.end()) {
    return tikv::InvalidArgument("the kubeconfig has no {} \"{}\"", kind, name);
  }
  const Section& section = found->second;
  return Parse(fmt::format("{}: {} \"{}\"", section.file, kind, name), [&]() -> absl::Status {
    RETURN_IF_ERROR(CheckMapping(section.node));
    return read(section);
  });
}

absl::StatusOr<Pem> ReadPem(const Section& section, const std::string& key) {
  Pem pem;
  if (!absl::Base64Unescape(Text(section.node, key + "-data"), &pem.text)) {
    return tikv::InvalidArgument("{}-data is not base64", key);
  }
  if (pem.text.empty()) pem.path = section.Resolve(Text(section.node, key));
  return pem;
}

absl::Status ReadCluster(const Section& cluster, tikv::http::RestClientOptions* server) {
  server->base_url = Text(cluster.node, "server");
  if (server->base_url.empty()) return tikv::InvalidArgument("server is not set");
  ASSIGN_OR_RETURN(server->ca, ReadPem(cluster, "certificate-authority"));
  server->server_name = Text(cluster.node, "tls-server-name");
  server->verify = !ValueOf<bool>(cluster.node, "insecure-skip-tls-verify");
  server->proxy_url = Text(cluster.node, "proxy-url");
  const std::string& proxy = server->proxy_url;
  if (!proxy.empty() && (!proxy.starts_with("http://") || proxy.find('@') != std::string::npos)) {
    return tikv::Unimplemented("proxy-url: only http:// proxies without a password are supported");
  }
  return absl::OkStatus();
}

// `budget` limits the number of values, which aliases could otherwise multiply without bound.
absl::StatusOr<Json> YamlToJson(const YAML::Node& node, int* budget) {
  if (--*budget < 0) return tikv::InvalidArgument("the extension {} is too large", kExecExtension);
  if (node.IsScalar()) {
    const bool plain = node.Tag() == "?";
    Json typed = plain ? Json::parse(node.Scalar(), nullptr, false) : Json();
    return typed.is_number() || typed.is_boolean() ? typed : Json(node.Scalar());
  }
  Json out = node.IsMap() ? Json::object() : node.IsSequence() ? Json::array() : Json();
  for (const auto& item : node) {
    ASSIGN_OR_RETURN(Json value, YamlToJson(node.IsMap() ? item.second : YAML::Node(item), budget));
    (node.IsMap() ? out[item.first.Scalar()] : out.emplace_back()) = std::move(value);
  }
  return out;
}

// What a plugin with provideClusterInfo is told about the cluster.
absl::Status DescribeCluster(const Section& cluster, tikv::FileSystem* fs, Config* config) {
  const tikv::http::RestClientOptions& server = config->server;
  Json info{{"server", server.base_url}};
  std::string ca = server.ca.text;
  if (!server.ca.path.empty()) {
    ASSIGN_OR_RETURN(ca, tikv::ReadFile(fs, server.ca.path));
  }
  if (!ca.empty()) info["certificate-authority-data"] = absl::Base64Escape(ca);
  if (!server.server_name.empty()) info["tls-server-name"] = server.server_name;
  if (!server.verify) info["insecure-skip-tls-verify"] = true;
  if (!server.proxy_url.empty()) info["proxy-url"] = server.proxy_url;
  if (ValueOf<bool>(cluster.node, "disable-compression")) info["disable-compression"] = true;
  for (const YAML::Node& extension : Items(cluster.node, "extensions")) {
    if (Text(extension, "name") != kExecExtension || !extension["extension"]) continue;
    int budget = 500;
    ASSIGN_OR_RETURN(info["config"], YamlToJson(extension["extension"], &budget));
  }
  config->exec->cluster_info = ToText(info);
  return absl::OkStatus();
}

absl::StatusOr<ExecPlugin> ReadExec(const Section& user) {
  const YAML::Node exec = user.node["exec"];
  RETURN_IF_ERROR(CheckMapping(exec));
  ExecPlugin out{.api_version = Text(exec, "apiVersion"),
                 .command = Text(exec, "command"),
                 .args = ValueOf<std::vector<std::string>>(exec, "args"),
                 .install_hint = Text(exec, "installHint")};
  if (out.api_version != kExecV1 && out.api_version != kExecV1Beta1) {
    return tikv::InvalidArgument("exec.apiVersion must be {} or {}", kExecV1, kExecV1Beta1);
  }
  if (out.command.empty()) return tikv::InvalidArgument("exec.command is not set");
  if (out.command.find('/') != std::string::npos) out.command = user.Resolve(out.command);
  for (const YAML::Node& variable : Items(exec, "env")) {
    const std::string name = Text(variable, "name");
    if (name.empty()) return tikv::InvalidArgument("a variable in exec.env has no name");
    out.env[name] = Text(variable, "value");
  }
  const std::string mode = Text(exec, "interactiveMode");
  if (mode == "Never") {
    out.interactive = ExecPlugin::Interactive::kNever;
  } else if (mode == "Always") {
    out.interactive = ExecPlugin::Interactive::kAlways;
  } else if (mode != "IfAvailable" && !(mode.empty() && out.api_version == kExecV1Beta1)) {
    return tikv::InvalidArgument("exec.interactiveMode must be Never, IfAvailable or Always");
  }
  return out;
}

absl::StatusOr<tikv::http::Headers> ReadImpersonation(const YAML::Node& user) {
  using Values = std::vector<std::string>;
  auto extra = ValueOf<std::map<std::string, Values>>(user, "as-user-extra");
  std::map<std::string, Values> headers{{"Impersonate-User", {Text(user, "as")}},
                                        {"Impersonate-Uid", {Text(user, "as-uid")}},
                                        {"Impersonate-Group", ValueOf<Values>(user, "as-groups")}};
  for (auto& [key, values] : extra) {
    headers["Impersonate-Extra-" + tikv::http::PercentEncode(key)] = std::move(values);
  }
  tikv::http::Headers out;
  for (const auto& [name, values] : headers) {
    // cpprestsdk joins repeated headers with commas, which the API server reads as a single name.
    if (values.size() > 1) {
      return tikv::Unimplemented("as-groups and each key of as-user-extra support only one value");
    }
    if (values.empty() || values.front().empty()) continue;
    if (!IsHeaderValue(values.front())) {
      return tikv::InvalidArgument("the value for {} has control characters", name);
    }
    out.emplace_back(name, values.front());
  }
  if (!out.empty() && Text(user, "as").empty()) {
    return tikv::InvalidArgument("as-uid, as-groups and as-user-extra require `as`");
  }
  return out;
}

absl::Status ReadUser(const Section& user, tikv::FileSystem* fs, Config* config) {
  const auto has = [&](const char* key) { return user.node[key] && !user.node[key].IsNull(); };
  if (has("auth-provider")) {
    return tikv::Unimplemented("auth-provider is not supported: use an exec credential plugin");
  }
  if (!Text(user.node, "username").empty() || !Text(user.node, "password").empty()) {
    return tikv::Unimplemented("API servers no longer accept passwords");
  }
  ASSIGN_OR_RETURN(config->server.cert, ReadPem(user, "client-certificate"));
  ASSIGN_OR_RETURN(config->server.key, ReadPem(user, "client-key"));
  if (!config->server.cert.empty() && config->server.key.empty()) {
    return tikv::InvalidArgument("client-certificate requires client-key");
  }
  config->token = std::string(absl::StripAsciiWhitespace(Text(user.node, "token")));
  if (!IsHeaderValue(config->token)) return tikv::InvalidArgument("token has control characters");
  config->token_path = user.Resolve(Text(user.node, "tokenFile"));
  if (config->token.empty() && !config->token_path.empty()) {
    // Otherwise we would go on as the anonymous user.
    const absl::Status readable = tikv::ReadFile(fs, config->token_path).status();
    if (!readable.ok()) return tikv::Annotate(readable, "tokenFile");
  }
  ASSIGN_OR_RETURN(config->impersonation, ReadImpersonation(user.node));
  // As in kubectl, credentials in the kubeconfig take precedence over a plugin.
  if (has("exec") && config->token.empty() && config->token_path.empty() &&
      config->server.cert.empty()) {
    ASSIGN_OR_RETURN(config->exec, ReadExec(user));
  }
  return absl::OkStatus();
}

absl::StatusOr<Config> ReadContext(const MergedFiles& merged, std::string context,
                                   tikv::FileSystem* fs) {
  if (context.empty()) context = merged.current_context;
  if (context.empty()) {
    return tikv::InvalidArgument("the kubeconfig has no current-context: set one or use --context");
  }
  Config config;
  std::string cluster, user;
  RETURN_IF_ERROR(ReadSection(merged, "context", context, [&](const Section& section) {
    cluster = Text(section.node, "cluster");
    user = Text(section.node, "user");
    config.ns = Text(section.node, "namespace");
    return absl::OkStatus();
  }));
  if (config.ns.empty()) config.ns = "default";
  RETURN_IF_ERROR(ReadSection(merged, "cluster", cluster, [&](const Section& section) {
    return ReadCluster(section, &config.server);
  }));
  bool describe_cluster = false;
  const auto read_user = [&](const Section& section) -> absl::Status {
    RETURN_IF_ERROR(ReadUser(section, fs, &config));
    describe_cluster = config.exec && ValueOf<bool>(section.node["exec"], "provideClusterInfo");
    return absl::OkStatus();
  };
  if (!user.empty()) RETURN_IF_ERROR(ReadSection(merged, "user", user, read_user));
  tikv::http::RestClientOptions& server = config.server;
  if (server.base_url.find("://") == std::string::npos) {
    const bool tls = !server.ca.empty() || !server.cert.empty() || !server.verify;
    server.base_url.insert(0, tls ? "https://" : "http://");
  }
  // As in kubectl, a plugin's credentials are never sent in the clear.
  if (!server.base_url.starts_with("https://")) config.exec.reset();
  if (config.exec && describe_cluster) {
    RETURN_IF_ERROR(ReadSection(merged, "cluster", cluster, [&](const Section& section) {
      return DescribeCluster(section, fs, &config);
    }));
  }
  return config;
}

absl::StatusOr<Config> ReadFiles(tikv::FileSystem* fs, const std::vector<std::string>& paths,
                                 const std::string& context) {
  MergedFiles merged;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(const std::string text, tikv::ReadFile(fs, path));
    RETURN_IF_ERROR(Parse(path, [&] { return MergeFile(path, text, &merged); }));
  }
  return ReadContext(merged, context, fs);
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
  return ReadFiles(fs, {path}, context);
}

absl::StatusOr<Config> MergedKubeConfig(tikv::FileSystem* fs, const std::string& paths,
                                        const std::string& context) {
  std::vector<std::string> files = absl::StrSplit(paths, ':', absl::SkipEmpty());
  // A file that we may not read is an error: skipping it could select another identity.
  std::erase_if(files, [fs](const std::string& file) {
    return absl::IsNotFound(fs->Open(file, tikv::OpenOptions::Read()).status());
  });
  if (files.empty()) return tikv::FailedPrecondition("there is no kubeconfig at {}", paths);
  return ReadFiles(fs, files, context);
}

}  // namespace tikv_operator::kube
