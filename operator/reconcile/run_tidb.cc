#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "lib/base/status.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"
#include "operator/spec/revision.h"
#include "operator/spec/tidb.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRestartTidbStep[] = "RestartTidb";

bool IsTidb(const api::Meta& meta) { return meta.Label(api::kComponentLabel) == spec::kTidb; }

template <class T>
void DeleteTidbObjects(Pass& pass, const std::vector<T>& objects) {
  for (const T& object : objects) {
    if (IsTidb(object.meta)) pass.EnsureDeleted(object);
  }
}

// Why working pods may not be replaced yet; empty if they may.
std::string WhyStoresComeFirst(Pass& pass) {
  if (pass.spec_refused) return "a valid spec";
  if (pass.cluster.spec.paused) return "the cluster to be resumed";
  for (const Instance* instance : pass.Instances()) {
    if (instance->outdated() || instance->to_take_over) return instance->meta.name + " to go first";
  }
  return pass.WhyNotDisturb(nullptr);
}

// Brings the pods to spec.tidb like a Deployment with a surge of one.  The operator does this
// itself because each pod needs a service, and must wait for the stores.
class TidbRollout {
 public:
  TidbRollout(Pass& pass, std::string config_map)
      : pass_(pass),
        group_(spec::TidbGroupName(pass.cluster)),
        replicas_(pass.cluster.spec.tidb->replicas),
        config_map_(std::move(config_map)),
        revision_(spec::RevisionOf(pass.cluster.spec, spec::kTidb,
                                   pass.cluster.spec.tidb->AsTemplate(),
                                   pass.cluster.meta.Annotation(kRestartAnnotation))) {
    for (const api::Pod& pod : pass.seen.pods) {
      if (!IsTidb(pod.meta)) continue;
      names_.insert(pod.meta.name);
      if (!pod.meta.being_deleted()) pods_.push_back(&pod);
    }
  }

  void Run() {
    DeleteIf([](const api::Pod& pod) { return pod.ended(); });
    DeleteSurplus();
    const bool outdated = CountCurrent() < std::ssize(pods_);
    const bool surge = outdated && MaySurge();
    const std::vector<std::string> added = outdated && pass_.spec_refused
                                               ? std::vector<std::string>()
                                               : NewNames(replicas_ + (surge ? 1 : 0));
    EnsureServices();
    for (const std::string& name : added) {
      api::Json pod = spec::TidbPod(pass_.cluster, name, config_map_, revision_);
      if (!pass_.seen.ca.empty())
        pod["metadata"]["annotations"][spec::kCaAnnotation] = pass_.seen.ca;
      pass_.BeginTask();
      pass_.Do(Apply{pod, spec::WithoutDefaultRequests(pod)});
    }
  }

 private:
  bool IsOutdated(const api::Pod& pod) const {
    const std::string& secret = pod.meta.Annotation(spec::kTlsSecretAnnotation);
    const bool other_secret = !secret.empty() && pass_.cluster.spec.tls &&
                              secret != spec::TlsSecretName(pass_.cluster, spec::kTidb);
    // TiDB reloads its certificate, but reads the CAs only when it starts.
    const std::string& ca = pod.meta.Annotation(spec::kCaAnnotation);
    const bool other_ca = !ca.empty() && !pass_.seen.ca.empty() && ca != pass_.seen.ca;
    return other_secret || other_ca ||
           pod.meta.Annotation(spec::kRevisionAnnotation) != revision_ ||
           pod.meta.Annotation(spec::kConfigAnnotation) != config_map_;
  }
  int64_t CountCurrent() const {
    return std::ranges::count_if(pods_, [this](auto* pod) { return !IsOutdated(*pod); });
  }

  template <class F>
  void DeleteIf(F should_go) {
    std::erase_if(pods_, [&](const api::Pod* pod) {
      if (!should_go(*pod)) return false;
      pass_.Do(Delete{api::RefTo(*pod), pod->meta.uid});
      return true;
    });
  }

  // Also reports the step.  Without a ready pod there is nothing to wait for.
  bool MaySurge() {
    const bool serves = std::ranges::any_of(pods_, &api::Pod::ready);
    const std::string closed = serves ? pass_.WhyNotMaintain() : "";
    const std::string why = !serves || !closed.empty() ? closed : WhyStoresComeFirst(pass_);
    pass_.Wait(absl::Seconds(5));
    pass_.Step(closed.empty() ? kRestartTidbStep : kWaitForWindow, group_,
               why.empty() ? "a new pod to be ready" : why);
    return why.empty();
  }

