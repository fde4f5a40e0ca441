// The pods of PD's members, stores and TiDB servers.
#pragma once

#include <string>
#include <vector>

#include "lib/base/version.h"
#include "operator/api/cluster.h"

namespace tikv_operator::spec {

// Annotation of pods: what RevisionOf gave when they were made.
constexpr char kRevisionAnnotation[] = "tikv.org/revision";
// And the config map they use.
constexpr char kConfigAnnotation[] = "tikv.org/config";

// The IDs that its volume must hold.  The server gets them whenever its container starts.
constexpr char kClusterIdAnnotation[] = "tikv.org/cluster-id", kIdAnnotation[] = "tikv.org/id";
// The secret with its certificate.
constexpr char kTlsSecretAnnotation[] = "tikv.org/tls-secret";
// The name that it advertises, if that is in spec.externalAccess.domain.
constexpr char kExternalHostAnnotation[] = "tikv.org/external-host";
// The requests that the operator filled in: "cpu,memory,".
constexpr char kDefaultRequestsAnnotation[] = "tikv.org/default-requests";
// The fingerprint of the master key that it was started with.
constexpr char kMasterKeyAnnotation[] = "tikv.org/master-key";
// A hash of the CAs that it was started with.
constexpr char kCaAnnotation[] = "tikv.org/ca";
// The node labels by which it must be scheduled apart from the others, with commas between them.
constexpr char kRequiredSpreadAnnotation[] = "tikv.org/required-spread";
// The zones that it is confined to, with commas between them.
constexpr char kZonesAnnotation[] = "tikv.org/zones";
// Set if its instance had joined the cluster before it was made.
constexpr char kHasDataAnnotation[] = "tikv.org/has-data";
// On a PDMember, with a new value: it is to go on without the others.  Its pod has the same value
// while it runs with --force-new-cluster.
constexpr char kForceAnnotation[] = "tikv.org/force-new-cluster";

// Exit codes of a server whose volume does not hold the IDs that its pod expects.
constexpr int64_t kExitForeignData = 65, kExitNoData = 66;

constexpr char kHostnameLabel[] = "kubernetes.io/hostname";

// How the pods of a component are spread over the values of one node label.
struct Spread {
  std::string node_label;
  bool required = false;
  int64_t min_domains = 0;  // While fewer are in use, the pod must go to an unused one.
};

// What a pod is made from.  The referenced values must outlive the call.
struct PodInput {
  const api::TikvCluster& cluster;
  const api::GroupSpec& group;
  std::string group_name;
  api::Owner instance;  // The PDMember or TikvStore, by whose name the pod goes.
  std::string config_map;
  std::string revision;
  std::vector<Spread> spread;
  std::vector<std::string> leaving;  // Instances that do not count for `spread`.
  std::string id;                    // That its volume must hold; empty for a new instance.
  bool ipv6 = false;
  bool default_requests = true;
  std::string force_new_cluster;  // See kForceAnnotation.
  bool await_recovery = false;    // A founder gets its cluster from `tikv-ctl recover-pd`.
  std::string zone_label;
  std::vector<std::string> zones;  // If any, its node must have one of these values of that label.
};

// `founders` begin a cluster together, this one among them.  Without them the member joins the one
// that `members` form; what has data already goes on with that.
api::Json PdPod(const PodInput& input, const std::vector<std::string>& founders,
                const std::vector<std::string>& members);

api::Json StorePod(const PodInput& input);

// It has no volume, and the cluster owns it.  REQUIRES: cluster.spec.tidb.
api::Json TidbPod(const api::TikvCluster& cluster, const std::string& name,
                  const std::string& config_map, const std::string& revision);

// Commands that handle a backup log need more memory, and its writer needs a /tmp.
enum class CtlRole { kOrdinary, kAppliesLog, kWritesLog };

// Runs tikv-ctl once, with PD's image, limits and labels, on the nodes that PD may use.  With
// `storage`, the command also gets its URL, credentials, key and rate limit.
api::Json CtlPod(const api::TikvCluster& cluster, const std::string& name,
                 std::vector<std::string> args, const api::BackupStorage* storage,
                 CtlRole role = CtlRole::kOrdinary);

// `pod` without the requests that the operator filled in, for namespaces whose LimitRange rejects
// them.  Null if there are none.
api::Json WithoutDefaultRequests(api::Json pod);

// Whether the tag of CtlPod's image is this version or a later one.  False if it is no version.
bool CtlIsAtLeast(const api::TikvCluster& cluster, const tikv::Version& version);

}  // namespace tikv_operator::spec
