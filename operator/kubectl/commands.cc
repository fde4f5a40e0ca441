#include "operator/kubectl/commands.h"

#include <algorithm>

#include "lib/base/status.h"
#include "operator/kubectl/view.h"
#include "operator/reconcile/pass.h"

namespace tikv_operator::kubectl {
namespace {

using api::Json;
using kube::TextAt;

absl::Time TimeAt(const Json& object, const char* name) {
  absl::Time time = api::kNever;
  std::string error;
  absl::ParseTime(absl::RFC3339_full, TextAt(object, {name}), &time, &error);
  return time;
}

View::Event ToEvent(const Json& object) {
  const Json* count = kube::Find(object, {"count"});
  return {TimeAt(object, "lastTimestamp"),
          count != nullptr && count->is_number() ? count->get<int64_t>() : 1,
          TextAt(object, {"type"}),
          TextAt(object, {"involvedObject", "name"}),
          TextAt(object, {"reason"}),
          TextAt(object, {"message"})};
}

template <class T>
absl::Status ParseAll(const absl::StatusOr<std::vector<Json>>& objects, std::vector<T>* out) {
  RETURN_IF_ERROR(objects.status());
  for (const Json& object : *objects) {
    ASSIGN_OR_RETURN(T parsed, T::Parse(object));
    out->push_back(std::move(parsed));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> Commands::NameOf(const std::string& cluster) {
  if (!cluster.empty()) return cluster;
  ASSIGN_OR_RETURN(const auto all, client_->List(api::kTikvClusters, ns_, ""));
  if (all.empty()) return tikv::NotFound("there is no TikvCluster in namespace {}", ns_);
  if (all.size() == 1) return TextAt(all.front(), {"metadata", "name"});
  std::string names;
  for (const Json& object : all) names += " " + TextAt(object, {"metadata", "name"});
  return tikv::InvalidArgument("which cluster?  There are{}", names);
}

absl::StatusOr<std::vector<Json>> Commands::Objects(const api::Resource& kind,
                                                    const std::string& cluster) {
  return client_->List(kind, ns_, fmt::format("{}={}", api::kClusterLabel, cluster));
}

absl::StatusOr<kube::ObjectRef> Commands::Find(const std::string& name,
                                               std::initializer_list<const api::Resource*> kinds) {
  std::string tried;
  for (const api::Resource* kind : kinds) {
    const kube::ObjectRef ref{kind, ns_, name};
    const absl::Status status = client_->Get(ref).status();
    if (status.ok()) return ref;
    if (!absl::IsNotFound(status)) return status;
    tried += fmt::format("{}{}", tried.empty() ? "" : ", ", kind->kind);
  }
  return tikv::NotFound("namespace {} has no {} called {}", ns_, tried, name);
}

absl::StatusOr<std::string> Commands::Status(const std::string& given, absl::Time now) {
  ASSIGN_OR_RETURN(const std::string cluster, NameOf(given));
  View view;
  ASSIGN_OR_RETURN(const Json object, client_->Get({&api::kTikvClusters, ns_, cluster}));
  ASSIGN_OR_RETURN(view.cluster, api::TikvCluster::Parse(object));
  RETURN_IF_ERROR(ParseAll(Objects(api::kPDMembers, cluster), &view.members));
  RETURN_IF_ERROR(ParseAll(Objects(api::kTikvStores, cluster), &view.stores));
  RETURN_IF_ERROR(ParseAll(Objects(api::kPods, cluster), &view.pods));
  ASSIGN_OR_RETURN(const auto events, client_->List(kube::kEvents, ns_, ""));
  for (const Json& event : events) {
    const std::string about = TextAt(event, {"involvedObject", "name"});
    if (about == cluster || about.starts_with(cluster + "-")) view.events.push_back(ToEvent(event));
  }
  return Format(view, now);
}

absl::StatusOr<std::string> Commands::Stores(const std::string& given) {
  ASSIGN_OR_RETURN(const std::string cluster, NameOf(given));
  View view;
  RETURN_IF_ERROR(ParseAll(Objects(api::kTikvStores, cluster), &view.stores));
  RETURN_IF_ERROR(ParseAll(Objects(api::kPods, cluster), &view.pods));
  return FormatStores(view);
}

absl::Status Commands::Annotate(const kube::ObjectRef& ref, const char* annotation,
                                const Json& value) {
  return client_->Merge(ref, {{"metadata", {{"annotations", {{annotation, value}}}}}}).status();
}

absl::StatusOr<std::string> Commands::Decommission(const std::string& instance) {
  ASSIGN_OR_RETURN(const kube::ObjectRef ref,
                   Find(instance, {&api::kTikvStores, &api::kPDMembers}));
  RETURN_IF_ERROR(Annotate(ref, reconcile::kLeaveAnnotation, "true"));
  return fmt::format(
      "decommissioning {}; follow it with `kubectl tikv status`, or undo it with `kubectl tikv "
      "cancel {}`\n",
      instance, instance);
}

absl::StatusOr<std::string> Commands::Evict(const std::string& store) {
  ASSIGN_OR_RETURN(const kube::ObjectRef ref, Find(store, {&api::kTikvStores}));
  RETURN_IF_ERROR(Annotate(ref, reconcile::kEvictAnnotation, "true"));
  return fmt::format("evicting leaders from {}; undo it with `kubectl tikv cancel {}`\n", store,
                     store);
}

absl::StatusOr<std::string> Commands::Cancel(const std::string& instance) {
  ASSIGN_OR_RETURN(const kube::ObjectRef ref,
                   Find(instance, {&api::kTikvStores, &api::kPDMembers}));
  RETURN_IF_ERROR(Annotate(ref, reconcile::kLeaveAnnotation, nullptr));
  RETURN_IF_ERROR(Annotate(ref, reconcile::kEvictAnnotation, nullptr));
  return fmt::format("cancelled any decommission or eviction of {}\n", instance);
}

absl::StatusOr<std::string> Commands::Restart(const std::string& name, absl::Time now) {
  ASSIGN_OR_RETURN(const kube::ObjectRef ref,
                   Find(name, {&api::kTikvClusters, &api::kTiKVGroups, &api::kPDGroups,
                               &api::kTikvStores, &api::kPDMembers}));
  const Json patch{
      {"metadata", {{"annotations", {{reconcile::kRestartAnnotation, api::FormatTime(now)}}}}}};
  RETURN_IF_ERROR(client_->Merge(ref, patch).status());
  return fmt::format("restarting {}, one instance at a time\n", ref.ToString());
}

absl::StatusOr<std::string> Commands::SetPaused(const std::string& given, bool paused) {
  ASSIGN_OR_RETURN(const std::string cluster, NameOf(given));
  const Json patch{{"spec", {{"paused", paused}}}};
  RETURN_IF_ERROR(client_->Merge({&api::kTikvClusters, ns_, cluster}, patch).status());
  return fmt::format("{} {}\n", cluster, paused ? "is paused" : "is resumed");
}

absl::StatusOr<std::string> Commands::Logs(const std::string& name, int lines) {
  std::vector<std::string> pods;
  ASSIGN_OR_RETURN(const auto of_cluster, Objects(api::kPods, name));
  for (const Json& pod : of_cluster) pods.push_back(TextAt(pod, {"metadata", "name"}));
  if (pods.empty()) pods.push_back(name);
  std::string out;
  for (const std::string& pod : pods) {
    const std::string path = kube::ObjectPath({&api::kPods, ns_, pod}, "log");
    const absl::StatusOr<std::string> text =
        client_->GetText(fmt::format("{}?tailLines={}", path, lines));
    if (!text.ok() && pods.size() == 1) return text;
    out += pods.size() == 1 ? "" : fmt::format("==> {} <==\n", pod);
    out += text.ok() ? *text : fmt::format("({})\n", tikv::Message(text.status()));
  }
  return out;
}

Json Commands::AskPd(const std::string& cluster) {
  Json out;
  for (const char* path : {"members", "health", "stores", "config", "schedulers", "operators",
                           "regions/check/down-peer"}) {
    const absl::StatusOr<Json> answer = client_->GetPath(fmt::format(
        "/api/v1/namespaces/{}/services/{}-pd:client/proxy/pd/api/v1/{}", ns_, cluster, path));
    out[path] = answer.ok() ? *answer : Json(std::string(tikv::Message(answer.status())));
  }
  return out;
}

absl::StatusOr<std::string> Commands::Debug(const std::string& given) {
  ASSIGN_OR_RETURN(const std::string cluster, NameOf(given));
  ASSIGN_OR_RETURN(Json object, client_->Get({&api::kTikvClusters, ns_, cluster}));
  Json bundle{{"cluster", std::move(object)}};
  for (const api::Resource* kind :
       {&api::kPDGroups, &api::kTiKVGroups, &api::kPDMembers, &api::kTikvStores, &api::kPods,
        &api::kClaims, &api::kConfigMaps, &api::kServices, &api::kDisruptionBudgets}) {
    ASSIGN_OR_RETURN(auto objects, Objects(*kind, cluster));
    bundle[std::string(kind->plural)] = std::move(objects);
  }
  ASSIGN_OR_RETURN(auto events, client_->List(kube::kEvents, ns_, ""));
  bundle["events"] = std::move(events);
  bundle["pd"] = AskPd(cluster);
  constexpr int kLines = 1000;
  ASSIGN_OR_RETURN(bundle["logs"], Logs(cluster, kLines));
  return bundle.dump(1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace tikv_operator::kubectl
