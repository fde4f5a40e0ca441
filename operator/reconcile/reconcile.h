// What to do about a cluster, given all that is known about it.  Pure: no I/O, no clock, nothing
// kept from one call to the next, so that the operator may stop after any action and start anew.
#pragma once

#include <absl/status/status.h>
#include <absl/time/time.h>

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "operator/api/backup.h"
#include "operator/api/cluster.h"
#include "operator/api/core.h"
#include "operator/api/tenant.h"
#include "operator/pdapi/picture.h"
#include "operator/spec/references.h"

namespace tikv_operator::reconcile {

// What became of a Configure or SetRootPassword of the last pass.
struct Configured {
  std::string who, config;                 // As asked.
  std::string refusal;                     // In the program's words; empty: it runs with it now.
  std::optional<bool> needs_restart = {};  // Unset if it has declared no reason.
};

// A task of the last pass that failed.  What only has to be tried again (409, 429) does not count.
struct Failure {
  std::string subject;  // The task's.
  std::string reason;   // For the condition Blocked; one of the following.
  std::string message;
};
constexpr char kActionFailed[] = "ActionFailed", kNameTaken[] = "NameTaken",
               kUnreachable[] = "NameUnreachable", kPodRejected[] = "PodRejected";

// The state of an object that the cluster names and does not own.
struct DependencyState {
  std::string problem;      // Such as "does not exist"; empty if there is none.
  std::string fingerprint;  // Of the entry, if that is an encryption key.
  std::string version;      // Changes whenever the entry does.
};

// What is known now.  All objects carry the label kClusterLabel with the cluster's name, but for
// the cluster itself, its backups, schedules and tenants, and the nodes.  REQUIRES: no older than
// what the last pass wrote; else two stores might be restarted where one was meant.
struct Observed {
  absl::Time now;
  // Without a uid: it is gone, and what it left behind is let go.
  api::TikvCluster cluster;
  std::vector<api::PDGroup> pd_groups;
  std::vector<api::TiKVGroup> kv_groups;
  std::vector<api::PDMember> pd_members;
  std::vector<api::TikvStore> stores;
  std::vector<api::Pod> pods;
  std::map<std::string, std::string> logs;  // The last lines of tikv-ctl's pods, by their UID.
  std::vector<api::TikvBackup> backups;
  std::vector<api::TikvBackupSchedule> schedules;
  std::vector<api::TikvTenant> tenants;
  bool tenants_known = false;  // False without their CRD, or the right to watch them.
  // By the tenant's UID: what is wrong with its secret, or "".  Missing until it has been checked.
  std::map<std::string, std::string> tenant_secrets;
  std::vector<api::Claim> claims;
  // Those of the claims, by name, as far as they could be read.
  std::map<std::string, api::PersistentVolume> volumes;
  std::vector<api::ConfigMap> config_maps;
  std::vector<api::Service> services;
  std::vector<api::DisruptionBudget> budgets;
  std::vector<api::Node> nodes;
  std::optional<pdapi::Picture> pd;  // Taken after the last PdCall.
  std::string pd_error;              // Why PD was not reached.
  std::string tls_error;             // What is wrong with the cluster's certificates.
  std::string ca;  // A hash of the CAs that the pods are to trust; empty if not known.
  std::string certificates_lost;  // Why the secret in use would not let a pod start.
  // Of DependenciesOf, as far as they could be read.
  std::map<spec::Reference, DependencyState> dependencies;
  bool crds_outdated = false;  // The API server dropped fields of the last status.
  std::vector<Configured> configured;
  bool allow_privileged_pods = false;  // Who runs the operator lets people ask for such.
  std::vector<Failure> failures;
};

// Server-side apply of a whole object, forced: members that it had and has no more are removed.
// With metadata.uid it is only for that very object, which must not be created anew (409: look
// again).  Without it, an object of that name that is not this cluster's is left alone
// (kNameTaken).
struct Apply {
  api::Json object;
  api::Json fallback;  // If not null, it is tried when the API server rejects `object`.
};

// Fails unless the API server would create the object in the place of the one of its name.
struct DryRun {
  api::Json object;
  api::Json fallback;  // As in Apply.
};

// A JSON merge patch for that very object or, without `uid`, for whichever has the name.
struct Patch {
  api::Ref ref;
  std::string uid;
  api::Json patch;
};

// Fails (kUnreachable) unless the host in "host:port" resolves and, with `connect`, accepts
// connections.
struct Probe {
  std::string address;
  bool connect = false;
};

// Puts `status` in the place of all of the object's status, by the status subresource; if `uid` is
// still its own.
struct PutStatus {
  api::Ref ref;
  std::string uid;
  api::Json status;
};

// Puts `finalizers` in the place of all of the object's, if `uid` and `resource_version` are still
// its own (409: look again).
struct SetFinalizers {
  api::Ref ref;
  std::string uid, resource_version;
  std::vector<std::string> finalizers;
};

// Deletes that very object; NotFound is as good.  `evict` goes through the eviction subresource of
// pods, where the API server sees to the disruption budget (429: look again soon).
struct Delete {
  api::Ref ref;
  std::string uid;
  std::optional<absl::Duration> grace;
  bool evict = false;
};

// A request to PD.
struct PdCall {
  pdapi::Call call;
};

// Has a running program take configuration over: `body` is posted to `url`.  What it answers comes
// back as Observed::configured, under the same names.
struct Configure {
  std::string who;     // An instance, or PD's group.
  std::string config;  // What is asked for, by a name of the caller's.
  std::string url, body;
};

// Gives TiDB's root the password in the secret, and logs in with it.  The outcome comes back as
// Observed::configured, under kWho and `version`.
struct SetRootPassword {
  static constexpr char kWho[] = "root@tidb";
  std::string host, secret, version;
};

// A line for `kubectl describe`.
struct Event {
  api::Ref ref;
  bool warning = false;
  std::string reason;  // In CamelCase.
  std::string message;
};

using Action = std::variant<Apply, DryRun, Patch, Probe, PutStatus, SetFinalizers, Delete, PdCall,
                            Configure, SetRootPassword, Event>;

// Actions that depend on each other: the first that fails ends the task.
struct Task {
  std::vector<Action> actions;
  std::string subject;     // By which the next pass recognizes its failure; may be empty.
  bool required = false;   // It records what later tasks do: its failure ends the pass.
  bool refusable = false;  // PD's refusal is the user's problem, and does not fail the pass.
};

// What to do now.
struct Plan {
  std::vector<Task> tasks;              // In this order.
  std::optional<absl::Duration> again;  // Look again after this long at the latest.
};

Plan Reconcile(const Observed& observed);

// What the accepted spec names, but for its certificates.  True for what PD or the stores need to
// start.
std::map<spec::Reference, bool> DependenciesOf(const api::TikvCluster& cluster);

// The reason for a Failure of `action` with that error.
const char* FailureReason(const Action& action, const absl::Status& error);

// "Apply Pod default/basic-tikv-0", for logs.
std::string Describe(const Action& action);

}  // namespace tikv_operator::reconcile
