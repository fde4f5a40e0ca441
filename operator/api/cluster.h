// TikvCluster, what people write: one is enough to get a cluster.
#pragma once

#include "operator/api/access.h"
#include "operator/api/group.h"
#include "operator/api/placement.h"
#include "operator/api/protection.h"

namespace tikv_operator::api {

// A group of instances within a TikvCluster.
struct GroupTemplate {
  int64_t replicas = 3;
  Template instance;  // Without an image: the cluster's.

  template <class F>
  void Fields(F& f) {
    f("replicas", replicas);
    instance.Fields(f);
  }
  friend bool operator==(const GroupTemplate&, const GroupTemplate&) = default;
};

// How far the operator may enlarge a group of stores as it fills.
struct Autoscaling {
  int64_t used_percent = 80;    // Of the space that a store may use before it refuses writes.
  std::string max_volume_size;  // Empty: volumes do not grow.
  std::optional<int64_t> max_stores;

  template <class F>
  void Fields(F& f) {
    f("usedPercent", used_percent);
    f("maxVolumeSize", max_volume_size);
    f("maxStores", max_stores);
  }
  friend bool operator==(const Autoscaling&, const Autoscaling&) = default;
};

// A group of stores within a TikvCluster.
struct StoreGroupTemplate : GroupTemplate {
  std::string name = "tikv";
  std::optional<Autoscaling> autoscaling;

  template <class F>
  void Fields(F& f) {
    f("name", name);
    f("autoscaling", autoscaling);
    GroupTemplate::Fields(f);
  }
  friend bool operator==(const StoreGroupTemplate&, const StoreGroupTemplate&) = default;
};

// A service for SQL clients outside Kubernetes.
struct SqlService {
  std::string type = "LoadBalancer";
  std::map<std::string, std::string> annotations;
  std::vector<std::string> source_ranges;

  template <class F>
  void Fields(F& f) {
    f("type", type);
    f("annotations", annotations);
    f("sourceRanges", source_ranges);
  }
  friend bool operator==(const SqlService&, const SqlService&) = default;
};

// TiDB servers, which keep no data of their own.
struct TidbSpec {
  int64_t replicas = 2;
  std::string image = "pingcap/tidb:v8.5.3";
  std::string config;
  RawJson resources, pod;
  std::string root_password_secret_name;
  std::optional<SqlService> external_service;

  Template AsTemplate() const {
    return {.image = image, .config = config, .resources = resources, .pod = pod};
  }
  template <class F>
  void Fields(F& f) {
    f("replicas", replicas);
    f("image", image);
    f("config", config);
    f("resources", resources);
    f("podTemplate", pod);
    f("rootPasswordSecretName", root_password_secret_name);
    f("externalService", external_service);
  }
  friend bool operator==(const TidbSpec&, const TidbSpec&) = default;
};

// What the user adds to the metadata of some of the operator's objects.
struct UserMetadata {
  std::map<std::string, std::string> labels, annotations;

  template <class F>
  void Fields(F& f) {
    f("labels", labels);
    f("annotations", annotations);
  }
  friend bool operator==(const UserMetadata&, const UserMetadata&) = default;
};

// What becomes of the disks: "Delete" or "Retain".
struct ClaimRetention {
  std::string when_scaled = "Delete";   // Of an instance that has left, its data being elsewhere.
  std::string when_deleted = "Retain";  // With the cluster.

  template <class F>
  void Fields(F& f) {
    f("whenScaled", when_scaled);
    f("whenDeleted", when_deleted);
  }
  friend bool operator==(const ClaimRetention&, const ClaimRetention&) = default;
};

// A label of stores, by which PD spreads replicas, and the nodes' label that it comes from.
struct TopologyLabel {
  std::string name;        // "zone"
  std::string node_label;  // "topology.kubernetes.io/zone"

  template <class F>
  void Fields(F& f) {
    f("name", name);
    f("nodeLabel", node_label);
  }
  friend bool operator==(const TopologyLabel&, const TopologyLabel&) = default;
};

// When instances are replaced without being asked.
struct Failover {
  bool enabled = true;
  absl::Duration after = absl::Minutes(5);  // Past the time after which PD calls it down.
  bool repair_colocation = true;            // Replace instances that share a host or zone.
  bool move_on_drain = false;               // Replace those with local volumes on a cordoned node.

  template <class F>
  void Fields(F& f) {
    f("enabled", enabled);
    f("after", after);
    f("repairColocation", repair_colocation);
    f("moveOnDrain", move_on_drain);
  }
  friend bool operator==(const Failover&, const Failover&) = default;
};

// Certificates for all connections of a cluster, between its programs and with clients.
struct Tls {
  // With ca.crt, tls.crt and tls.key, as cert-manager writes them.  If empty, the operator issues
  // the certificates according to the other fields.
  std::string secret_name;
  std::vector<std::string> clients;  // Each gets a certificate of its own.
  absl::Duration lifetime = absl::Hours(90 * 24);
  absl::Duration ca_lifetime = absl::Hours(3650 * 24);

