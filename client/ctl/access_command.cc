#include "client/ctl/access_command.h"

#include <nlohmann/json.hpp>

#include "client/admin/typed_key.h"
#include "client/ctl/cluster_status.h"
#include "client/ctl/data_format.h"
#include "lib/base/bytes.h"
#include "lib/base/percent.h"
#include "lib/base/status.h"
#include "lib/config/units.h"

namespace tikv::client {
namespace {

using nlohmann::json;

// JSON cannot carry every byte, so those that were typed as they are get encoded too.
absl::StatusOr<json> EncodedPrefixes(const std::vector<std::string>& typed) {
  json prefixes = json::array();
  for (const std::string& prefix : typed) {
    if (LooksPrinted(prefix))
      return InvalidArgument(
          "the prefix \"{}\" is ambiguous: write a byte as %NN, and a backslash as %5C", prefix);
    for (size_t i = 0; i < prefix.size(); ++i) {
      if (prefix[i] != '%' || Unhex(prefix.substr(i + 1, 2)).value_or("").size() == 1) continue;
      return InvalidArgument("the prefix \"{}\" is malformed: write a percent sign as %25",
                             Printable(prefix));
    }
    prefixes.push_back(PercentEncode(prefix, [](char c) { return c >= ' ' && c <= '~'; }));
  }
  return prefixes;
}

absl::StatusOr<json> LimitsOf(const AccessCommand& command) {
  json limits = json::object();
  if (!command.rate.empty()) {
    const std::optional<uint64_t> rate = ParseDecimal(command.rate);
    if (!rate) return InvalidArgument("--rate must be a whole number of request units a second");
    limits["rate"] = *rate;
  }
  if (!command.quota.empty()) {
    const absl::StatusOr<config::Size> quota = config::ParseSize(command.quota);
    RETURN_IF_ERROR(Annotate(quota.status(), "--quota"));
    limits["quota_bytes"] = quota->bytes;
  }
  return limits;
}

std::string GrantedKeysText(const json& grant) {
  std::string text;
  for (const auto& [member, label] : {std::pair("keyspaces", "keyspace"),
                                      {"prefixes", "txn"},
                                      {"raw_prefixes", "raw"},
                                      {"etcd_prefixes", "etcd"}}) {
    for (const json& item : MemberOf(grant, member)) {
      text += fmt::format("{}{}:{}", text.empty() ? "" : " ", label, CellOf(item));
    }
  }
  if (MemberOf(grant, "open_scans") == true) text += " (open scans)";
  if (MemberOf(grant, "read_only") == true) text += " (read-only)";
  return text.empty() ? "-" : text;
}

std::string GrantStateText(const json& entry) {
  if (MemberOf(MemberOf(entry, "usage"), "over_quota") == true) return "over quota";
  // A tenant that uses its whole rate always has a little.
  if (NumberAt(MemberOf(entry, "usage"), "debt_ms") >= 1000) return "in debt";
  return MemberOf(entry, "ready") == true ? "ready" : "pending";
}

std::string StorageUseText(const json& grant, const json& usage) {
  if (MemberOf(grant, "role") != "tenant") return "-";
  const uint64_t quota = NumberAt(grant, "quota_bytes");
  return HumanBytes(NumberAt(usage, "bytes")) + (quota == 0 ? "" : " of " + HumanBytes(quota));
}

std::string RateUseText(const json& grant, const json& usage) {
  if (MemberOf(grant, "role") != "tenant") return "-";
  const json& used = MemberOf(usage, "units_per_second");
  const uint64_t rate = NumberAt(grant, "rate");
  return fmt::format("{:.0f}{}", used.is_number() ? used.get<double>() : 0.0,
                     rate == 0 ? "" : fmt::format(" of {}", rate));
}

std::string RegionUseText(const json& grant, const json& usage) {
  if (MemberOf(grant, "role") != "tenant") return "-";
  const uint64_t limit = NumberAt(usage, "region_limit");
  return fmt::format("{}{}", NumberAt(usage, "regions"),
                     limit == 0 ? "" : fmt::format(" of {}", limit));
}

std::string DebtText(const json& usage) {
  const uint64_t debt_ms = NumberAt(usage, "debt_ms");
  return debt_ms == 0 ? "-" : fmt::format("{:.1f}s", static_cast<double>(debt_ms) / 1000);
}

std::string RefusalsText(const json& usage) {
  json counts = json::array();
  for (const char* reason : {"rights", "rate", "quota"}) {
    const uint64_t count = NumberAt(MemberOf(usage, "refused"), reason);
    if (count > 0) counts.push_back(fmt::format("{} {}", reason, count));
  }
  return counts.empty() ? "0" : ListOf(counts);
}

std::string GrantsTable(const json& entries) {
  std::vector<std::vector<std::string>> rows = {{"NAME", "ROLE", "STATE", "STORAGE", "REGIONS",
                                                 "UNITS/S", "DEBT", "REQUESTS", "DELAYED",
                                                 "REFUSED", "KEYS"}};
  for (const json& entry : entries) {
    const json& grant = MemberOf(entry, "grant");
    const json& usage = MemberOf(entry, "usage");
    rows.push_back({CellOf(MemberOf(entry, "name")), CellOf(MemberOf(grant, "role")),
                    GrantStateText(entry), StorageUseText(grant, usage),
                    RegionUseText(grant, usage), RateUseText(grant, usage), DebtText(usage),
                    CellOf(MemberOf(usage, "requests")), CellOf(MemberOf(usage, "delayed")),
                    RefusalsText(usage), GrantedKeysText(grant)});
  }
  return Align(rows);
}

absl::StatusOr<json> FetchAccess(const PdApi& pd, const char* path) {
  absl::StatusOr<json> access = pd.Read(path);
  if (!PdAnswered(access.status(), 404)) return access;
  return FailedPrecondition("this PD has no access control: upgrade the cluster");
}

absl::StatusOr<std::string> DescribeGrantChange(const PdApi& pd, const char* verb,
                                                const std::string& name) {
  ASSIGN_OR_RETURN(const json access, FetchAccess(pd, kAccessSummaryPath));
  const std::string mode = CellOf(MemberOf(access, "mode"));
  return fmt::format(
      "{} the grant of \"{}\".{}", verb, Printable(name),
      mode == "enforce" ? "" : " Nothing is refused while the mode is " + mode + ".");
}

absl::StatusOr<std::string> SendGrant(const PdApi& pd, const AccessCommand& command,
                                      const char* method, const json& grant) {
  const std::string path = GrantPath(command.name);
  ASSIGN_OR_RETURN(const std::string sentence, DescribeGrantChange(pd, "Set", command.name));
  RETURN_IF_ERROR(pd.Call(method, path, grant).status());
  return command.WhenInForce(pd, sentence, {{"name", command.name}, {"grant", grant}}, path);
}

}  // namespace

absl::StatusOr<json> GrantOf(const AccessCommand& command) {
  ASSIGN_OR_RETURN(json grant, LimitsOf(command));
  grant["role"] = command.role;
  grant["keyspaces"] = command.keyspaces;
  grant["open_scans"] = command.open_scans;
  if (command.read_only) grant["read_only"] = true;  // A PD of 0.2.0 refuses the key.
  ASSIGN_OR_RETURN(grant["prefixes"], EncodedPrefixes(command.prefixes));
  ASSIGN_OR_RETURN(grant["raw_prefixes"], EncodedPrefixes(command.raw_prefixes));
  ASSIGN_OR_RETURN(grant["etcd_prefixes"], EncodedPrefixes(command.etcd_prefixes));
  return grant;
}

std::string FormatAccess(const json& access) {
  std::string text = fmt::format("Mode: {}\n", CellOf(MemberOf(access, "mode")));
  for (const auto& [member, label] :
       {std::pair("stores_behind", "Stores"), {"stores_unreachable", "Unreachable stores"}}) {
    const json& ids = MemberOf(access, member);
    if (!ids.empty())
      text += fmt::format("{} that have not confirmed it: {}\n", label, ListOf(ids));
  }
  if (const absl::Status known = CheckTableKnown(access); !known.ok()) {
    return fmt::format("{}{}.\n", text, Message(known));
  }
  const json& entries = MemberOf(access, "grants");
  if (entries.empty()) return text + "There are no grants.\n";
  if (MemberOf(access, "mode") == "log")
    text += "In this mode, requests that count as refused are served.\n";
  return text + "\n" + GrantsTable(entries);
}

absl::StatusOr<std::string> ShowAccess(const PdApi& pd, const AccessCommand& command) {
  ASSIGN_OR_RETURN(const json access, FetchAccess(pd, kAccessPath));
  return command.json ? Indented(access) : FormatAccess(access);
}

absl::StatusOr<std::string> ShowGrant(const PdApi& pd, const AccessCommand& command) {
  ASSIGN_OR_RETURN(const json entry, pd.Read(GrantPath(command.name)));
  return command.json ? Indented(entry) : GrantsTable(json::array({entry}));
}

absl::StatusOr<std::string> SetAccessMode(const PdApi& pd, const AccessCommand& command) {
  const json body = {{"mode", command.mode}};
  RETURN_IF_ERROR(PutAccessMode(pd, command.mode));
  return command.WhenInForce(pd, "The mode is " + command.mode + ".", body,
                             command.mode == "enforce" ? kAccessSummaryPath : "");
}

absl::StatusOr<std::string> SetGrant(const PdApi& pd, const AccessCommand& command) {
  ASSIGN_OR_RETURN(const json grant, GrantOf(command));
  return SendGrant(pd, command, "PUT", grant);
}

absl::StatusOr<std::string> SetGrantLimits(const PdApi& pd, const AccessCommand& command) {
  ASSIGN_OR_RETURN(const json limits, LimitsOf(command));
  if (limits.empty()) return InvalidArgument("give --rate, --quota or both; 0 removes a limit");
  return SendGrant(pd, command, "PATCH", limits);
}

absl::StatusOr<std::string> RevokeGrant(const PdApi& pd, const AccessCommand& command) {
  ASSIGN_OR_RETURN(const std::string sentence, DescribeGrantChange(pd, "Revoked", command.name));
  RETURN_IF_ERROR(pd.Call("DELETE", GrantPath(command.name), nullptr).status());
  return command.WhenInForce(pd, sentence, {{"revoked", command.name}});
}

}  // namespace tikv::client
