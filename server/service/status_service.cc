#include "server/service/status_service.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/config/needs_restart.h"
#include "lib/tls/peer.h"
#include "protocol/reason.h"
#include "server/service/call_recorder.h"
#include "server/service/symbols.h"

namespace tikv::server {
namespace {

using http::Request;
using http::Responder;
using http::Response;
using nlohmann::json;

int HttpCode(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
      return 400;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kUnavailable:
      return 503;
    case absl::StatusCode::kUnimplemented:
      return 501;
    default:
      return 500;
  }
}

Response FromStatus(const absl::Status& status) {
  return Response::Text(HttpCode(status), std::string(Message(status)) + "\n");
}

Response FromText(const absl::StatusOr<std::string>& text) {
  return text.ok() ? Response::Text(200, *text) : FromStatus(text.status());
}

uint64_t NumberOr(std::optional<std::string_view> text, uint64_t fallback) {
  return text.has_value() ? ParseDecimal(*text).value_or(fallback) : fallback;
}

json PeerJson(const metapb::Peer& peer) {
  return {{"id", peer.id()},
          {"store_id", peer.store_id()},
          {"role", metapb::PeerRole_Name(peer.role())}};
}

json RegionJson(const RegionDetails& details) {
  const metapb::Region& region = details.region_local_state.region();
  json peers = json::array();
  for (const metapb::Peer& peer : region.peers()) peers.push_back(PeerJson(peer));
  json out = {{"id", region.id()},
              {"start_key", Hex(region.start_key())},
              {"end_key", Hex(region.end_key())},
              {"epoch",
               {{"conf_ver", region.region_epoch().conf_ver()},
                {"version", region.region_epoch().version()}}},
              {"peers", std::move(peers)},
              {"is_leader", details.is_leader},
              {"raft_status",
               {{"term", details.raft_local_state.hard_state().term()},
                {"commit", details.raft_local_state.hard_state().commit()},
                {"last_index", details.raft_local_state.last_index()}}},
              {"raft_apply", {{"applied_index", details.raft_apply_state.applied_index()}}}};
  if (details.leader.has_value()) out["leader"] = PeerJson(*details.leader);
  return out;
}

// For an answer that needs no waiting.
void HandleNow(http::Router* router, std::string_view method, std::string_view path,
               std::function<Response(const Request&)> answer) {
  router->Handle(method, path, [answer](Request r, Responder to) { to.Send(answer(r)); });
}

Response WithContentType(const char* type, std::string body) {
  Response response = Response::Text(200, std::move(body));
  response.headers = {{"Content-Type", type}};
  return response;
}

Response ChangeConfig(ConfigAccess* config, const Request& request) {
  const bool persist = request.Query("persist").value_or("true") != "false";
  // The beginnings of the texts are the original's, whose code is 500 whoever is at fault.
  if (!json::accept(request.body))
    return Response::Text(400, "failed to decode, error: not JSON\n");
  const absl::StatusOr<std::string> remarks = config->Change(request.body, persist);
  if (remarks.ok()) return FromText(remarks);
  const absl::Status& status = remarks.status();
  const bool refused = absl::IsInvalidArgument(status) || absl::IsFailedPrecondition(status);
  Response response = Response::Text(refused ? 400 : 500,
                                     fmt::format("failed to update, error: {}\n", Message(status)));
  using protocol::Reasons;
  const auto reason = tikv::config::NeedsRestart(status) ? Reasons::NEEDS_RESTART : Reasons::OTHER;
  response.headers.emplace_back(protocol::kReasonHeader, Reasons::Reason_Name(reason));
  return response;
}

void RegisterFixedAnswers(http::Router* router) {
  const Response gone = Response::Text(410, "heap profiles need no activation: GET heap\n");
  const std::pair<const char*, Response> answers[] = {
      {"/status", Response::Text(200, "")},
      {"/engine_type", Response::Text(200, "raft-kv")},
      {"/resource_groups", Response::Json(200, "[]")},  // No request belongs to one here.
      {"/async_tasks", Response::Text(200, "")},
      // pprof asks whether there are names, then for them.
      {"/debug/pprof/symbol", Response::Text(200, "num_symbols: 1\n")},
      {"/debug/pprof/heap_list", gone},
      {"/debug/pprof/heap_activate", gone},
      {"/debug/pprof/heap_deactivate", gone}};
  for (const auto& fixed : answers) {
    HandleNow(router, "GET", fixed.first, [fixed](auto&) { return fixed.second; });
  }
}

}  // namespace

bool CheckCertificate(const Request& request, const tls::Files& files) {
  if (tls::Allows(files, request.certificate_name, request.alt_names)) return true;
  constexpr std::string_view kOpen[] = {"/metrics", "/status", "/config", "/debug/pprof/profile"};
  const std::string path = request.target.substr(0, request.target.find('?'));
  return request.method == "GET" && std::ranges::count(kOpen, path) > 0;
}

