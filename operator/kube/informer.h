// What is known of all objects of one kind.
#pragma once

#include <absl/strings/numbers.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "operator/kube/lane.h"
#include "operator/kube/reflector.h"

namespace tikv_operator::kube {

// The answers that do not depend on the kind.  Thread-safe.
class InformerBase : public ObjectSink {
 public:
  // A first list is complete.
  bool synced() const { return synced_; }
  // Whether the cache has all changes up to this version of an object of this kind.  Versions are
  // compared as numbers, as KEP-5504 allows; one that is none counts as reached.
  bool Has(const std::string& resource_version) const {
    uint64_t version = 0;
    return !absl::SimpleAtoi(resource_version, &version) || version <= reached_;
  }
  // Why nothing new is learnt; OK: all is well.
  absl::Status failing() const {
    std::lock_guard lock(mutex_);
    return failing_;
  }

  void Reached(const std::string& resource_version) final {
    uint64_t version = 0;
    reached_ = absl::SimpleAtoi(resource_version, &version) ? version : UINT64_MAX;
  }
  void Failing(const absl::Status& why) final {
    std::lock_guard lock(mutex_);
    failing_ = why;
  }

 protected:
  mutable std::mutex mutex_;
  std::atomic<bool> synced_ = false;

 private:
  std::atomic<uint64_t> reached_ = 0;
  absl::Status failing_;  // Guarded by mutex_.
};

// Objects as the slim T, which has `static absl::StatusOr<T> Parse(const Json&)`, grouped by what
// they belong to.  Filled by a reflector on its strand, read from any thread.  While a list is
// under way the old state stays, and then goes in one step.
template <class T>
class Informer final : public InformerBase {
 public:
  using Group = std::function<std::string(const T&)>;
  // Something of this group is other than before, or gone.  On the reflector's strand.
  using Changed = std::function<void(const std::string& group, Lane lane)>;
  // Whether it is the same for those who are told of changes; nodes, for one, say every few minutes
  // that they live.
  using Same = std::function<bool(const T& before, const T& now)>;

  Informer(Group group, Changed changed, tikv::log::Logger log, Same same = nullptr)
      : group_(std::move(group)),
        changed_(std::move(changed)),
        log_(std::move(log)),
        same_(std::move(same)) {}

  // Ordered by namespace and name.
  std::vector<std::shared_ptr<const T>> InGroup(const std::string& group) const {
    std::vector<std::shared_ptr<const T>> out;
    std::lock_guard lock(mutex_);
    const auto names = names_.find(group);
    if (names == names_.end()) return out;
    for (const std::string& name : names->second) out.push_back(objects_.at(name).object);
    return out;
  }
  // Null: there is none.
  std::shared_ptr<const T> Find(const std::string& ns, const std::string& name) const {
    std::lock_guard lock(mutex_);
    const auto it = objects_.find(Name(ns, name));
    return it == objects_.end() ? nullptr : it->second.object;
  }
  std::vector<std::string> Groups() const {
    std::vector<std::string> out;
    std::lock_guard lock(mutex_);
    for (const auto& [group, names] : names_) out.push_back(group);
    return out;
  }
  size_t size() const {
    std::lock_guard lock(mutex_);
    return objects_.size();
  }

  void BeginList() override { incoming_.emplace(); }

  void Put(const Json& object) override {
    absl::StatusOr<T> parsed = T::Parse(object);
    const std::string name = NameOf(object);
    if (!parsed.ok()) {
      LOG_ERROR(log_, "an object cannot be read", {"name", name}, {"why", parsed.status()});
      return Keep(name);
    }
    Entry entry{TextAt(object, {"metadata", "resourceVersion"}), group_(*parsed),
                std::make_shared<const T>(*std::move(parsed))};
    if (incoming_.has_value()) {
      incoming_->insert_or_assign(name, std::move(entry));
    } else {
      Tell(Store(name, std::move(entry)), Lane::kSoon);
    }
  }

  void Remove(const Json& object) override {
    if (incoming_.has_value()) {
      incoming_->erase(NameOf(object));
    } else {
      Tell(Drop(NameOf(object)), Lane::kSoon);
    }
  }

  void EndList() override {
    std::map<std::string, Entry> incoming = *std::exchange(incoming_, std::nullopt);
    std::set<std::string> changed;
    for (const std::string& name : Gone(incoming)) changed.merge(Drop(name));
    for (auto& [name, entry] : incoming) changed.merge(Store(name, std::move(entry)));
    synced_ = true;
    Tell(changed, Lane::kLater);
  }

 private:
  struct Entry {
    std::string version;
    std::string group;
    std::shared_ptr<const T> object;
  };

  static std::string Name(const std::string& ns, const std::string& name) {
    return ns + "/" + name;
  }
  static std::string NameOf(const Json& object) {
    return Name(TextAt(object, {"metadata", "namespace"}), TextAt(object, {"metadata", "name"}));
  }

  // The last state of it that could be read stays, through a new list too.
  void Keep(const std::string& name) {
    std::lock_guard lock(mutex_);
    const auto it = objects_.find(name);
    if (incoming_.has_value() && it != objects_.end())
      incoming_->insert_or_assign(name, it->second);
  }

  // Both return the groups concerned.
  std::set<std::string> Store(const std::string& name, Entry entry) {
    std::lock_guard lock(mutex_);
    Entry& place = objects_[name];
    if (!entry.version.empty() && place.version == entry.version) return {};
    std::set<std::string> changed{entry.group};
    if (place.object != nullptr && same_ && same_(*place.object, *entry.object)) changed.clear();
    if (place.object != nullptr && place.group != entry.group) {
      changed.insert(place.group);
      Forget(place.group, name);
    }
    names_[entry.group].insert(name);
    place = std::move(entry);
    return changed;
  }
  std::set<std::string> Drop(const std::string& name) {
    std::lock_guard lock(mutex_);
    const auto it = objects_.find(name);
    if (it == objects_.end()) return {};
    std::set<std::string> changed{it->second.group};
    Forget(it->second.group, name);
    objects_.erase(it);
    return changed;
  }
  void Forget(const std::string& group, const std::string& name) {
    const auto names = names_.find(group);
    names->second.erase(name);
    if (names->second.empty()) names_.erase(names);
  }

  std::vector<std::string> Gone(const std::map<std::string, Entry>& incoming) const {
    std::vector<std::string> gone;
    std::lock_guard lock(mutex_);
    for (const auto& [name, entry] : objects_) {
      if (!incoming.contains(name)) gone.push_back(name);
    }
    return gone;
  }
  void Tell(const std::set<std::string>& groups, Lane lane) {
    for (const std::string& group : groups) changed_(group, lane);
  }

  const Group group_;
  const Changed changed_;
  const tikv::log::Logger log_;
  const Same same_;
  std::map<std::string, Entry> objects_;                  // By "namespace/name"; guarded by mutex_.
  std::map<std::string, std::set<std::string>> names_;    // By group; likewise.
  std::optional<std::map<std::string, Entry>> incoming_;  // A list under way; on the strand.
};

}  // namespace tikv_operator::kube
