#include "operator/reconcile/pass.h"

#include <fmt/core.h>

#include <algorithm>

#include "lib/base/status.h"
#include "operator/reconcile/rules.h"
#include "operator/spec/objects.h"
#include "operator/spec/pod_template.h"
#include "operator/spec/pods.h"
#include "operator/spec/revision.h"
#include "operator/spec/windows.h"

namespace tikv_operator::reconcile {
namespace {

// A pod that has been ready for less may fail yet.
constexpr absl::Duration kSettleTime = absl::Seconds(5);

template <class T>
Group ToGroup(const T& object, std::string_view component) {
  Group out{.kind = &T::kResource, .component = component, .meta = object.meta};
  out.spec = object.spec;
  out.status = object.status;
  return out;
}

// While it has no name yet, by where it listens.
const pdapi::Member* FindMember(const Pass& pass, const std::string& name) {
  if (!pass.seen.pd) return nullptr;
  const std::string host = spec::HostOf(pass.cluster, name);
  for (const pdapi::Member& member : pass.seen.pd->members) {
    const bool same = member.name.empty() ? member.peer_url.find("//" + host) != std::string::npos
                                          : member.name == name;
    if (same) return &member;
  }
  return nullptr;
}

// By its id; until that is known by its address, which no store had before.
const pdapi::Store* FindStore(const Pass& pass, const Store& store) {
  if (!pass.seen.pd) return nullptr;
  for (const pdapi::Store& known : pass.seen.pd->stores) {
    const bool same = store.status.id.empty() ? known.address.starts_with(store.meta.name + ".")
                                              : std::to_string(known.id) == store.status.id;
    if (same) return &known;
  }
  return nullptr;
}

bool IsRemoved(const Pass& pass, const Store& store) {
  if (store.pd != nullptr) return store.pd->state == "Tombstone";
  // PD forgets removed stores in the end.  One that nobody removed must not be taken for such.
  return pass.seen.pd.has_value() && store.status.removal.has_value();
}

std::vector<Volume> VolumesOf(const Observed& seen, const Instance& instance) {
  const api::Template* wanted =
      instance.group == nullptr ? nullptr : &instance.group->spec.instance;
  std::vector<Volume> volumes = {{pdapi::kDataDisk, spec::ClaimName(instance.meta.name),
                                  instance.claim, wanted == nullptr ? nullptr : &wanted->storage}};
  Volume log{pdapi::kRaftLogDisk, spec::RaftLogClaimName(instance.meta.name)};
  log.claim = FindByName(seen.claims, log.claim_name);
  if (wanted != nullptr && wanted->raft_log_storage) log.storage = &*wanted->raft_log_storage;
  if (log.claim != nullptr || log.storage != nullptr) volumes.push_back(std::move(log));
  return volumes;
}

void FindHome(const Observed& seen, Instance* instance) {
  if (seen.nodes.empty()) return;  // The operator may not see them.
  for (const Volume& volume : instance->volumes) {
    const auto found =
        volume.claim == nullptr ? seen.volumes.end() : seen.volumes.find(volume.claim->volume);
    if (found == seen.volumes.end() || !found->second.local()) continue;
    const std::string& label = found->second.node_label;
    const std::string& name = instance->local_node = found->second.node;
    const auto node = std::ranges::find_if(seen.nodes, [&](const api::Node& n) {
      return n.meta.name == name || n.meta.Label(label) == name;
    });
    instance->home = node == seen.nodes.end() ? nullptr : &*node;
  }
}

}  // namespace

SetFinalizers Release(const api::Ref& ref, const api::Meta& meta) {
  std::vector<std::string> others = meta.finalizers;
  std::erase(others, spec::kDataFinalizer);
  return {ref, meta.uid, meta.resource_version, std::move(others)};
}

const api::Service* FindPdService(const Observed& seen) {
  return FindByName(seen.services, spec::PdServiceName(seen.cluster));
}

bool Instance::volume_empty() const {
  return pod != nullptr && pod->exit_code == spec::kExitNoData && !template_unproven;
}

bool Instance::volume_foreign() const {
  return pod != nullptr && pod->exit_code == spec::kExitForeignData && !template_unproven;
}

const api::Claim* Instance::deleted_claim() const {
  for (const Volume& volume : volumes) {
    if (volume.claim != nullptr && volume.claim->meta.being_deleted()) return volume.claim;
  }
  return nullptr;
}

bool Instance::volume_doomed() const {
  return deleted_claim() != nullptr && pod != nullptr && !pod->meta.being_deleted() &&
         !pod->node.empty() && !volume_empty() && !volume_foreign();
}

bool Instance::has_current_pod() const {
  return pod != nullptr && group != nullptr &&
         (pod->meta.Annotation(spec::kRevisionAnnotation) == revision ||
          pod->meta.Annotation(spec::kUnlabeledRevisionAnnotation) == unlabeled_revision);
}

bool Instance::outdated() const {
  return pod != nullptr && group != nullptr && group->refusal.empty() && !volume_doomed() &&
         (!has_current_pod() || !needs_restart.empty());
}

std::string Instance::WhyRestart() const {
  return needs_restart.empty() ? "restarting to apply changes"
                               : "restarting to apply its configuration: " + needs_restart;
}

Pass::Pass(const Observed& observed)
    : seen(observed),
      now(absl::FromUnixSeconds(absl::ToUnixSeconds(observed.now))),
      cluster(api::WithAcceptedSpec(observed.cluster)),
      failures(observed.failures) {
  for (const api::PDGroup& group : seen.pd_groups) groups.push_back(ToGroup(group, spec::kPd));
  for (const api::TiKVGroup& group : seen.kv_groups) groups.push_back(ToGroup(group, spec::kTikv));
  for (Group& group : groups) {
    group.refusal = tikv::Message(CheckTemplate(group.meta.name, group.spec.instance));
  }

  for (const api::StoreGroupTemplate& wanted : cluster.spec.tikv) {
    if (Group* group = FindGroup(spec::StoreGroupName(cluster, wanted.name)))
      group->autoscaling = wanted.autoscaling;
  }

  const auto fill = [this](const auto& object, std::string_view component, auto* instance) {
    instance->kind = &object.kResource;
    instance->component = component;
    instance->meta = object.meta;
    instance->spec = object.spec;
    instance->status = object.status;
    instance->id = object.status.id;
    instance->may_colocate = object.status.may_colocate;
    instance->without_default_requests = object.status.without_default_requests;
    instance->claim_uid = object.status.claim_uid;
    instance->config = object.status.config;
    instance->group = FindGroup(object.spec.group);
    instance->pod = FindByName(seen.pods, object.meta.name);
    instance->claim = FindByName(seen.claims, spec::ClaimName(object.meta.name));
    instance->volumes = VolumesOf(seen, *instance);
    FindHome(seen, instance);
    if (instance->group == nullptr) return;
    const std::string restarts = cluster.meta.Annotation(kRestartAnnotation) + "/" +
                                 instance->group->meta.Annotation(kRestartAnnotation) + "/" +
                                 object.meta.Annotation(kRestartAnnotation);
    instance->revision =
        spec::RevisionOf(cluster.spec, component, instance->group->spec.instance, restarts);
    instance->unlabeled_revision = spec::RevisionWithoutLabels(
        cluster.spec, component, instance->group->spec.instance, restarts);
    if (instance->pod == nullptr || instance->claim == nullptr) return;
    const bool changing = !cluster.status.rollout.previous.empty() || !instance->has_current_pod();
    instance->template_unproven = changing && instance->claim->meta.uid == instance->claim_uid;
  };
  for (const api::PDMember& object : seen.pd_members) {
    Member& member = members.emplace_back();
    fill(object, spec::kPd, &member);
    member.founders = object.spec.founders;
    member.pd = FindMember(*this, object.meta.name);
  }
  for (const api::TikvStore& object : seen.stores) {
    Store& store = stores.emplace_back();
    fill(object, spec::kTikv, &store);
    store.pd = FindStore(*this, store);
    store.removed = IsRemoved(*this, store);
  }
  for (const Instance* instance : Instances()) {
    Group* group = FindGroup(instance->spec.group);
    if (group == nullptr) continue;
    int64_t& last = group->status.last_ordinal;
    last = std::max(last, spec::OrdinalOf(instance->meta.name));
  }
}

std::vector<Instance*> Pass::Instances() {
  std::vector<Instance*> out;
  for (Member& member : members) out.push_back(&member);
  for (Store& store : stores) out.push_back(&store);
  return out;
}

std::vector<const Instance*> Pass::Instances() const {
  const std::vector<Instance*> all = const_cast<Pass*>(this)->Instances();
  return {all.begin(), all.end()};
}

std::optional<Failure> Pass::TakeFailure(const std::string& subject) {
  const auto it = std::ranges::find(failures, subject, &Failure::subject);
  if (it == failures.end()) return std::nullopt;
  Failure failure = std::move(*it);
  failures.erase(it);
  return failure;
}

Group* Pass::FindGroup(std::string_view name) {
  return const_cast<Group*>(FindByName(groups, std::string(name)));
}

std::vector<std::string> Pass::Leftover(const Group& group) const {
  std::vector<std::string> names;
  for (const api::Claim& claim : seen.claims) {
    const std::string& name = claim.meta.Label(api::kInstanceLabel);
    const bool left = claim.meta.name == spec::ClaimName(name) &&
                      claim.meta.Label(api::kGroupLabel) == group.meta.name &&
                      claim.meta.Annotation(kRetiredAnnotation).empty() &&
                      !claim.meta.being_deleted() && FindByName(members, name) == nullptr &&
                      FindByName(stores, name) == nullptr;
    if (left) names.push_back(name);
  }
  std::sort(names.begin(), names.end());
  return names;
}

void Pass::Create(Group* group) {
  int64_t last = group->status.last_ordinal;
  // Also not that of a disk that was kept: it would bring old data into the new instance.
  for (const api::Claim& claim : seen.claims) {
    if (claim.meta.Label(api::kGroupLabel) != group->meta.name) continue;
    last = std::max(last, spec::OrdinalOf(claim.meta.name));
  }
  Create(group, spec::InstanceName(group->meta.name, last + 1 + group->created));
}

void Pass::Create(Group* group, const std::string& name, const std::vector<std::string>& founders) {
  ++group->created;
  BeginTask();
  const api::InstanceSpec wanted{.cluster = cluster.meta.name, .group = group->meta.name};
  const api::Resource& kind = group->component == spec::kPd ? api::kPDMembers : api::kTikvStores;
  Ensure(spec::InstanceObject(cluster, kind, name, wanted, founders),
         std::vector<api::TikvStore>());
}

void Pass::Tell(const Instance& about, std::string reason, std::string message, bool warning) {
  Do(Event{about.ref(), warning, std::move(reason), std::move(message)});
}

absl::Status Pass::CheckTemplate(const std::string& group, const api::Template& instance) const {
  if (instance.pod.text.empty()) return absl::OkStatus();
  const api::Json pod = api::Json::parse(instance.pod.text, nullptr, false);
  RETURN_IF_ERROR(tikv::Annotate(spec::CheckPodOverlay(pod), group + ": podTemplate"));
  if (instance.pod.text.find("force-new-cluster") != std::string::npos) {
    return tikv::InvalidArgument("{}: podTemplate must not set force-new-cluster", group);
  }
  const std::string privilege = spec::PrivilegeIn(pod);
  if (privilege.empty() || seen.allow_privileged_pods) return absl::OkStatus();
  return tikv::InvalidArgument(
      "{}: podTemplate asks for {}, which the operator only grants with --allow-privileged-pods",
      group, privilege);
}

void Pass::Step(std::string_view name, std::string_view target, std::string waiting,
                absl::Time deadline) {
  if (step && (step->name != kWaitForWindow || name == kWaitForWindow)) return;
  step.emplace();
  step->name = name;
  step->target = target;
  step->waiting = std::move(waiting);
  step->deadline = deadline;
  const std::optional<api::CurrentStep>& before = seen.cluster.status.current_step;
  const bool same = before && before->name == name && before->target == target;
  step->since = same ? before->since : now;
  const bool unchanged =
      same && before->waiting == step->waiting && before->waiting_since != api::kNever;
  step->waiting_since = unchanged ? before->waiting_since : now;
}

void Pass::Block(std::string reason, std::string message) {
  if (!block_reason.empty()) return;
  block_reason = std::move(reason);
  block_message = std::move(message);
}

void Pass::Freeze(std::string reason, std::string message) {
  if (std::exchange(frozen, true)) return;
  block_reason = std::move(reason);
  block_message = std::move(message) + ". Until then, no pod is restarted or evicted";
}

bool Pass::Settled(const Instance& instance) const {
  if (!instance.ready() || IsOnDeletedNode(instance)) return false;
  const absl::Time settled = instance.pod->ready_since + kSettleTime;
  return now >= settled && seen.pd && seen.pd->taken >= settled;
}

bool Pass::IsOnDeletedNode(const Instance& instance) const {
  return instance.pod != nullptr && !instance.pod->node.empty() && !seen.nodes.empty() &&
         FindByName(seen.nodes, instance.pod->node) == nullptr;
}

bool Pass::IsCordoned(const Instance& instance) const {
  const api::Node* node =
      instance.pod == nullptr ? nullptr : FindByName(seen.nodes, instance.pod->node);
  return node != nullptr && node->cordoned;
}

bool Pass::IsDraining(const Store& store) const {
  const std::optional<api::Drain>& drain = store.status.drain;
  return drain && drain->node != kOnRequest && now < drain->since + cluster.spec.evict_timeout;
}

bool Pass::HoldsDrains(std::string_view component) const {
  return cluster.spec.failover.move_on_drain &&
         std::ranges::any_of(Instances(), [&](const Instance* i) {
           return i->component == component && i->home != nullptr;
         });
}

const Member* Pass::Successor(const Member& leader) const {
  const Member* found = nullptr;
  for (const Member& member : members) {
    const bool able = &member != &leader && member.healthy() && member.ready() &&
                      !member.leaving() && !member.outdated();
    // One whose node is about to be emptied only if there is no other.
    if (able && (found == nullptr || IsCordoned(*found))) found = &member;
  }
  return found;
}

bool Pass::IsReplicating() const {
  if (!seen.pd || !seen.pd->health || seen.pd->health->fewest_voters == 0) return false;
  // Key ranges may differ in their voters, also by other people's rules, so PD can tell best.
  const std::optional<pdapi::PlacementStatus>& placement = seen.pd->placement;
  if (placement && seen.pd->max_replicas == cluster.spec.max_replicas) {
    const int64_t missing = placement->regions_missing_voters;
    if (placement->satisfied || (missing == 0 && !placement->checking)) return false;
    if (missing > 0 && placement->unsatisfiable.empty()) return true;
  }
  const int64_t up = std::ranges::count_if(stores, &Store::up);
  const VoterCounts wanted = WantedVoters(*this);
  const bool unsure = placement && placement->checking;
  return seen.pd->health->fewest_voters < std::min(up, unsure ? wanted.most : wanted.fewest);
}

std::string Pass::MissingReplicas() const {
  const int64_t missing = seen.pd->placement ? seen.pd->placement->regions_missing_voters : 0;
  return fmt::format("{}regions to get their missing replicas",
                     missing > 1 ? fmt::format("{} ", missing) : "");
}

std::string Pass::WhyNotDisturb(const Instance* target) const {
  if (!seen.pd) return "PD does not answer: " + seen.pd_error;
  if (frozen) return "pods to be able to start again";
  if (groups_stale) return "the groups to follow the spec";
  if (disturbed_) return "another instance is being restarted or removed";
  for (const pdapi::Member& member : seen.pd->members) {
    if (!member.healthy && (target == nullptr || member.name != target->meta.name)) {
      return fmt::format("PD member {} is not healthy",
                         member.name.empty() ? member.peer_url : member.name);
    }
  }
  const auto unsettled = [&](const Instance& other) {
    // What hampers it may be what the restarts are to mend: it would wait for itself.
    const bool waits_for_the_same = other.hampered() && other.outdated();
    return &other != target && !Settled(other) && !waits_for_the_same;
  };
  for (const Member& member : members) {
    if (unsettled(member)) return member.meta.name + " is not ready yet";
  }
  for (const Store& store : stores) {
    if (&store == target || store.removed) continue;
    if (unsettled(store)) return store.meta.name + " is not ready yet";
    const bool present = store.up() || (store.pd != nullptr && store.pd->state == "Offline");
    if (!present) return store.meta.name + " is not up";
    if (store.pd->busy) return store.meta.name + " is busy";
    if (store.status.eviction || IsDraining(store)) {
      return "leaders are kept off " + store.meta.name;
    }
  }
  if (IsReplicating() && (target == nullptr || target->component != spec::kPd)) {
    return MissingReplicas();
  }
  for (const auto& down : seen.pd->down_peers) {
    const auto is_target = [&](const Store& s) {
      return &s == target && s.pd != nullptr && s.pd->id == down.first;
    };
    if (down.second > 0 && std::none_of(stores.begin(), stores.end(), is_target)) {
      return fmt::format("{} regions have a replica on store {} that is down", down.second,
                         down.first);
    }
  }
  return "";
}

std::string Pass::WhyNotStop(const Store& store) const {
  if (store.pd == nullptr) return "";
  const auto obstacle = seen.pd->stop_obstacles.find(store.pd->id);
  return obstacle == seen.pd->stop_obstacles.end() ? "" : obstacle->second;
}

void Pass::TakeDown(const Instance& target, std::optional<absl::Duration> grace) {
  // The budget counts pods with an unready sidecar as unavailable, and would never allow it.
  const bool any_hampered = std::ranges::any_of(Instances(), [&](const Instance* i) {
    return i->component == target.component && i->hampered();
  });
  const bool evict = !any_hampered && !HoldsDrains(target.component);
  Do(Delete{api::RefTo(*target.pod), target.pod->meta.uid, grace, evict});
}

std::string Pass::WhyNotMaintain() const {
  const absl::Time opens = spec::NextOpening(cluster.spec.maintenance_windows, now);
  if (opens <= now) return "";
  if (opens == absl::InfiniteFuture()) return "a maintenance window, but none of them ever opens";
  return "the maintenance window at " + api::FormatTime(opens);
}

bool Pass::Stamp(const api::Meta& there, api::Json* wanted) {
  const std::string hash = spec::HashOf(wanted->dump());
  api::Json& meta = (*wanted)["metadata"];
  meta["annotations"][api::kAppliedAnnotation] = hash;
  if (!there.uid.empty()) meta["uid"] = there.uid;
  return there.Annotation(api::kAppliedAnnotation) == hash && !there.user_metadata_changed;
}

void Pass::PutStatuses() {
  const auto put = [&](const api::Resource& kind, const api::Meta& meta, const auto& status,
                       const auto& before) {
    if (status == before) return;
    Do(PutStatus{{std::string(kind.kind), meta.ns, meta.name}, meta.uid, api::ToJson(status)});
  };
  const auto put_instance = [&](auto& instance, const auto& before) {
    instance.status.claim_uid = instance.claim_uid;
    instance.status.may_colocate = instance.may_colocate;
    instance.status.without_default_requests = instance.without_default_requests;
    instance.status.config = instance.config;
    if (!instance.gone) put(*instance.kind, instance.meta, instance.status, before.status);
  };
  for (size_t i = 0; i < members.size(); ++i) put_instance(members[i], seen.pd_members[i]);
  for (size_t i = 0; i < stores.size(); ++i) put_instance(stores[i], seen.stores[i]);
  for (size_t i = 0; i < groups.size(); ++i) {
    const size_t pd = seen.pd_groups.size();
    put(*groups[i].kind, groups[i].meta, groups[i].status,
        i < pd ? seen.pd_groups[i].status : seen.kv_groups[i - pd].status);
  }
  // Last: it tells of times that the others record.
  // Only a write shows that outdated CRDs have been replaced.
  put(api::kTikvClusters, cluster.meta, cluster.status,
      seen.crds_outdated ? api::ClusterStatus() : seen.cluster.status);
}

void Pass::ApplySpecs() {
  if (cluster.spec.paused) return;
  const auto apply = [this](const Instance& instance, const std::vector<std::string>& founders,
                            const auto& there) {
    if (instance.gone || instance.meta.being_deleted()) return;
    Ensure(
        spec::InstanceObject(cluster, *instance.kind, instance.meta.name, instance.spec, founders),
        there);
  };
  for (const Member& member : members) apply(member, member.founders, seen.pd_members);
  for (const Store& store : stores) apply(store, {}, seen.stores);
}

Plan Pass::Finish() {
  std::vector<Task> decided = std::exchange(tasks_, std::move(first_));
  tasks_.push_back({.required = true});
  PutStatuses();
  ApplySpecs();
  std::ranges::move(decided, std::back_inserter(tasks_));
  std::erase_if(tasks_, [](const Task& task) { return task.actions.empty(); });
  return {std::move(tasks_), again_};
}

}  // namespace tikv_operator::reconcile
