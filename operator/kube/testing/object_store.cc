#include "operator/kube/testing/object_store.h"

#include <absl/time/time.h>
#include <fmt/core.h>

#include "lib/base/check.h"

namespace tikv_operator::kube {
namespace {

// What the server, not the client, decides about.
constexpr const char* kServerSet[] = {
    "uid",        "creationTimestamp", "deletionTimestamp",
    "generation", "resourceVersion",   "deletionGracePeriodSeconds"};

// What is wanted: all but metadata and status.
Json Wanted(Json object) {
  object.erase("metadata");
  object.erase("status");
  return object;
}

bool IsKept(const Json& object) {
  const Json* finalizers = Find(object, {"metadata", "finalizers"});
  return finalizers != nullptr && !finalizers->empty();
}

}  // namespace

std::string ObjectStore::Now() const {
  return api::FormatTime(absl::FromUnixSeconds(clock_->Wall().seconds()));
}

const Json* ObjectStore::Find(const ObjectRef& ref) const {
  const auto kind = objects_.find(ref.resource->kind);
  if (kind == objects_.end()) return nullptr;
  const auto it = kind->second.find({ref.ns, ref.name});
  return it == kind->second.end() ? nullptr : &it->second;
}

std::vector<const Json*> ObjectStore::List(const Resource& resource, const std::string& ns) const {
  std::vector<const Json*> out;
  const auto kind = objects_.find(resource.kind);
  if (kind == objects_.end()) return out;
  for (const auto& [key, object] : kind->second) {
    if (ns.empty() || key.first == ns) out.push_back(&object);
  }
  return out;
}

Json ObjectStore::Put(const Resource& resource, Json object) {
  const ObjectRef ref = RefOf(resource, object);
  Json& place = objects_[std::string(resource.kind)][{ref.ns, ref.name}];
  Json& meta = object["metadata"];
  for (const char* name : kServerSet) {
    meta.erase(name);
    if (const Json* had = kube::Find(place, {"metadata", name})) meta[name] = *had;
  }
  object["apiVersion"] = resource.api_version;
  object["kind"] = resource.kind;
  if (place == object) return place;
  const bool is_new = place.is_null();
  if (is_new) {
    meta["uid"] = fmt::format("uid-{}", next_uid_++);
    meta["creationTimestamp"] = Now();
    meta["generation"] = 1;
  } else if (Wanted(place) != Wanted(object)) {
    meta["generation"] = meta["generation"].get<int64_t>() + 1;
  }
  Json before = std::exchange(place, std::move(object));
  if (!is_new && place["metadata"].contains("deletionTimestamp") && !IsKept(place)) {
    Json last = place;
    Delete(ref, true);
    return last;
  }
  place["metadata"]["resourceVersion"] = std::to_string(++version_);
  Record(resource, is_new ? "ADDED" : "MODIFIED", place, std::move(before));
  return place;
}

Json ObjectStore::Delete(const ObjectRef& ref, bool at_once) {
  auto& kind = objects_[std::string(ref.resource->kind)];
  const auto it = kind.find({ref.ns, ref.name});
  CHECK(it != kind.end()) << ref.ToString();
  Json& object = it->second;
  Json before = object;
  if (IsKept(object) || !at_once) {
    if (!object["metadata"].contains("deletionTimestamp")) {
      object["metadata"]["deletionTimestamp"] = Now();
      object["metadata"]["resourceVersion"] = std::to_string(++version_);
      Record(*ref.resource, "MODIFIED", object, std::move(before));
    }
    return object;
  }
  object["metadata"]["resourceVersion"] = std::to_string(++version_);
  Record(*ref.resource, "DELETED", object, std::move(before));
  kind.erase(it);
  return nullptr;
}

void ObjectStore::Record(const Resource& resource, const char* type, const Json& object,
                         Json before) {
  history_.push_back({version_, &resource, type, object, std::move(before)});
  listener_(Change(history_.back()));  // A copy: the listener may write.
}

void ObjectStore::Compact() {
  compacted_ = version_;
  history_.clear();
}

}  // namespace tikv_operator::kube
