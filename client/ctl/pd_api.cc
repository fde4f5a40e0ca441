#include "client/ctl/pd_api.h"

#include <nlohmann/json.hpp>
#include <thread>

#include "client/ctl/raw_command.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

std::string DumpJson(const nlohmann::json& value, int indent) {
  return value.dump(indent, ' ', /*ensure_ascii=*/false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

// PD's errors are a JSON string, an object with "msg", or plain text.
absl::Status RefusalOf(const http::Response& response) {
  const nlohmann::json body = nlohmann::json::parse(response.body, nullptr, false);
  const nlohmann::json& text = body.is_string() ? body : MemberOf(body, "msg");
  std::string message = text.is_string() ? text.get<std::string>() : response.body.substr(0, 500);
  while (message.ends_with('\n')) message.pop_back();
  if (response.status == 403) return PermissionDenied("PD answered 403: {}", message);
  return FailedPrecondition("PD answered {}: {}", response.status, message);
}

bool PdAnswered(const absl::Status& status, int http_status) {
  return Message(status).starts_with(fmt::format("PD answered {}", http_status));
}

absl::StatusOr<nlohmann::json> PdApi::Call(const std::string& method, const std::string& path,
                                           const nlohmann::json& body) const {
  std::string errors;
  for (const std::string& url : urls) {
    const auto response = client->Fetch({.method = method,
                                         .url = url + path,
                                         .body = body.is_null() ? "" : DumpJson(body, -1),
                                         .timeout = timeout});
    if (!response.ok()) {
      errors += fmt::format("; {}: {}", url, Message(response.status()));
      continue;
    }
    nlohmann::json reply = nlohmann::json::parse(response->body, nullptr, false);
    if (response->status == 200 && !reply.is_discarded()) return reply;
    if (response->status == 200) return Internal("{}{} returned invalid JSON", url, path);
    const absl::Status refusal = RefusalOf(*response);
    if (response->status != 503) return refusal;
    errors += fmt::format("; {}: {}", url, Message(refusal));  // This member knows no leader.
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

absl::Status RetryWhileUnavailable(std::chrono::milliseconds limit,
                                   absl::FunctionRef<absl::Status()> attempt) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  for (;;) {
    absl::Status status = attempt();
    if (!absl::IsUnavailable(status) || std::chrono::steady_clock::now() >= deadline) return status;
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
}

}  // namespace tikv::client
