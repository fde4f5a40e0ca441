// What a spec would make of each group, to compare two specs and to test one.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "operator/api/cluster.h"

namespace tikv_operator::reconcile {

// The configuration of a group, and the pod of a typical instance.
struct Draft {
  api::Json config_map, pod;
};
using Drafts = std::map<std::string, Draft>;  // By group, TiDB's included.

// Nothing if its configuration is faulty.  REQUIRES: its podTemplate has passed
// Pass::CheckTemplate.
std::optional<Draft> DraftOf(const api::TikvCluster& cluster, std::string_view component,
                             const std::string& name, const api::GroupTemplate& wanted);
// REQUIRES: `spec` has passed CheckSpec.
Drafts DraftsOf(api::TikvCluster cluster, api::ClusterSpec spec);

// Equal for specs that give the same pods and configurations.  Asking for a restart changes it too,
// which is how users retry a change that was rolled back.
std::string FingerprintOf(const api::TikvCluster& cluster, const Drafts& drafts);

}  // namespace tikv_operator::reconcile
