// Groups of instances of one kind, and the instances: PD's members and the stores.
#pragma once

#include "operator/api/custom.h"

namespace tikv_operator::api {

// The disk of each instance.
struct Storage {
  std::string size = "10Gi";
  std::string class_name;  // Empty: the default class.

  template <class F>
  void Fields(F& f) {
    f("size", size);
    f("className", class_name);
  }
  friend bool operator==(const Storage&, const Storage&) = default;
};

// What the instances of a group are made from.
struct Template {
  std::string image;   // The whole reference.
  std::string config;  // TOML, as the program's own configuration file.
  RawJson resources;   // {requests, limits} of the container, as Kubernetes has them.
  Storage storage;
  RawJson pod;  // {metadata, spec} of a pod: laid over what the operator makes.
  std::optional<Storage> raft_log_storage;  // Of stores; unset: the log is on `storage`.

  template <class F>
  void Fields(F& f) {
    f("image", image);
    f("config", config);
    f("resources", resources);
    f("storage", storage);
    f("podTemplate", pod);
    f("raftLogStorage", raft_log_storage);
  }
  friend bool operator==(const Template&, const Template&) = default;
};

// What is wanted of a group.  The operator writes it from the TikvCluster, but for the replicas,
// which may be scaled here, too: the last who changed them wins.
struct GroupSpec {
  std::string cluster;
  int64_t replicas = 3;
  Template instance;

  template <class F>
  void Fields(F& f) {
    f("cluster", cluster);
    f("replicas", replicas);
    instance.Fields(f);
  }
  friend bool operator==(const GroupSpec&, const GroupSpec&) = default;
};

// Configuration that running programs were told of.
struct LiveConfig {
  std::string process;  // Who was told: "<uid of the pod>/<restarts>"; the next one knows nothing.
  std::string asked;    // What it is being told just now, by the name of its config map.
  std::string taken;    // What it took over last; empty: it has what it started with.
  std::string refused;  // What it did not take, and why.
  std::string why;
  std::optional<bool> needs_restart;  // Unset if it has declared no reason.

  template <class F>
  void Fields(F& f) {
    f("process", process);
    f("asked", asked);
    f("taken", taken);
    f("refused", refused);
    f("why", why);
    f("needsRestart", needs_restart);
  }
  friend bool operator==(const LiveConfig&, const LiveConfig&) = default;
};

// What there is of a group.
struct GroupStatus {
  int64_t replicas = 0;  // That are to stay.
  int64_t ready = 0, updated = 0, leaving = 0;
  int64_t last_ordinal = -1;  // Names are not used twice: the next instance gets the one after it.
  std::string selector;       // Of its pods, for whoever scales it.
  std::string leader;         // PD only: the member that leads.
  LiveConfig config;          // PD only: the settings that its members share.
  std::vector<std::string> shared_keys;  // PD only: those of them that the operator has set.
  int64_t observed_generation = 0;

  template <class F>
  void Fields(F& f) {
    f("replicas", replicas);
    f("readyReplicas", ready);
    f("updatedReplicas", updated);
    f("leavingReplicas", leaving);
    f("lastOrdinal", last_ordinal);
    f("selector", selector);
    f("leader", leader);
    f("config", config);
    f("sharedKeys", shared_keys);
    f("observedGeneration", observed_generation);
  }
  friend bool operator==(const GroupStatus&, const GroupStatus&) = default;
};

// PD's members of a cluster.
using PDGroup = Custom<kPDGroups, GroupSpec, GroupStatus>;

// Stores of one form.
using TiKVGroup = Custom<kTiKVGroups, GroupSpec, GroupStatus>;

// Why an instance is to leave:
//   Scaled     there are more than wanted
//   Requested  by annotation
//   AtPd       somebody told PD to remove it
//   Dead       it was away for too long
//   Drained    its volume is local, and its node is about to be emptied
//   DataLost   its disk is gone
//   Colocated  it shares a host or zone with too many others
//   VolumeDeleted  its claim is being deleted, and lasts only as long as its pod
//   Superseded     another PD member was forced to go on alone
// All but the last two may yet stay, as long as PD has not removed it.
constexpr char kScaled[] = "Scaled", kRequested[] = "Requested", kAtPd[] = "AtPd", kDead[] = "Dead",
               kDataLost[] = "DataLost", kColocated[] = "Colocated", kDrained[] = "Drained",
               kVolumeDeleted[] = "VolumeDeleted", kSuperseded[] = "Superseded";

// What is wanted of an instance, be it a member or a store.
struct InstanceSpec {
  std::string cluster, group;
  bool offline = false;
  std::string offline_reason;

