// Kubernetes' own objects, cut down to what the operator decides by: a cache of thousands of them
// stays small.  `spec` is what the operator also writes; to see whether somebody changed it,
// compare that of the object as it is with that of the object as it should be.
#pragma once

#include "operator/api/meta.h"
#include "operator/api/resource.h"

namespace tikv_operator::api {

constexpr char kMasterKeyVolume[] = "master-key";

// A running instance.
struct Pod {
  static constexpr const Resource& kResource = kPods;
  Meta meta;
  std::string node;                 // Empty until it is scheduled.
  std::string phase;                // Pending, Running, Succeeded, Failed, Unknown.
  bool ready = false;               // All of its containers are.
  absl::Time ready_since = kNever;  // When `ready` last changed.
  // Of its own container, "pd" or "tikv", whatever those do that people add.
  bool runs = false, serves = false;
  int64_t restarts = 0;
  std::optional<int64_t> exit_code;  // Of its last run, while it does not run.
  std::string trouble;  // Why it does not run: "ImagePullBackOff: ...", "Unschedulable: ...".
  std::string master_key_secret;  // Of its kMasterKeyVolume.
  bool unschedulable = false;
  bool images_present = false;  // The node has created all of its containers, or tried to.

  // Evicted by its node, for example.  It never runs again.
  bool ended() const { return phase == "Failed" || phase == "Succeeded"; }
  static absl::StatusOr<Pod> Parse(const Json& object);
};

// Annotations that keep Argo CD and Flux from pruning a claim.
const std::map<std::string, std::string>& PruneGuards();
// Argo CD takes whatever has this label for part of the application of that name.
constexpr char kAppInstanceLabel[] = "app.kubernetes.io/instance";

// The disk of an instance.
struct Claim {
  static constexpr const Resource& kResource = kClaims;
  Meta meta;
  std::string phase;                // Pending, Bound, Lost.
  std::string requested, capacity;  // "10Gi"
  std::string storage_class, volume;
  bool has_source = false;  // It is to be filled from a snapshot, or bound to an existing volume.
  bool prunable = false;    // It has kAppInstanceLabel, or lacks one of the PruneGuards.

  static absl::StatusOr<Claim> Parse(const Json& object);
};

// What a claim is bound to.
struct PersistentVolume {
  static constexpr const Resource& kResource = kVolumes;
  Meta meta;
  // Of a local volume: its only node has this label, or this value as its name.
  std::string node_label, node;

  bool local() const { return !node.empty(); }
  static absl::StatusOr<PersistentVolume> Parse(const Json& object);
};

// Configuration files.
struct ConfigMap {
  static constexpr const Resource& kResource = kConfigMaps;
  Meta meta;
  struct Spec {
    std::map<std::string, std::string> data;
    friend bool operator==(const Spec&, const Spec&) = default;
  } spec;

  static absl::StatusOr<ConfigMap> Parse(const Json& object);
};

// A name for a set of pods.
struct Service {
  static constexpr const Resource& kResource = kServices;
  Meta meta;
  struct Spec {
    std::map<std::string, std::string> selector;
    std::map<std::string, int64_t> ports;  // By name.
    std::map<std::string, RawJson> target_ports;
    bool unready = false;  // Leads to pods that are not ready, too.
    friend bool operator==(const Spec&, const Spec&) = default;
  } spec;
  bool ipv6 = false;  // Kubernetes gave it such an address.

  static absl::StatusOr<Service> Parse(const Json& object);
};

// How many pods must stay when nodes are drained.
struct DisruptionBudget {
  static constexpr const Resource& kResource = kDisruptionBudgets;
  Meta meta;
  struct Spec {
    std::map<std::string, std::string> selector;
    int64_t min_available = 0;
    friend bool operator==(const Spec&, const Spec&) = default;
  } spec;

  static absl::StatusOr<DisruptionBudget> Parse(const Json& object);
};

// A machine: its labels say where it stands.
struct Node {
  static constexpr const Resource& kResource = kNodes;
  Meta meta;
  bool ready = false;
  bool cordoned = false;            // About to be drained, or just not to get new pods.
  std::vector<std::string> taints;  // Keys of those that keep pods away; sorted.

  static absl::StatusOr<Node> Parse(const Json& object);
};

}  // namespace tikv_operator::api
