// The operator never takes over an object that somebody else made.
#pragma once

#include <absl/status/status.h>

#include "operator/api/fields.h"

namespace tikv_operator::node {

// AlreadyExists unless `there` has the cluster labels or the owner of `wanted`, which has its name.
absl::Status CheckOwnership(const api::Json& there, const api::Json& wanted);

}  // namespace tikv_operator::node
