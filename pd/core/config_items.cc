#include "pd/core/config_items.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/config/literal.h"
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

bool IsSwitch(const Json& v) { return v.is_string() && (v == "true" || v == "false"); }

bool IsDuration(std::string_view item, const Json& v) {
  if (!v.is_string()) return false;
  auto ends = [&](std::string_view e) {
    return item.size() >= e.size() && item.substr(item.size() - e.size()) == e;
  };
  return ends("-interval") || ends("time") || ends("-timeout") || ends("-reset-ts");
}

// A float where an unsigned integer is wanted is a wrong type, unless it is whole.
std::optional<uint64_t> Unsigned(const Json& v) {
  if (v.is_number_unsigned()) return v.get<uint64_t>();
  if (v.is_number_integer() && v.get<int64_t>() >= 0) return v.get<uint64_t>();
  return std::nullopt;
}

absl::StatusOr<Json> ConvertString(std::string_view section, std::string_view item,
                                   const Json& current, const Json& value) {
  if (IsSwitch(current)) {
    if (value.is_boolean()) return Json(value.get<bool>() ? "true" : "false");
    const Json word = value.is_string() ? Json(config::Lowercase(value.get<std::string>())) : value;
    if (IsSwitch(word)) return word;
    return WrongType(value, section, item, "bool");
  }
  if ((item == "location-labels" || item == "runtime-services") && value.is_array()) {
    std::string joined;
    for (const Json& label : value) {
      if (!label.is_string()) return WrongType(label, section, item, "string");
      joined += (joined.empty() ? "" : ",") + label.get<std::string>();
    }
    return Json(joined);
  }
  if (!value.is_string()) return WrongType(value, section, item, "string");
  if (IsDuration(item, current) && (current != "" || value != "")) {  // Unset may stay unset.
    auto nanos = ParseDuration(value.get_ref<const std::string&>());
    if (!nanos) {
      return InvalidArgument("time: invalid duration \"{}\"",
                             value.get_ref<const std::string&>().substr(0, 64));
    }
    return Json(FormatDuration(*nanos));
  }
  if (item == "leader-schedule-policy" || item == "replication-mode") {
    std::string word = config::Lowercase(value.get<std::string>());
    std::replace(word.begin(), word.end(), '_', '-');
    return word.empty() ? Config::Defaults().at(std::string(section)).at(std::string(item))
                        : Json(word);
  }
  return value;
}

// `value` in the kind that `current` has.
absl::StatusOr<Json> Convert(std::string_view section, std::string_view item, const Json& current,
                             const Json& value) {
  if (current.is_string()) return ConvertString(section, item, current, value);
  if (current.is_number_float()) {
    if (!value.is_number()) return WrongType(value, section, item, "float64");
    return Json(value.get<double>());
  }
  if (current.is_number()) {
    auto n = Unsigned(value);
    if (!n) return WrongType(value, section, item, "uint64");
    return Json(*n);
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
