// The objects of a pretended API server, with their versions and all that has happened to them.
#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "lib/env/clock.h"
#include "operator/kube/object.h"

namespace tikv_operator::kube {

// As etcd and the registry above it: every change of any object gets the next version, `generation`
// counts changes of what is wanted, a deleted object stays while a finalizer (or its kubelet, for a
// pod that runs) keeps it.  Not thread-safe.
class ObjectStore {
 public:
  // One line of history.
  struct Change {
    uint64_t version;
    const Resource* resource;
    std::string type;  // ADDED, MODIFIED, DELETED
    Json object;
    Json before;  // Null when it is new.
  };
  using Listener = std::function<void(const Change&)>;

  ObjectStore(tikv::Clock* clock, Listener listener)
      : clock_(clock), listener_(std::move(listener)) {}

  // Null: there is none.
  const Json* Find(const ObjectRef& ref) const;
  // By namespace and name; an empty namespace means all.
  std::vector<const Json*> List(const Resource& resource, const std::string& ns) const;

  // Returns the object with its version and uid; one that exists is replaced, unless nothing would
  // change.  What metadata the server alone sets is kept.
  // One whose last finalizer goes and that was to be deleted is gone after this.
  Json Put(const Resource& resource, Json object);
  // Null when it went at once, else what is left.  REQUIRES: it exists.
  Json Delete(const ObjectRef& ref, bool at_once);

  uint64_t version() const { return version_; }
  const std::vector<Change>& history() const { return history_; }
  // Forgets what happened so far: who has not seen it must list anew.
  void Compact();
  uint64_t compacted() const { return compacted_; }

 private:
  using Key = std::pair<std::string, std::string>;  // Namespace, name.
  void Record(const Resource& resource, const char* type, const Json& object, Json before);
  std::string Now() const;

  tikv::Clock* const clock_;
  const Listener listener_;
  std::map<std::string, std::map<Key, Json>, std::less<>> objects_;  // By kind.
  std::vector<Change> history_;
  uint64_t version_ = 1;
  uint64_t compacted_ = 0;
  uint64_t next_uid_ = 1;
};

}  // namespace tikv_operator::kube
