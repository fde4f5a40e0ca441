// What all routes share: replies in the original's shapes, where a route is served, redirection.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/bytes.h"
#include "lib/http/client.h"
#include "lib/http/router.h"
#include "lib/metrics/concurrency.h"
#include "lib/rpc/channel.h"
#include "pd/cluster/cluster.h"
#include "pd/core/json.h"
#include "protocol/reason.h"

namespace tikv::pd {

using Json = nlohmann::ordered_json;

class Api;
class LockPatrol;

// What the routes use; everything must outlive the router.
struct HttpContext {
  Cluster* cluster = nullptr;
  // Reaches the other members.  Destroy it before the cluster, which its requests look at.
  http::Client* client = nullptr;
  metrics::Registry* registry = nullptr;  // Null: no /metrics here.
  // Applies a log level ("debug" ... "fatal"); empty: the level cannot change.
  std::function<void(const std::string& level)> set_log_level;
  rpc::ChannelPool* channels = nullptr;  // Reaches the stores.
  LockPatrol* lock_patrol = nullptr;     // Null: its routes answer with an error.
};

// Indented as the original does; bytes that are no UTF-8 are replaced.
std::string Dump(Json json, bool indent = true);

// Of a request, those that a follower passes on to the leader.
http::Headers HeadersToForward(const http::Headers& headers);

// One request on its way through the API.  Answered once, from any thread.
class HttpCall {
 public:
  HttpCall(http::Request request, http::Responder responder)
      : request_(std::move(request)), responder_(std::move(responder)) {}

  const http::Request& request() const { return request_; }
  const std::string& Param(const std::string& name) const { return request_.Param(name); }
  std::string Query(std::string_view name) const {
    return std::string(request_.Query(name).value_or(""));
  }

  void Reply(Json json, int status = 200);
  // The body is a JSON string: how the original tells success and most errors.
  void Message(std::string_view text, int status = 200) { Reply(Json(text), status); }
  // Message, for a function whose result is nullopt once it has answered.
  std::nullopt_t Refuse(std::string_view text, int status = 400);
  // Region lists: no indentation, and the content type that the original has there.
  void ReplyCompact(Json json);
  void Plain(std::string body, int status);
  // 400 {"code":"input","msg":...}: how typed readers refuse a body.
  void InputError(std::string_view text);
  // The text as a JSON string, the HTTP status by the code of `s`: NotFound 404, OutOfRange 410,
  // InvalidArgument 400, Unavailable 503, else `other`.  It declares the reason of `s`.
  void Error(const absl::Status& s, int other = 500);
  void Raw(int status, std::string content_type, std::string body);
  // Call it before the reply, which then has protocol::kReasonHeader.
  void DeclareReason(protocol::Reason reason) { reason_ = reason; }

  // The answer depends on what Cluster::Read has shown, so it waits until that is durable.  If it
  // never is, the request goes to the next leader.  REQUIRES: the request has changed nothing.
  void DependOn(Api* api) { read_ = api; }

  // The body as JSON.  nullopt after an input error (`typed`) or a 400 with Go's decoder's text.
  std::optional<Json> Body(bool typed = true);
  // As Body, but anything else than an object is an input error too.
  std::optional<Json> Object();
  // A {name} part or query value as an id; nullopt after a 400.
  std::optional<uint64_t> Id(const std::string& text, bool typed = false);
  // A callback that sends `text` on success and else the error.
  Callback<absl::Status> Then(std::string text, int other = 500);

 private:
  friend class Api;
  http::Request request_;
  http::Responder responder_;
  std::weak_ptr<HttpCall> self_;
  Api* read_ = nullptr;  // See DependOn.
  protocol::Reason reason_ = protocol::Reasons::UNDECLARED;
  metrics::Concurrency::Held under_way_;
};
using CallPtr = std::shared_ptr<HttpCall>;

// strconv's error for text that is no number.
std::string GoNumberError(std::string_view function, std::string_view text);

// Who answers a route.
enum class Served {
  kHere,     // Every member, from what it knows.
  kLeader,   // The leader; a follower passes the request on.
  kCluster,  // The leader, once the cluster is bootstrapped.
};

// The table of routes.  Handlers run on the HTTP server's thread and must not block.
class Api {
 public:
  using Handler = std::function<void(Api&, const CallPtr&)>;

