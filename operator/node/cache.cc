#include "operator/node/cache.h"

#include <set>

#include "lib/base/status.h"

namespace tikv_operator::node {
namespace {

// By then a watch that is silently dead has been noticed and begun anew.
constexpr tikv::Duration kWaitAtMost = std::chrono::minutes(5);

// Objects that belong to no cluster concern all.
constexpr char kAll[] = "";

// An object may have our label and yet name no cluster.
bool IsNoCluster(const std::string& group) { return group.empty() || group.ends_with('/'); }

template <class T>
std::string ByLabel(const T& object) {
  return ClusterKey(object.meta.ns, object.meta.Label(api::kClusterLabel));
}

template <class T>
std::string BySpec(const T& object) {
  return ClusterKey(object.meta.ns, object.spec.cluster);
}

// Clusters must keep running under an operator that was upgraded without its new CRDs or rights.
template <class T>
bool IsNotInstalled(const kube::Informer<T>& informer) {
  const bool optional = std::is_same_v<T, api::TikvBackup> ||
                        std::is_same_v<T, api::TikvBackupSchedule> ||
                        std::is_same_v<T, api::TikvTenant>;
  return optional &&
         (absl::IsNotFound(informer.failing()) || absl::IsPermissionDenied(informer.failing()));
}

// Kubelets report every few minutes; only these are decided by.
bool SameNode(const api::Node& a, const api::Node& b) {
  return a.ready == b.ready && a.cordoned == b.cordoned && a.taints == b.taints &&
         a.meta.labels == b.meta.labels;
}

}  // namespace

std::string ClusterKey(std::string_view ns, std::string_view name) {
  return fmt::format("{}/{}", ns, name);
}

Cache::Cache(const kube::Reflector::Ports& ports, const std::string& ns, Touched touched)
    : ports_(ports), touched_(std::move(touched)) {
  const std::string ours = fmt::format("{}={}", api::kManagedBy, api::kOperatorName);
  Add<api::TikvCluster>(ns, "", [](const api::TikvCluster& cluster) {
    return ClusterKey(cluster.meta.ns, cluster.meta.name);
  });
  Add<api::PDGroup>(ns, ours, ByLabel<api::PDGroup>);
  Add<api::TiKVGroup>(ns, ours, ByLabel<api::TiKVGroup>);
  Add<api::PDMember>(ns, ours, ByLabel<api::PDMember>);
  Add<api::TikvStore>(ns, ours, ByLabel<api::TikvStore>);
  Add<api::TikvBackup>(ns, "", BySpec<api::TikvBackup>);
  Add<api::TikvBackupSchedule>(ns, "", BySpec<api::TikvBackupSchedule>);
  Add<api::TikvTenant>(ns, "", BySpec<api::TikvTenant>);
  Add<api::Pod>(ns, ours, ByLabel<api::Pod>);
  Add<api::Claim>(ns, ours, ByLabel<api::Claim>);
  Add<api::ConfigMap>(ns, ours, ByLabel<api::ConfigMap>);
  Add<api::Service>(ns, ours, ByLabel<api::Service>);
  Add<api::DisruptionBudget>(ns, ours, ByLabel<api::DisruptionBudget>);
  Add<api::Node>(
      "", "", [](const api::Node&) { return kAll; }, SameNode);
}

Cache::~Cache() = default;

template <class T>
void Cache::Add(const std::string& ns, const std::string& labels,
                typename kube::Informer<T>::Group group, typename kube::Informer<T>::Same same) {
  Kind<T>& kind = std::get<Kind<T>>(kinds_);
  kind.informer = std::make_unique<kube::Informer<T>>(
      std::move(group), [this](const std::string& g, kube::Lane lane) { Touch(g, lane); },
      ports_.log, std::move(same));
  kind.reflector = std::make_unique<kube::Reflector>(
      ports_, kube::Selection{&T::kResource, ns, labels}, kind.informer.get());
}

void Cache::Start() {
  std::apply([](auto&... kind) { (kind.reflector->Start(), ...); }, kinds_);
}

void Cache::Touch(const std::string& group, kube::Lane lane) const {
  if (group == kAll) {
    for (const std::string& cluster : Clusters()) touched_(cluster, kube::Lane::kLater);
  } else if (!IsNoCluster(group)) {
    touched_(group, lane);
  }
}

bool Cache::synced() const {
  bool all = true;
  ForEach([&]<class T>(const kube::Informer<T>& informer) {
    const bool forbidden =
        std::is_same_v<T, api::Node> && absl::IsPermissionDenied(informer.failing());
    all = all && (informer.synced() || forbidden || IsNotInstalled(informer));
  });
  return all;
}

absl::Status Cache::failing() const {
  absl::Status first;
  ForEach([&]<class T>(const kube::Informer<T>& informer) {
    // Nodes may be none of our business: stores are then without labels of their place.
    if (first.ok() && !std::is_same_v<T, api::Node> && !IsNotInstalled(informer)) {
      first = tikv::Annotate(informer.failing(), T::kResource.plural);
    }
  });
  return first;
}

std::vector<std::string> Cache::Clusters() const {
  std::set<std::string> all;
  // What a cluster has left behind is looked after, too.
  ForEach([&](const auto& informer) {
    for (std::string& group : informer.Groups()) all.insert(std::move(group));
  });
  std::erase_if(all, IsNoCluster);
  return {all.begin(), all.end()};
}

template <class T>
void Cache::Copy(const std::string& cluster, std::vector<T>* out) const {
  for (const auto& object : Of<T>().InGroup(cluster)) out->push_back(*object);
}

reconcile::Observed Cache::Observe(const std::string& cluster) const {
  reconcile::Observed seen;
  seen.now = absl::FromUnixNanos(ports_.clock->Wall().nanos);
  const size_t slash = cluster.find('/');
  seen.cluster.meta.ns = cluster.substr(0, slash);
  seen.cluster.meta.name = cluster.substr(slash + 1);
  for (const auto& object : Of<api::TikvCluster>().InGroup(cluster)) seen.cluster = *object;
  Copy(cluster, &seen.pd_groups);
  Copy(cluster, &seen.kv_groups);
  Copy(cluster, &seen.pd_members);
  Copy(cluster, &seen.stores);
  Copy(cluster, &seen.backups);
  // A schedule that cannot see its backups would create them without end.
  if (!IsNotInstalled(Of<api::TikvBackup>())) Copy(cluster, &seen.schedules);
  // Asked first: a list that arrives in between must not make an empty copy look complete.
  seen.tenants_known = Of<api::TikvTenant>().synced() && Of<api::TikvTenant>().failing().ok();
  Copy(cluster, &seen.tenants);
  Copy(cluster, &seen.pods);
  Copy(cluster, &seen.claims);
  Copy(cluster, &seen.config_maps);
  Copy(cluster, &seen.services);
  Copy(cluster, &seen.budgets);
  Copy(kAll, &seen.nodes);
  return seen;
}

std::string Cache::UidOf(const api::Ref& ref) const {
  std::string uid;
  OfKind(ref.kind, [&](const auto& informer) {
    if (const auto object = informer.Find(ref.ns, ref.name)) uid = object->meta.uid;
  });
  return uid;
}

void Cache::Wrote(const std::string& cluster, const api::Ref& ref, const api::Json& object) {
  const std::string version = kube::TextAt(object, {"metadata", "resourceVersion"});
  std::lock_guard lock(mutex_);
  expected_[cluster].push_back({ref, version, "", ports_.clock->Now()});
}

void Cache::Deleted(const std::string& cluster, const api::Ref& ref, const std::string& uid) {
  std::lock_guard lock(mutex_);
  expected_[cluster].push_back({ref, "", uid, ports_.clock->Now()});
}

bool Cache::Shows(const Expected& expected) const {
  if (ports_.clock->Now() - expected.since > kWaitAtMost) return true;
  if (expected.version.empty()) return UidOf(expected.ref) != expected.uid;
  bool shown = true;
  OfKind(expected.ref.kind, [&](const auto& informer) { shown = informer.Has(expected.version); });
  return shown;
}

bool Cache::CaughtUp(const std::string& cluster) {
  std::lock_guard lock(mutex_);
  const auto it = expected_.find(cluster);
  if (it == expected_.end()) return true;
  std::erase_if(it->second, [this](const Expected& e) { return Shows(e); });
  if (!it->second.empty()) return false;
  expected_.erase(it);
  return true;
}

}  // namespace tikv_operator::node
