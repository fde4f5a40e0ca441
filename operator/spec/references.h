// The objects that a pod names.
#pragma once

#include <set>
#include <string>

#include "operator/api/fields.h"

namespace tikv_operator::spec {

// A Secret, ConfigMap, ServiceAccount or claim in the pod's namespace.
struct Reference {
  std::string kind, name;
  std::string key;  // An entry that it must have; may be empty.
  friend auto operator<=>(const Reference&, const Reference&) = default;
};

// Those without which `pod` does not start.  It may be a template, and of any shape.
std::set<Reference> RequiredBy(const api::Json& pod);

}  // namespace tikv_operator::spec
