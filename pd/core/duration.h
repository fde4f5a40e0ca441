// Durations and times as PD's JSON writes them, in nanoseconds.
#pragma once

#include <absl/time/time.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/config/units.h"

namespace tikv::pd {

inline std::string FormatDuration(int64_t nanos) {
  return config::FormatDuration(Duration(nanos), config::DurationStyle::kGo);
}

inline std::optional<int64_t> ParseDuration(std::string_view text) {
  const absl::StatusOr<Duration> parsed = config::ParseDuration(text, config::DurationStyle::kGo);
  return parsed.ok() ? std::optional(parsed->count()) : std::nullopt;
}

// RFC 3339 in UTC, without trailing zeros: "2026-01-02T03:04:05.6Z".
inline std::string FormatTime(int64_t unix_nanos) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromUnixNanos(unix_nanos),
                          absl::UTCTimeZone());
}

}  // namespace tikv::pd