  // InvalidArgument if they leave too little time for a renewed secret to reach the pods.
  absl::Status CheckLifetimes() const;

  template <class F>
  void Fields(F& f) {
    f("secretName", secret_name);
    f("clients", clients);
    f("lifetime", lifetime);
    f("caLifetime", ca_lifetime);
  }
  friend bool operator==(const Tls&, const Tls&) = default;
};

// How clients outside Kubernetes reach each instance: as <instance>.<domain>.
struct ExternalAccess {
  std::string domain;
  std::string service_type = "LoadBalancer";
  std::map<std::string, std::string> annotations;  // Of the services.
  std::vector<std::string> source_ranges;

  template <class F>
  void Fields(F& f) {
    f("domain", domain);
    f("serviceType", service_type);
    f("annotations", annotations);
    f("sourceRanges", source_ranges);
  }
  friend bool operator==(const ExternalAccess&, const ExternalAccess&) = default;
};

// A secret in the cluster's namespace.
struct SecretReference {
  std::string name;

  template <class F>
  void Fields(F& f) {
    f("name", name);
  }
  friend bool operator==(const SecretReference&, const SecretReference&) = default;
};

// A time of the week in which instances may be restarted for what has changed.
struct MaintenanceWindow {
  std::vector<std::string> days;  // "Mon", ...; none: every day.
  std::string start;              // "22:30", UTC.
  absl::Duration length = absl::Hours(1);

  template <class F>
  void Fields(F& f) {
    f("days", days);
    f("start", start);
    f("length", length);
  }
  friend bool operator==(const MaintenanceWindow&, const MaintenanceWindow&) = default;
};

// Garbage collection by PD.
struct GarbageCollection {
  std::optional<absl::Duration> lifetime;  // Of old versions; 0: off.

  template <class F>
  void Fields(F& f) {
    f("lifetime", lifetime);
  }
  friend bool operator==(const GarbageCollection&, const GarbageCollection&) = default;
};

// What is wanted of a cluster.
struct ClusterSpec {
  std::string version;  // Tag of the images.
  std::string registry = "localhost";
  std::vector<SecretReference> image_pull_secrets;
  bool paused = false;
  bool stopped = false;                    // No pods; the volumes stay.
  std::string deletion_policy = "Refuse";  // "Delete": also while there is data.
  ClaimRetention claim_retention;
  int64_t max_replicas = 3;  // Of each piece of data.
  std::vector<TopologyLabel> topology = {{"zone", "topology.kubernetes.io/zone"},
                                         {"host", "kubernetes.io/hostname"}};
  std::optional<Placement> placement;
  absl::Duration evict_timeout = absl::Minutes(10);  // For moving leaders off a store.
  Failover failover;
  GarbageCollection gc;
  std::optional<Tls> tls;
  AccessSpec access;
  std::optional<Encryption> encryption;
  std::optional<BackupTarget> backup;
  Bootstrap bootstrap;
  std::optional<PromotionRequest> promotion;
  std::string cluster_domain;    // Of Kubernetes' DNS; if set, advertised names include it.
  std::string ip_family_policy;  // Of the services.
  std::optional<ExternalAccess> external_access;
  bool arbitrary_uid = false;  // The platform chooses the pods' user and groups.
  std::vector<MaintenanceWindow> maintenance_windows;  // None: always.
  std::optional<UserMetadata> claims, services;
  GroupTemplate pd;
  std::vector<StoreGroupTemplate> tikv;  // Empty: one group, "tikv", of three.
  std::optional<TidbSpec> tidb;

  template <class F>
  void Fields(F& f) {
    f("version", version);
    f("registry", registry);
    f("imagePullSecrets", image_pull_secrets);
    f("paused", paused);
    f("stopped", stopped);
    f("deletionPolicy", deletion_policy);
    f("claimRetention", claim_retention);
    f("maxReplicas", max_replicas);
    f("topology", topology);
    f("placement", placement);
    f("evictTimeout", evict_timeout);
    f("failover", failover);
    f("gc", gc);
    f("tls", tls);
    f("access", access);
    f("encryption", encryption);
    f("backup", backup);
    f("bootstrap", bootstrap);
    f("promotion", promotion);
    f("clusterDomain", cluster_domain);
    f("ipFamilyPolicy", ip_family_policy);
    f("externalAccess", external_access);
    f("arbitraryUID", arbitrary_uid);
    f("maintenanceWindows", maintenance_windows);
    f("claims", claims);
    f("services", services);
    f("pd", pd);
    f("tikv", tikv);
    f("tidb", tidb);
  }
  friend bool operator==(const ClusterSpec&, const ClusterSpec&) = default;
};

// What the operator does just now, and what it waits for.
struct CurrentStep {
  std::string name;     // "RestartStore", "RemoveStore", ...
  std::string target;   // The instance.
  std::string waiting;  // "12 leaders to move off store 4"
  absl::Time since = kNever, deadline = kNever;
  absl::Time waiting_since = kNever;  // When `waiting` last changed.

