#include "operator/kubectl/pd_state.h"

#include <absl/strings/escaping.h>

#include "lib/base/status.h"
#include "operator/spec/names.h"

namespace tikv_operator::kubectl {
namespace {

using PdAnswer = absl::StatusOr<api::Json>;

constexpr char kMembersPath[] = "/pd/api/v1/members";
constexpr std::pair<const char*, const char*> kPdTopics[] = {
    {"health", "/pd/api/v1/health"},
    {"stores", "/pd/api/v1/stores"},
    {"config", "/pd/api/v1/config"},
    {"format", "/pd/api/v1/cluster/format"},
    {"schedulers", "/pd/api/v1/schedulers"},
    {"operators", "/pd/api/v1/operators"},
    {"placement-rules", "/pd/api/v1/config/placement-rule"},
    {"placement-status", "/pd/api/v1/config/placement-status"},
    {"replication-mode", "/pd/api/v1/replication_mode/status"},
    {"gc", "/pd/api/v1/gc/status"},
    {"backup", "/pd/api/v1/backup/status"},
    {"hot-stores", "/pd/api/v1/hotspot/stores"},
    {"region-health", "/pd/api/v2/regions/health"},
    {"first-regions", "/pd/api/v1/regions/key?key=&limit=256"}};

struct PdRoute {
  std::string name;
  std::function<PdAnswer(const std::string& path)> get;
};

PdAnswer ParsePdAnswer(const std::string& text) {
  api::Json answer = api::Json::parse(text, nullptr, false);
  if (answer.is_discarded()) return tikv::Unavailable("the answer is not JSON");
  return answer;
}

PdAnswer AskDirectly(kube::Client* client, const PdAccess& access, const api::TikvCluster& cluster,
                     const std::string& path) {
  tikv::http::ClientOptions options{.max_body_bytes = 8 << 20};
  if (cluster.spec.tls) {
    ASSIGN_OR_RETURN(
        const api::Json secret,
        client->Get({&api::kSecrets, cluster.meta.ns, spec::TlsSecretName(cluster, spec::kPd)}));
    for (const auto& [entry, pem] : {std::pair("ca.crt", &options.ca),
                                     {"tls.crt", &options.cert},
                                     {"tls.key", &options.key}}) {
      if (!absl::Base64Unescape(kube::TextAt(secret, {"data", entry}), pem) || pem->empty())
        return tikv::FailedPrecondition("the TLS secret has no {}", entry);
    }
  }
  ASSIGN_OR_RETURN(
      const tikv::http::Response response,
      access.fetch(options, spec::SchemeOf(cluster) + "://" + spec::PdAddress(cluster) + path));
  if (response.status != 200) return tikv::Unavailable("PD answered {}", response.status);
  return ParsePdAnswer(response.body);
}

PdAnswer AskCtl(const PdAccess& access, const api::Pod& pod, std::vector<std::string> args) {
  args.insert(args.begin(), {"exec", "--namespace=" + pod.meta.ns, pod.meta.name, "--container=pd",
                             "--", "tikv-ctl"});
  ASSIGN_OR_RETURN(const std::string output, access.kubectl(args));
  return ParsePdAnswer(output);
}

bool RunsPd(const api::Pod& pod) {
  return pod.runs && pod.meta.Label(api::kComponentLabel) == spec::kPd;
}

// They refer to the arguments.
std::vector<PdRoute> RoutesToPd(kube::Client* client, const PdAccess& access,
                                const api::TikvCluster& cluster,
                                const std::vector<api::Pod>& pods) {
  std::vector<PdRoute> routes;
  if (access.fetch)
    routes.push_back(
        {"directly", std::bind_front(AskDirectly, client, std::cref(access), std::cref(cluster))});
  if (!cluster.spec.tls) {
    const std::string proxy =
        fmt::format("{}/{}:client/proxy", kube::CollectionPath(api::kServices, cluster.meta.ns),
                    spec::PdServiceName(cluster));
    routes.push_back({"through the API server",
                      [=](const std::string& path) { return client->GetPath(proxy + path); }});
  }
  for (const api::Pod& pod : pods) {
    if (!RunsPd(pod)) continue;
    routes.push_back({"kubectl exec " + pod.meta.name, [&](const std::string& path) {
                        return AskCtl(access, pod, {"pd", "get", path});
                      }});
  }
  return routes;
}

}  // namespace

PdState ReadPdState(kube::Client* client, const PdAccess& access, const api::TikvCluster& cluster,
                    const std::vector<api::Pod>& pods) {
  PdState state;
  std::string errors;
  for (const PdRoute& route : RoutesToPd(client, access, cluster, pods)) {
    if (PdAnswer members = route.get(kMembersPath); !members.ok()) {
      errors += fmt::format("{}: {}; ", route.name, tikv::Message(members.status()));
    } else {
      state.emplace("members", std::move(members));
      for (const auto& [topic, path] : kPdTopics) state.emplace(topic, route.get(path));
      return state;
    }
  }
  const auto pod = std::ranges::find_if(pods, RunsPd);
  if (pod == pods.end()) {
    errors += "found no running pod of PD";
  } else if (PdAnswer summary = AskCtl(access, *pod, {"--output=json", "cluster"}); summary.ok()) {
    state.emplace("summary", std::move(summary));
    errors += "the tikv-ctl of 0.1.0 gives only a summary";
  } else {
    errors += "this needs a PD leader, kubectl, and the right to create pods/exec";
  }
  state.emplace("*", absl::UnavailableError(errors));
  return state;
}

}  // namespace tikv_operator::kubectl
