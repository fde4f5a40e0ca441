#include "pd/core/placement_rule.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include <algorithm>
#include <array>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

using Json = nlohmann::ordered_json;

// In the order of the enumerators.
using EnumNames = std::array<std::string_view, 4>;
constexpr EnumNames kRoleNames = {"voter", "leader", "follower", "learner"};
constexpr EnumNames kConstraintOps = {"in", "notIn", "exists", "notExists"};

// Leaves `*out` alone if the member is missing or null.
template <class T>
absl::Status ReadRuleField(const Json& object, const std::string& name, T* out) {
  const auto it = object.find(name);
  if (it == object.end() || it->is_null()) return absl::OkStatus();
  const char* expected = nullptr;
  if constexpr (std::is_same_v<T, bool>) {
    if (!it->is_boolean()) expected = "true or false";
  } else if constexpr (std::is_same_v<T, int64_t>) {
    const bool too_large = it->is_number_unsigned() && it->get<uint64_t>() > INT64_MAX;
    if (!it->is_number_integer() || too_large) expected = "a 64-bit integer";
  } else if constexpr (std::is_same_v<T, std::string>) {
    if (!it->is_string()) expected = "a string";
  } else if (!it->is_array() ||
             !std::all_of(it->begin(), it->end(), [](const Json& j) { return j.is_string(); })) {
    expected = "a list of strings";
  }
  if (expected != nullptr) return InvalidRule(fmt::format("{} should be {}", name, expected));
  *out = it->get<T>();
  return absl::OkStatus();
}

template <class Enum>
absl::Status ReadRuleEnum(const Json& object, const char* name, const EnumNames& names, Enum* out) {
  std::string text;
  RETURN_IF_ERROR(ReadRuleField(object, name, &text));
  const auto it = std::find(names.begin(), names.end(), text);
  if (it == names.end()) return InvalidRule(fmt::format("invalid {} {}", name, text.substr(0, 64)));
  *out = static_cast<Enum>(it - names.begin());
  return absl::OkStatus();
}

