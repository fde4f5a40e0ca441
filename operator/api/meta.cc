#include "operator/api/meta.h"

#include <algorithm>

#include "lib/base/status.h"

namespace tikv_operator::api {
namespace {

// One of metadata.ownerReferences.
struct OwnerReference {
  Owner owner;
  bool controller = false;

  template <class F>
  void Fields(F& f) {
    f("kind", owner.kind);
    f("name", owner.name);
    f("uid", owner.uid);
    f("controller", controller);
  }
};

// An object's metadata as Kubernetes sends it.
struct RawMeta {
  Meta meta;
  std::vector<OwnerReference> owners;

  template <class F>
  void Fields(F& f) {
    f("name", meta.name);
    f("namespace", meta.ns);
    f("uid", meta.uid);
    f("resourceVersion", meta.resource_version);
    f("generation", meta.generation);
    f("labels", meta.labels);
    f("annotations", meta.annotations);
    f("finalizers", meta.finalizers);
    f("creationTimestamp", meta.created);
    f("deletionTimestamp", meta.deleted);
    f("ownerReferences", owners);
  }
};

const std::string& Find(const std::map<std::string, std::string>& values, const std::string& name) {
  static const auto* const kNone = new std::string();
  const auto it = values.find(name);
  return it == values.end() ? *kNone : it->second;
}

}  // namespace

absl::StatusOr<Meta> Meta::Parse(const Json& object) {
  if (!object.is_object() || !object.contains("metadata")) {
    return tikv::InvalidArgument("not a Kubernetes object: it has no metadata");
  }
  ASSIGN_OR_RETURN(RawMeta raw, FromJson<RawMeta>(object["metadata"], "metadata"));
  for (OwnerReference& reference : raw.owners) {
    if (reference.controller) raw.meta.owner = std::move(reference.owner);
  }
  return std::move(raw.meta);
}

void Meta::Trim() {
  const auto unread = [](const auto& entry) {
    return !entry.first.starts_with("tikv.org/") && entry.first != kComponentLabel;
  };
  std::erase_if(labels, unread);
  std::erase_if(annotations, unread);
}

bool Meta::HasFinalizer(std::string_view finalizer) const {
  return std::find(finalizers.begin(), finalizers.end(), finalizer) != finalizers.end();
}

const std::string& Meta::Label(const std::string& label) const { return Find(labels, label); }

const std::string& Meta::Annotation(const std::string& annotation) const {
  return Find(annotations, annotation);
}

const Condition* FindCondition(const std::vector<Condition>& conditions, std::string_view type) {
  const auto it = std::find_if(conditions.begin(), conditions.end(),
                               [&](const Condition& c) { return c.type == type; });
  return it == conditions.end() ? nullptr : &*it;
}

}  // namespace tikv_operator::api
