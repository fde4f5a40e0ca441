#include "client/admin/pd_api.h"

#include <absl/strings/cord.h>
#include <absl/strings/str_cat.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/env/posix/threads.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

constexpr char kHttpStatusPayload[] = "tikv/http-status";

std::string DumpJson(const nlohmann::json& value, int indent) {
  return value.dump(indent, ' ', /*ensure_ascii=*/false, nlohmann::json::error_handler_t::replace);
}

// Another member, or a later attempt, may do better.
bool IsOutage(const absl::StatusOr<http::Response>& response) {
  return !response.ok() || response->status == 502 || response->status == 503;
}

// A temporary refusal by the leader, which changed nothing.  Other members would only relay it.
bool LeaderSaysTryAgain(const absl::StatusOr<http::Response>& response) {
  return response.ok() && response->status == 503 &&
         Message(RefusalOf(*response)).ends_with("try again");
}

// REQUIRES: IsOutage.  PD also answers 503 when a change that it has proposed times out.
bool MayHaveRun(const absl::StatusOr<http::Response>& response) {
  if (!response.ok()) return !http::NeverSent(response.status());
  const absl::Status refusal = RefusalOf(*response);
  // 0.2.0 declares no reason for these.
  for (const std::string_view text : {"503: no leader", "503: PD was rebuilt", ": connect: "}) {
    if (Message(refusal).contains(text)) return false;
  }
  return protocol::DeclaredReason(refusal) != protocol::Reasons::TEMPORARY &&
         !http::FindHeader(response->headers, "Retry-After");
}

std::string OutageText(const std::string& url, const absl::StatusOr<http::Response>& response) {
  return fmt::format("{}: {}", url,
                     Message(response.ok() ? RefusalOf(*response) : response.status()));
}

absl::StatusOr<nlohmann::json> JsonOf(const http::Response& response, const std::string& url) {
  if (response.status != 200) return RefusalOf(response);
  nlohmann::json reply = nlohmann::json::parse(response.body, nullptr, false);
  if (reply.is_discarded()) return Internal("{} returned invalid JSON", url);
  return reply;
}

}  // namespace

// PD's errors are a JSON string, an object with "msg", or plain text.
absl::Status RefusalOf(const http::Response& response) {
  const nlohmann::json body = nlohmann::json::parse(response.body, nullptr, false);
  const nlohmann::json& text = body.is_string() ? body : MemberOf(body, "msg");
  std::string message = text.is_string() ? text.get<std::string>() : response.body.substr(0, 500);
  while (message.ends_with('\n')) message.pop_back();
  if (response.status == 405) message += "; this PD is too old for that: upgrade all its members";
  const auto header = http::FindHeader(response.headers, protocol::kReasonHeader);
  const protocol::Reason reason = protocol::ParseReason(header.value_or(""));
  if (reason == protocol::Reasons::TAKEN_OVER) return Aborted("{}", message);
  absl::Status refusal(response.status == 403 ? absl::StatusCode::kPermissionDenied
                                              : absl::StatusCode::kFailedPrecondition,
                       fmt::format("PD answered {}: {}", response.status, message));
  refusal.SetPayload(kHttpStatusPayload, absl::Cord(absl::AlphaNum(response.status).Piece()));
  return header ? protocol::WithReason(reason, refusal) : refusal;
}

bool PdAnswered(const absl::Status& status, int http_status) {
  return status.GetPayload(kHttpStatusPayload) == absl::AlphaNum(http_status).Piece();
}

PdApi::PdApi(http::Client* client, std::vector<std::string> members,
             std::chrono::milliseconds limit)
    : PdApi(std::bind_front(&http::Client::Fetch, client), &PosixThreads(), std::move(members),
            limit) {}

absl::StatusOr<nlohmann::json> PdApi::Call(const std::string& method, const std::string& path,
                                           const nlohmann::json& body) const {
  const bool only_once = method != "GET" && !changes_are_idempotent;
  const size_t first = *preferred;
  std::string errors;
  for (size_t i = 0; i < urls.size(); ++i) {
    const size_t member = (first + i) % urls.size();
    const std::string& url = urls[member];
    // A member that hangs, or refuses our certificate, would leave the change's outcome unknown.
    if (only_once) {
      const auto pong = fetch({.url = url + "/pd/api/v1/ping", .timeout = timeout});
      if (IsOutage(pong)) {
        errors += "; " + OutageText(url, pong);
        continue;
      }
    }
    const auto response = fetch({.method = method,
                                 .url = url + path,
                                 .body = body.is_null() ? "" : DumpJson(body, -1),
                                 .timeout = timeout});
    if (!IsOutage(response)) {
      *preferred = member;
      return JsonOf(*response, url + path);
    }
    if (LeaderSaysTryAgain(response)) {
      *preferred = member;
      return Unavailable("{}", OutageText(url, response));
    }
    if (only_once && MayHaveRun(response)) {
      return protocol::WithReason(protocol::Reasons::OUTCOME_UNKNOWN,
                                  absl::UnknownError("the change may or may not have been made: " +
                                                     OutageText(url, response)));
    }
    errors += "; " + OutageText(url, response);
  }
  return Unavailable("no PD member answers{}", errors);
}

absl::StatusOr<nlohmann::json> PdApi::Read(const std::string& path) const {
  return Call("GET", path, nullptr);
}

absl::StatusOr<std::string> PdApi::Change(const std::string& method, const std::string& path,
                                          const nlohmann::json& body, bool as_json) const {
  ASSIGN_OR_RETURN(const nlohmann::json reply, Call(method, path, body));
  return as_json ? "{\"ok\":true}\n" : CellOf(reply) + "\n";
}

const nlohmann::json& MemberOf(const nlohmann::json& object, const char* name) {
  static const auto* const kNull = new nlohmann::json();
  const auto it = object.find(name);
  return it == object.end() ? *kNull : *it;
}

uint64_t NumberAt(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = MemberOf(object, name);
  return value.is_number_unsigned() ? value.get<uint64_t>() : 0;
}

std::string TextAt(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = MemberOf(object, name);
  return value.is_string() ? value.get<std::string>() : "";
}

std::string ListOf(const nlohmann::json& values) {
  std::string text;
  for (const nlohmann::json& value : values) text += (text.empty() ? "" : ", ") + CellOf(value);
  return text;
}

std::string CellOf(const nlohmann::json& value) {
  if (value.is_null()) return "-";
  return value.is_string() ? Printable(value.get<std::string>()) : DumpJson(value, -1);
}

std::string Indented(const nlohmann::json& value) { return DumpJson(value, 2) + "\n"; }

absl::Status RetryWhileUnavailable(Threads* threads, Duration limit,
                                   absl::FunctionRef<absl::Status()> attempt) {
  constexpr Duration kMinPause = std::chrono::milliseconds(50), kMaxPause = 10 * kMinPause;
  const MonotonicTime deadline = threads->clock().Now() + limit;
  for (Duration pause = kMinPause;; pause = std::min(2 * pause, kMaxPause)) {
    absl::Status status = attempt();
    if (!absl::IsUnavailable(status) || threads->clock().Now() >= deadline) return status;
    threads->Sleep(pause);
  }
}

}  // namespace tikv::client
