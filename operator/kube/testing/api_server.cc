#include "operator/kube/testing/api_server.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "lib/base/status.h"
#include "operator/kube/testing/apply.h"

namespace tikv_operator::kube {
namespace {

using tikv::http::PercentDecode;
using tikv::http::Response;

Response Refuse(int code, const std::string& reason, const std::string& message) {
  return Response::Json(code, ToText({{"kind", "Status"},
                                      {"status", "Failure"},
                                      {"code", code},
                                      {"reason", reason},
                                      {"message", message}}));
}

Response Show(const Json& object) { return Response::Json(200, ToText(object)); }

const Resource* ByPlural(std::string_view api_version, std::string_view plural) {
  for (const Resource* resource :
       {&kEvents, &kLeases, &api::kTikvClusters, &api::kPDGroups, &api::kTiKVGroups,
        &api::kPDMembers, &api::kTikvStores, &api::kTikvBackups, &api::kTikvBackupSchedules,
        &api::kPods, &api::kClaims, &api::kConfigMaps, &api::kServices, &api::kSecrets,
        &api::kNodes, &api::kDisruptionBudgets, &api::kTikvTenants}) {
    if (resource->plural == plural && resource->api_version == api_version) return resource;
  }
  return nullptr;
}

}  // namespace

// A request, taken apart.
struct ApiServer::Call {
  explicit Call(const tikv::http::RestRequest& request);

  std::string Query(const std::string& name) const {
    const auto it = query.find(name);
    return it == query.end() ? "" : it->second;
  }

