#include <set>

#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {

// A name must work before its pod advertises it, and for as long as that pod does.
void EnsureExternalService(Pass& pass, const api::Json& service, const api::Pod* pod) {
  const std::string name = service["metadata"]["name"];
  const api::TikvCluster* const clusters[] = {&pass.seen.cluster, &pass.cluster};
  const api::ExternalAccess* access = nullptr;
  std::set<std::string> hosts;
  for (const api::TikvCluster* cluster : clusters) {
    if (!cluster->spec.external_access) continue;
    access = &*cluster->spec.external_access;
    hosts.insert(spec::AdvertisedHost(*cluster, name));
  }
  const std::string in_use =
      pod == nullptr ? "" : pod->meta.Annotation(spec::kExternalHostAnnotation);
  if (!in_use.empty()) hosts.insert(in_use);

  if (access != nullptr) {
    pass.BeginTask();
    pass.Ensure(spec::ExternalService(service, *access, hosts), pass.seen.services);
    return;
  }
  const api::Service* there = FindByName(pass.seen.services, name + spec::kExternalSuffix);
  if (!hosts.empty() || there == nullptr || there->meta.being_deleted()) return;
  pass.BeginTask();
  pass.Do(Delete{api::RefTo(*there), there->meta.uid});
}

}  // namespace tikv_operator::reconcile