  template <class F>
  void Fields(F& f) {
    f("cluster", cluster);
    f("group", group);
    f("offline", offline);
    f("offlineReason", offline_reason);
  }
  friend bool operator==(const InstanceSpec&, const InstanceSpec&) = default;
};

// What is wanted of a member of PD.
struct MemberSpec : InstanceSpec {
  std::vector<std::string> founders;  // The members that begin the cluster together.

  template <class F>
  void Fields(F& f) {
    InstanceSpec::Fields(f);
    f("founders", founders);
  }
  friend bool operator==(const MemberSpec&, const MemberSpec&) = default;
};

// What members and stores have in common.
struct InstanceStatus {
  std::string id;         // PD's; a text, since programs lose digits of large numbers.
  std::string state;      // For people; a store's is PD's word: Up, Disconnected, Down, Offline.
  std::string claim_uid;  // Of the claim on which its data was last seen.
  bool without_default_requests = false;  // No node had room for them.
  bool may_colocate = false;              // No node had room for it apart from the others.
  LiveConfig config;
  std::vector<Condition> conditions;  // Ready, ConfigSynced, VolumeSynced.

  template <class F>
  void Fields(F& f) {
    f("id", id);
    f("state", state);
    f("claimUID", claim_uid);
    f("withoutDefaultRequests", without_default_requests);
    f("mayColocate", may_colocate);
    f("config", config);
    f("conditions", conditions);
  }
  friend bool operator==(const InstanceStatus&, const InstanceStatus&) = default;
};

// A member of PD as it is.
struct MemberStatus : InstanceStatus {
  bool leader = false;
  std::string recovered;  // The last request for a forced new cluster that was dealt with.

  template <class F>
  void Fields(F& f) {
    InstanceStatus::Fields(f);
    f("leader", leader);
    f("recovered", recovered);
  }
  friend bool operator==(const MemberStatus&, const MemberStatus&) = default;
};

// A member of PD.
using PDMember = Custom<kPDMembers, MemberSpec, MemberStatus>;

// Leaders are being moved off a store, before it is restarted or removed.  While this is there, the
// scheduler that does it in PD is the operator's to remove.
struct Eviction {
  absl::Time since = kNever;
  int64_t leaders = 0;           // When it began.
  absl::Time released = kNever;  // Since when they may come back.

  template <class F>
  void Fields(F& f) {
    f("since", since);
    f("leaders", leaders);
    f("released", released);
  }
  friend bool operator==(const Eviction&, const Eviction&) = default;
};

// Leaders are kept off a store because people ask for it, or because its node is about to be
// emptied.
struct Drain {
  std::string node;  // "*": by request.
  absl::Time since = kNever;

  template <class F>
  void Fields(F& f) {
    f("node", node);
    f("since", since);
  }
  friend bool operator==(const Drain&, const Drain&) = default;
};

// How far a store is with giving its data away.
struct Removal {
  absl::Time since = kNever;
  int64_t percent = 0;
  int64_t left_seconds = 0;  // 0: not known.

  template <class F>
  void Fields(F& f) {
    f("since", since);
    f("percent", percent);
    f("leftSeconds", left_seconds);
  }
  friend bool operator==(const Removal&, const Removal&) = default;
};

// A store as it is.
struct StoreStatus : InstanceStatus {
  std::string address;
  int64_t leaders = 0, regions = 0;
  std::optional<Eviction> eviction;
  std::optional<Drain> drain;
  std::optional<Removal> removal;
  std::string progress;                      // For people: "filling 40%, 12m left".
  std::vector<std::string> topology_labels;  // The names of those that the operator has set in PD.

  template <class F>
  void Fields(F& f) {
    InstanceStatus::Fields(f);
    f("address", address);
    f("leaders", leaders);
    f("regions", regions);
    f("eviction", eviction);
    f("drain", drain);
    f("removal", removal);
    f("progress", progress);
    f("topologyLabels", topology_labels);
  }
  friend bool operator==(const StoreStatus&, const StoreStatus&) = default;
};

// A store.
using TikvStore = Custom<kTikvStores, InstanceSpec, StoreStatus>;

}  // namespace tikv_operator::api
