// What is known of all clusters: a copy of every object that has to do with one.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/api/core.h"
#include "operator/kube/informer.h"
#include "operator/reconcile/reconcile.h"

namespace tikv_operator::node {

// Which cluster: "namespace/name".
std::string ClusterKey(std::string_view ns, std::string_view name);

// Objects are grouped by cluster.  It also remembers what was written for a cluster until that has
// come back by the watches: before, a pass would decide by what is no longer true.  Thread-safe but
// for construction, Start and destruction, which are on the strand or while it does not run.
class Cache {
 public:
  // A cluster may need something.
  using Touched = std::function<void(const std::string& cluster, kube::Lane lane)>;
  // `ns` is the only namespace looked at; empty: all.
  Cache(const kube::Reflector::Ports& ports, const std::string& ns, Touched touched);
  ~Cache();

  void Start();
  // All that there is has been seen once.
  bool synced() const;
  // Why something is not learnt at present, naming the kind; OK: all is well.
  absl::Status failing() const;
  std::vector<std::string> Clusters() const;

  // All but PD's part.  A cluster that is gone has no uid.
  reconcile::Observed Observe(const std::string& cluster) const;
  // Of the object, or "".
  std::string UidOf(const api::Ref& ref) const;

  // The object was written for the cluster and is now as given.
  void Wrote(const std::string& cluster, const api::Ref& ref, const api::Json& object);
  // It was deleted and is gone.
  void Deleted(const std::string& cluster, const api::Ref& ref, const std::string& uid);
  // Whether Observe shows all of that.  What has not come back within five minutes is not waited
  // for any longer.
  bool CaughtUp(const std::string& cluster);

 private:
  template <class T>
  struct Kind {
    std::unique_ptr<kube::Informer<T>> informer;
    std::unique_ptr<kube::Reflector> reflector;
  };
  // A write that the watches are to bring back.
  struct Expected {
    api::Ref ref;
    std::string version;  // Empty: the object with this uid is to be gone.
    std::string uid;
    tikv::MonotonicTime since;
  };

  template <class T>
  void Add(const std::string& ns, const std::string& labels,
           typename kube::Informer<T>::Group group,
           typename kube::Informer<T>::Same same = nullptr);
  template <class T>
  const kube::Informer<T>& Of() const {
    return *std::get<Kind<T>>(kinds_).informer;
  }
  // Calls `f` with each informer, or with that of one kind.
  template <class F>
  void ForEach(F f) const {
    std::apply([&](const auto&... kind) { (f(*kind.informer), ...); }, kinds_);
  }
  template <class F>
  void OfKind(std::string_view kind, F f) const {
    ForEach([&]<class T>(const kube::Informer<T>& informer) {
      if (T::kResource.kind == kind) f(informer);
    });
  }
  template <class T>
  void Copy(const std::string& cluster, std::vector<T>* out) const;
  bool Shows(const Expected& expected) const;
  void Touch(const std::string& group, kube::Lane lane) const;

  const kube::Reflector::Ports ports_;
  const Touched touched_;
  std::tuple<Kind<api::TikvCluster>, Kind<api::PDGroup>, Kind<api::TiKVGroup>, Kind<api::PDMember>,
             Kind<api::TikvStore>, Kind<api::Pod>, Kind<api::Claim>, Kind<api::ConfigMap>,
             Kind<api::Service>, Kind<api::DisruptionBudget>, Kind<api::Node>,
             Kind<api::TikvBackup>, Kind<api::TikvBackupSchedule>, Kind<api::TikvTenant>>
      kinds_;
  std::mutex mutex_;
  std::map<std::string, std::vector<Expected>> expected_;  // By cluster; guarded by mutex_.
};

}  // namespace tikv_operator::node
