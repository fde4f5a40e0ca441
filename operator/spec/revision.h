// Telling whether two wishes are the same.
#pragma once

#include <string>
#include <string_view>

#include "operator/api/cluster.h"

namespace tikv_operator::spec {

// 16 hexadecimal digits that stay the same over versions of the operator.
std::string HashOf(std::string_view text);

// Of what people asked for that a running pod cannot take over: a pod with another revision is to
// be restarted.  Configuration is not part of it: settings.h compares that.  What the operator
// itself adds does not count, so that a new operator restarts nothing. `restarts` are the times at
// which people asked for a restart, in any form.
std::string RevisionOf(const api::ClusterSpec& cluster, std::string_view component,
                       const api::Template& instance, std::string_view restarts);

// The same, whatever labels the pod template has.  A running pod takes those without a restart.
std::string RevisionWithoutLabels(const api::ClusterSpec& cluster, std::string_view component,
                                  api::Template instance, std::string_view restarts);
constexpr char kUnlabeledRevisionAnnotation[] = "tikv.org/revision-without-labels";

}  // namespace tikv_operator::spec
