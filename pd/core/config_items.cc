#include "pd/core/config_items.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/config/bind_value.h"
#include "pd/core/config_keys.h"
#include "pd/core/duration.h"

namespace tikv::pd {
namespace {

using Json = Config::Json;

constexpr std::string_view kFlatSections[] = {"schedule", "replication", "pd-server"};

const char* TypeName(const Json& v) {
  if (v.is_string()) return "string";
  if (v.is_number()) return "number";
  if (v.is_boolean()) return "bool";
  if (v.is_array()) return "array";
  return v.is_object() ? "object" : "null";
}

absl::Status WrongType(const Json& got, std::string_view section, std::string_view item,
                       std::string_view want) {
  const std::string shown = got.is_number() ? " " + got.dump() : "";
  return InvalidArgument("json: cannot unmarshal {}{} into field {}.{} of type {}", TypeName(got),
                         shown, section, item, want);
}

bool IsDuration(std::string_view item) {
  return item.ends_with("-interval") || item.ends_with("time") || item.ends_with("-timeout") ||
         item.ends_with("-reset-ts");
}

bool Bind(const Json& value, config::FieldRef field, const config::FieldOptions& options = {}) {
  const absl::StatusOr<config::Table> table = config::ParseJson(
      Json{{"value", value}}.dump(-1, ' ', false, Json::error_handler_t::replace));
  return table.ok() && config::BindValue(table->front().literal, field, options,
                                         {.durations = config::DurationStyle::kGo})
                           .empty();
}

absl::StatusOr<Json> ConvertString(std::string_view section, std::string_view item,
                                   const Json& current, const Json& value) {
  std::string word;
  if (current == "true" || current == "false") {
    if (Bind(value, &word, {.one_of = {"true", "false"}, .or_bool = true})) return Json(word);
    return WrongType(value, section, item, "bool");
  }
  const bool is_list = item == "location-labels" || item == "runtime-services";
  if (std::vector<std::string> list; is_list && Bind(value, &list)) {
    const auto first = std::ranges::find_if_not(list, [](const auto& s) { return s.empty(); });
    return Json(absl::StrJoin(first, list.end(), ","));
  }
  if (!Bind(value, &word)) return WrongType(value, section, item, "string");
  if (IsDuration(item) && (current != "" || value != "")) {  // Unset may stay unset.
    if (Duration duration; Bind(value, &duration)) return Json(FormatDuration(duration.count()));
    return InvalidArgument("time: invalid duration \"{}\"", word.substr(0, 64));
  }
  if (item != "leader-schedule-policy" && item != "replication-mode") return value;
  std::ranges::replace(word, '_', '-');
  return word.empty() ? Config::Defaults().at(std::string(section)).at(std::string(item))
                      : Json(config::Lowercase(word));
}

// `value` in the type that `current` has.
absl::StatusOr<Json> Convert(std::string_view section, std::string_view item, const Json& current,
                             const Json& value) {
  if (current.is_string()) return ConvertString(section, item, current, value);
  if (current.is_number_float()) {
    if (double number = 0; Bind(value, &number)) return Json(number);
    return WrongType(value, section, item, "float64");
  }
  if (current.is_number()) {
    if (value.is_number_unsigned()) return value;  // Also above what TOML can say.
    if (uint64_t number = 0; Bind(value, &number)) return Json(number);
    return WrongType(value, section, item, "uint64");
  }
  const bool fits = current.is_null() || value.type() == current.type();
  if (!fits) return WrongType(value, section, item, TypeName(current));
  return value;
}

absl::Status NoSuchItem(const std::string& key) {
  const size_t dot = key.find('.');
  const bool in_section = dot != key.npos && Config::Defaults().contains(key.substr(0, dot));
  std::string suggestion;
  for (const char* section : {"", "schedule.", "replication."}) {
    const std::string text = ConfigKeys().DescribeUnknown(section + key.substr(0, 128));
    if (const size_t at = text.rfind("; did you mean "); at != text.npos) {
      suggestion = text.substr(at);
    }
    if (!suggestion.empty() || dot != key.npos) break;
  }
  return InvalidArgument("config item {} not found{}", key.substr(in_section ? dot + 1 : 0, 128),
                         suggestion);
}

// The file's list adds to the default schedulers; an entry of a default type takes its place.
absl::StatusOr<Json> WithDefaultSchedulers(const Json& listed) {
  const auto is_entry = [](const Json& entry) {
    return entry.is_object() && entry.contains("type");
  };
  if (!listed.is_array() || !std::all_of(listed.begin(), listed.end(), is_entry)) {
    return WrongType(listed, "schedule", "schedulers", "array of schedulers");
  }
  Json all = listed;
  for (const Json& standard : Config::Defaults().at("schedule").at("schedulers-v2")) {
    const auto same = [&](const Json& entry) { return entry.at("type") == standard.at("type"); };
    if (std::none_of(listed.begin(), listed.end(), same)) all.push_back(standard);
  }
  return all;
}

// `value` of the older spelling `key`, as its stored key takes it.
absl::StatusOr<Json> Respelled(const std::string& key, const Json& value) {
  if (key == "schedule.schedulers") return WithDefaultSchedulers(value);
  ASSIGN_OR_RETURN(const Json disabled, ConvertString("schedule", key, "false", value));
  return Json(disabled == "false");
}

// A key with a rule that the document does not hold: a member's own, or one without effect.
absl::Status ReviewOutsider(const std::string& key, const Json& value, Config::Notes* notes) {
  const config::KeyRule::Kind kind = ConfigKeys().Find(key)->kind;
  if (kind == config::KeyRule::Kind::kWorks || kind == config::KeyRule::Kind::kRenamed) {
    return InvalidArgument(
        "config item {} cannot be changed online: set it in the file and restart", key);
  }
  return ReviewChanges(ConfigKeys(), "", Json(), Json::object({{key, value}}), notes);
}

}  // namespace

absl::Status SetItem(Json* doc, std::string_view section, const std::string& item,
                     const Json& value) {
  Json& target = doc->at(std::string(section));
  auto it = target.find(item);
  if (it == target.end()) return InvalidArgument("config item {} not found", item.substr(0, 128));
  if (it->is_object() && item == "dr-auto-sync") {
    if (!value.is_object()) return WrongType(value, section, item, "object");
    for (const auto& [key, v] : value.items()) {
      if (!it->contains(key)) return InvalidArgument("config item {} not found", key);
      ASSIGN_OR_RETURN((*it)[key], Convert(section, key, (*it)[key], v));
    }
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(*it, Convert(section, item, *it, value));
  return absl::OkStatus();
}

std::string FullKey(const std::string& key) {
  for (const std::string_view section : kFlatSections) {
    std::string full = fmt::format("{}.{}", section, key);
    if (ConfigKeys().Find(full) != nullptr) return full;
  }
  return key;
}

absl::Status SetKey(Json* doc, const std::string& key, const Json& value, Config::Notes* notes) {
  if (const std::string stored = Config::StoredKey(key); stored != key) {
    ASSIGN_OR_RETURN(const Json respelled, Respelled(key, value));
    return SetKey(doc, stored, respelled, notes);
  }
  if (key == "cluster-version") {
    if (!value.is_string()) return WrongType(value, "config", key, "string");
    ASSIGN_OR_RETURN(const Version version, Version::Parse(value.get<std::string>()));
    (*doc)[key] = version.Text();
    return absl::OkStatus();
  }
  const size_t dot = key.find('.');
  const std::string section = key.substr(0, dot), item = dot == key.npos ? "" : key.substr(dot + 1);
  if (key == "label-property.reject-leader") (*doc)[section].emplace(item, Json::array());
  if (doc->contains(section) && doc->at(section).contains(item)) {
    return SetItem(doc, section, item, value);
  }
  if (ConfigKeys().Find(key) == nullptr) return NoSuchItem(key);
  if (section != "replication-mode") return ReviewOutsider(key, value, notes);
  return SetItem(doc, section, "dr-auto-sync",
                 Json::object({{key.substr(key.rfind('.') + 1), value}}));
}

absl::Status NotAnObject(const Json& items) {
  return InvalidArgument(
      "json: cannot unmarshal {} into Go value of type map[string]interface {{}}", TypeName(items));
}

}  // namespace tikv::pd
