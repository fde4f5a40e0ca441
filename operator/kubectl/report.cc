#include "operator/kubectl/report.h"

#include <set>

#include "lib/base/build_info.h"
#include "lib/base/status.h"
#include "operator/kubectl/redact.h"
#include "operator/kubectl/view.h"

namespace tikv_operator::kubectl {
namespace {

using api::Json;
using kube::TextAt;

// What can keep a cluster's pods from starting, or from reaching one another.
constexpr api::Resource kSurroundings[] = {
    api::kNodes,
    {"v1", "ResourceQuota", "resourcequotas"},
    {"v1", "LimitRange", "limitranges"},
    {"networking.k8s.io/v1", "NetworkPolicy", "networkpolicies"}};

std::string ObjectName(const Json& object) { return TextAt(object, {"metadata", "name"}); }

Json ListAt(const Json& object, std::initializer_list<const char*> path) {
  const Json* list = kube::Find(object, path);
  return list != nullptr && list->is_array() ? *list : Json::array();
}

// A report within its size limit.
class ReportBuilder {
 public:
  explicit ReportBuilder(size_t max_bytes) : room_(max_bytes) {}

  size_t room() const { return room_; }
  // REQUIRES: the contents are redacted.
  void Add(const std::string& path, std::string text) {
    if (text.size() > room_) return Miss(path, "it does not fit into --max-mib");
    room_ -= text.size();
    report_.files[path] = std::move(text);
  }
  void AddJson(const std::string& path, const Json& value) {
    Add(path, value.dump(1, ' ', false, Json::error_handler_t::replace) + "\n");
  }
  void AddAnswer(const std::string& path, const absl::StatusOr<Json>& unredacted) {
    unredacted.ok() ? AddJson(path, RedactJson(*unredacted))
                    : Miss(path, tikv::Message(unredacted.status()));
  }
  void Miss(const std::string& path, std::string_view why) {
    constexpr size_t kMaxBytes = 1000;
    report_.missing.push_back(path + ": " + RedactText(std::string(why)).substr(0, kMaxBytes));
  }
  Report Finish(const kube::ObjectRef& cluster, absl::Time now) && {
    std::string& text = report_.files["README.txt"];
    text = fmt::format(
        "{} at {}, by kubectl-tikv {}\nSecrets and users' keys are replaced by {}.\n\n{}\n",
        cluster.ToString(), api::FormatTime(now), tikv::BuildDescription(), kRedacted,
        report_.missing.empty() ? "Nothing is missing." : "Missing:");
    for (const std::string& line : report_.missing) text += line + "\n";
    return std::move(report_);
  }

 private:
  size_t room_;
  Report report_;
};

// Adds one file for each kind of object.  The objects that it returns are redacted.
class ObjectCollector {
 public:
  ObjectCollector(kube::Client* client, const kube::ObjectRef& cluster, ReportBuilder* report)
      : client_(client), ns_(cluster.ns), cluster_(cluster.name), report_(report) {}

  std::vector<Json> AddOwned(const api::Resource& kind) {
    return Remember(Add({&kind, ns_, fmt::format("{}={}", api::kClusterLabel, cluster_)}));
  }

  // People create these, so they need not have the label.
  void AddBackupsAndTenants() {
    const auto ours = [this](const Json& object) {
      return TextAt(object, {"spec", "cluster"}) == cluster_;
    };
    for (const auto* kind : {&api::kTikvBackups, &api::kTikvBackupSchedules, &api::kTikvTenants})
      Remember(Add({kind, ns_, "", ours}));
  }

  // Those about the objects so far, and about instances that their groups had.
  void AddEvents() {
    const auto ours = [this](const Json& event) {
      const std::string about = TextAt(event, {"involvedObject", "name"});
      return about == cluster_ || names_.contains(about) ||
             names_.contains(about.substr(0, about.rfind('-')));
    };
    Add({&kube::kEvents, ns_, "", ours}, "events.json");
  }

  void AddSurroundings() {
    for (const api::Resource& kind : kSurroundings) Add({&kind, kind.namespaced ? ns_ : ""});
  }

