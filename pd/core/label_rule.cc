#include "pd/core/label_rule.h"

#include <absl/strings/escaping.h>
#include <absl/time/time.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/core/duration.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

constexpr char kKeyRangeType[] = "key-range";
// The output format of date(1), which upstream PD uses for `start_at`.
constexpr char kStartAtFormat[] = "%a %b %e %H:%M:%S UTC %Y";

absl::Status BadRule(std::string_view why) {
  return InvalidArgument("[PD:region:ErrRegionRuleContent]invalid region rule content, {}",
                         why.substr(0, 256));
}

// Go encodes a missing list or value as null.
bool IsAbsent(const nlohmann::ordered_json& object, const char* name) {
  const auto it = object.find(name);
  return it == object.end() || it->is_null();
}

absl::StatusOr<std::string> OptionalText(const nlohmann::ordered_json& object, const char* name) {
  if (IsAbsent(object, name)) return std::string();
  if (!object[name].is_string()) return BadRule(fmt::format("{} must be a string", name));
  return object[name].get<std::string>();
}

absl::Status SetExpiry(int64_t now_ms, RegionLabel* label) {
  const std::optional<int64_t> ttl_nanos = ParseDuration(label->ttl);
  if (!ttl_nanos) return BadRule("region label with invalid ttl info: " + label->ttl);
  absl::Time start = absl::FromUnixMillis(now_ms);
  if (label->start_at.empty()) {
    label->start_at = absl::FormatTime(kStartAtFormat, start, absl::UTCTimeZone());
  } else if (!absl::ParseTime(kStartAtFormat, label->start_at, &start, nullptr)) {
    return BadRule("region label with invalid ttl info: start_at must be a time like " +
                   absl::FormatTime(kStartAtFormat, absl::UnixEpoch(), absl::UTCTimeZone()));
  }
  label->expires_ms = absl::ToUnixMillis(start + absl::Nanoseconds(*ttl_nanos));
  return absl::OkStatus();
}

absl::StatusOr<RegionLabel> ParseRegionLabel(const nlohmann::ordered_json& json, int64_t now_ms) {
  RegionLabel label;
  ASSIGN_OR_RETURN(label.key, OptionalText(json, "key"));
  ASSIGN_OR_RETURN(label.value, OptionalText(json, "value"));
  ASSIGN_OR_RETURN(label.ttl, OptionalText(json, "ttl"));
  if (label.key.empty()) return BadRule("empty region label key");
  if (label.value.empty()) return BadRule("empty region label value");
  if (label.ttl.empty()) return label;
  ASSIGN_OR_RETURN(label.start_at, OptionalText(json, "start_at"));
  RETURN_IF_ERROR(SetExpiry(now_ms, &label));
  return label;
}

absl::StatusOr<std::string> ParseRangeKey(const nlohmann::ordered_json& range, const char* name) {
  const auto it = range.find(name);
  if (it == range.end() || !it->is_string()) {
    return BadRule(fmt::format("each key range needs a string {}", name));
  }
  const auto& hex = it->get_ref<const std::string&>();
  if (auto key = Unhex(hex)) return *std::move(key);
  return InvalidArgument("[PD:hex:ErrHexDecodingString]decode string {} error", hex.substr(0, 128));
}

absl::StatusOr<std::vector<KeyRange>> ParseRuleRanges(const nlohmann::ordered_json& rule) {
  if (IsAbsent(rule, "data") || !rule["data"].is_array() || rule["data"].empty()) {
    return BadRule("no key ranges");
  }
  std::vector<KeyRange> ranges;
  for (const auto& item : rule["data"]) {
    ASSIGN_OR_RETURN(std::string start, ParseRangeKey(item, "start_key"));
    ASSIGN_OR_RETURN(std::string end, ParseRangeKey(item, "end_key"));
    if (!end.empty() && end <= start) return BadRule("endKey should be greater than startKey");
    ranges.push_back({std::move(start), std::move(end)});
  }
  return ranges;
}

}  // namespace

bool RegionLabelRule::DropExpired(int64_t now_ms) {
  return std::erase_if(labels, [&](const RegionLabel& l) { return l.expires_ms <= now_ms; }) > 0;
}

absl::StatusOr<RegionLabelRule> ParseLabelRule(const nlohmann::ordered_json& json, int64_t now_ms) {
  if (!json.is_object()) return BadRule("a rule must be a JSON object");
  RegionLabelRule rule;
  ASSIGN_OR_RETURN(rule.id, OptionalText(json, "id"));
  if (rule.id.empty()) return BadRule("empty rule id");
  if (rule.id.size() > RegionLabelRule::kMaxIdBytes) {
    return BadRule(
        fmt::format("the rule id is longer than {} bytes", RegionLabelRule::kMaxIdBytes));
  }
  if (!IsAbsent(json, "index") && !json["index"].is_number_integer()) {
    return BadRule("index must be an integer");
  }
  rule.index = JsonMember(json, "index", int64_t{0});
  if (IsAbsent(json, "labels") || !json["labels"].is_array() || json["labels"].empty()) {
    return BadRule("no region labels");
  }
  if (json["labels"].size() > RegionLabelRule::kMaxLabels) {
    return BadRule(fmt::format("more than {} labels", RegionLabelRule::kMaxLabels));
  }
  for (const auto& item : json["labels"]) {
    ASSIGN_OR_RETURN(RegionLabel label, ParseRegionLabel(item, now_ms));
    rule.labels.push_back(std::move(label));
  }
  ASSIGN_OR_RETURN(const std::string type, OptionalText(json, "rule_type"));
  if (type != kKeyRangeType) return BadRule("invalid rule type: " + type);
  ASSIGN_OR_RETURN(rule.ranges, ParseRuleRanges(json));
  return rule;
}

absl::StatusOr<RegionLabelRule> ParseNewLabelRule(const nlohmann::ordered_json& json,
                                                  int64_t now_ms) {
  ASSIGN_OR_RETURN(RegionLabelRule rule, ParseLabelRule(json, now_ms));
  rule.DropExpired(now_ms);
  if (rule.labels.empty()) return BadRule("region label with expired ttl");
  return rule;
}

nlohmann::ordered_json LabelRuleJson(const RegionLabelRule& rule) {
  auto labels = nlohmann::ordered_json::array();
  for (const RegionLabel& label : rule.labels) {
    labels.push_back({{"key", label.key}, {"value", label.value}});
    if (label.ttl.empty()) continue;
    labels.back()["ttl"] = label.ttl;
    labels.back()["start_at"] = label.start_at;
  }
  auto ranges = nlohmann::ordered_json::array();
  for (const auto& [start, end] : rule.ranges) {
    ranges.push_back(
        {{"start_key", absl::BytesToHexString(start)}, {"end_key", absl::BytesToHexString(end)}});
  }
  return {{"id", rule.id},
          {"index", rule.index},
          {"labels", std::move(labels)},
          {"rule_type", kKeyRangeType},
          {"data", std::move(ranges)}};
}

std::string SerializeLabelRule(const RegionLabelRule& rule) { return LabelRuleJson(rule).dump(); }

}  // namespace tikv::pd
