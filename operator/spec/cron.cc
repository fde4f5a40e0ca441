#include "operator/spec/cron.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <array>
#include <set>

#include "lib/base/status.h"

namespace tikv_operator::spec {
namespace {

struct CronField {
  const char* title;
  int min, max;
  std::string_view names;  // Three letters each, from `min` on.
};
constexpr std::array<CronField, 5> kCronFields = {
    {{"minute", 0, 59},
     {"hour", 0, 23},
     {"day of the month", 1, 31},
     {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
     {"day of the week", 0, 7, "sunmontuewedthufrisat"}}};

bool ParseCronValue(const CronField& field, const std::string& text, int* value) {
  for (size_t i = 0; i < field.names.size(); i += 3) {
    *value = field.min + static_cast<int>(i / 3);
    if (field.names.substr(i, 3) == absl::AsciiStrToLower(text)) return true;
  }
  return absl::SimpleAtoi(text, value) && *value >= field.min && *value <= field.max;
}

// "*", "5" or "1-5", each with an optional "/step".
bool AddCronItem(const CronField& field, const std::string& item, std::set<int>* values) {
  const std::vector<std::string> parts = absl::StrSplit(item, absl::MaxSplits('/', 1));
  const std::vector<std::string> ends = absl::StrSplit(parts[0], absl::MaxSplits('-', 1));
  int first = field.min, last = field.max, step = 1;
  const bool stepped = parts.size() == 2;
  if (stepped && (!absl::SimpleAtoi(parts[1], &step) || step < 1 || step > field.max + 1))
    return false;
  if (parts[0] != "*") {
    if (!ParseCronValue(field, ends.front(), &first) || !ParseCronValue(field, ends.back(), &last))
      return false;
    if (stepped && ends.size() == 1) last = field.max;
  }
  for (int value = first; value <= last; value += step) values->insert(value);
  return first <= last;
}

struct Cron {
  bool Matches(absl::CivilDay day) const {
    const int weekday = static_cast<int>(absl::GetWeekday(day)) + 1;  // Sunday is 7, or 0.
    const bool by_date = values[2].contains(day.day());
    const bool by_weekday = values[4].contains(weekday) || values[4].contains(weekday % 7);
    return values[3].contains(day.month()) &&
           (either_day ? by_date || by_weekday : by_date && by_weekday);
  }

  std::array<std::set<int>, kCronFields.size()> values;
  bool either_day = false;
};

absl::StatusOr<Cron> ParseCron(const std::string& schedule) {
  const std::vector<std::string> fields =
      absl::StrSplit(schedule, absl::ByAnyChar(" \t\r\n"), absl::SkipEmpty());
  if (fields.size() != kCronFields.size())
    return tikv::InvalidArgument("the schedule needs five fields, such as \"0 2 * * *\"");
  Cron cron{.either_day = fields[2] != "*" && fields[4] != "*"};
  for (size_t i = 0; i < fields.size(); ++i) {
    for (const auto item : absl::StrSplit(fields[i], ',')) {
      if (AddCronItem(kCronFields[i], std::string(item), &cron.values[i])) continue;
      return tikv::InvalidArgument("the schedule's {} is invalid: {}", kCronFields[i].title,
                                   fields[i]);
    }
  }
  return cron;
}

}  // namespace

absl::StatusOr<absl::Time> NextCronTime(const std::string& schedule, absl::Time after) {
  constexpr int kDaysBetweenLeapDays = 8 * 366;
  ASSIGN_OR_RETURN(const Cron cron, ParseCron(schedule));
  const absl::TimeZone utc = absl::UTCTimeZone();
  absl::CivilDay day = absl::ToCivilDay(std::max(after, absl::UnixEpoch()), utc);
  for (int i = 0; i < kDaysBetweenLeapDays; ++i, ++day) {
    if (!cron.Matches(day)) continue;
    for (const int hour : cron.values[1]) {
      for (const int minute : cron.values[0]) {
        const absl::Time time =
            absl::FromCivil(day, utc) + absl::Hours(hour) + absl::Minutes(minute);
        if (time > after) return time;
      }
    }
  }
  return tikv::InvalidArgument("the schedule names a day that does not exist");
}

}  // namespace tikv_operator::spec
