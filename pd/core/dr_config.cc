#include "pd/core/dr_config.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "pd/core/duration.h"

namespace tikv::pd {

DrConfig DrConfig::Of(const nlohmann::ordered_json& section) {
  const auto text = [&](const char* item) {
    return section.at("dr-auto-sync").at(item).get<std::string>();
  };
  const auto ms = [&](const char* item) {
    return ParseDuration(text(item)).value_or(0) / 1'000'000;
  };
  return {.enabled = section.at("replication-mode") == "dr-auto-sync",
          .label_key = text("label-key"),
          .primary = text("primary"),
          .dr = text("dr"),
          .wait_store_ms = std::max(kMinWaitStoreMs, ms("wait-store-timeout")),
          .wait_recover_ms = ms("wait-recover-timeout"),
          .pause_region_split = text("pause-region-split") == "true"};
}

Site DrConfig::SiteOf(const StoreInfo& store) const {
  if (!active()) return Site::kNone;
  return store.Label(label_key) == dr ? Site::kDr : Site::kPrimary;
}

}  // namespace tikv::pd
