#include "operator/api/meta.h"

#include <algorithm>

#include "lib/base/status.h"

namespace tikv_operator::api {
namespace {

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
  Meta out;
  absl::Status status;
  const Reader meta(object["metadata"], "metadata", &status);
  meta("name", out.name);
  meta("namespace", out.ns);
  meta("uid", out.uid);
  meta("resourceVersion", out.resource_version);
  meta("generation", out.generation);
  meta("labels", out.labels);
  meta("annotations", out.annotations);
  meta("finalizers", out.finalizers);
  meta("creationTimestamp", out.created);
  meta("deletionTimestamp", out.deleted);
  for (const Reader& owner : meta.Items("ownerReferences")) {
    if (owner.Get<bool>("controller"))
      out.owner = {owner.Get("kind"), owner.Get("name"), owner.Get("uid")};
  }
  RETURN_IF_ERROR(status);
  if (const std::string& record = out.Annotation(kUserMetadataAnnotation); !record.empty()) {
    const Json added = Json::parse(record, nullptr, false);
    for (const char* kind : {"labels", "annotations"}) {
      for (const auto& entry : At(added, {kind}).items())
        out.user_metadata_changed |=
            At(object, {"metadata", kind, entry.key().c_str()}) != entry.value();
    }
  }
  return out;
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
  const auto it = std::ranges::find(conditions, type, &Condition::type);
  return it == conditions.end() ? nullptr : &*it;
}

}  // namespace tikv_operator::api