void StatusService::Register(http::Router* router) {
  RegisterFixedAnswers(router);
  HandleNow(router, "GET", "/ready",
            [this](auto& r) { return Ready(r.Query("verbose").has_value()); });
  HandleNow(router, "GET", "/metrics", [this](auto&) {
    return WithContentType("text/plain; version=0.0.4; charset=utf-8", deps_.metrics->Text());
  });
  router->Handle("GET", "/region/{id}", std::bind_front(&StatusService::Region, this));
  HandleNow(router, "PUT", "/log-level", std::bind_front(&StatusService::SetLogLevel, this));
  ConfigAccess* const config = deps_.config;
  HandleNow(router, "GET", "/config", [=](auto&) { return Response::Json(200, config->Json()); });
  HandleNow(router, "POST", "/config", std::bind_front(ChangeConfig, config));
  HandleNow(router, "PUT", "/config/reload", [=](auto&) { return FromText(config->Reload()); });
  RegisterProfiles(router);
}

void StatusService::RegisterProfiles(http::Router* router) {
  router->Handle("GET", "/debug/pprof/profile", [this](Request request, Responder responder) {
    const int seconds =
        static_cast<int>(std::clamp<uint64_t>(NumberOr(request.Query("seconds"), 10), 1, 60));
    const int hertz =
        static_cast<int>(std::clamp<uint64_t>(NumberOr(request.Query("frequency"), 99), 1, 1000));
    deps_.cpu_profile(
        seconds, hertz,
        [responder = std::move(responder)](absl::StatusOr<std::string> profile) mutable {
          if (absl::IsUnavailable(profile.status())) {  // Another one is being taken.
            return responder.Send(
                Response::Text(409, std::string(Message(profile.status())) + "\n"));
          }
          if (!profile.ok()) return responder.Send(FromStatus(profile.status()));
          responder.Send(WithContentType("application/octet-stream", *std::move(profile)));
        });
  });
  // Not of the original: where the time of the next requests goes.
  router->Handle("POST", "/debug/trace", std::bind_front(&StatusService::Trace, this));
  HandleNow(router, "GET", "/debug/pprof/heap",
            [this](auto&) { return FromText(deps_.heap_profile()); });
  HandleNow(router, "GET", "/debug/pprof/cmdline",
            [this](auto&) { return Response::Text(200, deps_.command_line); });
  router->Handle("POST", "/debug/pprof/symbol", [this](Request request, Responder responder) {
    auto shared = std::make_shared<Responder>(std::move(responder));
    const bool accepted =
        deps_.background->TryPost([shared, addresses = std::move(request.body)]() mutable {
          shared->Send(Response::Text(200, NameAddresses(addresses, FunctionName)));
        });
    if (!accepted) shared->Send(Response::Text(503, "too many background tasks\n"));
  });
}

// ?count=100&type=raw_put&slower_us=5000&seconds=10
void StatusService::Trace(const Request& request, Responder responder) {
  TraceOrder order;
  order.count = NumberOr(request.Query("count"), order.count);
  order.slower_than = std::chrono::microseconds(
      std::min<uint64_t>(NumberOr(request.Query("slower_us"), 0), 3'600'000'000));
  order.patience =
      std::chrono::seconds(std::clamp<uint64_t>(NumberOr(request.Query("seconds"), 10), 1, 600));
  if (const auto type = request.Query("type"); type.has_value() && !type->empty()) {
    for (size_t i = 0; i < kMethodCount; ++i) {
      if (MethodLabel(static_cast<Method>(i)) == *type) order.method = static_cast<Method>(i);
    }
    if (!order.method.has_value()) {
      return responder.Send(Response::Text(400, "unknown request type, try raw_put\n"));
    }
  }
  auto shared = std::make_shared<Responder>(std::move(responder));
  const bool begun = deps_.recorder->Trace(order, [shared](std::vector<RecordedCall> calls) {
    shared->Send(Response::Json(200, ToJson(calls)));
  });
  if (!begun) shared->Send(Response::Text(503, "too many traces in progress\n"));
}

void StatusService::Region(const Request& request, Responder responder) {
  const std::optional<uint64_t> id = ParseDecimal(request.Param("id"));
  if (!id.has_value())
    return responder.Send(Response::Text(400, "the region id must be a number\n"));
  deps_.admin->DescribeRegion(RegionId(*id), [responder = std::move(responder)](
                                                 absl::StatusOr<RegionDetails> region) mutable {
    if (!region.ok()) return responder.Send(FromStatus(region.status()));
    responder.Send(Response::Json(200, RegionJson(*region).dump()));
  });
}

Response StatusService::Ready(bool verbose) const {
  const bool pd = deps_.connected_to_pd();
  const bool caught_up = deps_.serving();
  const int code = pd && caught_up ? 200 : 500;
  if (!verbose) return Response::Text(code, "");
  return Response::Json(code,
                        json{{"connected_to_pd", pd}, {"raft_peers_caught_up", caught_up}}.dump());
}

Response StatusService::SetLogLevel(const Request& request) {
  const json body = json::parse(request.body, nullptr, /*allow_exceptions=*/false);
  const char* key = body.is_object() && body.contains("log-level") ? "log-level" : "log_level";
  if (!body.is_object() || !body.contains(key) || !body[key].is_string()) {
    return Response::Text(400, "the body must be {\"log-level\": \"info\"}\n");
  }
  const std::string name = body[key].get<std::string>();
  const json change = {{"log.level", name}};
  return FromText(deps_.config->Change(change.dump(), /*persist=*/false));
}

}  // namespace tikv::server
