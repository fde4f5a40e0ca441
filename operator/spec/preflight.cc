#include "operator/spec/preflight.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "operator/api/quantity.h"
#include "operator/spec/objects.h"

namespace tikv_operator::spec {
namespace {

using api::Json;

void EraseAll(Json* object, std::initializer_list<const char*> names) {
  if (!object->is_object()) return;
  for (const char* name : names) object->erase(name);
}

// Drops the volumes that hold data, and returns their names.
std::set<Json> DropClaims(Json* spec) {
  std::set<Json> dropped;
  std::erase_if((*spec)["volumes"].get_ref<Json::array_t&>(), [&](const Json& volume) {
    const bool claim = volume.contains("persistentVolumeClaim") || volume.contains("ephemeral");
    if (claim) dropped.insert(volume["name"]);
    return claim;
  });
  return dropped;
}

void Disarm(const std::set<Json>& dropped_volumes, bool is_server, Json* container) {
  EraseAll(container, {"ports", "startupProbe", "readinessProbe", "livenessProbe", "lifecycle",
                       "restartPolicy", "resizePolicy", "volumeDevices"});
  if (Json& mounts = (*container)["volumeMounts"]; mounts.is_array()) {
    std::erase_if(mounts.get_ref<Json::array_t&>(), [&](const Json& mount) {
      return dropped_volumes.contains(mount.value("name", Json()));
    });
  } else {
    container->erase("volumeMounts");
  }
  // A wrapper command might ignore the flag and start a server.
  if (is_server && container->value("command", Json()).is_null()) {
    (*container)["name"] = api::kPreflight;
    (*container)["args"].push_back("--config-check");
  } else {
    (*container)["command"] = Json::array({"/preflight-only-pulls-this-image"});
  }
}

// 0 if there is none.
double AmountOf(const Json& container, const char* kind, const char* resource) {
  const Json& value = api::At(container, {"resources", kind, resource});
  if (value.is_number()) return value.get<double>();
  return value.is_string() ? api::ParseQuantity(value.get<std::string>()).value_or(0) : 0;
}

double RequestOf(const Json& container, const char* resource) {
  const double request = AmountOf(container, "requests", resource);
  return request > 0 ? request : AmountOf(container, "limits", resource);
}

// Null if `pod` has no container in that role.
Json Counterpart(const Json& pod, const Json& container) {
  if (pod.is_null()) return nullptr;
  const Json& spec = pod["spec"];
  if (container["name"] == api::kPreflight) return spec["containers"][0];
  for (const char* kind : {"containers", "initContainers"}) {
    for (const Json& other : spec.value(kind, Json::array())) {
      if (other["name"] == container["name"]) return other;
    }
  }
  return nullptr;
}

}  // namespace

Json PreflightPod(const api::TikvCluster& cluster, const std::string& name, Json successor,
                  const std::vector<std::string>& claims) {
  Json pod = Frame(api::kPods, cluster.meta.ns, name, GroupLabels(cluster, api::kPreflight, ""),
                   OwnerOf(cluster));
  Json& labels = pod["metadata"]["labels"];
  Json& own_labels = successor["metadata"]["labels"];
  EraseAll(&own_labels, {api::kGroupLabel, api::kInstanceLabel, api::kTlsLabel});
  labels.insert(own_labels.begin(), own_labels.end());  // Admission policies may ask for them.
  pod["metadata"]["annotations"] = std::move(successor["metadata"]["annotations"]);

  Json& spec = pod["spec"] = std::move(successor["spec"]);
  for (Json& container : spec["initContainers"]) spec["containers"].push_back(std::move(container));
  // It must fit beside the pod that it stands in for.
  EraseAll(&spec, {"initContainers", "topologySpreadConstraints", "hostname", "subdomain"});
  EraseAll(&spec, {"priorityClassName", "priority", "preemptionPolicy"});  // It must evict nothing.
  if (spec.contains("affinity")) EraseAll(&spec["affinity"], {"podAntiAffinity"});
  spec["restartPolicy"] = "Never";
  spec["terminationGracePeriodSeconds"] = 1;
  spec["readinessGates"] = Json::array({{{"conditionType", "tikv.org/never-ready"}}});
  const std::set<Json> dropped = DropClaims(&spec);
  // The scheduler heeds the claim, but the kubelet skips a volume that no container mounts.
  for (const std::string& claim : claims) {
    spec["volumes"].push_back(
        {{"name", fmt::format("preflight-placement-{}", spec["volumes"].size())},
         {"persistentVolumeClaim", {{"claimName", claim}}}});
  }
  bool is_server = true;
  for (Json& container : spec["containers"]) {
    Disarm(dropped, std::exchange(is_server, false), &container);
  }
  return pod;
}

void RequirePreviousKey(Json* preflight) {
  for (Json& volume : (*preflight)["spec"]["volumes"]) {
    if (volume["name"] == kPreviousKeyVolume && volume.contains("secret"))
      EraseAll(&volume["secret"], {"optional"});
  }
}

Json WithExtraRequestsOnly(Json preflight, const Json& running) {
  for (Json& container : preflight["spec"]["containers"]) {
    const Json old = Counterpart(running, container);
    Json resources = Json::object();
    for (const char* resource : {"cpu", "memory"}) {
      const double extra = std::max(RequestOf(container, resource) - RequestOf(old, resource), 0.0);
      resources["requests"][resource] = resource == std::string_view("cpu")
                                            ? fmt::format("{:.0f}m", extra * 1000)
                                            : fmt::format("{:.0f}", extra);
      if (AmountOf(container, "limits", resource) > 0) {
        resources["limits"][resource] = container["resources"]["limits"][resource];
      }
    }
    container["resources"] = std::move(resources);
  }
  return preflight;
}

}  // namespace tikv_operator::spec
