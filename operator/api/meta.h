// What every Kubernetes object carries, as far as the operator uses it.
#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/fields.h"

namespace tikv_operator::api {

// Labels of all objects that the operator makes.  Its watches select by kManagedBy.
constexpr char kManagedBy[] = "app.kubernetes.io/managed-by";
constexpr char kOperatorName[] = "tikv-operator";
constexpr char kClusterLabel[] = "tikv.org/cluster";    // Name of the TikvCluster.
constexpr char kGroupLabel[] = "tikv.org/group";        // Name of the PDGroup or TiKVGroup.
constexpr char kInstanceLabel[] = "tikv.org/instance";  // Name of the PDMember or TikvStore.
constexpr char kTlsLabel[] = "tikv.org/tls";  // Of pods that answer only who has a certificate.
constexpr char kComponentLabel[] = "app.kubernetes.io/component";  // "pd", "tikv" or "tidb".

// The component, and the name of the container, of pods that only test a change.
constexpr char kPreflight[] = "preflight";
// The same of pods that run tikv-ctl.
constexpr char kCtl[] = "ctl";

// Hash of the object as the operator last wanted it: what has it need not be written again.
constexpr char kAppliedAnnotation[] = "tikv.org/applied";
// The user's labels and annotations that were added last, as JSON.
constexpr char kUserMetadataAnnotation[] = "tikv.org/user-metadata";

// The object that controls another one.
struct Owner {
  std::string kind, name, uid;
  friend bool operator==(const Owner&, const Owner&) = default;
};

// Identity and bookkeeping of an object.  A plain value.
struct Meta {
  std::string name;
  std::string ns;  // The namespace; empty for what belongs to the whole cluster.
  std::string uid;
  std::string resource_version;  // Opaque: only equality means anything.
  int64_t generation = 0;
  std::map<std::string, std::string> labels, annotations;
  std::optional<Owner> owner;  // The controller.
  std::vector<std::string> finalizers;
  absl::Time created = kNever;
  absl::Time deleted = kNever;         // Since when it is being deleted.
  bool user_metadata_changed = false;  // An entry differs from kUserMetadataAnnotation.

  // From an object's "metadata".  InvalidArgument when that is not what Kubernetes sends.
  static absl::StatusOr<Meta> Parse(const Json& object);

  // Drops the labels and annotations that the operator does not read, which would otherwise take
  // most of its memory: all but the component and those under tikv.org.
  void Trim();

  bool being_deleted() const { return deleted != kNever; }
  bool HasFinalizer(std::string_view finalizer) const;
  // Empty when there is none.
  const std::string& Label(const std::string& name) const;
  const std::string& Annotation(const std::string& name) const;
};

// Null if there is none.
template <class T>
const T* FindByName(const std::vector<T>& objects, const std::string& name) {
  for (const T& object : objects) {
    if (object.meta.name == name) return &object;
  }
  return nullptr;
}

// One line of an object's status, as `kubectl wait --for=condition=Ready` knows them.
struct Condition {
  std::string type;
  std::string status;   // "True", "False" or "Unknown".
  std::string reason;   // In CamelCase, for programs.
  std::string message;  // For people.
  int64_t observed_generation = 0;
  absl::Time last_transition = kNever;  // When `status` last changed.

  template <class F>
  void Fields(F& f) {
    f("type", type);
    f("status", status);
    f("reason", reason);
    f("message", message);
    f("observedGeneration", observed_generation);
    f("lastTransitionTime", last_transition);
  }
  friend bool operator==(const Condition&, const Condition&) = default;
};

// Null when there is none of that type.
const Condition* FindCondition(const std::vector<Condition>& conditions, std::string_view type);

}  // namespace tikv_operator::api
