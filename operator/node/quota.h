// Reading the API server's refusals for a ResourceQuota.
#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "operator/api/fields.h"

namespace tikv_operator::node {

bool IsQuotaRefusal(const absl::Status& status);

// A dry run counts a pod in addition to the one that it is to replace.  True if the figures in
// `refusal` show that removing `old_pod` makes room.  If that is null, it is taken to be as large.
bool FitsQuotaAsReplacement(std::string_view refusal, const api::Json& old_pod);

}  // namespace tikv_operator::node
