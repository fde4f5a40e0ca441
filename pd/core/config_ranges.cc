#include "pd/core/config_ranges.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/core/gc_config.h"

namespace tikv::pd {
namespace {

using Json = Config::Json;

// Names of labels, separated by commas: what CheckLabel (store.h) takes for a key.
absl::Status CheckLocationLabels(std::string_view labels) {
  for (std::string_view rest = labels; !rest.empty();) {
    const std::string_view label = TakeUntil(&rest, ',');
    if ((rest.empty() && labels.ends_with(',')) || !CheckLabel(label, "").ok()) {
      return FailedPrecondition("location-labels: \"{}\" is not a valid label name",
                                label.substr(0, 64));
    }
  }
  return absl::OkStatus();
}

// The values of these maps are read by type later: what is of another one must not get in.
bool ValidStoreLimits(const Json& limits) {
  for (const auto& [store, l] : limits.items()) {
    const bool digits =
        !store.empty() && store.size() < 20 && store.find_first_not_of("0123456789") == store.npos;
    if (!digits || !l.is_object()) return false;
    for (const auto& [kind, rate] : l.items()) {
      if (!rate.is_number() || rate.get<double>() < 0) return false;
    }
  }
  return true;
}

}  // namespace

bool ValidLabelProperties(const Json& properties) {
  const auto has_text = [](const Json& label, const char* name) {
    auto it = label.find(name);
    return it != label.end() && it->is_string();
  };
  const auto is_label = [&](const Json& label) {
    return has_text(label, "key") && has_text(label, "value");
  };
  return properties.is_object() &&
         std::all_of(properties.begin(), properties.end(), [&](const Json& labels) {
           return labels.is_array() && std::all_of(labels.begin(), labels.end(), is_label);
         });
}

absl::Status CheckRanges(const Json& doc) {
  const Json& s = doc.at("schedule");
  const double low = s.at("low-space-ratio").get<double>();
  const double high = s.at("high-space-ratio").get<double>();
  if (s.at("tolerant-size-ratio").get<double>() < 0) {
    return FailedPrecondition("tolerant-size-ratio should be non-negative");
  }
  if (s.at("store-balance-rate").get<double>() < 0) {
    return FailedPrecondition("store-balance-rate should be non-negative");
  }
  if (low < 0 || low > 1) return FailedPrecondition("low-space-ratio should between 0 and 1");
  if (high < 0 || high > 1) return FailedPrecondition("high-space-ratio should between 0 and 1");
  if (low <= high) {
    return FailedPrecondition("low-space-ratio should be larger than high-space-ratio");
  }
  if (s.at("leader-schedule-policy") != "count" && s.at("leader-schedule-policy") != "size") {
    return FailedPrecondition("leader-schedule-policy {} is invalid",
                              s.at("leader-schedule-policy").get<std::string>());
  }
  if (!ValidStoreLimits(s.at("store-limit"))) return FailedPrecondition("store-limit is invalid");
  const Json& r = doc.at("replication");
  const uint64_t replicas = r.at("max-replicas").get<uint64_t>();
  if (replicas == 0 || replicas > 100) {
    return FailedPrecondition("max-replicas should be between 1 and 100");
  }
  RETURN_IF_ERROR(CheckLocationLabels(r.at("location-labels").get<std::string>()));
  const std::string labels = "," + r.at("location-labels").get<std::string>() + ",";
  const std::string level = r.at("isolation-level").get<std::string>();
  if (!level.empty() && labels.find("," + level + ",") == labels.npos) {
    return FailedPrecondition("isolation-level must be one of location-labels or empty");
  }
  const std::string mode = doc.at("replication-mode").at("replication-mode").get<std::string>();
  if (mode != "majority" && mode != "dr-auto-sync") {
    return FailedPrecondition("invalid replication mode: {}", mode.substr(0, 64));
  }
  if (!ValidLabelProperties(doc.at("label-property"))) {
    return FailedPrecondition("label-property is invalid: expected lists of key and value");
  }
  return GcConfig::Of(doc.at("gc")).Check();
}

}  // namespace tikv::pd
