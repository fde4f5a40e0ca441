#include "operator/reconcile/testing/fake_kube.h"

#include "lib/base/status.h"
#include "operator/api/quantity.h"
#include "operator/spec/names.h"

namespace tikv_operator::reconcile {
namespace {

using api::Json;

bool IsReady(const Json& pod) {
  const auto parsed = api::Pod::Parse(pod);
  return parsed.ok() && parsed->ready && !parsed->meta.being_deleted();
}

bool Selects(const Json& selector, const Json& pod) {
  for (const auto& [label, value] : selector.items()) {
    if (value != pod["metadata"]["labels"].value(label, "")) return false;
  }
  return true;
}

std::string Uid(const Json& object) { return object["metadata"].value("uid", ""); }

absl::Status ValidateContainer(const Json& container) {
  const Json image = container.value("image", Json());
  if (!image.is_string()) return tikv::InvalidArgument("image: Required value");
  if (!container.value("args", Json::array()).is_array()) return tikv::InvalidArgument("args");
  const Json resources = container.value("resources", Json::object()).flatten();
  std::map<std::string, double> amounts;
  for (const auto& item : resources.items()) {
    const Json& value = item.value();
    if (value.is_null()) continue;
    const auto amount =
        api::ParseQuantity(value.is_string() ? value.get<std::string>() : value.dump());
    if (!amount) return tikv::InvalidArgument("{}: quantities must match", item.key());
    amounts[item.key()] = *amount;
  }
  const bool above =
      amounts.contains("/limits/memory") && amounts["/requests/memory"] > amounts["/limits/memory"];
  return above ? tikv::InvalidArgument("the request exceeds the limit") : absl::OkStatus();
}

absl::Status ValidatePod(const Json& pod) {
  RETURN_IF_ERROR(api::Pod::Parse(pod).status());
  const Json& spec = pod["spec"];
  if (spec.contains("nodeSelecter")) return tikv::InvalidArgument("unknown field nodeSelecter");
  for (const Json& constraint : spec.value("topologySpreadConstraints", Json::array())) {
    const bool bad = !constraint.is_object() ||
                     constraint.value("topologyKey", Json()).dump().find(' ') != std::string::npos;
    if (bad) return tikv::InvalidArgument("topologyKey: Invalid value");
  }
  for (const char* kind : {"containers", "initContainers"}) {
    for (const Json& container : spec.value(kind, Json::array())) {
      RETURN_IF_ERROR(ValidateContainer(container));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status FakeKube::Admit(const Json& object) const {
  if (object["kind"] == "Service" &&
      object["spec"].value("ipFamilyPolicy", "") == "RequireDualStack") {
    return tikv::InvalidArgument("this cluster is not configured for dual-stack services");
  }
  if (object["kind"] != "Pod") return absl::OkStatus();
  return quota_exceeded ? absl::PermissionDeniedError("exceeded quota") : ValidatePod(object);
}

absl::Status FakeKube::Do(const Patch& action) {
  Json* there = Find(action.ref);
  if (there == nullptr || (!action.uid.empty() && Uid(*there) != action.uid))
    return absl::OkStatus();
  if (action.patch.contains("spec") && (*there)["spec"].value("storageClassName", "") == "fixed") {
    return absl::PermissionDeniedError("the storage class must support resize");
  }
  there->merge_patch(action.patch);
  Touch(there);
  return absl::OkStatus();
}

Json* FakeKube::Find(const api::Ref& ref) {
  const auto it = objects_.find(ref);
  return it == objects_.end() ? nullptr : &it->second;
}

std::vector<Json*> FakeKube::List(std::string_view kind) {
  std::vector<Json*> out;
  for (auto& [ref, object] : objects_) {
    if (ref.kind == kind) out.push_back(&object);
  }
  return out;
}

void FakeKube::Touch(Json* object) {
  (*object)["metadata"]["resourceVersion"] = std::to_string(++last_version_);
}

void FakeKube::Create(Json object) {
  Json& meta = object["metadata"];
  meta["uid"] = "uid-" + std::to_string(++last_uid_);
  meta["generation"] = 1;
  meta["creationTimestamp"] = api::FormatTime(now);
  Touch(&object);
  const api::Ref ref = api::RefTo(object);
  objects_[ref] = std::move(object);
}

void FakeKube::Edit(const api::Ref& ref, const Json& merge_patch) {
  Json* object = Find(ref);
  object->merge_patch(merge_patch);
  (*object)["metadata"]["generation"] = (*object)["metadata"]["generation"].get<int>() + 1;
  Touch(object);
}

absl::Status FakeKube::Do(const Apply& action) {
  RETURN_IF_ERROR(Admit(action.object));
  const api::Ref ref = api::RefTo(action.object);
  Json* there = Find(ref);
  const std::string uid = Uid(action.object);
  if (there == nullptr) {
    if (!uid.empty()) return tikv::Aborted("it is gone");
    Create(action.object);
    applied_[ref] = api::At(action.object, {"metadata", "annotations"});
    return absl::OkStatus();
  }
  if (!uid.empty() && uid != Uid(*there)) return tikv::Aborted("it is another one");
  if (!(*there)["metadata"].contains("labels")) return tikv::AlreadyExists("it is not ours");
  Json next = action.object;
  for (const char* kept : {"uid", "generation", "creationTimestamp", "deletionTimestamp"}) {
    if ((*there)["metadata"].contains(kept)) next["metadata"][kept] = (*there)["metadata"][kept];
  }
  // Annotations of other people stay.
  Json annotations = (*there)["metadata"].value("annotations", Json::object());
  for (const auto& own : applied_[ref].items()) annotations.erase(own.key());
  applied_[ref] = api::At(next, {"metadata", "annotations"});
  annotations.update(next["metadata"].value("annotations", Json::object()));
  next["metadata"]["annotations"] = std::move(annotations);
  if (there->contains("status")) next["status"] = (*there)["status"];
  *there = std::move(next);
  Touch(there);
  return absl::OkStatus();
}

bool FakeKube::Do(const PutStatus& action) {
  Json* there = Find(action.ref);
  if (there == nullptr || Uid(*there) != action.uid) return false;
  (*there)["status"] = action.status;
  Touch(there);
  return true;
}

bool FakeKube::Do(const SetFinalizers& action) {
  Json* there = Find(action.ref);
  if (there == nullptr || Uid(*there) != action.uid ||
      (*there)["metadata"]["resourceVersion"] != action.resource_version) {
    return false;
  }
  (*there)["metadata"]["finalizers"] = action.finalizers;
  Touch(there);
  if ((*there)["metadata"].contains("deletionTimestamp")) Finish(action.ref);
  return true;
}

bool FakeKube::MayEvict(const Json& pod) {
  const int lost = IsReady(pod) ? 1 : 0;
  if (pod["status"].value("phase", "") != "Running") return true;
  for (const Json* budget : List("PodDisruptionBudget")) {
    const Json& selector = (*budget)["spec"]["selector"]["matchLabels"];
    if (!Selects(selector, pod)) continue;
    if (lost == 0 && (*budget)["spec"].value("unhealthyPodEvictionPolicy", "") == "AlwaysAllow")
      continue;
    int ready = 0;
    for (const Json* other : List("Pod")) ready += Selects(selector, *other) && IsReady(*other);
    if (ready - lost < (*budget)["spec"]["minAvailable"].get<int>()) return false;
  }
  return true;
}

bool FakeKube::Do(const Delete& action) {
  const Json* there = Find(action.ref);
  if (there == nullptr || Uid(*there) != action.uid) return true;
  if (action.evict && !MayEvict(*there)) return false;
  if (action.grace == absl::ZeroDuration()) {
    Remove(action.ref);
  } else {
    DeleteByHand(action.ref);
  }
  return true;
}

void FakeKube::DeleteByHand(const api::Ref& ref) {
  Json* there = Find(ref);
  if (there == nullptr) return;
  Json& meta = (*there)["metadata"];
  if (!meta.contains("deletionTimestamp")) meta["deletionTimestamp"] = api::FormatTime(now);
  Touch(there);
  Finish(ref);
}

// Pods end when their machine says so; a disk stays while a pod uses it.
void FakeKube::Finish(const api::Ref& ref) {
  const Json& object = *Find(ref);
  if (!object["metadata"].value("finalizers", Json::array()).empty() || ref.kind == "Pod") return;
  if (ref.kind == "PersistentVolumeClaim") {
    const std::string user = object["metadata"]["labels"].value(api::kInstanceLabel, "");
    if (Find({"Pod", ref.ns, user}) != nullptr) return;
  }
  Remove(ref);
}

void FakeKube::Remove(const api::Ref& ref) {
  const std::string uid = Uid(*Find(ref));
  objects_.erase(ref);
  std::vector<api::Ref> next;
  for (const auto& [other, object] : objects_) {
    const bool owned = object["metadata"].contains("ownerReferences") &&
                       object["metadata"]["ownerReferences"][0]["uid"] == uid;
    const bool freed = ref.kind == "Pod" && other.kind == "PersistentVolumeClaim" &&
                       object["metadata"].contains("deletionTimestamp");
    if (owned || freed) next.push_back(other);
  }
  for (const api::Ref& other : next) DeleteByHand(other);
}

}  // namespace tikv_operator::reconcile