// A misspelt constraint would silently put data in the wrong place.
absl::Status CheckRuleFields(const Json& object, std::initializer_list<std::string_view> known) {
  if (!object.is_object()) return InvalidRule("expected a JSON object");
  for (const auto& item : object.items()) {
    if (std::find(known.begin(), known.end(), item.key()) == known.end()) {
      return InvalidRule("unknown field " + item.key().substr(0, 64));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckRuleLimit(size_t size, size_t limit, std::string_view what) {
  return size <= limit ? absl::OkStatus()
                       : InvalidRule(fmt::format("more than {} {}", limit, what));
}

absl::Status ReadRuleKey(const Json& json, const char* name, std::string* out) {
  std::string text;
  RETURN_IF_ERROR(ReadRuleField(json, name, &text));
  std::optional<std::string> key = Unhex(text);
  if (!key) {
    return InvalidArgument("[PD:hex:ErrHexDecodingString]decode string {} error",
                           text.substr(0, 64));
  }
  *out = *std::move(key);
  return absl::OkStatus();
}

absl::Status ReadRuleScope(const Json& json, const std::string& group, PlacementRule* rule) {
  RETURN_IF_ERROR(ReadRuleKey(json, "start_key", &rule->start));
  RETURN_IF_ERROR(ReadRuleKey(json, "end_key", &rule->end));
  if (!rule->end.empty() && rule->end <= rule->start) {
    return InvalidRule("endKey should be greater than startKey");
  }
  RETURN_IF_ERROR(ReadRuleField(json, "group_id", &rule->group));
  if (rule->group.empty()) rule->group = group;
  RETURN_IF_ERROR(CheckGroupId(rule->group));
  if (!group.empty() && rule->group != group) {
    return InvalidRule(fmt::format("rule group {} does not match group ID {}", rule->group, group));
  }
  RETURN_IF_ERROR(ReadRuleField(json, "id", &rule->id));
  if (rule->id.empty()) return InvalidRule("ID should not be empty");
  RETURN_IF_ERROR(CheckRuleLimit(rule->id.size(), PlacementRule::kMaxIdBytes, "bytes in the ID"));
  RETURN_IF_ERROR(ReadRuleField(json, "index", &rule->index));
  return ReadRuleField(json, "override", &rule->overrides);
}

absl::Status ReadRuleReplicas(const Json& json, PlacementRule* rule) {
  RETURN_IF_ERROR(ReadRuleEnum(json, "role", kRoleNames, &rule->role));
  int64_t count = 0;
  RETURN_IF_ERROR(ReadRuleField(json, "count", &count));
  if (count <= 0) return InvalidRule(fmt::format("invalid count {}", count));
  rule->count = static_cast<size_t>(count);
  RETURN_IF_ERROR(CheckRuleLimit(rule->count, PlacementRule::kMaxCount, "replicas"));
  if (rule->role == RuleRole::kLeader && count > 1) {
    return InvalidRule(fmt::format("define multiple leaders by count {}", count));
  }
  bool witness = false;
  RETURN_IF_ERROR(ReadRuleField(json, "is_witness", &witness));
  return witness ? InvalidRule("witnesses are not supported") : absl::OkStatus();
}

absl::Status ReadRuleConstraints(const Json& json, PlacementRule* rule) {
  const auto list = json.find("label_constraints");
  if (list == json.end() || list->is_null()) return absl::OkStatus();
  if (!list->is_array()) return InvalidRule("label_constraints should be a list");
  RETURN_IF_ERROR(CheckRuleLimit(list->size(), PlacementRule::kMaxConstraints, "constraints"));
  for (const Json& item : *list) {
    LabelConstraint& constraint = rule->constraints.emplace_back();
    RETURN_IF_ERROR(CheckRuleFields(item, {"key", "op", "values"}));
    RETURN_IF_ERROR(ReadRuleEnum(item, "op", kConstraintOps, &constraint.op));
    RETURN_IF_ERROR(ReadRuleField(item, "key", &constraint.key));
    if (constraint.key.empty()) return InvalidRule("the key of a constraint should not be empty");
    RETURN_IF_ERROR(ReadRuleField(item, "values", &constraint.values));
    RETURN_IF_ERROR(CheckRuleLimit(constraint.values.size(), PlacementRule::kMaxValues, "values"));
  }
  return absl::OkStatus();
}

absl::Status ReadRuleIsolation(const Json& json, PlacementRule* rule) {
  std::vector<std::string>& labels = rule->location_labels;
  RETURN_IF_ERROR(ReadRuleField(json, "location_labels", &labels));
  RETURN_IF_ERROR(
      CheckRuleLimit(labels.size(), PlacementRule::kMaxLocationLabels, "location labels"));
  RETURN_IF_ERROR(ReadRuleField(json, "isolation_level", &rule->isolation_level));
  if (!rule->isolation_level.empty() && std::ranges::count(labels, rule->isolation_level) == 0) {
    return InvalidRule("isolation_level must be one of location_labels or empty");
  }
  return absl::OkStatus();
}

bool MeetsConstraint(const StoreInfo& store, const LabelConstraint& constraint) {
  using Op = LabelConstraint::Op;
  const std::string_view value = store.Label(constraint.key);
  if (constraint.op == Op::kExists) return !value.empty();
  if (constraint.op == Op::kNotExists) return value.empty();
  const bool listed =
      !value.empty() && std::count(constraint.values.begin(), constraint.values.end(), value) > 0;
  return listed == (constraint.op == Op::kIn);
}

bool ReservesStore(const metapb::StoreLabel& label) {
  const auto is = [&](const char* key) { return absl::EqualsIgnoreCase(label.key(), key); };
  return !label.value().empty() &&
         (label.key().starts_with('$') || is("engine") || is("exclusive") || is("specialUse"));
}

}  // namespace

bool PlacementRule::Matches(const StoreInfo& store) const {
  for (const metapb::StoreLabel& label : store.meta.labels()) {
    const auto names = [&](const auto& c) { return absl::EqualsIgnoreCase(c.key, label.key()); };
    if (ReservesStore(label) && std::ranges::none_of(constraints, names)) return false;
  }
  return std::ranges::all_of(constraints, [&](const auto& c) { return MeetsConstraint(store, c); });
}

bool PlacementRule::Isolates(const StoreInfo& a, const StoreInfo& b) const {
  if (isolation_level.empty()) return true;
  for (const std::string& label : location_labels) {
    if (a.Label(label) != b.Label(label)) return true;
    if (label == isolation_level) break;
  }
  return false;
}

std::vector<RulePtr> RuleGroup::OrderedRules() const {
  std::vector<RulePtr> ordered;
  for (const auto& [id, rule] : rules) ordered.push_back(rule);
  std::ranges::stable_sort(ordered, {}, [](const RulePtr& rule) { return rule->index; });
  return ordered;
}

RulePtr SealRule(PlacementRule rule) {
  Json json = RuleJson(rule);
  rule.text = json.dump(-1, ' ', false, Json::error_handler_t::replace);
  for (const char* name : {"group_id", "id", "index", "override", "start_key", "end_key"}) {
    json.erase(name);
  }
  rule.shape = json.dump(-1, ' ', false, Json::error_handler_t::replace);
  return std::make_shared<const PlacementRule>(std::move(rule));
}

absl::StatusOr<RulePtr> ParseRule(const Json& json, const std::string& group) {
  // The last four are part of upstream PD's exports and of batches.
  RETURN_IF_ERROR(CheckRuleFields(
      json, {"group_id", "id", "index", "override", "start_key", "end_key", "role", "is_witness",
             "count", "label_constraints", "location_labels", "isolation_level", "version",
             "create_timestamp", "action", "delete_by_id_prefix"}));
  PlacementRule rule;
  RETURN_IF_ERROR(ReadRuleScope(json, group, &rule));
  RETURN_IF_ERROR(ReadRuleReplicas(json, &rule));
  RETURN_IF_ERROR(ReadRuleConstraints(json, &rule));
  RETURN_IF_ERROR(ReadRuleIsolation(json, &rule));
  RulePtr sealed = SealRule(std::move(rule));
  RETURN_IF_ERROR(CheckRuleLimit(sealed->text.size(), PlacementRule::kMaxBytes, "bytes"));
  return sealed;
}

absl::StatusOr<std::map<std::string, RulePtr>> ParseGroupRules(const Json& list,
                                                               const std::string& group) {
  if (!list.is_null() && !list.is_array()) return InvalidRule("rules should be a list");
  std::map<std::string, RulePtr> rules;
  for (const Json& item : list) {
    ASSIGN_OR_RETURN(const RulePtr rule, ParseRule(item, group));
    rules[rule->id] = rule;
  }
  return rules;
}

absl::Status ParseGroupSettings(const Json& json, const std::string& prefix, RuleGroup* group) {
  RETURN_IF_ERROR(ReadRuleField(json, prefix + "index", &group->index));
  return ReadRuleField(json, prefix + "override", &group->overrides);
}

absl::Status CheckGroupId(const std::string& id) {
  if (id.empty()) return InvalidRule("group ID should not be empty");
  RETURN_IF_ERROR(CheckRuleLimit(id.size(), PlacementRule::kMaxIdBytes, "bytes in the group ID"));
  // An id from a URL may hold any bytes, and must read back from JSON as it is.
  const auto copy = ParseJson(Json(id).dump(-1, ' ', false, Json::error_handler_t::replace));
  return copy.ok() && *copy == id ? absl::OkStatus() : InvalidRule("group ID should be UTF-8");
}

absl::Status CheckRuleKeys(const PlacementRule& rule, std::string_view key_type) {
  for (const auto& [name, key] : {std::pair("start", &rule.start), std::pair("end", &rule.end)}) {
    std::string_view rest = *key;
    if (!key->empty() && key_type != "raw" && !DecodeMemcomparable(&rest)) {
      return InvalidRule(fmt::format(
          "{} key should be encoded in {} mode: use the memcomparable form, or set key-type to raw",
          name, key_type));
    }
    if (WithoutVersionSuffix(*key) != *key) {
      return InvalidRule(fmt::format("{} key lies between the versions of one key", name));
    }
  }
  return absl::OkStatus();
}

absl::Status InvalidRule(std::string_view why) {
  return InvalidArgument("[PD:placement:ErrRuleContent]invalid rule content, {}", why);
}

Json RuleJson(const PlacementRule& rule) {
  Json json = {{"group_id", rule.group}, {"id", rule.id}};
  if (rule.index != 0) json["index"] = rule.index;
  if (rule.overrides) json["override"] = true;
  json["start_key"] = absl::AsciiStrToLower(Hex(rule.start));
  json["end_key"] = absl::AsciiStrToLower(Hex(rule.end));
  json["role"] = kRoleNames[static_cast<size_t>(rule.role)];
  json["is_witness"] = false;
  json["count"] = rule.count;
  for (const LabelConstraint& c : rule.constraints) {
    Json item = {{"key", c.key}, {"op", kConstraintOps[static_cast<size_t>(c.op)]}};
    if (!c.values.empty()) item["values"] = c.values;
    json["label_constraints"].push_back(std::move(item));
  }
  if (!rule.location_labels.empty()) json["location_labels"] = rule.location_labels;
  if (!rule.isolation_level.empty()) json["isolation_level"] = rule.isolation_level;
  return json;
}

Json GroupSettingsJson(const std::string& id, const RuleGroup& group) {
  return {{"id", id}, {"index", group.index}, {"override", group.overrides}};
}

}  // namespace tikv::pd
