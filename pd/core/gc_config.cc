#include "pd/core/gc_config.h"

#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "pd/core/duration.h"

namespace tikv::pd {

GcConfig GcConfig::Of(const nlohmann::ordered_json& section) {
  const auto ms = [&](const char* item) {
    const int64_t nanos = ParseDuration(section.at(item).get_ref<const std::string&>()).value_or(0);
    // Rounded up, so that a tiny lifetime is refused and not taken for "off".
    return nanos / 1'000'000 + (nanos % 1'000'000 > 0);
  };
  return {ms("lifetime"), ms("min-lifetime"), ms("run-interval"), ms("client-wait-time")};
}

absl::Status GcConfig::Check() const {
  if (min_lifetime_ms <= 0) return FailedPrecondition("gc.min-lifetime should be positive");
  if (run_interval_ms <= 0) return FailedPrecondition("gc.run-interval should be positive");

  return CheckLifetime(lifetime_ms);
}

absl::Status GcConfig::CheckLifetime(int64_t ms) const {
  if (ms == 0 || ms >= min_lifetime_ms) return absl::OkStatus();
  return FailedPrecondition(
      "gc.lifetime should be 0s (off) or at least gc.min-lifetime, which is {}: transactions that "
      "run for longer than the lifetime fail",
      FormatDuration(min_lifetime_ms * 1'000'000));
}

bool HasOwnSafePoints(const Keyspace& keyspace) {
  const auto type = keyspace.config().find("gc_management_type");
  return type != keyspace.config().end() && type->second == "keyspace_level";
}

}  // namespace tikv::pd
