// A user's podTemplate: how it is laid over the operator's pods, and what it asks for.
#pragma once

#include <string>

#include "operator/spec/names.h"

namespace tikv_operator::spec {

// `base` with `patch` laid over it: objects are merged, null removes, and lists of named things
// (containers, volumes, variables; mounts by their path) are merged by name.  Other lists and
// values are replaced.
api::Json Overlay(api::Json base, const api::Json& patch);

// InvalidArgument if `patch` does not have the shape of a pod template in the parts that the
// operator goes on to edit, or would turn the pod into another object.  The API server checks the
// rest.
absl::Status CheckPodOverlay(const api::Json& patch);

// What of its node a pod asks for, such as "hostNetwork"; empty when nothing.  That is what
// Kubernetes' Pod Security Standard "baseline" forbids, and all added capabilities.  The operator
// may make pods that who writes a TikvCluster may not: it must not lend out that right.
std::string PrivilegeIn(const api::Json& pod);

// Whether the operator's spread constraints could bring a pod with this template to a node with
// these labels.  False if the template replaces those constraints, or cannot be evaluated.
bool MaySpreadTo(const api::RawJson& pod_template, const Labels& node);

}  // namespace tikv_operator::spec
