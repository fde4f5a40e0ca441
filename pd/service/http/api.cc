#include "pd/service/http/api.h"

#include <chrono>
#include <cmath>

#include "lib/access/authorizer.h"
#include "lib/base/status.h"
#include "lib/config/json_error.h"
#include "lib/env/executor.h"
#include "pd/cluster/restore_claim.h"
#include "pd/core/json.h"
#include "protocol/backup.h"

namespace tikv::pd {
namespace {

constexpr char kJsonType[] = "application/json; charset=UTF-8";
constexpr char kRedirector[] = "PD-Redirector";
constexpr char kNotLeader[] =
    "[PD:apiutil:ErrRedirect]redirect failed, the request has been redirected";
// Long enough for an election, short enough for the caller's patience.
constexpr std::chrono::seconds kRedirectPatience{3};
constexpr std::chrono::milliseconds kRedirectPause{100};
constexpr char kNotBootstrapped[] =
    "[PD:cluster:ErrNotBootstrapped]TiKV cluster not bootstrapped, please start TiKV first";

http::Headers BrowserHeaders(std::string content_type) {
  return {{"Content-Type", std::move(content_type)},
          {"Access-Control-Allow-Origin", "*"},
          {"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"},
          {"Access-Control-Allow-Headers", "accept, content-type, authorization"}};
}

// Go prints a float that is whole without a fraction.
void WholeNumbers(Json* json) {
  if (json->is_structured()) {
    for (Json& item : *json) WholeNumbers(&item);
  } else if (json->is_number_float()) {
    const double d = json->get<double>();
    if (std::abs(d) < 9e15 && d == std::floor(d)) *json = static_cast<int64_t>(d);
  }
}

// Why Go's decoder would refuse the text.
std::string GoJsonError(std::string_view body) {
  const size_t at = body.find_first_not_of(" \t\r\n");
  if (at == body.npos) return "unexpected end of JSON input";
  const bool opens = body[at] == '{' || body[at] == '[' || body[at] == '"';
  if (opens) return "invalid JSON at " + config::FindJsonError(body).ToString();
  return fmt::format("invalid character '{}' looking for beginning of value", body[at]);
}

// False once the call has been refused.
bool HoldsClaim(meta::MetaStore* meta, HttpCall* call) {
  const auto token = call->request().Header(protocol::kClaimHeader);
  const absl::Status held = token ? CheckRestoreClaim(meta, *token) : absl::OkStatus();
  if (held.ok()) return true;
  call->Error(held, 409);
  return false;
}

bool IsRead(const http::Request& request) {
  return request.method == "GET" || request.method == "HEAD";
}

http::ClientRequest RequestToLeader(const http::Request& request, const meta::Member& leader,
                                    const Host& host, MonotonicTime deadline) {
  // The answer to HEAD needs the body's length.
  http::ClientRequest out{.method = IsRead(request) ? "GET" : request.method,
                          .url = leader.client_urls.front() + request.target,
                          .headers = HeadersToForward(request.headers),
                          .body = request.body,
                          .timeout = std::chrono::seconds(30)};
  out.headers.emplace_back(kRedirector, host.meta->Self().name);
  out.headers.push_back(access::CallerHeader(request.certificate_name));
  out.half_close = request.client_left;  // So that a leader that is behind drops the request too.
  // A leader that hangs or has lost its machine refuses nothing: only the election shows it.
  out.still_wanted = [&host, deadline, id = leader.id, name = leader.name, read = IsRead(request),
                      client_left = request.client_left](bool sent) -> absl::Status {
    if (!read && sent) return absl::OkStatus();  // Only that member knows the outcome.
    if (!read && (host.clock->Now() >= deadline || client_left()))
      return Unavailable("no connection to {}", name);
    const std::optional<meta::Member> current = host.meta->Leader();
    if (!current || current->id != id) return Unavailable("{} is no longer the leader", name);
    return absl::OkStatus();
  };
  return out;
}

// That member does not serve yet, or no longer does, and has not run the request.
bool SaysNotLeader(const http::Response& answer) {
  return answer.status == 500 && answer.body.starts_with(kNotLeader);
}

// Whether a forwarded request is worth sending again, and cannot take effect twice.
bool MayRepeat(const http::Request& request, const absl::StatusOr<http::Response>& answer) {
  if (answer.ok()) return SaysNotLeader(*answer);
  return absl::IsUnavailable(answer.status()) &&
         (IsRead(request) || http::NeverSent(answer.status()));
}

// For a request that no leader has received.
void RefuseForNow(std::string why, HttpCall* call) {
  call->DeclareReason(protocol::Reasons::TEMPORARY);
  call->Plain(std::move(why), 503);
}

void RelayFailure(const absl::Status& failure, HttpCall* call) {
  if (http::NeverSent(failure))
    return RefuseForNow(fmt::format("cannot reach the leader: {}", Message(failure)), call);
  call->Plain(fmt::format("the leader did not answer: {}", Message(failure)), 502);
}

void RelayAnswer(absl::StatusOr<http::Response> answer, HttpCall* call) {
  if (!answer.ok()) return RelayFailure(answer.status(), call);
  if (SaysNotLeader(*answer)) return RefuseForNow("no leader", call);
  if (const auto reason = http::FindHeader(answer->headers, protocol::kReasonHeader))
    call->DeclareReason(protocol::ParseReason(*reason));
  call->Raw(answer->status,
            std::string(http::FindHeader(answer->headers, "Content-Type").value_or(kJsonType)),
            std::move(answer->body));
}

}  // namespace

http::Headers HeadersToForward(const http::Headers& headers) {
  // Of one connection.  What answers "Expect" comes before the answer and would be taken for it.
  constexpr const char* kOwn[] = {
      "Host", "Connection", "Content-Length", "Transfer-Encoding", "Expect", access::kCallerHeader};
  http::Headers out;
  for (const auto& [name, value] : headers) {
    const bool own = std::any_of(std::begin(kOwn), std::end(kOwn), [&, &name = name](auto* one) {
      return strcasecmp(name.c_str(), one) == 0;
    });
    if (!own) out.emplace_back(name, value);
  }
  return out;
}

std::string Dump(Json json, bool indent) {
  WholeNumbers(&json);
  return json.dump(indent ? 2 : -1, ' ', false, Json::error_handler_t::replace);
}

void HttpCall::Raw(int status, std::string content_type, std::string body) {
  http::Response r;
  r.status = status;
  r.headers = BrowserHeaders(std::move(content_type));
  if (reason_ != protocol::Reasons::UNDECLARED)
    r.headers.emplace_back(protocol::kReasonHeader, protocol::Reasons::Reason_Name(reason_));
  r.body = std::move(body);
  if (read_ == nullptr) return responder_.Send(std::move(r));
  Api* const api = std::exchange(read_, nullptr);
  api->cluster().WhenDurable([api, call = self_.lock(), r = std::move(r)](absl::Status s) mutable {
    if (s.ok()) return call->responder_.Send(std::move(r));
    // This member has lost the leadership, and what it read may be undone.
    call->reason_ = protocol::Reasons::UNDECLARED;
    api->cluster().host().executor->Post([api, call] { api->Redirect(call); });
  });
}

void HttpCall::Reply(Json json, int status) {
  Raw(status, kJsonType, Dump(std::move(json)) + "\n");
}

std::nullopt_t HttpCall::Refuse(std::string_view text, int status) {
  Message(text, status);
  return std::nullopt;
}

void HttpCall::ReplyCompact(Json json) {
  Raw(200, "application/octet-stream", Dump(std::move(json), false));
}

void HttpCall::Plain(std::string body, int status) {
  Raw(status, "text/plain; charset=utf-8", std::move(body));
}

void HttpCall::InputError(std::string_view text) {
  Reply({{"code", "input"}, {"msg", text}, {"data", nullptr}}, 400);
}

void HttpCall::Error(const absl::Status& s, int other) {
  int status = other;
  if (absl::IsNotFound(s)) status = 404;
  if (absl::IsOutOfRange(s)) status = 410;
  if (absl::IsInvalidArgument(s)) status = 400;
  if (absl::IsUnavailable(s)) status = 503;
  if (reason_ == protocol::Reasons::UNDECLARED) reason_ = protocol::DeclaredReason(s);
  Message(tikv::Message(s), status);
}

std::string GoNumberError(std::string_view function, std::string_view text) {
  return fmt::format("strconv.{}: parsing \"{}\": invalid syntax", function, text.substr(0, 128));
}

std::optional<Json> HttpCall::Body(bool typed) {
  absl::StatusOr<Json> json = ParseJson(request_.body);
  if (json.ok()) return *std::move(json);
  const std::string why = absl::IsOutOfRange(json.status())
                              ? std::string(tikv::Message(json.status()))
                              : GoJsonError(request_.body);
  typed ? InputError(why) : Message(why, 400);
  return std::nullopt;
}

std::optional<Json> HttpCall::Object() {
  std::optional<Json> body = Body();
  if (!body || body->is_object()) return body;
  InputError("json: cannot unmarshal into map");
  return std::nullopt;
}

std::optional<uint64_t> HttpCall::Id(const std::string& text, bool typed) {
  if (const std::optional<uint64_t> id = ParseDecimal(text)) return id;
  const std::string why = GoNumberError("ParseUint", text);
  typed ? InputError(why) : Message(why, 400);
  return std::nullopt;
}

Callback<absl::Status> HttpCall::Then(std::string text, int other) {
  return [call = self_.lock(), text = std::move(text), other](absl::Status s) {
    s.ok() ? call->Message(text) : call->Error(s, other);
  };
}

Api::Handler WithId(void (*handler)(Api&, const CallPtr&, uint64_t), bool typed) {
  return [handler, typed](Api& api, const CallPtr& call) {
    if (const auto id = call->Id(call->Param("id"), typed)) handler(api, call, *id);
  };
}

Api::Handler WithBody(void (*handler)(Api&, const CallPtr&, Json&), bool typed) {
  return [handler, typed](Api& api, const CallPtr& call) {
    if (auto body = call->Body(typed)) handler(api, call, *body);
  };
}

Api::Handler WithObject(void (*handler)(Api&, const CallPtr&, Json&)) {
  return [handler](Api& api, const CallPtr& call) {
    if (auto body = call->Object()) handler(api, call, *body);
  };
}

Api::Handler ShowState(Json (*show)(const ClusterState&)) {
  return [show](Api& api, const CallPtr& call) { call->Reply(api.cluster().Read(show)); };
}

Api::Api(const HttpContext& context, http::Router* router) : context_(context), router_(router) {
  if (context.registry != nullptr) {
    concurrency_.emplace(ApiConcurrency(context.registry, "http"));
  }
}

void Api::Route(std::string_view method, std::string_view path, Served served, Handler handler) {
  const std::string full =
      path.starts_with('/') ? std::string(path) : fmt::format("/pd/api/v1/{}", path);
  metrics::Concurrency* concurrency = concurrency_ ? &concurrency_->Of(full) : nullptr;
  router_->Handle(method, full,
                  [this, served, concurrency, handler = std::move(handler)](
                      http::Request request, http::Responder responder) {
                    auto call =
                        std::make_shared<HttpCall>(std::move(request), std::move(responder));
                    call->self_ = call;
                    if (concurrency != nullptr) call->under_way_ = concurrency->Begin();
                    if (served != Served::kHere && !cluster().serving()) return Redirect(call);
                    if (served == Served::kCluster && !cluster().bootstrapped()) {
                      call->DeclareReason(protocol::Reasons::NOT_BOOTSTRAPPED);
                      return call->Message(kNotBootstrapped, 500);
                    }
                    if (served != Served::kHere && !HoldsClaim(&meta(), call.get())) return;
                    // What changes the state is answered when the change is durable.
                    const bool reads = served != Served::kHere && call->request().method == "GET";
                    if (reads) call->DependOn(this);
                    handler(*this, call);
                  });
}

void Api::Redirect(const CallPtr& call) {
  if (call->request().Header(kRedirector)) return call->Plain(kNotLeader, 500);
  Forward(call, cluster().host().clock->Now() + kRedirectPatience);
}

// A change is not passed on late, or once its client has left: that may have made newer ones.
void Api::Forward(const CallPtr& call, MonotonicTime deadline) {
  const Host& host = cluster().host();
  // The executor outlives the HTTP client, and stops before this object is destroyed.
  const auto retry = [this, call, deadline, &host] {
    if (host.clock->Now() >= deadline) return false;
    host.executor->PostAfter(kRedirectPause, [this, call, deadline] {
      if (!IsRead(call->request()) && call->request().client_left())
        return RefuseForNow("no leader", call.get());
      if (!cluster().serving()) return Forward(call, deadline);
      // Leads itself by now: from the start, as if it had just come in.
      router_->Route(std::move(call->request_), std::move(call->responder_));
    });
    return true;
  };
  const std::optional<meta::Member> leader = meta().Leader();
  if (leader && leader->id != meta().Self().id && !leader->client_urls.empty()) {
    return context_.client->FetchAsync(RequestToLeader(call->request(), *leader, host, deadline),
                                       [call, retry](absl::StatusOr<http::Response> answer) {
                                         if (!MayRepeat(call->request(), answer) || !retry())
                                           RelayAnswer(std::move(answer), call.get());
                                       });
  }
  if (retry()) return;
  const std::string why = cluster().load_error();
  RefuseForNow(why.empty() ? "no leader" : fmt::format("no leader: {}", why), call.get());
}

}  // namespace tikv::pd
