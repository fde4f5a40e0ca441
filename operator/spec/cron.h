// Schedules in cron's five fields.
#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <string>

namespace tikv_operator::spec {

// The first minute after `after` that `schedule` matches in `time_zone`, which is a name such as
// "Europe/Berlin", or empty for UTC.  Fields take numbers, names, "*" or "?", ranges, steps and
// lists; "@daily" and the like stand for all five.  A time that a clock change skips counts as the
// moment of the change, and one that it repeats counts once.  InvalidArgument if the zone is
// unknown, or the schedule is malformed or never matches.
absl::StatusOr<absl::Time> NextCronTime(const std::string& schedule, const std::string& time_zone,
                                        absl::Time after);

}  // namespace tikv_operator::spec