  Api(const HttpContext& context, http::Router* router);

  Cluster& cluster() { return *context_.cluster; }
  const HttpContext& context() const { return context_; }
  meta::MetaStore& meta() { return *context_.cluster->host().meta; }

  // `path` below /pd/api/v1/ unless it begins with '/'.
  void Route(std::string_view method, std::string_view path, Served served, Handler handler);
  // Passes the request to the leader, waiting a while for there to be one.  If that leader fails,
  // the next one gets the request, unless it is a change that the first may have made.
  void Redirect(const CallPtr& call);

 private:
  void Forward(const CallPtr& call, MonotonicTime deadline);

  const HttpContext context_;
  http::Router* router_;
  std::optional<metrics::ConcurrencyFamily> concurrency_;  // Where there are metrics.
};

// These run `handler` with the {id} of the path, or with the body, unless HttpCall's Id, Body or
// Object refuses it.
Api::Handler WithId(void (*handler)(Api&, const CallPtr&, uint64_t id), bool typed = false);
Api::Handler WithBody(void (*handler)(Api&, const CallPtr&, Json& body), bool typed = true);
Api::Handler WithObject(void (*handler)(Api&, const CallPtr&, Json& body));
// Answers with what `show` makes of the state, under the cluster's lock.
Api::Handler ShowState(Json (*show)(const ClusterState&));

// Answers a change of settings that succeeded with `text` and the notes on what has no effect,
// which are logged too.
void ReplyChanged(Api& api, const CallPtr& call, std::string text, const Config::Notes& notes);

// Of this member.  InvalidArgument for an unknown level, Unimplemented where it cannot change.
absl::Status CheckLogLevel(Api& api, const std::string& level);
absl::Status ChangeLogLevel(Api& api, const std::string& level);

// Registers /pd/api/v1, /pd/api/v2, /pd/health, /pd/ping and /metrics, and the answer to unknown
// paths.  Before the server starts.  etcd's own paths are registered elsewhere.  The result must
// outlive the router's use.
std::unique_ptr<Api> RegisterHttpRoutes(const HttpContext& context, http::Router* router);

// Registers a collector that reads the cluster whenever metrics are asked for.  The cluster must
// outlive the registry.
void RegisterMetrics(Cluster* cluster, metrics::Registry* registry);

// The routes by subject.
void RegisterMemberRoutes(Api& api);
void RegisterStoreRoutes(Api& api);
void RegisterRegionRoutes(Api& api);
void RegisterRegionActionRoutes(Api& api);
void RegisterStatisticRoutes(Api& api);
void RegisterHotspotRoutes(Api& api);
void RegisterSchedulerRoutes(Api& api);
void RegisterOperatorRoutes(Api& api);
void RegisterConfigRoutes(Api& api);
void RegisterRuleRoutes(Api& api);
void RegisterRuleChangeRoutes(Api& api);
void RegisterLabelRoutes(Api& api);
void RegisterAdminRoutes(Api& api);
void RegisterRecoveryRoutes(Api& api);
void RegisterStopRoutes(Api& api);
void RegisterFormatRoutes(Api& api);
void RegisterKeyKindRoutes(Api& api);
void RegisterGcRoutes(Api& api);
void RegisterLockRoutes(Api& api);
void RegisterBackupRoutes(Api& api);  // And their gauges.
void RegisterProbeRoutes(Api& api);
void RegisterKeyspaceRoutes(Api& api);
void RegisterAccessRoutes(Api& api);
void RegisterMaintenanceRoutes(Api& api);
void RegisterResourceManagerRoutes(Api& api);

}  // namespace tikv::pd
