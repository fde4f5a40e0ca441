#include "operator/node/ownership.h"

#include "lib/base/status.h"
#include "operator/api/meta.h"

namespace tikv_operator::node {

absl::Status CheckOwnership(const api::Json& there, const api::Json& wanted) {
  ASSIGN_OR_RETURN(const api::Meta theirs, api::Meta::Parse(there));
  // Not parsed: a pod's other labels come from the user, and the API server judges them.
  const api::Json& ours = wanted["metadata"];
  const bool labeled = theirs.Label(api::kManagedBy) == api::kOperatorName &&
                       ours["labels"][api::kClusterLabel] == theirs.Label(api::kClusterLabel);
  const bool owned = theirs.owner && ours.contains("ownerReferences") &&
                     ours["ownerReferences"][0]["uid"] == theirs.owner->uid;
  if (labeled || owned) return absl::OkStatus();
  return tikv::AlreadyExists(
      "{} {} exists and does not belong to this cluster: remove it, or give the cluster another "
      "name",
      wanted["kind"].get<std::string>(), theirs.name);
}

}  // namespace tikv_operator::node
