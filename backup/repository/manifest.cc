#include "backup/repository/manifest.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/time/time.h>

#include "client/txn/context.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(BackupPart, meta_sha256, size, checksum)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Manifest, cluster_id, name, api_version, ts, parent,
                                                parent_ts, exact, unversioned_change, key_check,
                                                keyspaces, parts, only, requested, details_sha256,
                                                last_deletion_ts, base, check_next, history,
                                                logs_changes, store_starts, restored_from, primary,
                                                generation, has_etcd_keys)

namespace {

std::string DigestOf(const nlohmann::json& body) {
  return Hex(encryption::Sha256::Of(JsonText(body, -1)));
}

}  // namespace

std::string JsonText(const nlohmann::json& json, int indent) {
  return json.dump(indent, ' ', false, nlohmann::json::error_handler_t::replace);
}

nlohmann::json ParseShallow(const std::string& text) {
  return nlohmann::json::parse(text, [](int depth, auto, const auto&) { return depth < 16; });
}

absl::Status CheckBackupName(const std::string& name) {
  const auto allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  if (!name.empty() && name.size() <= 128 && !name.starts_with('.') &&
      std::ranges::all_of(name, allowed))
    return absl::OkStatus();
  return InvalidArgument(
      "a backup's name has up to 128 letters, digits, dashes, underscores and dots, and does not "
      "begin with a dot");
}

std::string Manifest::Encode() const {
  const nlohmann::json body = *this;
  return JsonText({{"format", FormatOfGeneration(generation)},
                   {"backup", body},
                   {"sha256", DigestOf(body)}},
                  2) +
         "\n";
}

absl::StatusOr<Manifest> Manifest::Decode(const std::string& text) {
  try {
    const nlohmann::json json = ParseShallow(text);
    if (json.at("format") < 1 || json.at("format") > kBackupFormat)
      return Unimplemented("its manifest has a format that this version does not know");
    const int format = FormatOfGeneration(json.at("backup").value("generation", uint64_t{0}));
    if (json.at("sha256") != DigestOf(json.at("backup")) || json.at("format") > format)
      return DataLoss("its manifest was altered");
    return json.at("backup").get<Manifest>();
  } catch (const nlohmann::json::exception&) {
    return DataLoss("its manifest is truncated or malformed");
  }
}

uint64_t Manifest::Size() const {
  uint64_t size = 0;
  for (const auto& [kind, part] : parts) size += part.size;
  return size;
}

uint64_t Manifest::Keys() const {
  uint64_t keys = 0;
  for (const auto& [kind, part] : parts) keys += kind == kChangedPart ? 0 : part.checksum.keys;
  return keys;
}

std::string TimeText(uint64_t ts) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ",
                          absl::FromUnixMillis(static_cast<int64_t>(PhysicalMs(ts))),
                          absl::UTCTimeZone());
}

absl::StatusOr<uint64_t> ParseTime(const std::string& text) {
  if (uint64_t ts = 0; absl::SimpleAtoi(text, &ts) && ts != 0) return ts;
  absl::Time time;
  const bool parsed = absl::ParseTime(absl::RFC3339_full, text, &time, nullptr);
  const int64_t ms = absl::ToUnixMillis(time);
  if (parsed && ms > 0 && ms < (INT64_MAX >> kLogicalBits))
    return (static_cast<uint64_t>(ms + 1) << kLogicalBits) - 1;
  return InvalidArgument(
      "\"{}\" is neither a timestamp nor a time with its zone, such as 2026-01-02T15:04:05Z", text);
}

}  // namespace tikv::client
