#include "client/ctl/keyspace_command.h"

#include <algorithm>
#include <cctype>
#include <ctime>
#include <nlohmann/json.hpp>

#include "client/admin/access_api.h"
#include "client/ctl/cluster_status.h"
#include "client/ctl/data_format.h"
#include "lib/base/status.h"
#include "lib/config/units.h"

namespace tikv::client {
namespace {

using nlohmann::json;

absl::Status CheckKeyspaceName(const std::string& name) {
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-'; };
  if (!name.empty() && std::ranges::all_of(name, allowed)) return absl::OkStatus();
  return InvalidArgument("\"{}\" is not a keyspace name: use letters, digits, '-' and '_'",
                         Printable(name));
}

absl::StatusOr<json> CallKeyspace(const PdApi& pd, const char* method, const std::string& name,
                                  const std::string& suffix = "", const json& body = nullptr) {
  RETURN_IF_ERROR(CheckKeyspaceName(name));
  absl::StatusOr<json> reply = pd.Call(method, KeyspacePath(name) + suffix, body);
  if (!Message(reply.status()).ends_with("keyspace does not exist")) return reply;
  return NotFound("keyspace does not exist: {}", name);
}

std::string UnixTimeText(uint64_t seconds) {
  const auto time = static_cast<time_t>(seconds);
  std::tm utc{};
  if (seconds == 0 || gmtime_r(&time, &utc) == nullptr) return "-";
  char text[64];
  return {text, std::strftime(text, sizeof(text), "%FT%TZ", &utc)};
}

std::string PurgeTimeText(const json& keyspace) {
  return UnixTimeText(NumberAt(MemberOf(keyspace, "deletion"), "after"));
}

std::string KeyspacesTable(const json& keyspaces) {
  std::vector<std::vector<std::string>> rows = {
      {"ID", "NAME", "STATE", "GC", "CREATED", "DELETE AFTER"}};
  std::string notes;
  for (const json& keyspace : keyspaces) {
    if (const std::string wait = TextAt(MemberOf(keyspace, "deletion"), "waiting_for");
        !wait.empty()) {
      notes += fmt::format("{}: the deletion waits: {}\n", CellOf(MemberOf(keyspace, "name")),
                           Printable(wait));
    }
    rows.push_back({CellOf(MemberOf(keyspace, "id")), CellOf(MemberOf(keyspace, "name")),
                    CellOf(MemberOf(keyspace, "state")), HasOwnGc(keyspace) ? "own" : "shared",
                    UnixTimeText(NumberAt(keyspace, "created_at")), PurgeTimeText(keyspace)});
  }
  return Align(rows) + (notes.empty() ? "" : "\n" + notes);
}

absl::StatusOr<std::string> SetKeyspaceState(const PdApi& pd, const KeyspaceCommand& command,
                                             const char* state) {
  ASSIGN_OR_RETURN(json keyspace, CallKeyspace(pd, "GET", command.name));
  if (AwaitsDeletion(keyspace)) {
    return FailedPrecondition("keyspace {} is being deleted; see `tikv-ctl keyspace undelete`",
                              command.name);
  }
  ASSIGN_OR_RETURN(keyspace, CallKeyspace(pd, "PUT", command.name, "/state", {{"state", state}}));
  return command.WhenInForce(pd, fmt::format("Keyspace {} is {}.", command.name, state), keyspace);
}

}  // namespace

absl::StatusOr<uint32_t> FindKeyspaceId(const PdApi& pd, const std::string& name) {
  ASSIGN_OR_RETURN(const json keyspace, CallKeyspace(pd, "GET", name));
  const json& id = MemberOf(keyspace, "id");
  if (!id.is_number_unsigned() || id >= 1 << 24) return Internal("PD sent an invalid keyspace id");
  return id.get<uint32_t>();
}

absl::StatusOr<std::string> ListKeyspaces(const PdApi& pd, const KeyspaceCommand& command) {
  ASSIGN_OR_RETURN(const json list, pd.Read(kKeyspacesPath));
  return command.json ? Indented(list) : KeyspacesTable(MemberOf(list, "keyspaces"));
}

absl::StatusOr<std::string> ShowKeyspace(const PdApi& pd, const KeyspaceCommand& command) {
  ASSIGN_OR_RETURN(const json keyspace, CallKeyspace(pd, "GET", command.name));
  return command.json ? Indented(keyspace) : KeyspacesTable(json::array({keyspace}));
}

absl::StatusOr<std::string> CreateKeyspace(const PdApi& pd, const KeyspaceCommand& command) {
  RETURN_IF_ERROR(CheckKeyspaceName(command.name));
  json body = {{"name", command.name}};
  if (!command.shared_gc) body["config"][kGcTypeItem] = kOwnGcType;
  ASSIGN_OR_RETURN(const json keyspace, pd.Call("POST", kKeyspacesPath, body));
  if (command.json) return Indented(keyspace);
  return fmt::format("Created keyspace {} with id {}.\n", command.name, NumberAt(keyspace, "id"));
}

absl::StatusOr<std::string> EnableKeyspace(const PdApi& pd, const KeyspaceCommand& command) {
  return SetKeyspaceState(pd, command, "enabled");
}

absl::StatusOr<std::string> DisableKeyspace(const PdApi& pd, const KeyspaceCommand& command) {
  return SetKeyspaceState(pd, command, "disabled");
}

absl::StatusOr<std::string> DeleteKeyspace(const PdApi& pd, const KeyspaceCommand& command) {
  const absl::StatusOr<Duration> grace = config::ParseDuration(command.grace);
  RETURN_IF_ERROR(Annotate(grace.status(), "--grace"));
  const int64_t seconds = std::chrono::ceil<std::chrono::seconds>(*grace).count();
  ASSIGN_OR_RETURN(const json keyspace, CallKeyspace(pd, "DELETE", command.name,
                                                     fmt::format("?grace_seconds={}", seconds)));
  const std::string sentence =
      fmt::format("Keyspace {} is closed, and PD deletes its data after {}.{}", command.name,
                  PurgeTimeText(keyspace),
                  seconds > 0 ? " Until then, `tikv-ctl keyspace undelete` brings it back." : "");
  return command.WhenInForce(pd, sentence, keyspace);
}

absl::StatusOr<std::string> UndeleteKeyspace(const PdApi& pd, const KeyspaceCommand& command) {
  ASSIGN_OR_RETURN(const json keyspace, CallKeyspace(pd, "POST", command.name, "/undelete"));
  return command.WhenInForce(pd, fmt::format("Keyspace {} is enabled.", command.name), keyspace);
}

}  // namespace tikv::client
