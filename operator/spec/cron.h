// Schedules in cron's five fields.
#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <string>

namespace tikv_operator::spec {

// The first minute after `after` that `schedule` matches, in UTC.  Fields take numbers, names, "*",
// ranges, steps and lists.  InvalidArgument if it is malformed or never matches.
absl::StatusOr<absl::Time> NextCronTime(const std::string& schedule, absl::Time after);

}  // namespace tikv_operator::spec
