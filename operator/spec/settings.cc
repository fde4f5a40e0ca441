#include "operator/spec/settings.h"

#include "lib/config/literal.h"

namespace tikv_operator::spec {
namespace {

using api::Json;

void Flatten(const Json& section, const std::string& prefix, Settings* out) {
  for (const auto& [name, value] : section.items()) {
    // PD takes the limits of all stores as one value.
    if (value.is_object() && prefix + name != "schedule.store-limit") {
      Flatten(value, prefix + name + ".", out);
    } else {
      out->emplace(prefix + name, value);
    }
  }
}

bool IsSharedByPd(std::string_view key) {
  for (const std::string_view section :
       {"schedule.", "replication.", "pd-server.", "gc.", "replication-mode."}) {
    if (key.starts_with(section)) return true;
  }
  return key == "label-property.reject-leader";
}

}  // namespace

Settings ReadSettings(const std::string& toml) {
  Settings out;
  const auto table = tikv::config::ParseToml(toml, "config");
  if (table.ok()) Flatten(Json::parse(tikv::config::WriteJson(*table)), "", &out);
  return out;
}

Settings TakeSharedByPd(Settings* all) {
  Settings out;
  for (auto it = all->begin(); it != all->end();) {
    const auto here = it++;
    if (IsSharedByPd(here->first)) out.insert(all->extract(here));
  }
  out.erase("replication.max-replicas");
  out.erase("replication.location-labels");
  out.erase("schedule.schedulers");  // PD only reads it from its file.
  return out;
}

SettingsChange Compare(const Settings& from, const Settings& to) {
  SettingsChange out;
  for (const auto& [key, value] : to) {
    const auto before = from.find(key);
    if (before == from.end() || before->second != value) out.changed.emplace(key, value);
  }
  for (const auto& [key, value] : from) {
    if (!to.contains(key)) out.dropped = key;
  }
  return out;
}

std::string KeysOf(const Settings& settings) {
  std::string out;
  for (const auto& [key, value] : settings) out += (out.empty() ? "" : ", ") + key;
  return out;
}

}  // namespace tikv_operator::spec