  std::vector<Json> AddOperatorPods(const std::string& ns) {
    Query query{&api::kPods, ns, fmt::format("{}=operator", api::kComponentLabel), IsOperator};
    if (ns.empty() && absl::IsPermissionDenied(Page(query, "").status()))
      query.ns = api::kOperatorName;
    std::vector<Json> pods = Add(query, "operator/pods.json");
    if (pods.empty())
      report_->Miss("operator/logs", "found no pod of the operator; see --operator-namespace");
    return pods;
  }

 private:
  struct Query {
    const api::Resource* kind;
    std::string ns, selector;
    std::function<bool(const Json&)> wanted;  // Null: all.
  };

  static bool IsOperator(const Json& pod) {
    return std::ranges::any_of(ListAt(pod, {"spec", "containers"}), [](const Json& container) {
      return TextAt(container, {"image"}).find(api::kOperatorName) != std::string::npos;
    });
  }

  static std::string LastActive(const Json& object) {
    return std::max({TextAt(object, {"lastTimestamp"}),
                     TextAt(object, {"series", "lastObservedTime"}),
                     TextAt(object, {"metadata", "creationTimestamp"})});
  }

  std::vector<Json> Remember(std::vector<Json> objects) {
    for (const Json& object : objects) names_.insert(ObjectName(object));
    names_.erase(cluster_);  // As a prefix, it may be another application's too.
    return objects;
  }

  absl::StatusOr<Json> Page(const Query& query, const std::string& next) {
    return client_->GetPath(fmt::format(
        "{}?limit=200&labelSelector={}&continue={}", kube::CollectionPath(*query.kind, query.ns),
        tikv::http::PercentEncode(query.selector), tikv::http::PercentEncode(next)));
  }

  // After an error, `newest` has a part of them.
  absl::Status List(const Query& query, std::multimap<std::string, Json>* newest) {
    constexpr size_t kMaxObjects = 1000;
    size_t found = 0;
    std::string next;
    do {
      ASSIGN_OR_RETURN(const Json page, Page(query, next));
      for (const Json& object : ListAt(page, {"items"})) {
        if (query.wanted && !query.wanted(object)) continue;
        newest->emplace(LastActive(object), RedactJson(object));
        if (++found > kMaxObjects) newest->erase(newest->begin());
      }
      next = TextAt(page, {"metadata", "continue"});
    } while (!next.empty());
    if (found <= kMaxObjects) return absl::OkStatus();
    return tikv::ResourceExhausted("all but the newest {} of {}", kMaxObjects, found);
  }

  std::vector<Json> Add(const Query& query, std::string path = "") {
    if (path.empty()) path = fmt::format("objects/{}.json", query.kind->plural);
    std::multimap<std::string, Json> newest;
    const absl::Status status = List(query, &newest);
    if (!status.ok()) report_->Miss(path, tikv::Message(status));
    std::vector<Json> objects;
    objects.reserve(newest.size());
    for (auto& [time, object] : newest) objects.push_back(std::move(object));
    if (status.ok() || !objects.empty()) report_->AddJson(path, objects);
    return objects;
  }

  kube::Client* const client_;
  const std::string ns_, cluster_;
  ReportBuilder* const report_;
  std::set<std::string> names_;
};

// Shares the room that is left in a report among the logs of pods.
class LogCollector {
 public:
  LogCollector(kube::Client* client, int lines, ReportBuilder* report)
      : client_(client), lines_(lines), report_(report) {}

  void Plan(const std::string& folder, const Json& pod) {
    for (const char* list : {"initContainerStatuses", "containerStatuses"}) {
      for (const Json& container : ListAt(pod, {"status", list}))
        PlanContainer(folder, pod, container);
    }
  }

  void AddAll() {
    size_t left = logs_.size();
    for (const Log& log : logs_) Add(log, report_->room() / left--);
  }

 private:
  struct Log {
    std::string path, target, node;
  };

  void PlanContainer(const std::string& folder, const Json& pod, const Json& container) {
    const std::string name = TextAt(container, {"name"}), node = TextAt(pod, {"spec", "nodeName"});
    const std::string stem = fmt::format("{}/{}/{}", folder, ObjectName(pod), name);
    if (!IsOwnContainer(name))
      return report_->Miss(stem + ".log", "the logs of other programs cannot be redacted");
    const std::string target =
        kube::ObjectPath(kube::RefOf(api::kPods, pod), "log") + "?container=" + name;
    logs_.push_back({stem + ".log", target, node});
    if (kube::Find(container, {"lastState", "terminated"}) != nullptr)
      logs_.push_back({stem + ".previous.log", target + "&previous=true", node});
  }

