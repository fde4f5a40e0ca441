// One pass over a cluster: what is observed, brought together per instance, and what the steps make
// of it.  A step changes `spec` and `status` of what it decides on; the differences become actions
// at the end.  What else is to be done it says by Do.
#pragma once

#include <absl/status/status.h>

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/reconcile.h"
#include "operator/spec/names.h"

namespace tikv_operator::reconcile {

using api::FindByName;

// Asks for a restart, with any text that was not there before: of all instances when it is on the
// TikvCluster, of a group's on the group, of one on the instance.
constexpr char kRestartAnnotation[] = "tikv.org/restarted-at";
// "true" on an instance: it is to leave, and another one comes in its place.
constexpr char kLeaveAnnotation[] = "tikv.org/leave";
// "true" on a store: no leaders there, for as long as that stands.
constexpr char kEvictAnnotation[] = "tikv.org/evict-leaders";
constexpr char kOnRequest[] = "*";  // In place of the node in such a store's api::Drain.
// On disks that were kept when their instance left: their data is out of date for good.
constexpr char kRetiredAnnotation[] = "tikv.org/retired";

// "true" on the TikvCluster: changes are accepted without a preflight pod.
constexpr char kSkipPreflightAnnotation[] = "tikv.org/skip-preflight";

// Name of the step while a restart waits for a maintenance window: for days, with nothing amiss.
constexpr char kWaitForWindow[] = "AwaitWindow";

// A PDGroup or TiKVGroup.
struct Group {
  const api::Resource* kind;
  std::string_view component;
  api::Meta meta;
  api::GroupSpec spec;
  api::GroupStatus status;
  std::string config_map;  // That new pods use; empty while its configuration is faulty.
  std::string config;      // What is in it.
  std::string refusal;     // Why no pods are made from its template; those that run stay.
  bool dropped = false;    // The TikvCluster does not name it any more.
  int64_t created = 0;     // Instances that this pass makes.

  std::optional<api::Autoscaling> autoscaling;

  api::Ref ref() const { return {std::string(kind->kind), meta.ns, meta.name}; }
  int64_t replicas() const { return dropped ? 0 : spec.replicas; }
};

// One of the volumes that an instance is to have.
struct Volume {
  const char* disk;  // As in pdapi::Store::disks.
  std::string claim_name;
  const api::Claim* claim;      // Null if there is none.
  const api::Storage* storage;  // Null while the instance has no group.
};

// What members and stores have in common.
struct Instance {
  const api::Resource* kind;
  std::string_view component;
  api::Meta meta;
  api::InstanceSpec spec;
  const Group* group = nullptr;  // Null when somebody deleted it.
  const api::Pod* pod = nullptr;
  const api::Claim* claim = nullptr;  // Of its data.
  std::vector<Volume> volumes;        // That of its data first.
  std::string local_node;             // The only node where its volumes can be used, if any.
  const api::Node* home = nullptr;    // That node; null once it has been deleted.
  std::string id;                     // PD's; empty until it has joined.
  std::string claim_uid;              // Of the claim on which its data was last seen.
  bool may_colocate = false, without_default_requests = false;
  bool template_unproven = false;  // Its pod may fail because of an edit.
  std::string revision;            // That its pod should have.
  std::string unlabeled_revision;  // With this one, its pod needs no restart.
  api::LiveConfig config;
  std::string needs_restart;              // For its configuration, and why.
  std::optional<Configure> to_take_over;  // Configuration that it may take without one.
  bool gone = false;                      // The object ends with this pass.

  api::Ref ref() const { return {std::string(kind->kind), meta.ns, meta.name}; }
  // Decides that it is to leave, for one of the reasons in api/group.h, or that it stays after all.
  void Leave(const char* reason) { spec = {spec.cluster, spec.group, /*offline=*/true, reason}; }
  void Stay() { spec = {spec.cluster, spec.group}; }

