#include "operator/kube/object.h"

#include <fmt/core.h>

#include "lib/http/message.h"

namespace tikv_operator::kube {

std::string ObjectRef::ToString() const {
  return fmt::format("{} {}{}{}", resource->kind, ns, ns.empty() ? "" : "/", name);
}

ObjectRef RefOf(const Resource& resource, const Json& object) {
  return {&resource, TextAt(object, {"metadata", "namespace"}),
          TextAt(object, {"metadata", "name"})};
}

std::string CollectionPath(const Resource& resource, std::string_view ns) {
  // The oldest kinds are served below a path of their own.
  const bool core = resource.api_version.find('/') == std::string_view::npos;
  std::string path = fmt::format("/{}/{}", core ? "api" : "apis", resource.api_version);
  if (resource.namespaced && !ns.empty()) {
    path.append("/namespaces/").append(tikv::http::PercentEncode(ns));
  }
  return path.append("/").append(resource.plural);
}

std::string ObjectPath(const ObjectRef& ref, std::string_view subresource) {
  std::string path = CollectionPath(*ref.resource, ref.ns);
  path.append("/").append(tikv::http::PercentEncode(ref.name));
  if (!subresource.empty()) path.append("/").append(subresource);
  return path;
}

}  // namespace tikv_operator::kube
