#include "client/backup/manifest.h"

#include <absl/strings/numbers.h>
#include <absl/time/time.h>

#include "client/txn/context.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Checksum, crc64xor, keys, bytes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(BackupPart, meta_sha256, size, checksum)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest, cluster_id, name, api_version, ts, parent, parent_ts,
                                   exact, unversioned_change, key_check, keyspaces, parts)

namespace {

constexpr int kManifestFormat = 1;

std::string JsonText(const nlohmann::json& json, int indent) {
  return json.dump(indent, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string DigestOf(const nlohmann::json& body) {
  return Hex(encryption::Sha256::Of(JsonText(body, -1)));
}

}  // namespace

std::string Checksum::Text() const {
  return fmt::format("{} keys, {} bytes, CRC {:016x}", keys, bytes, crc64xor);
}

std::string Manifest::Encode() const {
  const nlohmann::json body = *this;
  return JsonText({{"format", kManifestFormat}, {"backup", body}, {"sha256", DigestOf(body)}}, 2) +
         "\n";
}

absl::StatusOr<Manifest> Manifest::Decode(const std::string& text) {
  // Printing and copying recurse, so what lies deeper is dropped.
  const auto shallow = [](int depth, auto, const auto&) { return depth < 16; };
  try {
    const nlohmann::json json = nlohmann::json::parse(text, shallow);
    if (json.at("format") != kManifestFormat)
      return Unimplemented("its manifest has a format that this version does not know");
    if (json.at("sha256") != DigestOf(json.at("backup")))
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