  // limitBytes cuts off the newest lines, so a log that reaches it is read again with fewer.
  absl::StatusOr<std::string> Read(const Log& log) {
    constexpr size_t kMaxBytes = 16 << 20;
    for (int lines = lines_;; lines /= 4) {
      ASSIGN_OR_RETURN(const std::string text,
                       client_->GetText(fmt::format("{}&tailLines={}&limitBytes={}", log.target,
                                                    lines, kMaxBytes)));
      if (text.size() >= kMaxBytes && lines >= 4) continue;
      if (lines < lines_) report_->Miss(log.path, fmt::format("all but the last {} lines", lines));
      // The kubelet says so with status 200.
      if (text.starts_with("unable to retrieve container logs")) return absl::NotFoundError(text);
      return RedactLog(text);
    }
  }

  void Add(const Log& log, size_t share) {
    if (silent_nodes_.contains(log.node))
      return report_->Miss(log.path, fmt::format("node {} does not answer", log.node));
    absl::StatusOr<std::string> text = Read(log);
    if (absl::IsDeadlineExceeded(text.status())) silent_nodes_.insert(log.node);
    if (!text.ok()) return report_->Miss(log.path, tikv::Message(text.status()));
    const size_t start = text->size() > share ? text->find('\n', text->size() - share - 1) + 1 : 0;
    if (start > 0) report_->Miss(log.path, "its older lines do not fit into --max-mib");
    report_->Add(log.path, text->substr(start));
  }

  kube::Client* const client_;
  const int lines_;
  ReportBuilder* const report_;
  std::vector<Log> logs_;
  std::set<std::string> silent_nodes_;  // Each further log would take the whole timeout.
};

// A malformed object is still in the report as JSON.
template <class T>
std::vector<T> WellFormed(const std::vector<Json>& objects) {
  std::vector<T> out;
  for (const Json& object : objects) {
    if (absl::StatusOr<T> parsed = T::Parse(object); parsed.ok()) out.push_back(*std::move(parsed));
  }
  return out;
}

}  // namespace

absl::StatusOr<Report> CollectReport(kube::Client* client, const kube::ObjectRef& cluster,
                                     const PdAccess& pd, const ReportOptions& options,
                                     absl::Time now) {
  const absl::StatusOr<Json> object = client->Get(cluster);
  if (!absl::IsPermissionDenied(object.status())) RETURN_IF_ERROR(object.status());
  ReportBuilder report(options.max_mib << 20);
  report.AddAnswer("objects/tikvcluster.json", object);
  report.AddAnswer("kubernetes-version.json", client->GetPath("/version"));

  ObjectCollector objects(client, cluster, &report);
  const std::vector<Json> pods = objects.AddOwned(api::kPods);
  View view{.members = WellFormed<api::PDMember>(objects.AddOwned(api::kPDMembers)),
            .stores = WellFormed<api::TikvStore>(objects.AddOwned(api::kTikvStores)),
            .pods = WellFormed<api::Pod>(pods)};
  view.cluster.meta.ns = cluster.ns;
  view.cluster.meta.name = cluster.name;
  if (auto parsed = api::TikvCluster::Parse(RedactJson(object.value_or(Json::object())));
      object.ok() && parsed.ok()) {
    view.cluster = *std::move(parsed);
    report.Add("status.txt", Format(view, now));
  }
  for (const auto* kind : {&api::kPDGroups, &api::kTiKVGroups, &api::kClaims, &api::kConfigMaps,
                           &api::kServices, &api::kDisruptionBudgets})
    objects.AddOwned(*kind);
  objects.AddBackupsAndTenants();
  objects.AddEvents();
  for (const auto& [topic, answer] : ReadPdState(client, pd, view.cluster, view.pods))
    report.AddAnswer("pd/" + topic + ".json", answer);
  objects.AddSurroundings();

  LogCollector logs(client, options.lines, &report);
  for (const Json& pod : pods) logs.Plan("logs", pod);
  for (const Json& pod : objects.AddOperatorPods(options.operator_ns))
    logs.Plan("operator/logs", pod);
  logs.AddAll();
  return std::move(report).Finish(cluster, now);
}

}  // namespace tikv_operator::kubectl
