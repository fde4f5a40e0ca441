#include "operator/spec/pod_template.h"

#include <algorithm>

#include "lib/base/status.h"

namespace tikv_operator::spec {
namespace {

using api::At, api::Json;

// By which member the items of both lists can be told apart; null when they cannot.
const char* KeyOf(const Json& base, const Json& patch) {
  for (const char* key : {"mountPath", "name"}) {
    const auto has = [key](const Json& item) { return item.is_object() && item.contains(key); };
    if (std::all_of(base.begin(), base.end(), has) &&
        std::all_of(patch.begin(), patch.end(), has)) {
      return key;
    }
  }
  return nullptr;
}

Json OverlayList(Json base, const Json& patch) {
  const char* const key = KeyOf(base, patch);
  if (key == nullptr) return patch;
  for (const Json& item : patch) {
    const auto same = std::find_if(base.begin(), base.end(),
                                   [&](const Json& other) { return other[key] == item[key]; });
    if (same == base.end()) {
      base.push_back(item);
    } else {
      *same = Overlay(std::move(*same), item);
    }
  }
  return base;
}

// Each of `names` that `object` has must be of `type`.
absl::Status CheckTypes(const Json& object, std::initializer_list<const char*> names,
                        Json::value_t type) {
  for (const char* name : names) {
    if (!object.contains(name) || object[name].type() == type) continue;
    return tikv::InvalidArgument("{} must be {}", name,
                                 type == Json::value_t::array ? "a list" : "an object");
  }
  return absl::OkStatus();
}

// The lists `names` of `object` must consist of objects with a name.
absl::Status CheckNamedLists(const Json& object, std::initializer_list<const char*> names) {
  RETURN_IF_ERROR(CheckTypes(object, names, Json::value_t::array));
  for (const char* name : names) {
    for (const Json& item : object.value(name, Json::array())) {
      if (item.is_object() && item.contains("name") && item["name"].is_string()) continue;
      return tikv::InvalidArgument("each item of {} needs a name", name);
    }
  }
  return absl::OkStatus();
}

// A null removes what the operator has set, which is fine for all but a few fields.
Json WithoutNulls(Json json) {
  if (json.is_object()) {
    std::erase_if(json.get_ref<Json::object_t&>(),
                  [](const auto& m) { return m.second.is_null(); });
  }
  if (!json.is_structured()) return json;
  for (Json& child : json) child = WithoutNulls(std::move(child));
  return json;
}

absl::Status CheckContainerOverlay(const Json& container) {
  RETURN_IF_ERROR(CheckTypes(container, {"args", "volumeMounts"}, Json::value_t::array));
  for (const Json& mount : container.value("volumeMounts", Json::array())) {
    if (!mount.is_object()) return tikv::InvalidArgument("volumeMounts must consist of objects");
  }
  RETURN_IF_ERROR(CheckTypes(container, {"resources"}, Json::value_t::object));
  return CheckTypes(container.value("resources", Json::object()), {"requests", "limits"},
                    Json::value_t::object);
}

std::string InContainer(const Json& container) {
  const Json& context = At(container, {"securityContext"});
  if (At(context, {"privileged"}) == true) return "privileged";
  if (!At(context, {"capabilities", "add"}).empty()) return "capabilities";
  for (const Json& port : At(container, {"ports"})) {
    if (!At(port, {"hostPort"}).is_null()) return "hostPort";
  }
  return "";
}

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

absl::Status CheckPodOverlay(const Json& patch) {
  if (!patch.is_object()) return tikv::InvalidArgument("it must be an object");
  for (const auto& [name, value] : patch.items()) {
    if (name == "metadata" || name == "spec") continue;
    if ((name == "kind" && value == "Pod") || (name == "apiVersion" && value == "v1")) continue;
    return tikv::InvalidArgument("it takes only metadata and spec: move {} under spec", name);
  }
  RETURN_IF_ERROR(CheckTypes(patch, {"metadata", "spec"}, Json::value_t::object));
  for (const char* name : {"name", "namespace", "uid", "ownerReferences"}) {
    if (patch.contains("metadata") && patch["metadata"].contains(name)) {
      return tikv::InvalidArgument("remove metadata.{}, which the operator sets", name);
    }
  }
  RETURN_IF_ERROR(CheckTypes(patch.value("spec", Json::object()), {"containers", "volumes"},
                             Json::value_t::array));
  const Json given = WithoutNulls(patch);
  RETURN_IF_ERROR(CheckTypes(given.value("metadata", Json::object()), {"labels", "annotations"},
                             Json::value_t::object));
  const Json spec = given.value("spec", Json::object());
  RETURN_IF_ERROR(CheckTypes(spec, {"affinity"}, Json::value_t::object));
  RETURN_IF_ERROR(CheckNamedLists(spec, {"containers", "initContainers", "volumes"}));
  for (const char* kind : {"containers", "initContainers"}) {
    for (const Json& container : spec.value(kind, Json::array())) {
      RETURN_IF_ERROR(CheckContainerOverlay(container));
    }
  }
  return absl::OkStatus();
}

Json Overlay(Json base, const Json& patch) {
  if (base.is_array() && patch.is_array()) return OverlayList(std::move(base), patch);
  if (!base.is_object() || !patch.is_object()) return patch;
  for (const auto& [name, value] : patch.items()) {
    if (value.is_null()) {
      base.erase(name);
    } else {
      base[name] = base.contains(name) ? Overlay(std::move(base[name]), value) : value;
    }
  }
  return base;
}

std::string PrivilegeIn(const Json& pod) {
  const Json& spec = At(pod, {"spec"});
  for (const char* name : {"hostNetwork", "hostPID", "hostIPC"}) {
    if (At(spec, {name}) == true) return name;
  }
  for (const Json& volume : At(spec, {"volumes"})) {
    if (!At(volume, {"hostPath"}).is_null()) return "hostPath";
  }
  for (const char* kind : {"containers", "initContainers", "ephemeralContainers"}) {
    for (const Json& container : At(spec, {kind})) {
      if (std::string found = InContainer(container); !found.empty()) return found;
    }
  }
  return "";
}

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
