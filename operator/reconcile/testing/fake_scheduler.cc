#include "operator/reconcile/testing/fake_scheduler.h"

#include <algorithm>

#include "lib/base/status.h"
#include "operator/api/quantity.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {
namespace {

using api::Json;

constexpr char kZoneLabel[] = "topology.kubernetes.io/zone";

bool IsCounted(const Json& selector, const Json& pod) {
  const Json& labels = pod["metadata"]["labels"];
  const Json excluded = selector.value("/matchExpressions/0/values"_json_pointer, Json::array());
  return labels[api::kComponentLabel] == selector["matchLabels"][api::kComponentLabel] &&
         std::count(excluded.begin(), excluded.end(), pod["metadata"]["name"]) == 0;
}

}  // namespace

bool FitsAnyNode(const Json& pod) {
  const Json memory =
      pod.value("/spec/containers/0/resources/requests/memory"_json_pointer, Json());
  const bool huge = memory.is_string() && api::ParseQuantity(memory.get<std::string>()) > 1e11;
  return !huge && !pod["spec"].contains("nodeSelector");
}

std::string FakeScheduler::LabelOf(const std::string& node, const std::string& key) const {
  return key == kZoneLabel ? nodes.at(node).zone : node;
}

std::vector<api::Node> FakeScheduler::Nodes() const {
  std::vector<api::Node> out;
  for (const auto& [name, node] : nodes) {
    api::Node& shown = out.emplace_back();
    shown.meta.name = shown.meta.labels[spec::kHostnameLabel] = name;
    if (!node.zone.empty()) shown.meta.labels[kZoneLabel] = node.zone;
    shown.ready = node.ready;
    shown.cordoned = node.cordoned;
    if (!node.ready) shown.taints = {"node.kubernetes.io/unreachable"};
  }
  return out;
}

bool FakeScheduler::IsEligible(const std::string& node, const Json& pod) const {
  const Json zones = pod.value(
      "/spec/affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution/nodeSelectorTerms/0/matchExpressions/0/values"_json_pointer,
      Json());
  const Node& machine = nodes.at(node);
  return machine.ready && !machine.cordoned &&
         (zones.is_null() || std::count(zones.begin(), zones.end(), machine.zone) > 0);
}

bool FakeScheduler::Satisfies(const std::string& node, const Json& wanted, const Json& constraint,
                              const std::vector<Json*>& pods) const {
  if (constraint["whenUnsatisfiable"] != "DoNotSchedule") return true;
  const std::string key = constraint["topologyKey"];
  std::map<std::string, int> counts;
  for (const auto& [name, other] : nodes) {
    if (IsEligible(name, wanted)) counts[LabelOf(name, key)] = 0;
  }
  for (const Json* pod : pods) {
    const std::string at = (*pod)["spec"].value("nodeName", "");
    if (at.empty() || !IsEligible(at, wanted)) continue;
    counts[LabelOf(at, key)] += IsCounted(constraint["labelSelector"], *pod) ? 1 : 0;
  }
  int least = std::ssize(counts) < constraint.value("minDomains", 1) ? 0 : INT32_MAX;
  for (const auto& [domain, count] : counts) least = std::min(least, count);
  return !LabelOf(node, key).empty() && counts[LabelOf(node, key)] == least;
}

absl::StatusOr<std::string> FakeScheduler::Pick(const Json& pod, const std::string& disk,
                                                const std::vector<Json*>& pods) {
  const Json constraints = pod["spec"].value("topologySpreadConstraints", Json::array());
  absl::Status refusal = tikv::NotFound("no node has room");
  for (const auto& entry : nodes) {
    const std::string& name = entry.first;
    const bool elsewhere = node_of_disk_.contains(disk) && node_of_disk_[disk] != name;
    if (!IsEligible(name, pod) || entry.second.full || elsewhere) continue;
    if (entry.second.crowded && pod.dump().find("default-requests") != std::string::npos) {
      refusal = tikv::NotFound("Insufficient memory");
      continue;
    }
    const auto satisfied = [&](const Json& one) { return Satisfies(name, pod, one, pods); };
    if (!std::all_of(constraints.begin(), constraints.end(), satisfied)) {
      refusal = tikv::NotFound("nodes didn't match pod topology spread constraints");
      continue;
    }
    if (!disk.empty()) node_of_disk_[disk] = name;
    return name;
  }
  return refusal;
}

}  // namespace tikv_operator::reconcile
