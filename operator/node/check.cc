#include "operator/node/check.h"

#include <fmt/core.h>

#include "lib/base/status.h"

namespace tikv_operator::node {
namespace {

// Same as the roles of the chart.
struct Right {
  const api::Resource* resource;
  const char* subresource;
  std::vector<const char*> verbs;
  const char* name = "";  // The only object it is needed for.
};

std::vector<Right> Needed() {
  std::vector<Right> rights = {
      {&api::kTikvClusters, "", {"get", "list", "watch", "patch"}},
      {&api::kDisruptionBudgets, "", {"get", "list", "watch", "patch", "create", "delete"}},
      {&api::kPods, "eviction", {"create"}},
      {&api::kPods, "log", {"get"}},
      {&api::kTikvBackupSchedules, "", {"get", "list", "watch"}},
      {&api::kTikvTenants, "", {"get", "list", "watch", "patch"}},
      {&api::kSecrets, "", {"get", "create", "patch", "delete"}},  // Of clusters with certificates.
      {&api::kServiceAccounts, "", {"get"}},
      {&kube::kEvents, "", {"create", "patch"}},
  };
  for (const api::Resource* own :
       {&api::kPDGroups, &api::kTiKVGroups, &api::kPDMembers, &api::kTikvStores, &api::kTikvBackups,
        &api::kPods, &api::kClaims, &api::kConfigMaps, &api::kServices}) {
    rights.push_back({own, "", {"get", "list", "watch", "create", "patch", "delete"}});
  }
  for (const api::Resource* own :
       {&api::kTikvClusters, &api::kPDGroups, &api::kTiKVGroups, &api::kPDMembers,
        &api::kTikvStores, &api::kTikvBackups, &api::kTikvBackupSchedules, &api::kTikvTenants}) {
    rights.push_back({own, "status", {"patch"}});
  }
  return rights;
}

std::string GroupOf(const api::Resource& resource) {
  const size_t slash = resource.api_version.find('/');
  return slash == std::string_view::npos ? "" : std::string(resource.api_version.substr(0, slash));
}

// Empty when we may.
std::string WhyNot(kube::Client* client, const std::string& ns, const Right& right,
                   const char* verb) {
  static constexpr api::Resource kReviews{"authorization.k8s.io/v1", "SelfSubjectAccessReview",
                                          "selfsubjectaccessreviews", false};
  // Who may create may do so under any name.
  const char* name = std::string_view(verb) == "create" ? "" : right.name;
  const api::Json review{{"apiVersion", kReviews.api_version},
                         {"kind", kReviews.kind},
                         {"spec",
                          {{"resourceAttributes",
                            {{"namespace", ns},
                             {"verb", verb},
                             {"group", GroupOf(*right.resource)},
                             {"resource", right.resource->plural},
                             {"subresource", right.subresource},
                             {"name", name}}}}}};
  const absl::StatusOr<api::Json> answer = client->Create(kReviews, review);
  if (!answer.ok()) return std::string(tikv::Message(answer.status()));
  return api::At(*answer, {"status", "allowed"}) == true ? "" : fmt::format("may not {}", verb);
}

Finding CheckRight(kube::Client* client, const std::string& ns, const Right& right) {
  Finding finding{
      fmt::format("permissions for {}{}{}{}{}", right.resource->plural,
                  *right.subresource ? "/" : "", right.subresource, ns.empty() ? "" : " in ", ns),
      ""};
  for (const char* verb : right.verbs) {
    const std::string why = WhyNot(client, ns, right, verb);
    if (!why.empty()) finding.wrong += (finding.wrong.empty() ? "" : ", ") + why;
  }
  return finding;
}

Finding CheckServer(kube::Client* client) {
  const absl::StatusOr<api::Json> version = client->GetPath("/version");
  if (!version.ok()) return {"API server", std::string(tikv::Message(version.status()))};
  return {"API server " + kube::TextAt(*version, {"gitVersion"}), ""};
}

Finding CheckDefinition(kube::Client* client, const api::Resource& kind) {
  Finding finding{fmt::format("kind {}", kind.kind), ""};
  const absl::StatusOr<api::Json> list =
      client->GetPath(kube::CollectionPath(kind, "") + "?limit=1");
  if (absl::IsNotFound(list.status())) {
    finding.wrong = "not defined: tikv-operator crds | kubectl apply --server-side -f -";
  }
  return finding;
}

}  // namespace

std::vector<Finding> Check(kube::Client* client, const std::vector<std::string>& namespaces,
                           const std::string& home) {
  std::vector<Finding> findings = {CheckServer(client)};
  if (!findings.front().wrong.empty()) return findings;  // The rest would say the same.
  for (const api::Resource* kind :
       {&api::kTikvClusters, &api::kPDGroups, &api::kTiKVGroups, &api::kPDMembers,
        &api::kTikvStores, &api::kTikvBackups, &api::kTikvBackupSchedules, &api::kTikvTenants}) {
    findings.push_back(CheckDefinition(client, *kind));
  }
  for (const std::string& ns : namespaces.empty() ? std::vector<std::string>{""} : namespaces) {
    for (const Right& right : Needed()) findings.push_back(CheckRight(client, ns, right));
  }
  findings.push_back(
      CheckRight(client, home, {&kube::kLeases, "", {"get", "create", "update"}, "tikv-operator"}));
  return findings;
}

std::string ToText(const std::vector<Finding>& findings) {
  std::string text;
  for (const Finding& finding : findings) {
    text += fmt::format("{:<7} {}{}{}\n", finding.wrong.empty() ? "ok" : "missing", finding.what,
                        finding.wrong.empty() ? "" : ": ", finding.wrong);
  }
  return text;
}

}  // namespace tikv_operator::node
