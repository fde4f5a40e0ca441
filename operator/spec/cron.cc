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

constexpr std::pair<const char*, const char*> kCronShorthands[] = {
    {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"}};

bool ParseCronValue(const CronField& field, const std::string& text, int* value) {
  for (size_t i = 0; i < field.names.size(); i += 3) {
    *value = field.min + static_cast<int>(i / 3);
    if (field.names.substr(i, 3) == absl::AsciiStrToLower(text)) return true;
  }
  return absl::SimpleAtoi(text, value) && *value >= field.min && *value <= field.max;
}

bool IsWildcard(const std::string& text) { return text == "*" || text == "?"; }

// "*", "5" or "1-5", each with an optional "/step".
bool AddCronItem(const CronField& field, const std::string& item, std::set<int>* values) {
  const std::vector<std::string> parts = absl::StrSplit(item, absl::MaxSplits('/', 1));
  const std::vector<std::string> ends = absl::StrSplit(parts[0], absl::MaxSplits('-', 1));
  int first = field.min, last = field.max, step = 1;
  const bool stepped = parts.size() == 2;
  if (stepped && (!absl::SimpleAtoi(parts[1], &step) || step < 1 || step > field.max + 1))
    return false;
  if (!IsWildcard(parts[0])) {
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
  for (const auto& [shorthand, meaning] : kCronShorthands) {
    if (fields.size() == 1 && fields[0] == shorthand) return ParseCron(meaning);
  }
  if (fields.size() != kCronFields.size())
    return tikv::InvalidArgument(
        "the schedule needs five fields, such as \"0 2 * * *\", or one of @hourly, @daily, "
        "@weekly, @monthly and @yearly");
  Cron cron{.either_day = !IsWildcard(fields[2]) && !IsWildcard(fields[4])};
  for (size_t i = 0; i < fields.size(); ++i) {
    for (const auto item : absl::StrSplit(fields[i], ',')) {
      if (AddCronItem(kCronFields[i], std::string(item), &cron.values[i])) continue;
      return tikv::InvalidArgument("the schedule's {} is invalid: {}", kCronFields[i].title,
                                   fields[i]);
    }
  }
  return cron;
}

absl::StatusOr<absl::TimeZone> LoadCronZone(const std::string& name) {
  absl::TimeZone zone = absl::UTCTimeZone();
  // The library would also open any path, and knows "localtime".
  if (name.empty() || (absl::ascii_isupper(name[0]) && name.find('.') == std::string::npos &&
                       absl::LoadTimeZone(name, &zone))) {
    return zone;
  }
  return tikv::InvalidArgument("the time zone {} is unknown: give a name such as Europe/Berlin",
                               name);
}

}  // namespace

absl::StatusOr<absl::Time> NextCronTime(const std::string& schedule, const std::string& time_zone,
                                        absl::Time after) {
  constexpr int kDaysBetweenLeapDays = 8 * 366;
  ASSIGN_OR_RETURN(const Cron cron, ParseCron(schedule));
  ASSIGN_OR_RETURN(const absl::TimeZone zone, LoadCronZone(time_zone));
  absl::CivilDay day = absl::ToCivilDay(std::max(after, absl::UnixEpoch()), zone);
  for (int i = 0; i < kDaysBetweenLeapDays; ++i, ++day) {
    if (!cron.Matches(day)) continue;
    for (const int hour : cron.values[1]) {
      for (const int minute : cron.values[0]) {
        const absl::Time time = absl::FromCivil(
            absl::CivilMinute(day.year(), day.month(), day.day(), hour, minute), zone);
        if (time > after) return time;
      }
    }
  }
  return tikv::InvalidArgument("the schedule names a day that does not exist");
}

}  // namespace tikv_operator::spec
