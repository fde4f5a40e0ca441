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
  call->DeclareReason(protocol::DeclaredReason(held));
  call->Error(held, 409);
  return false;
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
  read_->WhenDurable([call = self_.lock(), r = std::move(r)](absl::Status s) mutable {
    if (!s.ok()) {
      r.status = 503;
      r.headers = BrowserHeaders("text/plain; charset=utf-8");
      r.body = tikv::Message(s);
    }
    call->responder_.Send(std::move(r));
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
                    if (reads) call->DependOn(&cluster());
                    handler(*this, call);
                  });
}

void Api::Redirect(const CallPtr& call, int attempt) {
  // Long enough for an election, short enough for the caller's patience.
  constexpr int kAttempts = 30;
  static constexpr std::chrono::milliseconds kPause{100};
  static constexpr char kNotLeader[] =
      "[PD:apiutil:ErrRedirect]redirect failed, the request has been redirected";
  if (call->request().Header(kRedirector)) return call->Plain(kNotLeader, 500);
  // The executor outlives the HTTP client, and stops before this object is destroyed.
  const auto retry = [this, call, attempt, executor = cluster().host().executor] {
    executor->PostAfter(kPause, [this, call, attempt] {
      if (!cluster().serving()) return Redirect(call, attempt + 1);
      // Leads itself by now: from the start, as if it had just come in.
      router_->Route(std::move(call->request_), std::move(call->responder_));
    });
  };
  auto leader = meta().Leader();
  const bool elsewhere = leader && leader->id != meta().Self().id && !leader->client_urls.empty();
  if (!elsewhere) {
    if (attempt >= kAttempts) {
      const std::string why = cluster().load_error();
      return call->Plain(why.empty() ? "no leader" : fmt::format("no leader: {}", why), 503);
    }
    return retry();
  }
  http::ClientRequest out;
  // The answer to HEAD needs the body's length.
  out.method = call->request().method == "HEAD" ? "GET" : call->request().method;
  out.url = leader->client_urls.front() + call->request().target;
  out.body = call->request().body;
  out.timeout = std::chrono::seconds(30);
  out.headers = HeadersToForward(call->request().headers);
  out.headers.emplace_back(kRedirector, meta().Self().name);
  out.headers.push_back(access::CallerHeader(call->request().certificate_name));
  context_.client->FetchAsync(
      std::move(out), [call, attempt, retry](absl::StatusOr<http::Response> r) {
        if (!r.ok()) return call->Plain(std::string(Message(r.status())), 502);
        // That member does not serve yet, or no longer does, and has not run the request.
        if (r->status == 500 && r->body.starts_with(kNotLeader) && attempt < kAttempts)
          return retry();
        if (const auto reason = http::FindHeader(r->headers, protocol::kReasonHeader))
          call->DeclareReason(protocol::ParseReason(*reason));
        call->Raw(r->status,
                  std::string(http::FindHeader(r->headers, "Content-Type").value_or(kJsonType)),
                  std::move(r->body));
      });
}

}  // namespace tikv::pd
