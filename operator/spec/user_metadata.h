// Labels and annotations that users add to objects which the operator does not apply again.
#pragma once

#include <absl/status/status.h>

#include <optional>
#include <string_view>

#include "operator/api/cluster.h"

namespace tikv_operator::spec {

// InvalidArgument for what Kubernetes would refuse, and for the operator's own keys.  `field` is
// for the message.
absl::Status CheckUserMetadata(const api::UserMetadata& given, std::string_view field);

// The labels of a pod template, but for the operator's own.
api::UserMetadata LabelsOfTemplate(const api::RawJson& pod_template);

// A merge patch for the "metadata" of `there`, which also removes what is no longer wanted; nullopt
// if there is nothing to do.
std::optional<api::Json> UserMetadataPatch(const api::Meta& there, const api::UserMetadata& wanted);
// The same for an object that is yet to be created.
void AddUserMetadata(const api::UserMetadata& wanted, api::Json* object);

}  // namespace tikv_operator::spec