  // An outdated pod may be the only kind that works, so it stays until a current one is ready in
  // its place, even if it is not ready itself.
  void DeleteSurplus() {
    std::ranges::sort(pods_, {}, [](const api::Pod* pod) {
      return std::tuple(pod->ready, -spec::OrdinalOf(pod->meta.name));
    });
    int64_t current = CountCurrent();
    DeleteIf([&](const api::Pod& pod) { return !IsOutdated(pod) && current-- > replicas_; });
    int64_t usable = std::ranges::count_if(
        pods_, [this](const api::Pod* pod) { return IsOutdated(*pod) || pod->ready; });
    DeleteIf([&](const api::Pod& pod) { return IsOutdated(pod) && usable-- > replicas_; });
  }

  // Names for the pods that are missing, up to `limit` pods in all.  TiDB exits without a store.
  std::vector<std::string> NewNames(int64_t limit) {
    std::vector<std::string> added;
    if (std::ranges::none_of(pass_.stores, &Store::up)) return added;
    const int64_t missing = std::min(replicas_ - CountCurrent(), limit - std::ssize(pods_));
    for (int64_t ordinal = 0; std::ssize(added) < missing; ++ordinal) {
      std::string name = spec::InstanceName(group_, ordinal);
      if (names_.insert(name).second) added.push_back(std::move(name));
    }
    return added;
  }

  // A name that the next rollout will use keeps its address, which others may have cached.
  void EnsureServices() {
    for (const std::string& name : names_) {
      pass_.Ensure(spec::TidbPeerService(pass_.cluster, name), pass_.seen.services);
    }
    for (const api::Service& service : pass_.seen.services) {
      const std::string& name = service.meta.Label(api::kInstanceLabel);
      const bool unused = IsTidb(service.meta) && !name.empty() && !names_.contains(name) &&
                          spec::OrdinalOf(name) > 2 * replicas_ && !service.meta.being_deleted();
      if (unused) pass_.Do(Delete{api::RefTo(service), service.meta.uid});
    }
  }

  Pass& pass_;
  const std::string group_;
  const int64_t replicas_;
  const std::string config_map_, revision_;
  std::vector<const api::Pod*> pods_;  // That stay.
  std::set<std::string> names_;        // Of all pods, also those that are terminating.
};

}  // namespace

absl::Status CheckTidb(const Pass& pass, const api::TikvCluster& cluster) {
  const std::optional<api::TidbSpec>& tidb = cluster.spec.tidb;
  if (!tidb) return absl::OkStatus();
  if (tidb->image.empty()) return tikv::InvalidArgument("spec.tidb.image is missing");
  if (tidb->replicas < 0) return tikv::InvalidArgument("spec.tidb.replicas must not be negative");
  if (tidb->external_service && tidb->root_password_secret_name.empty()) {
    return tikv::InvalidArgument(
        "spec.tidb.externalService needs rootPasswordSecretName, or anybody could log in as root");
  }
  const std::string name = spec::TidbGroupName(pass.cluster);
  if (std::ranges::count(cluster.spec.tikv, spec::kTidb, &api::StoreGroupTemplate::name) > 0 ||
      std::ranges::any_of(pass.stores, [&](const Store& s) { return s.spec.group == name; })) {
    return tikv::InvalidArgument("spec.tidb needs the name {}, which a group of stores has", name);
  }
  RETURN_IF_ERROR(spec::TidbConfigMap(cluster).status());
  return pass.CheckTemplate(name, tidb->AsTemplate());
}

void RunTidb(Pass& pass) {
  if (!pass.cluster.spec.tidb) {
    pass.cluster.status.root_password_version.clear();
    DeleteTidbObjects(pass, pass.seen.pods);
    DeleteTidbObjects(pass, pass.seen.services);
    DeleteTidbObjects(pass, pass.seen.budgets);
    return;
  }
  if (!CheckTidb(pass, pass.cluster).ok()) return;  // AcceptSpec has reported it.
  if (api::IsDemoted(pass.cluster)) DeleteTidbObjects(pass, pass.seen.pods);
  // TiDB would create its system tables, and cannot start without writing.
  if (pass.IsRestoring() || api::IsStandby(pass.cluster)) return;
  api::Json config_map = *spec::TidbConfigMap(pass.cluster);
  TidbRollout rollout(pass, config_map["metadata"]["name"]);
  pass.Ensure(std::move(config_map), pass.seen.config_maps);
  pass.BeginTask();
  pass.Ensure(spec::TidbService(pass.cluster), pass.seen.services);
  pass.BeginTask();
  ManageSqlAccess(pass);
  const int64_t min_available = std::max<int64_t>(pass.cluster.spec.tidb->replicas - 1, 0);
  pass.BeginTask();
  pass.Ensure(spec::Budget(pass.cluster, spec::kTidb, min_available), pass.seen.budgets);
  pass.BeginTask();
  rollout.Run();
}

}  // namespace tikv_operator::reconcile
