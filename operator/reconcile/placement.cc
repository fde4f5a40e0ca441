#include "operator/reconcile/placement.h"

#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "operator/reconcile/rules.h"
#include "operator/spec/pod_template.h"
#include "operator/spec/rules.h"

namespace tikv_operator::reconcile {
namespace {

// Instances by domain.  Those that leave do not count, and neither does `except`.
std::map<std::string, int64_t> CountDomains(const Pass& pass, std::string_view component,
                                            const std::string& node_label,
                                            const Instance* except = nullptr) {
  std::map<std::string, int64_t> counts;
  for (const Instance* instance : pass.Instances()) {
    if (instance->component != component || instance->leaving() || instance == except) continue;
    ++counts[DomainOf(pass, *instance, node_label)];
  }
  return counts;
}

// As far as the operator can tell; the scheduler has the last word.
bool CouldRunOn(const Pass& pass, const Instance& instance, const api::Node& node) {
  const api::Node* own = FindByName(pass.seen.nodes, instance.pod->node);
  const bool tolerated = own != nullptr && std::ranges::includes(own->taints, node.taints);
  return node.ready && !node.cordoned && tolerated && instance.group != nullptr &&
         instance.group->refusal.empty() &&
         spec::MaySpreadTo(instance.group->spec.instance.pod, node.meta.labels);
}

// Its replacement could land in a zone where the placement rules have no use for it.
bool IsPinnedByRules(const Pass& pass, const Instance& instance, const api::TopologyLabel& label) {
  const api::ClusterSpec& spec = pass.cluster.spec;
  if (instance.component != spec::kTikv || !spec.placement) return false;
  return (label.name == spec::ZoneLabel(spec) && !spec.placement->zones.empty()) ||
         !WhyRulesNeed(pass, instance).empty();
}

std::optional<Colocation> ColocationBy(const Pass& pass, std::string_view component,
                                       const api::TopologyLabel& label) {
  const auto counts = CountDomains(pass, component, label.node_label);
  int64_t instances = 0;
  for (const auto& [domain, count] : counts) instances += count;
  const bool pd = component == spec::kPd;
  const int64_t replicas = pd ? instances : pass.cluster.spec.max_replicas;
  if (replicas < 3 || instances < replicas || counts.contains("")) return std::nullopt;

  Colocation out{component, label.node_label};
  int64_t room = 0, fullest = 0;  // Room for replicas if no domain is to have a majority.
  for (const auto& [domain, count] : counts) {
    room += std::min(count, replicas / 2);
    if (count <= fullest) continue;
    fullest = count;
    out.domain = domain;
  }
  if (room >= replicas) return std::nullopt;
  absl::Time newest = api::kNever;
  for (const Instance* instance : pass.Instances()) {
    if (instance->component != component || instance->leaving() ||
        instance->meta.created < newest ||
        DomainOf(pass, *instance, label.node_label) != out.domain) {
      continue;
    }
    const bool movable = std::ranges::any_of(pass.seen.nodes, [&](const api::Node& node) {
      const std::string& domain = node.meta.Label(label.node_label);
      return !domain.empty() && !counts.contains(domain) && CouldRunOn(pass, *instance, node);
    });
    if (!movable || IsPinnedByRules(pass, *instance, label)) continue;
    out.movable = instance->meta.name;
    newest = instance->meta.created;
  }
  out.message =
      fmt::format("{} {} has {} of {} {}, so {} cannot survive its loss", label.name, out.domain,
                  fullest, instances, pd ? "PD members" : "stores", pd ? "PD" : "some regions");
  return out;
}

// A volume from an earlier cluster ties the instance to its node too.
bool IsNew(const Instance& instance) {
  return instance.id.empty() &&
         (instance.claim == nullptr || instance.claim->meta.created >= instance.meta.created);
}

// Each new store of a group stands in for one of those that leave it.
std::vector<std::string> ZonesOfReplacement(const Pass& pass, const Instance& instance) {
  std::vector<std::vector<std::string>> needs;
  for (const Store& store : pass.stores) {
    if (!store.leaving() || store.group != instance.group) continue;
    if (auto zones = ZonesThatReplace(pass, store); !zones.empty())
      needs.push_back(std::move(zones));
  }
  const std::string label = spec::ZoneLabel(pass.cluster.spec);
  size_t ahead = 0;  // Those without a pod that get theirs first.
  for (const Store& store : pass.stores) {
    const bool counted = store.pd != nullptr && store.pd->labels.contains(label);
    if (&store == &instance || store.leaving() || store.group != instance.group || counted)
      continue;
    if (store.pod == nullptr) {
      ahead += store.meta.name < instance.meta.name ? 1 : 0;
      continue;
    }
    const auto taken =
        std::ranges::find(needs, store.pod->meta.Annotation(spec::kZonesAnnotation),
                          [](const auto& zones) { return absl::StrJoin(zones, ","); });
    if (taken != needs.end()) needs.erase(taken);
  }
  return ahead < needs.size() ? needs[ahead] : std::vector<std::string>();
}

bool WaitsInOutdatedZones(const Pass& pass, const Instance& instance) {
  const std::string& zones = instance.pod->meta.Annotation(spec::kZonesAnnotation);
  return !zones.empty() && pass.seen.pd && IsNew(instance) &&
         zones != absl::StrJoin(ZonesOfReplacement(pass, instance), ",");
}

}  // namespace

std::string DomainOf(const Pass& pass, const Instance& instance, const std::string& node_label) {
  if (instance.pod == nullptr) return "";
  if (const api::Node* node = FindByName(pass.seen.nodes, instance.pod->node)) {
    return node->meta.Label(node_label);
  }
  // An operator that is confined to namespaces sees no nodes.
  return pass.seen.nodes.empty() && node_label == spec::kHostnameLabel ? instance.pod->node : "";
}

std::map<std::string, std::string> TopologyLabelsOf(const Pass& pass, const Store& store) {
  std::map<std::string, std::string> out;
  for (const api::TopologyLabel& label : pass.cluster.spec.topology) {
    const std::string value = DomainOf(pass, store, label.node_label);
    if (!value.empty()) out[label.name] = value;
  }
  return out;
}

std::vector<Colocation> FindColocations(const Pass& pass) {
  std::vector<Colocation> all;
  for (const char* component : {spec::kTikv, spec::kPd}) {
    for (const api::TopologyLabel& label : pass.cluster.spec.topology) {
      if (auto found = ColocationBy(pass, component, label)) all.push_back(*std::move(found));
    }
  }
  return all;
}

std::optional<Colocation> FindColocation(const Pass& pass) {
  const std::vector<Colocation> all = FindColocations(pass);
  if (all.empty()) return std::nullopt;
  const auto avoidable =
      std::ranges::find_if(all, [](const Colocation& one) { return !one.movable.empty(); });
  return avoidable != all.end() ? *avoidable : all.front();
}

bool NeedsThirdNode(const Pass& pass, const Instance& instance) {
  const api::ClusterSpec& spec = pass.cluster.spec;
  if (!spec.failover.repair_colocation || !IsNew(instance) ||
      (instance.component == spec::kTikv && spec.max_replicas < 3))
    return false;
  std::set<std::string> staying, going;
  for (const Instance* other : pass.Instances()) {
    if (other->component != instance.component || other->local_node.empty() || other == &instance)
      continue;
    (other->home == nullptr || other->leaving() ? going : staying).insert(other->local_node);
  }
  // A dead member is removed before its replacement has a node.
  const bool succeeds_member = instance.component == spec::kPd && pass.members.size() == 3 &&
                               spec::OrdinalOf(instance.meta.name) >= 3;
  going.insert(staying.begin(), staying.end());
  return staying.size() < 3 && (going.size() >= 3 || (succeeds_member && staying.size() == 2));
}

void Place(const Pass& pass, const Instance& instance, spec::PodInput* input) {
  const Instance* repaired = nullptr;
  for (const Instance* other : pass.Instances()) {
    if (other->component != instance.component || !other->leaving()) continue;
    input->leaving.push_back(other->meta.name);
    if (other->spec.offline_reason == api::kColocated) repaired = other;
  }
  for (const api::TopologyLabel& label : pass.cluster.spec.topology) {
    const int64_t labeled = std::ranges::count_if(pass.seen.nodes, [&](const api::Node& node) {
      return !node.meta.Label(label.node_label).empty();
    });
    if (labeled == 0 && !pass.seen.nodes.empty()) continue;
    // A required constraint rules out the nodes that lack its label.
    const bool everywhere = label.node_label == spec::kHostnameLabel ||
                            (labeled > 0 && labeled == std::ssize(pass.seen.nodes));
    const bool repairs =
        repaired != nullptr && pass.cluster.status.colocation_repair.node_label == label.node_label;
    spec::Spread spread{label.node_label,
                        (everywhere || repairs) && IsNew(instance) && !instance.may_colocate};
    if (repairs) {
      auto used = CountDomains(pass, instance.component, label.node_label, &instance);
      used.erase("");
      spread.min_domains = std::ssize(used) + 1;
    } else if (label.node_label == spec::kHostnameLabel && NeedsThirdNode(pass, instance)) {
      spread = {label.node_label, true};
      spread.min_domains = 3;
    }
    input->spread.push_back(std::move(spread));
    if (instance.component == spec::kTikv && IsNew(instance) &&
        label.name == spec::ZoneLabel(pass.cluster.spec)) {
      input->zone_label = label.node_label;
      input->zones = ZonesOfReplacement(pass, instance);
    }
  }
}

bool RelaxPlacement(Pass& pass, Instance* instance) {
  const api::Pod& pod = *instance->pod;
  if (pod.unschedulable && WaitsInOutdatedZones(pass, *instance)) return true;
  // An instance with data is missed while it waits.
  const absl::Duration patience = instance->id.empty() ? kSchedulingTime : kSchedulingTime / 4;
  if (!pod.unschedulable || pass.now < pod.meta.created + patience || instance->leaving())
    return false;
  const auto because = [&](const char* words, const char* annotation) {
    return pod.trouble.find(words) != std::string::npos && !pod.meta.Annotation(annotation).empty();
  };
  if (because("Insufficient", spec::kDefaultRequestsAnnotation)) {
    if (!std::exchange(instance->without_default_requests, true)) {
      pass.Tell(*instance, "NoDefaultRequests", "no node has room for the default requests", true);
    }
    return true;
  }
  if (!because("topology spread", spec::kRequiredSpreadAnnotation)) return false;
  if (NeedsThirdNode(pass, *instance)) {  // Its next pod may share a zone, but still no node.
    instance->may_colocate = true;
    return pod.meta.Annotation(spec::kRequiredSpreadAnnotation) != spec::kHostnameLabel;
  }
  if (!std::exchange(instance->may_colocate, true)) {
    pass.Tell(*instance, "SharingNode", "no node has room for it apart from the others", true);
  }
  return true;
}

}  // namespace tikv_operator::reconcile
