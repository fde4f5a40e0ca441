#include "pd/core/grant_json.h"

#include <absl/strings/ascii.h>

#include "lib/base/bytes.h"
#include "lib/base/percent.h"
#include "lib/base/status.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

using GrantValue = nlohmann::ordered_json;
using GrantPrefixes = google::protobuf::RepeatedPtrField<std::string>;

std::string GrantRoleName(Grant::Role role) {
  return absl::AsciiStrToLower(Grant::Role_Name(role));
}

// Stricter than a URL's decoder: a mistyped prefix would grant other keys.
absl::StatusOr<std::string> UnescapePrefix(std::string_view text) {
  std::string prefix;
  for (size_t at = text.find('%'); at != std::string_view::npos; at = text.find('%')) {
    const std::optional<std::string> byte = Unhex(text.substr(at + 1, 2));
    if (!byte || byte->empty()) return InvalidArgument("expected two hex digits after %");
    prefix.append(text.substr(0, at)).append(*byte);
    text.remove_prefix(at + 3);
  }
  return prefix.append(text);
}

absl::Status CheckGrantList(const GrantValue& list) {
  if (list.is_array() && list.size() <= size_t{protocol::kMaxGrantItems}) return absl::OkStatus();
  return InvalidArgument("expected a list of at most {} items", protocol::kMaxGrantItems);
}

absl::Status ParseGrantPrefixes(const GrantValue& list, GrantPrefixes* out) {
  RETURN_IF_ERROR(CheckGrantList(list));
  for (const GrantValue& item : list) {
    if (!item.is_string()) return InvalidArgument("expected a list of strings");
    ASSIGN_OR_RETURN(*out->Add(), UnescapePrefix(item.get_ref<const std::string&>()));
  }
  return absl::OkStatus();
}

absl::Status ParseGrantKeyspaces(const GrantValue& list, KeyspaceByName find, Grant* grant) {
  RETURN_IF_ERROR(CheckGrantList(list));
  for (const GrantValue& item : list) {
    std::optional<uint64_t> id = AsUint(item);
    if (item.is_string()) {
      const auto& name = item.get_ref<const std::string&>();
      const absl::StatusOr<Keyspace> found = find(name);
      if (!found.ok()) return InvalidArgument("keyspace {} does not exist", name.substr(0, 256));
      id = found->id();
    }
    if (!id || *id > KeyspaceTable::kMaxId) return InvalidArgument("expected names or ids");
    grant->add_keyspaces(static_cast<uint32_t>(*id));
  }
  return absl::OkStatus();
}

absl::Status ParseGrantRole(const GrantValue& value, Grant* grant) {
  for (const Grant::Role role : {Grant::TENANT, Grant::MONITOR, Grant::ADMIN}) {
    if (value != GrantValue(GrantRoleName(role))) continue;
    grant->set_role(role);
    return absl::OkStatus();
  }
  return InvalidArgument("expected tenant, monitor or admin");
}

absl::Status ParseGrantItem(const std::string& key, const GrantValue& value,
                            KeyspaceByName find_keyspace, Grant* grant) {
  if (key == "role") return ParseGrantRole(value, grant);
  if (key == "prefixes") return ParseGrantPrefixes(value, grant->mutable_prefixes());
  if (key == "raw_prefixes") return ParseGrantPrefixes(value, grant->mutable_raw_prefixes());
  if (key == "etcd_prefixes") return ParseGrantPrefixes(value, grant->mutable_etcd_prefixes());
  if (key == "keyspaces") return ParseGrantKeyspaces(value, find_keyspace, grant);
  if (key == "open_scans" || key == "read_only") {
    if (!value.is_boolean()) return InvalidArgument("expected true or false");
    const bool on = value.get<bool>();
    key == "open_scans" ? grant->set_open_scans(on) : grant->set_read_only(on);
    return absl::OkStatus();
  }
  if (key != "rate" && key != "quota_bytes") return InvalidArgument("unknown key");
  const std::optional<uint64_t> limit = AsUint(value);
  if (!limit) return InvalidArgument("expected a whole number that is not negative");
  key == "rate" ? grant->set_rate(*limit) : grant->set_quota_bytes(*limit);
  return absl::OkStatus();
}

GrantValue GrantPrefixesJson(const GrantPrefixes& prefixes) {
  GrantValue list = GrantValue::array();
  for (const std::string& prefix : prefixes) {
    list.push_back(PercentEncode(prefix, [](char c) { return c >= ' ' && c <= '~' && c != '%'; }));
  }
  return list;
}

}  // namespace

absl::StatusOr<Grant> ParseGrant(const std::string& name, const GrantValue& json,
                                 KeyspaceByName find_keyspace) {
  const std::string shown = name.substr(0, protocol::kMaxGrantNameBytes);
  if (!json.is_object()) return InvalidArgument("{}: expected an object", shown);
  Grant grant;
  grant.set_name(name);
  for (const auto& [key, value] : json.items()) {
    const absl::Status s = ParseGrantItem(key, value, find_keyspace, &grant);
    if (!s.ok()) return Annotate(s, fmt::format("{}: {}", shown, key.substr(0, 64)));
  }
  return grant;
}

GrantValue GrantJson(const Grant& grant, const std::map<uint32_t, std::string>& keyspace_names) {
  GrantValue keyspaces = GrantValue::array();
  for (const uint32_t id : grant.keyspaces()) {
    const auto name = keyspace_names.find(id);
    keyspaces.push_back(name == keyspace_names.end() ? GrantValue(id) : GrantValue(name->second));
  }
  GrantValue json = {{"role", GrantRoleName(grant.role())},
                     {"prefixes", GrantPrefixesJson(grant.prefixes())},
                     {"raw_prefixes", GrantPrefixesJson(grant.raw_prefixes())},
                     {"keyspaces", std::move(keyspaces)},
                     {"etcd_prefixes", GrantPrefixesJson(grant.etcd_prefixes())},
                     {"open_scans", grant.open_scans()},
                     {"rate", grant.rate()},
                     {"quota_bytes", grant.quota_bytes()}};
  // Backups keep this object, and a PD of 0.2.0 refuses keys that it does not know.
  if (grant.read_only()) json["read_only"] = true;
  return json;
}

std::string AccessModeName(AccessTable::Mode mode) {
  return absl::AsciiStrToLower(AccessTable::Mode_Name(mode));
}

}  // namespace tikv::pd
