// The pods of PD's members, stores and TiDB servers.
#pragma once

#include <string>
#include <vector>

#include "operator/api/cluster.h"

namespace tikv_operator::spec {

// Annotation of pods: what RevisionOf gave when they were made.
constexpr char kRevisionAnnotation[] = "tikv.org/revision";
// And the config map they use.
constexpr char kConfigAnnotation[] = "tikv.org/config";

// What a pod is made from.  The referenced values must outlive the call.
struct PodInput {
  const api::TikvCluster& cluster;
  const api::GroupSpec& group;
  std::string group_name;
  api::Owner instance;  // The PDMember or TikvStore, by whose name the pod goes.
  std::string config_map;
  std::string revision;
};

// `founders` begin a cluster together, this one among them.  Without them the member joins the one
// that `members` form; what has data already goes on with that.
api::Json PdPod(const PodInput& input, const std::vector<std::string>& founders,
                const std::vector<std::string>& members);

api::Json StorePod(const PodInput& input);

// It has no volume, and the cluster owns it.  REQUIRES: cluster.spec.tidb.
api::Json TidbPod(const api::TikvCluster& cluster, const std::string& name,
                  const std::string& config_map, const std::string& revision);

}  // namespace tikv_operator::spec
