// The Gregorian calendar, extended to all years, and MySQL's day and week numbers.
#pragma once

#include <cstdint>

namespace tikv::copr {

inline constexpr int64_t kMicrosPerSecond = 1'000'000;
inline constexpr int64_t kSecondsPerDay = 86'400;
inline constexpr int64_t kMicrosPerDay = kSecondsPerDay * kMicrosPerSecond;

// Rounds towards negative infinity.  REQUIRES: divisor > 0.
constexpr int64_t FloorDivide(int64_t value, int64_t divisor) {
  return value / divisor - (value % divisor < 0 ? 1 : 0);
}

// A day as it is written.  It need not exist.
struct CivilDate {
  int year = 0;
  int month = 0;
  int day = 0;
};

// REQUIRES: 1 <= month <= 12.
int DaysInMonth(int year, int month);
// 0 to 69 mean 2000 to 2069, and 70 to 99 mean 1970 to 1999.  Other years stay.
int64_t ExpandTwoDigitYear(int64_t year);

// Days since 1970-01-01.  A month or a day outside its range counts into the neighbouring ones.
int64_t DaysSinceEpoch(CivilDate date);
// REQUIRES: the year fits an int.
CivilDate DateFromEpochDays(int64_t days);
// 0 for Sunday to 6 for Saturday.
int Weekday(CivilDate date);

// MySQL's TO_DAYS: 0000-01-01 is day 1, and year 0 has no leap day.
int64_t DayNumber(CivilDate date);
// MySQL's FROM_DAYS: all zero for year 0 and from day 3,652,500 on.
CivilDate DateFromDayNumber(int64_t number);
// From 1.
int DayOfYear(CivilDate date);

// A week, and the year that it counts towards.
struct YearWeek {
  int year = 0;
  int week = 0;
};

// The low three bits of `mode` are the mode of MySQL's WEEK.
YearWeek WeekOf(CivilDate date, int64_t mode);

}  // namespace tikv::copr
