#include "operator/kube/client.h"

#include "lib/base/status.h"
#include "operator/kube/status.h"

namespace tikv_operator::kube {
namespace {

using tikv::http::PercentEncode;
using tikv::http::Response;
using tikv::http::RestRequest;

constexpr int kPageSize = 500;

Json ToJson(const DeleteOptions& options) {
  Json out{{"kind", "DeleteOptions"}, {"apiVersion", "v1"}, {"propagationPolicy", "Background"}};
  if (options.grace_seconds) out["gracePeriodSeconds"] = *options.grace_seconds;
  if (!options.uid.empty()) out["preconditions"]["uid"] = options.uid;
  if (!options.resource_version.empty()) {
    out["preconditions"]["resourceVersion"] = options.resource_version;
  }
  return out;
}

}  // namespace

Client::Client(tikv::http::RestClient* server, Token* token, std::string manager, std::string host,
               tikv::metrics::Registry* metrics)
    : server_(server),
      token_(token),
      manager_(std::move(manager)),
      host_(std::move(host)),
      requests_(metrics->AddCounterFamily("rest_client_requests_total",
                                          "Calls to the API server by status code and method.",
                                          {"code", "method", "host"})) {}

absl::StatusOr<Json> Client::GetPath(const std::string& target) { return Call({.target = target}); }

absl::StatusOr<std::string> Client::GetText(const std::string& target) {
  return Body({.target = target});
}

absl::StatusOr<Json> Client::Get(const ObjectRef& ref) { return GetPath(ObjectPath(ref)); }

absl::StatusOr<std::vector<Json>> Client::List(const Resource& resource, const std::string& ns,
                                               const std::string& label_selector) {
  std::vector<Json> items;
  std::string next;
  do {
    ASSIGN_OR_RETURN(Json page,
                     GetPath(fmt::format("{}?limit={}&labelSelector={}&continue={}",
                                         CollectionPath(resource, ns), kPageSize,
                                         PercentEncode(label_selector), PercentEncode(next))));
    if (const Json* found = Find(page, {"items"}); found != nullptr && found->is_array()) {
      for (const Json& item : *found) items.push_back(item);
    }
    next = TextAt(page, {"metadata", "continue"});
  } while (!next.empty());
  return items;
}

absl::StatusOr<Json> Client::Create(const Resource& resource, const Json& object) {
  return Call({.method = "POST",
               .target = Ours(CollectionPath(resource, TextAt(object, {"metadata", "namespace"}))),
               .body = ToText(object)});
}

absl::Status Client::DryRun(const Resource& resource, const Json& object) {
  const std::string path = CollectionPath(resource, TextAt(object, {"metadata", "namespace"}));
  const absl::Status status = Call({.method = "POST",
                                    .target = Ours(path) + "&dryRun=All&fieldValidation=Strict",
                                    .body = ToText(object)})
                                  .status();
  // The name is checked last, after validation and admission.
  return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
}

absl::StatusOr<Json> Client::Replace(const Resource& resource, const Json& object) {
  return Call({.method = "PUT",
               .target = Ours(ObjectPath(RefOf(resource, object))),
               .body = ToText(object)});
}

absl::StatusOr<Json> Client::Apply(const Resource& resource, const Json& object) {
  return Call({.method = "PATCH",
               .target = Ours(ObjectPath(RefOf(resource, object))) + "&force=true",
               .headers = {{"Content-Type", "application/apply-patch+yaml"}},
               .body = ToText(object)});
}

absl::StatusOr<Json> Client::Merge(const ObjectRef& ref, const Json& patch) {
  return Call({.method = "PATCH",
               .target = Ours(ObjectPath(ref)),
               .headers = {{"Content-Type", "application/merge-patch+json"}},
               .body = ToText(patch)});
}

absl::StatusOr<Json> Client::PutStatus(const ObjectRef& ref, const std::string& uid,
                                       const Json& status) {
  const Json patch{{{"op", "test"}, {"path", "/metadata/uid"}, {"value", uid}},
                   {{"op", "add"}, {"path", "/status"}, {"value", status}}};
  absl::StatusOr<Json> object = Call({.method = "PATCH",
                                      .target = Ours(ObjectPath(ref, "status")),
                                      .headers = {{"Content-Type", "application/json-patch+json"}},
                                      .body = ToText(patch)});
  // So a failed test is answered; an object that is wrong is named.
  if (absl::IsInvalidArgument(object.status()) &&
      tikv::Message(object.status()).starts_with("the server rejected our request")) {
    return tikv::Aborted("{}: not the one with uid {}", ref.ToString(), uid);
  }
  return object;
}

absl::StatusOr<Json> Client::Delete(const ObjectRef& ref, const DeleteOptions& options) {
  ASSIGN_OR_RETURN(
      Json left,
      Call({.method = "DELETE", .target = ObjectPath(ref), .body = ToText(ToJson(options))}));
  // An object that goes at once is answered by its last state, without a deletion time, or by a
  // Status.
  if (TextAt(left, {"metadata", "deletionTimestamp"}).empty()) return Json();
  return left;
}

absl::Status Client::Evict(const ObjectRef& pod, const DeleteOptions& options) {
  const Json eviction{{"apiVersion", "policy/v1"},
                      {"kind", "Eviction"},
                      {"metadata", {{"name", pod.name}, {"namespace", pod.ns}}},
                      {"deleteOptions", ToJson(options)}};
  return Call({.method = "POST", .target = ObjectPath(pod, "eviction"), .body = ToText(eviction)})
      .status();
}

std::unique_ptr<tikv::http::ResponseStream> Client::Stream(
    const std::string& target, std::shared_ptr<tikv::http::ResponseReceiver> receiver) {
  RestRequest request{.target = target};
  Sign(&request);
  requests_.With({"stream", "GET", host_}).Add();
  return server_->Stream(std::move(request), std::move(receiver));
}

absl::StatusOr<Json> Client::Call(RestRequest request) {
  ASSIGN_OR_RETURN(const std::string body, Body(std::move(request)));
  Json json = Json::parse(body, nullptr, false);
  if (json.is_discarded()) return tikv::Unavailable("the API server's response is not JSON");
  return json;
}

absl::StatusOr<std::string> Client::Body(RestRequest request) {
  ASSIGN_OR_RETURN(Response response, Fetch(request));
  // A projected token may have been replaced since it was read.
  if (response.status == 401 && token_->Refused()) {
    ASSIGN_OR_RETURN(response, Fetch(std::move(request)));
  }
  RETURN_IF_ERROR(ToStatus(response));
  return std::move(response.body);
}

absl::StatusOr<Response> Client::Fetch(RestRequest request) {
  Sign(&request);
  const std::string method = request.method;
  absl::StatusOr<Response> response = server_->Fetch(std::move(request));
  requests_.With({response.ok() ? std::to_string(response->status) : "<error>", method, host_})
      .Add();
  return response;
}

std::string Client::Ours(const std::string& path) const {
  return path + "?fieldManager=" + PercentEncode(manager_);
}

void Client::Sign(RestRequest* request) {
  request->headers.emplace_back("Accept", "application/json, */*");
  request->headers.emplace_back("User-Agent", manager_);
  const std::string token = token_->Get();
  if (!token.empty()) request->headers.emplace_back("Authorization", "Bearer " + token);
}

}  // namespace tikv_operator::kube
