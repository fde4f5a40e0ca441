#include <fmt/core.h>

#include <algorithm>

#include "lib/base/status.h"
#include "operator/reconcile/capacity.h"
#include "operator/reconcile/placement.h"
#include "operator/reconcile/rules.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"
#include "operator/spec/revision.h"
#include "operator/spec/tidb.h"
#include "operator/spec/user_metadata.h"

namespace tikv_operator::reconcile {
namespace {

void EnsureConfig(Pass& pass, Group* group) {
  if (!group->refusal.empty()) return pass.Block("ConfigurationInvalid", group->refusal);
  absl::StatusOr<api::Json> object =
      spec::ConfigMapObject(pass.cluster, group->component, group->meta.name, group->spec);
  if (!object.ok()) {
    group->refusal = tikv::Message(object.status());
    return pass.Block("ConfigurationInvalid", group->refusal);
  }
  group->config_map = (*object)["metadata"]["name"];
  group->config = (*object)["data"]["config.toml"];
  pass.BeginTask();
  pass.Ensure(*std::move(object), pass.seen.config_maps);
}

// A pod keeps the configuration that it was made with, and what it was told since is compared with
// what it should have.
void DropOldConfigs(Pass& pass) {
  const std::vector<Instance*> instances = pass.Instances();
  std::string of_tidb;
  if (pass.cluster.spec.tidb) {
    const absl::StatusOr<api::Json> map = spec::TidbConfigMap(pass.cluster);
    if (map.ok()) of_tidb = (*map)["metadata"]["name"];
  }
  for (const api::ConfigMap& map : pass.seen.config_maps) {
    const auto is_current = [&](const Group& g) { return g.config_map == map.meta.name; };
    const auto uses = [&](const api::Pod& pod) {
      return pod.meta.Annotation(spec::kConfigAnnotation) == map.meta.name;
    };
    const auto was_told = [&](const Instance* instance) {
      return instance->config.asked == map.meta.name || instance->config.taken == map.meta.name;
    };
    const bool needed = std::any_of(pass.groups.begin(), pass.groups.end(), is_current) ||
                        std::any_of(pass.seen.pods.begin(), pass.seen.pods.end(), uses) ||
                        std::any_of(instances.begin(), instances.end(), was_told) ||
                        pass.preflight_configs.contains(map.meta.name) ||
                        map.meta.name == of_tidb || map.meta.being_deleted();
    if (needed) continue;
    pass.BeginTask();
    pass.Do(Delete{api::RefTo(map), map.meta.uid});
  }
}

// A claim that was never bound holds nothing, so a corrected size or class can replace it.
bool IsObsolete(const Pass& pass, const Instance& instance, const Volume& volume) {
  if (volume.claim == nullptr || volume.storage == nullptr) return false;
  const api::Claim& claim = *volume.claim;
  const bool unused = claim.phase == "Pending" && claim.volume.empty() && !claim.has_source &&
                      instance.id.empty() && !claim.meta.being_deleted();
  if (!unused) return false;
  const api::Storage wanted = InitialStorage(pass, instance, volume);
  const std::string& asked = claim.meta.Annotation(spec::kStorageAnnotation);
  if (!asked.empty()) return asked != spec::StorageText(wanted);
  return !wanted.class_name.empty() && wanted.class_name != claim.storage_class;
}

void CreateClaim(Pass& pass, const Instance& instance, const Volume& volume) {
  api::Json claim = spec::ClaimObject(pass.cluster, instance.component, instance.spec.group,
                                      InitialStorage(pass, instance, volume), instance.meta.name);
  claim["metadata"]["name"] = volume.claim_name;
  pass.Do(Apply{std::move(claim)});
}

// True when the instance has its claims to start on.  The server itself checks whose data is there.
bool HasClaims(Pass& pass, Instance* instance) {
  for (const Volume& volume : instance->volumes) {
    if (volume.claim != nullptr) continue;
    if (instance->claim_uid.empty()) CreateClaim(pass, *instance, volume);
    return false;
  }
  if (instance->deleted_claim() != nullptr) return false;
  if (instance->id.empty() || instance->claim_uid.empty()) {
    instance->claim_uid = instance->claim->meta.uid;
  }
  return true;
}

// True when a new pod may be made.
bool NeedsPod(Pass& pass, Instance* instance) {
  if (instance->gone || instance->group == nullptr || instance->group->config_map.empty()) {
    return false;
  }
  const api::Pod* pod = instance->pod;
  for (const Volume& volume : instance->volumes) {
    if (!IsObsolete(pass, *instance, volume)) continue;
    instance->claim_uid.clear();
    if (pod != nullptr) pass.EnsureDeleted(*pod);
    pass.Do(Delete{api::RefTo(*volume.claim), volume.claim->meta.uid});
    return false;
  }
  if (pod == nullptr) return HasClaims(pass, instance);
  if (instance->volume_doomed()) return false;  // Even a pod that has ended keeps the claim.
  const bool holds_useless_claim = instance->deleted_claim() != nullptr;
  if (pod->ended() || holds_useless_claim || RelaxPlacement(pass, instance))
    pass.EnsureDeleted(*pod);
  return false;
}

api::Owner OwnerOf(const Instance& instance) {
  return {std::string(instance.kind->kind), instance.meta.name, instance.meta.uid};
}

api::Json PodOf(const Pass& pass, const Instance& instance) {
  spec::PodInput input{pass.cluster,      instance.group->spec,       instance.group->meta.name,
                       OwnerOf(instance), instance.group->config_map, instance.revision};
  input.id = instance.id;
  input.ipv6 = FindPdService(pass.seen)->ipv6;
  input.default_requests = !instance.without_default_requests;
  Place(pass, instance, &input);
  if (instance.component != spec::kPd) return spec::StorePod(input);

  const auto& member = static_cast<const Member&>(instance);
  input.force_new_cluster = member.force_new_cluster;
  input.await_recovery = AwaitsRebuild(pass, member);
  if (input.await_recovery) return spec::PdPod(input, pass.cluster.status.recovery.founders, {});
  std::vector<std::string> others;
  for (const Member& other : pass.members) {
    if (&other != &member && !other.id.empty()) others.push_back(other.meta.name);
  }
  if (others.empty()) others.push_back(member.meta.name);
  // One that was healthy before does not found anything any more, whatever became of its disk.
  return spec::PdPod(input, member.id.empty() ? member.founders : std::vector<std::string>(),
                     others);
}

// Clients are sent to a new instance as soon as it runs, so its name must resolve by then.
void AwaitDns(Pass& pass, const Instance& instance) {
  constexpr absl::Duration kPropagationTime = absl::Minutes(3);
  const std::string& name = instance.meta.name;
  const std::string host = spec::AdvertisedHost(pass.cluster, name);
  // PD asks for a store on a kept volume before its service exists, and DNS remembers the miss.
  const bool taken_up = instance.component == spec::kTikv &&
                        instance.claim->meta.created < instance.meta.created &&
                        pass.now < instance.meta.created + absl::Minutes(1);
  if (!taken_up && (!instance.id.empty() || host == spec::HostOf(pass.cluster, name))) return;
  const int port = instance.component == spec::kPd ? spec::kPdClientPort : spec::kStorePort;
  pass.Do(Probe{fmt::format("{}:{}", host, port)});
  const std::optional<Failure> failure = pass.TakeFailure(name);
  if (!failure) return;
  if (failure->reason != kUnreachable || pass.now >= instance.meta.created + kPropagationTime) {
    pass.Block(failure->reason, failure->message);
  }
  pass.Wait(absl::Seconds(5));
  pass.Step("AwaitDns", name, host + " to resolve");
}

// From then on a container that restarts on a blank disk stops, rather than begin anew.
void TellIds(Pass& pass, const Instance& instance) {
  const api::Pod* pod = instance.pod;
  if (pod == nullptr || pod->meta.being_deleted() || instance.id.empty() ||
      pod->meta.Annotation(spec::kIdAnnotation) == instance.id) {
    return;
  }
  const api::Json ids = {{spec::kClusterIdAnnotation, pass.cluster.status.cluster_id},
                         {spec::kIdAnnotation, instance.id}};
  pass.BeginTask();
  pass.Do(Patch{api::RefTo(*pod), pod->meta.uid, {{"metadata", {{"annotations", ids}}}}});
}

void Run(Pass& pass, Instance* instance, bool wanted) {
  if (instance->gone) return;
  const std::string& name = instance->meta.name;
  const api::Json service = spec::InstanceService(pass.cluster, instance->component,
                                                  instance->spec.group, OwnerOf(*instance));
  TellIds(pass, *instance);
  EnsureExternalService(pass, service, instance->pod);
  pass.BeginTask();
  pass.Ensure(service, pass.seen.services);
  // A new instance waits for its service, whose name may be taken.
  if (FindByName(pass.seen.services, name) == nullptr && instance->id.empty()) return;
  pass.BeginTask(name);
  if (pass.frozen && instance->id.empty()) return;  // It might encrypt its volume with a wrong key.
  if (!wanted || !NeedsPod(pass, instance)) return;
  AwaitDns(pass, *instance);
  api::Json pod = PodOf(pass, *instance);
  pod["metadata"]["annotations"][spec::kUnlabeledRevisionAnnotation] = instance->unlabeled_revision;
  spec::AddUserMetadata(spec::LabelsOfTemplate(instance->group->spec.instance.pod), &pod);
  if (const auto& keys = pass.cluster.status.master_keys; !keys.empty())
    pod["metadata"]["annotations"][spec::kMasterKeyAnnotation] = keys.back();
  pass.Do(Apply{pod, spec::WithoutDefaultRequests(pod)});
}

}  // namespace

DryRun DryRunSuccessor(const Pass& pass, const Instance& instance) {
  const api::Json pod = PodOf(pass, instance);
  return {pod, spec::WithoutDefaultRequests(pod)};
}

void RunPods(Pass& pass) {
  for (Group& group : pass.groups) EnsureConfig(pass, &group);
  for (Member& member : pass.members) {
    const bool out = member.leaving() && pass.seen.pd && member.pd == nullptr;
    Run(pass, &member, !out && member.spec.offline_reason != api::kSuperseded);
  }
  for (Store& store : pass.stores) {
    const bool nothing_to_move = store.leaving() && (store.id.empty() || store.removed);
    // Only PD knows the zone that a new store has to fill, and its volume will keep it there.
    const bool zone_unknown = store.id.empty() && !pass.seen.pd && ManagesRules(pass.cluster);
    Run(pass, &store, !nothing_to_move && !zone_unknown);
  }
  DropOldConfigs(pass);
}

}  // namespace tikv_operator::reconcile