  bool leaving() const { return spec.offline || meta.being_deleted(); }
  bool ready() const { return pod != nullptr && pod->ready && !pod->meta.being_deleted(); }
  // The server has looked at its volume and found nothing, or the data of another instance.  Not
  // while an edit may be to blame, such as another mount path.
  bool volume_empty() const;
  bool volume_foreign() const;
  // Its volume is local, and has gone with its node.
  bool node_gone() const { return !local_node.empty() && home == nullptr && !ready(); }
  // One of its claims that is being deleted, or null.
  const api::Claim* deleted_claim() const;
  // A claim is being deleted, so its data ends with its pod.
  bool volume_doomed() const;
  // Its pod is not what it should be.
  bool has_current_pod() const;  // Apart from its labels and its configuration.
  bool outdated() const;
  // Why it is restarted, for people.
  std::string WhyRestart() const;
  // A container of its pod does not start, be it one that people added.
  bool in_trouble() const { return pod != nullptr && !pod->ready && !pod->trouble.empty(); }
  // It does not run at all: taking its pod away does no harm.
  bool broken() const { return in_trouble() && !pod->runs; }
  // It serves, though its pod is not ready for what people added to it.
  bool hampered() const {
    return pod != nullptr && !pod->ready && pod->serves && !pod->meta.being_deleted();
  }
};

// A member of PD.
struct Member : Instance {
  std::vector<std::string> founders;
  api::MemberStatus status;
  const pdapi::Member* pd = nullptr;  // Null while PD does not know it.
  std::string force_new_cluster;      // The request that its next pod carries out.

  bool healthy() const { return pd != nullptr && pd->healthy; }
};

// A store.
struct Store : Instance {
  api::StoreStatus status;
  const pdapi::Store* pd = nullptr;  // Null while PD does not know it.

  bool up() const { return pd != nullptr && pd->state == "Up"; }
  // Its data has been moved to others for good.
  bool removed = false;
  bool awaits_recovery = false;  // It was removed by force, and regions still depend on it.
};

// Lets an object that the operator held end; finalizers of others stay.
SetFinalizers Release(const api::Ref& ref, const api::Meta& meta);

// Null if the cluster has no such service of its own.
const api::Service* FindPdService(const Observed& seen);

// Not thread-safe; lives as long as one call of Reconcile.
class Pass {
 public:
  explicit Pass(const Observed& observed);  // Which must outlive the pass.

  std::vector<Instance*> Instances();
  std::vector<const Instance*> Instances() const;
  Group* FindGroup(std::string_view name);
  // Names of instances of which only the disk is left: an earlier cluster of this name had them, or
  // somebody took the object away by force.  Made anew they go on with their data.
  std::vector<std::string> Leftover(const Group& group) const;

  // What is done from here on does not depend on what was done before.
  void BeginTask(std::string subject = "") { tasks_.push_back({.subject = std::move(subject)}); }
  void BeginRefusableTask(std::string subject) {
    tasks_.push_back({.subject = std::move(subject), .refusable = true});
  }
  void Do(Action action) { tasks_.back().actions.push_back(std::move(action)); }
  // Deletes the object, unless that has been asked for already.
  template <class T>
  void EnsureDeleted(const T& object) {
    if (!object.meta.being_deleted()) Do(Delete{api::RefTo(object), object.meta.uid});
  }
  // The failure of that task in the last pass, which the caller then has to report.
  std::optional<Failure> TakeFailure(const std::string& subject);
  // Comes before all that may fail: the next pass sees it in the conditions and does not repeat it.
  void Announce(Event event) { first_.insert(first_.begin(), Task{{std::move(event)}}); }
  // The object as it is to be; false if it is so already.
  template <class T>
  bool Ensure(api::Json wanted, const std::vector<T>& there);
  // A new instance of the group, under a name that none had before.
  void Create(Group* group);
  void Create(Group* group, const std::string& name, const std::vector<std::string>& founders = {});
  void Tell(const Instance& about, std::string reason, std::string message, bool warning = false);

  // Whether pods may be made from what people want of them.  `group` is for messages.
  absl::Status CheckTemplate(const std::string& group, const api::Template& instance) const;

  // What is being done to `target` and what it waits for; the first in a pass is shown to people,
  // before any kWaitForWindow.
  void Step(std::string_view name, std::string_view target, std::string waiting,
            absl::Time deadline = api::kNever);
  // What people have to see to; the first in a pass is shown.
  void Block(std::string reason, std::string message);
  // Blocks, and keeps every pod from being restarted or evicted, since it might not start again.
  void Freeze(std::string reason, std::string message);
  // Look again after this long at the latest.
  void Wait(absl::Duration time) { again_ = std::min(again_, time); }

