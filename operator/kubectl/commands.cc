#include "operator/kubectl/commands.h"

#include <algorithm>

#include "lib/base/status.h"
#include "operator/kubectl/view.h"
#include "operator/reconcile/pass.h"

namespace tikv_operator::kubectl {
namespace {

using api::Json;
using kube::TextAt;

constexpr char kRecoverPdAnnotation[] = "tikv.org/force-new-cluster";

std::string ComponentOf(const Json& pod) {
  return TextAt(pod, {"metadata", "labels", api::kComponentLabel});
}

// The kubelet's routine events about preflight containers would crowd out the cluster's own.
bool IsPreflightRoutine(const Json& event) {
  return TextAt(event, {"type"}) == "Normal" &&
         TextAt(event, {"involvedObject", "fieldPath"}) == "spec.containers{preflight}";
}

absl::Time TimeAt(const Json& object, const char* name) {
  absl::Time time = api::kNever;
  std::string error;
  absl::ParseTime(absl::RFC3339_full, TextAt(object, {name}), &time, &error);
  return time;
}

View::Event ToEvent(const Json& object) {
  return {TimeAt(object, "lastTimestamp"), api::IntegerAt(object, {"count"}).value_or(1),
          TextAt(object, {"type"}),        TextAt(object, {"involvedObject", "name"}),
          TextAt(object, {"reason"}),      TextAt(object, {"message"})};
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

absl::StatusOr<std::vector<Json>> Commands::InstancePods(const std::string& cluster) {
  ASSIGN_OR_RETURN(std::vector<Json> pods, Objects(api::kPods, cluster));
  std::erase_if(pods, [](const Json& pod) {
    return ComponentOf(pod) == api::kPreflight || ComponentOf(pod) == api::kCtl;
  });
  return pods;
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
  RETURN_IF_ERROR(ParseAll(InstancePods(cluster), &view.pods));
  ASSIGN_OR_RETURN(const auto events, client_->List(kube::kEvents, ns_, ""));
  for (const Json& event : events) {
    if (IsPreflightRoutine(event)) continue;
    const std::string about = TextAt(event, {"involvedObject", "name"});
    if (about == cluster || about.starts_with(cluster + "-")) view.events.push_back(ToEvent(event));
  }
  return Format(view, now);
}

absl::StatusOr<std::string> Commands::Stores(const std::string& given) {
  ASSIGN_OR_RETURN(const std::string cluster, NameOf(given));
  View view;
  RETURN_IF_ERROR(ParseAll(Objects(api::kTikvStores, cluster), &view.stores));
  RETURN_IF_ERROR(ParseAll(InstancePods(cluster), &view.pods));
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
  RETURN_IF_ERROR(Annotate(ref, reconcile::kRestartAnnotation, api::FormatTime(now)));
  return fmt::format("restarting {}, one instance at a time\n", ref.ToString());
}

absl::StatusOr<std::string> Commands::SetPaused(const std::string& given, bool paused) {
  ASSIGN_OR_RETURN(const std::string cluster, NameOf(given));
  const Json patch{{"spec", {{"paused", paused}}}};
  RETURN_IF_ERROR(client_->Merge({&api::kTikvClusters, ns_, cluster}, patch).status());
  return fmt::format("{} {}\n", cluster, paused ? "is paused" : "is resumed");
}

absl::StatusOr<std::string> Commands::SetStopped(const std::string& given, bool stopped) {
  ASSIGN_OR_RETURN(const std::string cluster, NameOf(given));
  const Json patch{{"spec", {{"stopped", stopped}}}};
  ASSIGN_OR_RETURN(const Json object, client_->Merge({&api::kTikvClusters, ns_, cluster}, patch));
  // The API server silently drops fields that the installed definition does not know.
  if (stopped && api::At(object, {"spec", "stopped"}) != true) {
    return tikv::FailedPrecondition("this operator has no spec.stopped: upgrade it and its CRDs");
  }
  if (api::At(object, {"spec", "paused"}) == true) {
    return fmt::format("{0} is paused; it will {1} after `kubectl tikv resume {0}`\n", cluster,
                       stopped ? "stop" : "start");
  }
  if (!stopped) return fmt::format("starting {}; follow it with `kubectl tikv status`\n", cluster);
  return fmt::format(
      "stopping {0} and keeping its volumes; undo it with `kubectl tikv start {0}`\n", cluster);
}

absl::StatusOr<std::string> Commands::RecoverPd(const std::string& member, bool confirmed,
                                                absl::Time now) {
  ASSIGN_OR_RETURN(const kube::ObjectRef ref, Find(member, {&api::kPDMembers}));
  if (!confirmed) {
    return tikv::FailedPrecondition(
        "recover-pd retires all other PD members, keeping their volumes, and restarts {0} as the "
        "only member.\nThe latest metadata may be lost: whatever had not reached {0}.\nUse it only "
        "if PD has lost its quorum for good. Nothing was changed; add --yes to proceed.",
        member);
  }
  RETURN_IF_ERROR(Annotate(ref, kRecoverPdAnnotation, api::FormatTime(now)));
  return fmt::format("restarting {} as the only PD member; follow it with `kubectl tikv status`\n",
                     member);
}

absl::StatusOr<std::string> Commands::LogOf(const Json& pod, const LogOptions& options) {
  const std::string path =
      kube::ObjectPath({&api::kPods, ns_, TextAt(pod, {"metadata", "name"})}, "log");
  std::string container = options.container;
  // Other applications use the component label too, without naming a container after it.
  if (container.empty() && kube::Find(pod, {"metadata", "labels", api::kClusterLabel}) != nullptr) {
    container = ComponentOf(pod);
  }
  return client_->GetText(fmt::format("{}?tailLines={}&container={}{}", path, options.lines,
                                      tikv::http::PercentEncode(container),
                                      options.previous ? "&previous=true" : ""));
}

std::string Commands::LogsOf(const std::vector<Json>& pods, const LogOptions& options) {
  std::string out;
  for (const Json& pod : pods) {
    const absl::StatusOr<std::string> text = LogOf(pod, options);
    out += fmt::format("==> {} <==\n", TextAt(pod, {"metadata", "name"}));
    out += text.ok() ? *text : fmt::format("({})\n", tikv::Message(text.status()));
  }
  return out;
}

absl::StatusOr<std::string> Commands::Logs(const std::string& name, const LogOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<Json> pods, InstancePods(name));
  if (pods.size() > 1) return LogsOf(pods, options);
  if (pods.size() == 1) return LogOf(pods.front(), options);
  const absl::StatusOr<Json> pod = client_->Get({&api::kPods, ns_, name});
  if (absl::IsNotFound(pod.status())) {
    return tikv::NotFound("namespace {} has no pod of a cluster or instance called {}", ns_, name);
  }
  RETURN_IF_ERROR(pod.status());
  return LogOf(*pod, options);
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
  ASSIGN_OR_RETURN(const std::vector<Json> pods, InstancePods(cluster));
  bundle["logs"] = LogsOf(pods, {.lines = 1000});
  return bundle.dump(1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace tikv_operator::kubectl
