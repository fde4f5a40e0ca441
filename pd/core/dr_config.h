// The section [replication-mode] of PD's configuration.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "pd/core/region_counts.h"
#include "pd/core/store.h"

namespace tikv::pd {

// A plain value.
struct DrConfig {
  // Stores send a heartbeat every second in this mode, and one or two may be late.
  static constexpr int64_t kMinWaitStoreMs = 3'000;
  static constexpr char kIncomplete[] =
      "dr-auto-sync has no effect until label-key, primary and dr name two sites";

  static DrConfig Of(const nlohmann::ordered_json& section);

  // Whether the mode is on and names two sites.  pd-ctl sets one key at a time, the mode first.
  bool active() const {
    return enabled && !label_key.empty() && !primary.empty() && !dr.empty() && primary != dr;
  }
  // Whatever is not in the DR site counts as primary.  kNone unless active().
  Site SiteOf(const StoreInfo& store) const;

  bool enabled = false;  // The mode is dr-auto-sync.
  std::string label_key, primary, dr;
  int64_t wait_store_ms = 0, wait_recover_ms = 0;
  bool pause_region_split = false;
};

}  // namespace tikv::pd
