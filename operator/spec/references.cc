#include "operator/spec/references.h"

namespace tikv_operator::spec {
namespace {

// The fields of volumes, projections, env and envFrom that name an object, and its kind.
constexpr std::pair<const char*, const char*> kSources[] = {
    {"secret", "Secret"},
    {"secretRef", "Secret"},
    {"secretKeyRef", "Secret"},
    {"configMap", "ConfigMap"},
    {"configMapRef", "ConfigMap"},
    {"configMapKeyRef", "ConfigMap"},
    {"persistentVolumeClaim", "PersistentVolumeClaim"}};

void AddSource(const char* kind, const api::Json& source, std::set<Reference>* out) {
  const std::string name = api::TextAt(source, {"name"}) + api::TextAt(source, {"secretName"}) +
                           api::TextAt(source, {"claimName"});
  if (name.empty() || source.value("optional", api::Json()) == true) return;
  out->insert({kind, name, api::TextAt(source, {"key"})});
  for (const api::Json& item : source.value("items", api::Json()))
    out->insert({kind, name, api::TextAt(item, {"key"})});
}

}  // namespace

std::set<Reference> RequiredBy(const api::Json& pod) {
  std::set<Reference> out;
  if (!pod.contains("spec")) return out;
  if (const std::string account = api::TextAt(pod["spec"], {"serviceAccountName"});
      !account.empty())
    out.insert({"ServiceAccount", account});
  for (std::vector<const api::Json*> open = {&pod["spec"]}; !open.empty();) {
    const api::Json& value = *open.back();
    open.pop_back();
    if (!value.is_structured()) continue;
    for (const auto& [field, kind] : kSources) {
      if (value.contains(field)) AddSource(kind, value[field], &out);
    }
    for (const api::Json& child : value) open.push_back(&child);
  }
  // The Secrets Store CSI driver creates secrets only once a pod mounts its volume.
  if (pod.dump().find("secretProviderClass") != std::string::npos)
    std::erase_if(out, [](const Reference& one) { return one.kind == "Secret"; });
  return out;
}

}  // namespace tikv_operator::spec