  // PD's picture shows an instance as it has been since its pod became ready, some seconds ago.
  bool Settled(const Instance& instance) const;
  bool IsCordoned(const Instance& instance) const;  // That is, its node.
  // Its pod still looks ready then, until Kubernetes removes it about a minute later.
  bool IsOnDeletedNode(const Instance& instance) const;
  // Its node is cordoned and will soon be emptied, if it ever is.
  bool IsDraining(const Store& store) const;
  // Drains wait until the operator has replaced the instances of this component on their node.
  bool HoldsDrains(std::string_view component) const;
  // The member that is to lead PD instead, for long if possible; null when none can.
  const Member* Successor(const Member& leader) const;
  // Its data is not all there yet.
  bool IsRestoring() const {
    return cluster.spec.bootstrap.restore && cluster.status.restore.phase != api::kComplete;
  }
  bool IsUnreadableStandby() const {
    return api::IsStandby(cluster) && !(seen.pd && seen.pd->standby && seen.pd->standby->readable);
  }
  // Some regions have fewer replicas than the stores that are up could hold.
  bool IsReplicating() const;
  // What a step waits for meanwhile.  REQUIRES: IsReplicating().
  std::string MissingReplicas() const;
  // Why nothing but `target` may be taken down now; empty when it may.
  std::string WhyNotDisturb(const Instance* target) const;
  // Which regions would lose their quorum without the store, as PD says; empty if none would.
  std::string WhyNotStop(const Store& store) const;
  // Why nothing may be restarted just to take over what has changed; empty when it may.
  std::string WhyNotMaintain() const;
  // Evicts or deletes its pod.  REQUIRES: nothing speaks against it, see WhyNotDisturb.
  void TakeDown(const Instance& target, std::optional<absl::Duration> grace = std::nullopt);
  // Something is done in this pass that nothing else may come upon.
  void Disturb() { disturbed_ = true; }

  // What was said by Do until now comes before all else.
  void DoFirst() { first_ = std::exchange(tasks_, {Task()}); }
  // Status before the rest: it records what the others are about to do, should the operator end in
  // between.
  Plan Finish();

  const Observed& seen;
  const absl::Time now;      // In whole seconds, as it is written down.
  api::TikvCluster cluster;  // With the accepted spec; the user's is in seen.cluster.
  std::vector<Group> groups;
  std::vector<Member> members;
  std::vector<Store> stores;
  std::optional<api::CurrentStep> step;
  std::string block_reason, block_message;
  std::vector<Failure> failures;   // That no step has taken.
  bool spec_refused = false;       // No spec has been accepted: the groups stay as they are.
  bool groups_stale = false;       // They show the accepted spec only from the next pass on.
  bool frozen = false;             // See Freeze; the reason is `block_reason`.
  bool recovering_pd = false;      // No member may join.
  std::string missing_dependency;  // What is wrong with one that pods can start without.
  std::set<std::string> preflight_pods, preflight_configs;  // Those that are still needed.
  std::set<std::string> job_pods;  // Pods of tikv-ctl that are still needed.

 private:
  void PutStatuses();
  void ApplySpecs();
  // Notes in `wanted` what it is; true when the object `there` has the same note.
  static bool Stamp(const api::Meta& there, api::Json* wanted);

  std::vector<Task> first_, tasks_{1};
  absl::Duration again_ = absl::Seconds(15);
  bool disturbed_ = false;
};

template <class T>
bool Pass::Ensure(api::Json wanted, const std::vector<T>& there) {
  const T* object = FindByName(there, wanted["metadata"]["name"]);
  bool same = false;
  if (object != nullptr) {
    const absl::StatusOr<T> parsed = T::Parse(wanted);
    same = parsed.ok() && parsed->spec == object->spec;
  }
  if (Stamp(object != nullptr ? object->meta : api::Meta(), &wanted) && same) return false;
  Do(Apply{std::move(wanted)});
  return true;
}

}  // namespace tikv_operator::reconcile
