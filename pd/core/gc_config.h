// The settings of built-in garbage collection: the section [gc], and which keyspaces have their own
// safe points.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <nlohmann/json_fwd.hpp>

#include "pd/core/keyspace.h"

namespace tikv::pd {

// The section [gc] in milliseconds.  An empty value counts as 0.
struct GcConfig {
  // REQUIRES: `section` has the shape of Config's defaults.
  static GcConfig Of(const nlohmann::ordered_json& section);

  // FailedPrecondition for a value out of range.
  absl::Status Check() const;
  // The same for a lifetime, which may be 0 (off) but not shorter than the minimum.
  absl::Status CheckLifetime(int64_t ms) const;

  int64_t lifetime_ms = 0;  // 0: PD does not start runs by itself.
  int64_t min_lifetime_ms = 0;
  int64_t run_interval_ms = 0;
  int64_t client_wait_ms = 0;
};

// Whether the keyspace was created with gc_management_type = keyspace_level.
bool HasOwnSafePoints(const Keyspace& keyspace);

}  // namespace tikv::pd
