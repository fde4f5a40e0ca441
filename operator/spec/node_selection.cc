#include "operator/spec/node_selection.h"

#include <algorithm>

namespace tikv_operator::spec {
namespace {

bool MeetsRequirement(const api::Reader& requirement, const Labels& node) {
  const std::string op = requirement.Get("operator");
  const auto values = requirement.Get<std::vector<std::string>>("values");
  const auto label = node.find(requirement.Get("key"));
  const bool listed = label != node.end() && std::ranges::count(values, label->second) > 0;
  if (op == "In" || op == "NotIn") return listed == (op == "In");
  return op == (label != node.end() ? "Exists" : "DoesNotExist");
}

bool MatchesTerm(const api::Reader& term, const Labels& node) {
  bool all = term.Items("matchFields").empty();
  for (const api::Reader& requirement : term.Items("matchExpressions"))
    all &= MeetsRequirement(requirement, node);
  return all;
}

}  // namespace

bool MaySpreadTo(const api::RawJson& pod_template, const Labels& node) {
  const api::Json pod = api::Json::parse(pod_template.text, nullptr, false);
  if (!pod.is_object() || !pod.contains("spec")) return true;
  const api::Json& spec = pod["spec"];
  if (spec.contains("topologySpreadConstraints") || spec.contains("nodeName")) return false;
  absl::Status status;
  const api::Reader reader(spec, "spec", &status);
  const auto selector = reader.Get<Labels>("nodeSelector");
  const std::vector<api::Reader> terms =
      reader["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"].Items(
          "nodeSelectorTerms");
  bool any = terms.empty();
  for (const api::Reader& term : terms) any |= MatchesTerm(term, node);
  return status.ok() && any && std::ranges::includes(node, selector);
}

}  // namespace tikv_operator::spec
