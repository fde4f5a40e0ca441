// People's own wishes for pods, laid over what the operator makes.
#pragma once

#include "operator/api/fields.h"

namespace tikv_operator::spec {

// `base` with `patch` laid over it: objects are merged, null removes, and lists of named things
// (containers, volumes, variables; mounts by their path) are merged by name.  Other lists and
// values are replaced.
api::Json Overlay(api::Json base, const api::Json& patch);

// InvalidArgument if `patch` does not have the shape of a pod template in the parts that the
// operator goes on to edit, or would turn the pod into another object.  The API server checks the
// rest.
absl::Status CheckPodOverlay(const api::Json& patch);

}  // namespace tikv_operator::spec
