// The API server's verbs, on objects as JSON.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/http/rest_client.h"
#include "lib/metrics/metrics.h"
#include "operator/kube/object.h"
#include "operator/kube/token.h"

namespace tikv_operator::kube {

// What must hold for a deletion to take place, and how it goes.
struct DeleteOptions {
  std::string uid;                       // Empty: whichever object has the name.
  std::string resource_version;          // Empty: in whatever state.
  std::optional<int64_t> grace_seconds;  // Empty: what the object says.
};

// Thread-safe.  Calls block until the server has answered; their errors are those of status.h.
// Writes return the object as it is afterwards.
class Client {
 public:
  // `server` and `token` must outlive it.  `manager` names us as the owner of the fields we apply;
  // `host` is the server's name in metrics.
  Client(tikv::http::RestClient* server, Token* token, std::string manager, std::string host,
         tikv::metrics::Registry* metrics);

  absl::StatusOr<Json> Get(const ObjectRef& ref);
  // All that the selector ("a=b,c!=d") leaves, a page at a time.
  absl::StatusOr<std::vector<Json>> List(const Resource& resource, const std::string& ns,
                                         const std::string& label_selector);
  absl::StatusOr<Json> Create(const Resource& resource, const Json& object);
  // Whether the server would create it, were its name free.  Changes nothing.
  absl::Status DryRun(const Resource& resource, const Json& object);
  // The whole object; Aborted when it was changed since the version that it carries.
  absl::StatusOr<Json> Replace(const Resource& resource, const Json& object);
  // Server-side apply: makes the fields in `object` ours and as they are there, creates it when
  // missing, and removes what we applied earlier and is not in it any more.
  absl::StatusOr<Json> Apply(const Resource& resource, const Json& object);
  // RFC 7386; Aborted when it has a metadata.resourceVersion and the object another.
  absl::StatusOr<Json> Merge(const ObjectRef& ref, const Json& patch);
  // `status` takes the place of all of the object's; Aborted when its uid is another.
  absl::StatusOr<Json> PutStatus(const ObjectRef& ref, const std::string& uid, const Json& status);
  // What is left of the object: its last state, which still has a deletion time while something
  // keeps it, or null when it is gone.  Aborted: the uid or the version is another.
  absl::StatusOr<Json> Delete(const ObjectRef& ref, const DeleteOptions& options);
  // A deletion that disruption budgets may refuse: ResourceExhausted then.
  absl::Status Evict(const ObjectRef& pod, const DeleteOptions& options);
  // The raw answer to a GET, for watches.
  std::unique_ptr<tikv::http::ResponseStream> Stream(
      const std::string& target, std::shared_ptr<tikv::http::ResponseReceiver> receiver);
  // A stream was answered 401.
  void TokenRefused() { token_->Refused(); }
  // GET of any path: "/version".
  absl::StatusOr<Json> GetPath(const std::string& target);
  // The same where the answer is no JSON, as of logs.
  absl::StatusOr<std::string> GetText(const std::string& target);

 private:
  absl::StatusOr<Json> Call(tikv::http::RestRequest request);
  // A refusal is an error, too.
  absl::StatusOr<std::string> Body(tikv::http::RestRequest request);
  absl::StatusOr<tikv::http::Response> Fetch(tikv::http::RestRequest request);
  std::string Ours(const std::string& path) const;
  void Sign(tikv::http::RestRequest* request);

  tikv::http::RestClient* const server_;
  Token* const token_;
  const std::string manager_;
  const std::string host_;
  tikv::metrics::Family<tikv::metrics::Counter>& requests_;
};

}  // namespace tikv_operator::kube
