// Where the API server has an object.
#pragma once

#include <string>
#include <string_view>

#include "operator/api/resource.h"

namespace tikv_operator::kube {

using api::Find, api::IntegerAt, api::Json, api::Resource, api::TextAt, api::ToText;

// Kinds that only this folder deals with.
inline constexpr Resource kEvents{"v1", "Event", "events"};
inline constexpr Resource kLeases{"coordination.k8s.io/v1", "Lease", "leases"};

// One object.
struct ObjectRef {
  const Resource* resource = nullptr;
  std::string ns;  // Empty for kinds that have none.
  std::string name;

  std::string ToString() const;  // "Pod default/basic-tikv-0"
};

// What `object` calls itself.
ObjectRef RefOf(const Resource& resource, const Json& object);

// "/api/v1/namespaces/default/pods".  An empty namespace means all.
std::string CollectionPath(const Resource& resource, std::string_view ns);
// "/api/v1/namespaces/default/pods/basic-tikv-0/eviction"; `subresource` may be empty.
std::string ObjectPath(const ObjectRef& ref, std::string_view subresource = {});

}  // namespace tikv_operator::kube