  std::string method, type;
  ObjectRef ref;  // Without a resource: no such path.
  std::string subresource;
  std::map<std::string, std::string> query;
  Json body;
};

ApiServer::Call::Call(const tikv::http::RestRequest& request) : method(request.method) {
  type = tikv::http::FindHeader(request.headers, "Content-Type").value_or("application/json");
  body = Json::parse(request.body, nullptr, false);
  const size_t mark = std::min(request.target.find('?'), request.target.size());
  const std::vector<std::string> items =
      absl::StrSplit(request.target.substr(mark), absl::ByAnyChar("?&"), absl::SkipEmpty());
  for (const std::string& item : items) {
    const size_t equals = std::min(item.find('='), item.size() - 1);
    query[item.substr(0, equals)] = PercentDecode(item.substr(equals + 1), true);
  }
  std::vector<std::string> parts = absl::StrSplit(request.target.substr(1, mark - 1), '/');
  // "api/v1/..." or "apis/group/version/...".
  const size_t group = parts.front() == "api" ? 2 : 3;
  if (parts.size() <= group) return;
  const std::string api_version = group == 2 ? parts[1] : parts[1] + "/" + parts[2];
  parts.erase(parts.begin(), parts.begin() + static_cast<ptrdiff_t>(group));
  if (parts.size() > 2 && parts[0] == "namespaces") {
    ref.ns = PercentDecode(parts[1], false);
    parts.erase(parts.begin(), parts.begin() + 2);
  }
  ref.resource = ByPlural(api_version, parts[0]);
  if (parts.size() > 1) ref.name = PercentDecode(parts[1], false);
  if (parts.size() > 2) subresource = parts[2];
}

// One client's watch.  Events wait in it until the strand brings them.
struct ApiServer::Watch {
  const Resource* resource = nullptr;
  std::string ns, selector;
  std::shared_ptr<tikv::http::ResponseReceiver> receiver;
  std::deque<std::string> queue;  // Empty text: the end.
};

namespace {

// What a client holds: without it the watch is gone.
struct Handle final : tikv::http::ResponseStream {
  explicit Handle(std::shared_ptr<void> w) : watch(std::move(w)) {}
  const std::shared_ptr<void> watch;
};

void Answer(const absl::StatusOr<Response>& answer, tikv::http::ResponseReceiver* receiver) {
  if (!answer.ok()) return receiver->OnEnd(answer.status());
  receiver->OnHead(answer->status, answer->headers);
  receiver->OnPiece(answer->body);
  receiver->OnEnd(absl::OkStatus());
}

}  // namespace

ApiServer::ApiServer(tikv::Clock* clock, tikv::Executor* strand)
    : clock_(clock),
      strand_(strand),
      store_(clock_, [this](const ObjectStore::Change& change) { Publish(change); }) {}

ApiServer::~ApiServer() = default;

absl::StatusOr<Response> ApiServer::Fetch(tikv::http::RestRequest request) {
  if (behaviour_.before) {
    if (auto instead = behaviour_.before(request)) return *std::move(instead);
  }
  const uint64_t before = store_.version();
  const Call call(request);
  Response answer =
      call.ref.resource == nullptr
          ? Refuse(404, "NotFound", "the server could not find the requested resource")
          : Serve(call);
  reads_ += call.method == "GET" ? 1 : 0;
  if (store_.version() != before) {
    ++writes_;
    if (behaviour_.after_write) behaviour_.after_write(writes_);
  }
  return answer;
}

Response ApiServer::Serve(const Call& call) {
  if (call.method == "GET") return call.ref.name.empty() ? List(call) : Get(call);
  if (call.subresource == "eviction") return Evict(call);
  if (call.method == "POST") return Create(call);
  if (store_.Find(call.ref) == nullptr && !(call.type == "application/apply-patch+yaml")) {
    return Refuse(404, "NotFound", fmt::format("{} not found", call.ref.ToString()));
  }
  if (call.method == "PUT") return Replace(call);
  if (call.method == "PATCH") return Patch(call);
  return Delete(call, call.body);
}

Response ApiServer::Get(const Call& call) {
  const Json* object = store_.Find(call.ref);
  return object != nullptr
             ? Show(*object)
             : Refuse(404, "NotFound", fmt::format("{} not found", call.ref.ToString()));
}

Response ApiServer::List(const Call& call) {
  size_t limit = 0, from = 0;
  if (!absl::SimpleAtoi(call.Query("limit"), &limit) || limit == 0) limit = SIZE_MAX;
  if (!absl::SimpleAtoi(call.Query("continue"), &from)) from = 0;
  Json page{{"kind", std::string(call.ref.resource->kind) + "List"}, {"items", Json::array()}};
  page["metadata"]["resourceVersion"] = std::to_string(store_.version());
  size_t at = 0;
  for (const Json* object : store_.List(*call.ref.resource, call.ref.ns)) {
    if (!Selects(call.Query("labelSelector"), *object) || at++ < from) continue;
    if (page["items"].size() == limit) {
      page["metadata"]["continue"] = std::to_string(from + limit);
      break;
    }
    page["items"].push_back(*object);
  }
  return Show(page);
}

Response ApiServer::Create(const Call& call) {
  Json object = call.body;
  const ObjectRef ref = RefOf(*call.ref.resource, object);
  if (store_.Find(ref) != nullptr) {
    return Refuse(409, "AlreadyExists", fmt::format("{} already exists", ref.ToString()));
  }
  if (!call.Query("dryRun").empty()) return Show(object);
  return Show(store_.Put(*call.ref.resource, std::move(object)));
}

Response ApiServer::Replace(const Call& call) { return Store(call, call.body); }

// What all changes of an existing object have in common.
Response ApiServer::Store(const Call& call, Json object) {
  const Json* old = store_.Find(call.ref);
  if (old != nullptr) {
    for (const char* name : {"resourceVersion", "uid"}) {
      const std::string expected = TextAt(object, {"metadata", name});
      if (!expected.empty() && expected != TextAt(*old, {"metadata", name})) {
        return Refuse(409, "Conflict",
                      fmt::format("{}: the object has been modified", call.ref.ToString()));
      }
    }
    // Status and the rest are written by requests of their own.
    if (call.subresource == "status") {
      Json changed = *old;
      changed["status"] = object["status"];
      object = std::move(changed);
    } else if (old->contains("status")) {
      object["status"] = (*old)["status"];
    } else {
      object.erase("status");
    }
  }
  return Show(store_.Put(*call.ref.resource, std::move(object)));
}

Response ApiServer::Patch(const Call& call) {
  const Json* old = store_.Find(call.ref);
  Json object = old != nullptr ? *old : Json::object();
  if (call.type == "application/apply-patch+yaml") {
    const std::string uid = TextAt(call.body, {"metadata", "uid"});
    if (old == nullptr && !uid.empty()) {
      return Refuse(409, "Conflict", "uid mismatch: no existing object was found");
    }
    Json& applied = applied_[TextAt(object, {"metadata", "uid"}) + call.Query("fieldManager")];
    ApplyOwned(old != nullptr ? applied : Json(), call.body, &object);
    Response answer = Store(call, std::move(object));
    if (answer.status == 200) {
      const Json* now = store_.Find(call.ref);
      if (now != nullptr) {
        applied_[TextAt(*now, {"metadata", "uid"}) + call.Query("fieldManager")] = call.body;
      }
    }
    return answer;
  }
  if (call.type == "application/json-patch+json") {
    if (!ApplyJsonPatch(call.body, &object)) {
      return Refuse(422, "Invalid",
                    "the server rejected our request due to an error in our request");
    }
  } else {
    object.merge_patch(call.body);
  }
  return Store(call, std::move(object));
}

Response ApiServer::Delete(const Call& call, const Json& options) {
  const Json& object = *store_.Find(call.ref);
  for (const char* name : {"resourceVersion", "uid"}) {
    const std::string expected = TextAt(options, {"preconditions", name});
    if (!expected.empty() && expected != TextAt(object, {"metadata", name})) {
      return Refuse(409, "Conflict", fmt::format("{}: another {}", call.ref.ToString(), name));
    }
  }
  // The kubelet ends a pod that runs, and then deletes it for good.
  const Json* grace = Find(options, {"gracePeriodSeconds"});
  const bool at_once =
      (grace != nullptr && *grace == 0) || TextAt(object, {"spec", "nodeName"}).empty();
  const Json left = store_.Delete(call.ref, at_once);
  return Show(left.is_null() ? Json{{"kind", "Status"}, {"status", "Success"}} : left);
}

Response ApiServer::Evict(const Call& call) {
  const Json* pod = store_.Find(call.ref);
  if (pod == nullptr) return Refuse(404, "NotFound", call.ref.ToString() + " not found");
  if (!BudgetAllows(*pod)) {
    return Refuse(429, "TooManyRequests",
                  "Cannot evict pod as it would violate the pod's disruption budget.");
  }
  return Delete(call, call.body.value("deleteOptions", Json::object()));
}

bool ApiServer::BudgetAllows(const Json& pod) const {
  auto ready = [](const Json& p) {
    const Json* conditions = Find(p, {"status", "conditions"});
    if (conditions == nullptr || !TextAt(p, {"metadata", "deletionTimestamp"}).empty())
      return false;
    return std::any_of(conditions->begin(), conditions->end(), [](const Json& c) {
      return TextAt(c, {"type"}) == "Ready" && TextAt(c, {"status"}) == "True";
    });
  };
  const std::string ns = TextAt(pod, {"metadata", "namespace"});
  for (const Json* budget : store_.List(api::kDisruptionBudgets, ns)) {
    std::string selector;
    const Json* labels = Find(*budget, {"spec", "selector", "matchLabels"});
    if (labels == nullptr) continue;
    for (const auto& [name, value] : labels->items()) {
      selector += name + "=" + value.get<std::string>() + ",";
    }
    if (!Selects(selector, pod)) continue;
    int64_t healthy = 0, all = 0;
    for (const Json* other : store_.List(api::kPods, ns)) {
      if (!Selects(selector, *other)) continue;
      ++all;
      healthy += ready(*other) ? 1 : 0;
    }
    const Json spec = (*budget)["spec"];
    if (!ready(pod) && spec.value("unhealthyPodEvictionPolicy", "") == "AlwaysAllow") continue;
    const int64_t needed = spec.contains("maxUnavailable")
                               ? all - spec["maxUnavailable"].get<int64_t>()
                               : spec.value("minAvailable", int64_t{0});
    if (healthy - (ready(pod) ? 1 : 0) < needed) return false;
  }
  return true;
}

// --- Watches.

std::unique_ptr<tikv::http::ResponseStream> ApiServer::Stream(
    tikv::http::RestRequest request, std::shared_ptr<tikv::http::ResponseReceiver> receiver) {
  const Call call(request);
  if (call.Query("watch") != "true") {
    Answer(Fetch(std::move(request)), receiver.get());
    return nullptr;
  }
  ++reads_;
  if (behaviour_.before) {
    if (const auto instead = behaviour_.before(request)) {
      Answer(*instead, receiver.get());
      return nullptr;
    }
  }
  if (call.Query("sendInitialEvents") == "true" && !behaviour_.streams_lists) {
    Answer(Refuse(422, "Invalid", "sendInitialEvents is forbidden for watch"), receiver.get());
    return nullptr;
  }
  auto watch = std::make_shared<Watch>(
      Watch{call.ref.resource, call.ref.ns, call.Query("labelSelector"), std::move(receiver), {}});
  watch->receiver->OnHead(200, {});
  watches_.push_back(watch);
  Begin(watch, call);
  return std::make_unique<Handle>(watch);
}

void ApiServer::Begin(const std::shared_ptr<Watch>& watch, const Call& call) {
  if (call.Query("sendInitialEvents") == "true") {
    for (const Json* object : store_.List(*watch->resource, watch->ns)) {
      if (Selects(watch->selector, *object)) Send(watch, "ADDED", *object);
    }
    Json mark = Bookmark();
    mark["metadata"]["annotations"]["k8s.io/initial-events-end"] = "true";
    return Send(watch, "BOOKMARK", mark);
  }
  uint64_t from = 0;
  if (!absl::SimpleAtoi(call.Query("resourceVersion"), &from) || from < store_.compacted()) {
    return Send(watch, "ERROR",
                {{"kind", "Status"},
                 {"code", 410},
                 {"reason", "Expired"},
                 {"message", "too old resource version"}});
  }
  for (const ObjectStore::Change& change : store_.history()) {
    if (change.version > from) Offer(watch, change);
  }
}

void ApiServer::Publish(const ObjectStore::Change& change) {
  std::erase_if(watches_, [](const auto& w) { return w.expired(); });
  for (const std::weak_ptr<Watch>& watch : watches_) Offer(watch.lock(), change);
}

void ApiServer::Offer(const std::shared_ptr<Watch>& watch, const ObjectStore::Change& change) {
  if (watch->resource != change.resource) return;
  if (!watch->ns.empty() && watch->ns != TextAt(change.object, {"metadata", "namespace"})) return;
  // Who selects by labels sees an object come and go as they change.
  const bool was = !change.before.is_null() && Selects(watch->selector, change.before);
  const bool is = change.type != "DELETED" && Selects(watch->selector, change.object);
  if (is || was) Send(watch, !is ? "DELETED" : was ? "MODIFIED" : "ADDED", change.object);
}

void ApiServer::Send(const std::shared_ptr<Watch>& watch, const std::string& type,
                     const Json& object) {
  watch->queue.push_back(ToText({{"type", type}, {"object", object}}) + "\n");
  strand_->PostAfter(behaviour_.watch_delay, [weak = std::weak_ptr(watch)] { Flush(weak.lock()); });
}

void ApiServer::Flush(const std::shared_ptr<Watch>& watch) {
  if (watch == nullptr || watch->queue.empty()) return;
  const std::string line = std::move(watch->queue.front());
  watch->queue.pop_front();
  if (line.empty()) return watch->receiver->OnEnd(tikv::Unavailable("connection reset by peer"));
  // In two pieces: a reader must not count on lines.
  watch->receiver->OnPiece(line.substr(0, line.size() / 2));
  watch->receiver->OnPiece(line.substr(line.size() / 2));
}

void ApiServer::BreakWatches() {
  for (const std::weak_ptr<Watch>& weak : watches_) {
    if (const auto watch = weak.lock()) {
      watch->queue = {""};
      strand_->Post([weak] { Flush(weak.lock()); });
    }
  }
  watches_.clear();
}

Json ApiServer::Bookmark() const {
  return {{"metadata", {{"resourceVersion", std::to_string(store_.version())}}}};
}

void ApiServer::SendBookmarks() {
  for (const std::weak_ptr<Watch>& weak : watches_) {
    if (const auto watch = weak.lock()) Send(watch, "BOOKMARK", Bookmark());
  }
}

bool ApiServer::CollectGarbage() {
  std::set<std::string> living;
  std::vector<ObjectRef> orphans;
  const Resource* const kinds[] = {
      &api::kTikvClusters,        &api::kPDGroups,   &api::kTiKVGroups,
      &api::kPDMembers,           &api::kTikvStores, &api::kTikvBackups,
      &api::kTikvBackupSchedules, &api::kPods,       &api::kClaims,
      &api::kConfigMaps,          &api::kServices,   &api::kDisruptionBudgets};
  for (const Resource* kind : kinds) {
    for (const Json* object : store_.List(*kind, "")) {
      living.insert(TextAt(*object, {"metadata", "uid"}));
    }
  }
  for (const Resource* kind : kinds) {
    for (const Json* object : store_.List(*kind, "")) {
      const Json* owners = Find(*object, {"metadata", "ownerReferences"});
      if (owners == nullptr || owners->empty()) continue;
      if (!TextAt(*object, {"metadata", "deletionTimestamp"}).empty()) continue;
      const bool owned = std::any_of(owners->begin(), owners->end(), [&](const Json& owner) {
        return living.contains(TextAt(owner, {"uid"}));
      });
      if (!owned) orphans.push_back(RefOf(*kind, *object));
    }
  }
  for (const ObjectRef& ref : orphans) {
    store_.Delete(ref, TextAt(*store_.Find(ref), {"spec", "nodeName"}).empty());
  }
  return !orphans.empty();
}

}  // namespace tikv_operator::kube
