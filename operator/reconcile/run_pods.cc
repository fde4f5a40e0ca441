#include <fmt/core.h>

#include <algorithm>

#include "lib/base/status.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"
#include "operator/spec/tidb.h"

namespace tikv_operator::reconcile {
namespace {

void EnsureConfig(Pass& pass, Group* group) {
  if (!group->refusal.empty()) return pass.Block("ConfigurationInvalid", group->refusal);
  absl::StatusOr<api::Json> object =
      spec::ConfigMapObject(pass.cluster, group->component, group->meta.name, group->spec);
  if (!object.ok()) {
    return pass.Block("ConfigurationInvalid", std::string(tikv::Message(object.status())));
  }
  group->config_map = (*object)["metadata"]["name"];
  group->config = (*object)["data"]["config.toml"];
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
                        map.meta.name == of_tidb || map.meta.being_deleted();
    if (!needed) pass.Do(Delete{api::RefTo(map), map.meta.uid});
  }
}

// True when the instance has its disk, whose uid is then known: with another one it would be empty.
bool HasDisk(Pass& pass, Instance* instance) {
  const std::string& name = instance->meta.name;
  if (instance->claim == nullptr) {
    if (!instance->claim_uid.empty()) return false;
    pass.Do(Apply{spec::ClaimObject(pass.cluster, instance->component, instance->spec.group,
                                    instance->group->spec.instance.storage, name)});
    return false;
  }
  if (instance->claim->meta.being_deleted()) return false;
  if (instance->claim_uid.empty()) instance->claim_uid = instance->claim->meta.uid;
  return instance->claim_uid == instance->claim->meta.uid;
}

// True when a new pod may be made.
bool NeedsPod(Pass& pass, Instance* instance) {
  if (instance->gone || instance->group == nullptr || instance->group->config_map.empty()) {
    return false;
  }
  if (const api::Pod* pod = instance->pod) {
    if (pod->ended() && !pod->meta.being_deleted()) {
      pass.Do(Delete{api::RefTo(*pod), pod->meta.uid});
    }
    return false;
  }
  return HasDisk(pass, instance);
}

api::Owner OwnerOf(const Instance& instance) {
  return {std::string(instance.kind->kind), instance.meta.name, instance.meta.uid};
}

spec::PodInput InputOf(const Pass& pass, const Instance& instance) {
  return {pass.cluster,      instance.group->spec,       instance.group->meta.name,
          OwnerOf(instance), instance.group->config_map, instance.revision};
}

void RunMember(Pass& pass, Member* member) {
  const bool out = member->leaving() && pass.seen.pd && member->pd == nullptr;
  if (out || !NeedsPod(pass, member)) return;
  // One that was healthy before does not found anything any more, whatever became of its disk.
  const bool founding = member->status.id.empty();
  std::vector<std::string> others;
  for (const Member& other : pass.members) {
    if (&other != member && !other.status.id.empty()) others.push_back(other.meta.name);
  }
  if (others.empty()) others.push_back(member->meta.name);
  const std::vector<std::string> founders =
      founding ? member->founders : std::vector<std::string>();
  pass.Do(Apply{spec::PdPod(InputOf(pass, *member), founders, others)});
}

void RunStore(Pass& pass, Store* store) {
  const bool nothing_to_move = store->leaving() && (store->status.id.empty() || store->removed);
  if (nothing_to_move || !NeedsPod(pass, store)) return;
  pass.Do(Apply{spec::StorePod(InputOf(pass, *store))});
}

}  // namespace

void RunPods(Pass& pass) {
  for (Group& group : pass.groups) EnsureConfig(pass, &group);
  for (const Instance* i : pass.Instances()) {
    if (i->gone) continue;
    pass.Ensure(spec::InstanceService(pass.cluster, i->component, i->spec.group, OwnerOf(*i)),
                pass.seen.services);
  }
  for (Member& member : pass.members) RunMember(pass, &member);
  for (Store& store : pass.stores) RunStore(pass, &store);
  DropOldConfigs(pass);
}

}  // namespace tikv_operator::reconcile