  template <class F>
  void Fields(F& f) {
    f("name", name);
    f("target", target);
    f("waitingFor", waiting);
    f("waitingSince", waiting_since);
    f("since", since);
    f("deadline", deadline);
  }
  friend bool operator==(const CurrentStep&, const CurrentStep&) = default;
};

// How many there are, as a table shows them.
struct InstanceCounts {
  int64_t ready = 0, total = 0;
  std::string shown;  // "2/3"

  template <class F>
  void Fields(F& f) {
    f("ready", ready);
    f("total", total);
    f("shown", shown);
  }
  friend bool operator==(const InstanceCounts&, const InstanceCounts&) = default;
};

// Which spec the pods are made from.  Specs are stored as SerializeSpec writes them.
struct Rollout {
  std::string accepted;  // The latest spec that passed its checks.
  std::string previous;  // The spec to roll back to, until `accepted` has proved itself.
  std::string failed;    // A hash of the change that was rolled back.
  std::string why;       // And the reason.

  template <class F>
  void Fields(F& f) {
    f("accepted", accepted);
    f("previous", previous);
    f("failed", failed);
    f("why", why);
  }
  friend bool operator==(const Rollout&, const Rollout&) = default;
};

// The latest attempt to move an instance out of a crowded host or zone.
struct ColocationRepair {
  std::string node_label;          // The replacement needs a value of it that no other has.
  absl::Time not_before = kNever;  // When the next attempt may start.

  template <class F>
  void Fields(F& f) {
    f("nodeLabel", node_label);
    f("notBefore", not_before);
  }
  friend bool operator==(const ColocationRepair&, const ColocationRepair&) = default;
};

// A cluster as it is.
struct ClusterStatus {
  std::string cluster_id;  // PD's.  Once it is there, an empty PD never begins another cluster.
  std::string pd_address;  // For clients: "basic-pd.default.svc:2379"
  std::string external_address;  // The same with spec.externalAccess.
  std::string version;           // That all instances run.
  int64_t cluster_format = 0;    // As PD last reported it; 0 if it never has.
  InstanceCounts pd, stores;
  std::optional<InstanceCounts> tidb;  // With spec.tidb, like the next.
  std::string tidb_address;
  std::string root_password_version;  // Of the secret whose password TiDB has accepted.
  std::string gc_lifetime;            // Set while the operator manages PD's gc.lifetime.
  std::optional<CurrentStep> current_step;
  int64_t observed_generation = 0;
  Rollout rollout;
  ColocationRepair colocation_repair;
  AccessStatus access;
  RestoreStatus restore;
  StandbyStatus standby;
  std::string continuous_backup;  // The schedule whose log the operator has yet to end in PD.
  RecoveryStatus recovery;
  std::vector<std::string> master_keys;  // Fingerprints of those that volumes need, newest last.
  std::vector<std::string> guarded_secrets;  // For the chart's admission policy.
  bool fields_recorded =
      false;  // Lost with an older CRD or operator; see reconcile/lost_fields.cc.
  // Ready, Available, Progressing, Degraded, Blocked, ReplicasColocated, PlacementMet.
  std::vector<Condition> conditions;

  template <class F>
  void Fields(F& f) {
    f("clusterID", cluster_id);
    f("pdAddress", pd_address);
    f("externalAddress", external_address);
    f("version", version);
    f("clusterFormat", cluster_format);
    f("pd", pd);
    f("stores", stores);
    f("tidb", tidb);
    f("tidbAddress", tidb_address);
    f("rootPasswordVersion", root_password_version);
    f("gcLifetime", gc_lifetime);
    f("currentStep", current_step);
    f("observedGeneration", observed_generation);
    f("rollout", rollout);
    f("colocationRepair", colocation_repair);
    f("access", access);
    f("restore", restore);
    f("standby", standby);
    f("continuousBackup", continuous_backup);
    f("recovery", recovery);
    f("masterKeys", master_keys);
    f("guardedSecrets", guarded_secrets);
    f("fieldsRecorded", fields_recorded);
    f("conditions", conditions);
  }
  friend bool operator==(const ClusterStatus&, const ClusterStatus&) = default;
};

// A whole TiKV cluster.
struct TikvCluster {
  static constexpr const Resource& kResource = kTikvClusters;
  Meta meta;
  ClusterSpec spec;
  ClusterStatus status;
  static absl::StatusOr<TikvCluster> Parse(const Json& object);
};

// True until its promotion is complete.
bool IsStandby(const TikvCluster& cluster);
// Whether it is a standby because it has handed over.
bool IsDemoted(const TikvCluster& cluster);
// By either field of the spec.
std::optional<PromotionRequest> RequestedPromotion(const TikvCluster& cluster);

std::string SerializeSpec(const ClusterSpec& spec);
// nullopt for an empty or damaged text.
std::optional<ClusterSpec> ParseSpec(const std::string& text);

// `cluster` with the spec that is in effect: status.rollout.accepted, if there is one.  Fields that
// only govern what the operator may do, such as `paused`, always come from the user's spec.  So
// do `access`, and whether there is TLS, which the CRD lets change only while the cluster is
// stopped.
TikvCluster WithAcceptedSpec(TikvCluster cluster);

}  // namespace tikv_operator::api
