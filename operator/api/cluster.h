// TikvCluster, what people write: one is enough to get a cluster.
#pragma once

#include "operator/api/group.h"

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

// A group of stores within a TikvCluster.
struct StoreGroupTemplate : GroupTemplate {
  std::string name = "tikv";

  template <class F>
  void Fields(F& f) {
    f("name", name);
    GroupTemplate::Fields(f);
  }
  friend bool operator==(const StoreGroupTemplate&, const StoreGroupTemplate&) = default;
};

// TiDB servers, which keep no data of their own.
struct TidbSpec {
  int64_t replicas = 2;
  std::string image;  // Required: TiDB is not part of this project.
  std::string config;
  RawJson resources, pod;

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
  }
  friend bool operator==(const TidbSpec&, const TidbSpec&) = default;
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

// When a store that does not come back is replaced.
struct Failover {
  bool enabled = true;
  absl::Duration after = absl::Minutes(5);  // Past the time after which PD calls it down.

  template <class F>
  void Fields(F& f) {
    f("enabled", enabled);
    f("after", after);
  }
  friend bool operator==(const Failover&, const Failover&) = default;
};

// Certificates for all connections of a cluster, between its programs and with clients.
struct Tls {
  std::string secret_name;  // With ca.crt, tls.crt and tls.key, as cert-manager writes them.

  template <class F>
  void Fields(F& f) {
    f("secretName", secret_name);
  }
  friend bool operator==(const Tls&, const Tls&) = default;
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

// What is wanted of a cluster.
struct ClusterSpec {
  std::string version;  // Tag of the images.
  std::string registry = "localhost";
  bool paused = false;
  std::string deletion_policy = "Refuse";  // "Delete": also while there is data.
  ClaimRetention claim_retention;
  int64_t max_replicas = 3;  // Of each piece of data.
  std::vector<TopologyLabel> topology = {{"zone", "topology.kubernetes.io/zone"},
                                         {"host", "kubernetes.io/hostname"}};
  absl::Duration evict_timeout = absl::Minutes(10);  // For moving leaders off a store.
  Failover failover;
  std::optional<Tls> tls;
  std::vector<MaintenanceWindow> maintenance_windows;  // None: always.
  GroupTemplate pd;
  std::vector<StoreGroupTemplate> tikv;  // Empty: one group, "tikv", of three.
  std::optional<TidbSpec> tidb;

  template <class F>
  void Fields(F& f) {
    f("version", version);
    f("registry", registry);
    f("paused", paused);
    f("deletionPolicy", deletion_policy);
    f("claimRetention", claim_retention);
    f("maxReplicas", max_replicas);
    f("topology", topology);
    f("evictTimeout", evict_timeout);
    f("failover", failover);
    f("tls", tls);
    f("maintenanceWindows", maintenance_windows);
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

  template <class F>
  void Fields(F& f) {
    f("name", name);
    f("target", target);
    f("waitingFor", waiting);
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

// A cluster as it is.
struct ClusterStatus {
  std::string cluster_id;  // PD's.  Once it is there, an empty PD never begins another cluster.
  std::string pd_address;  // For clients: "basic-pd.default.svc:2379"
  std::string version;     // That all instances run.
  InstanceCounts pd, stores;
  std::optional<InstanceCounts> tidb;  // With spec.tidb, like the next.
  std::string tidb_address;
  std::optional<CurrentStep> current_step;
  int64_t observed_generation = 0;
  std::vector<Condition> conditions;  // Ready, Available, Progressing, Degraded, Blocked.

  template <class F>
  void Fields(F& f) {
    f("clusterID", cluster_id);
    f("pdAddress", pd_address);
    f("version", version);
    f("pd", pd);
    f("stores", stores);
    f("tidb", tidb);
    f("tidbAddress", tidb_address);
    f("currentStep", current_step);
    f("observedGeneration", observed_generation);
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

}  // namespace tikv_operator::api
