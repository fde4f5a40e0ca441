#include "server/coprocessor/types/calendar.h"

namespace tikv::copr {
namespace {

// The arithmetic counts years from March, which puts the leap day last, in cycles of 400 years.
constexpr int64_t kDaysPerCycle = 146'097;
constexpr int64_t kEpochSinceMarchOfYearZero = 719'468;
constexpr int64_t kEpochDayNumber = 719'528;

int64_t DaysBeforeYearOfCycle(int64_t year) { return year * 365 + year / 4 - year / 100; }
int64_t DaysBeforeMonthFromMarch(int64_t month) { return (153 * month + 2) / 5; }
int64_t FloorModulo(int64_t value, int64_t divisor) {
  return value - FloorDivide(value, divisor) * divisor;
}

// The day number on which week 1 of a year starts.
int64_t FirstWeekStart(int year, int64_t mode) {
  const bool starts_on_monday = (mode & 1) != 0;
  const bool must_be_whole = starts_on_monday == ((mode & 4) != 0);  // Otherwise four days do.
  const int64_t new_year = DayNumber({year, 1, 1});
  const int64_t days_in_old_year = FloorModulo(new_year + (starts_on_monday ? 5 : 6), 7);
  const bool counts = days_in_old_year <= (must_be_whole ? 0 : 3);
  return new_year - days_in_old_year + (counts ? 0 : 7);
}

}  // namespace

int DaysInMonth(int year, int month) {
  if (month == 2) return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28;
  return month == 4 || month == 6 || month == 9 || month == 11 ? 30 : 31;
}

int64_t ExpandTwoDigitYear(int64_t year) {
  if (year < 0 || year > 99) return year;
  return year + (year < 70 ? 2000 : 1900);
}

int64_t DaysSinceEpoch(CivilDate date) {
  const int64_t months = int64_t{date.year} * 12 + date.month - 3;
  const int64_t cycle = FloorDivide(months, 400 * 12);
  const int64_t month_of_cycle = months - cycle * 400 * 12;
  return cycle * kDaysPerCycle + DaysBeforeYearOfCycle(month_of_cycle / 12) +
         DaysBeforeMonthFromMarch(month_of_cycle % 12) + date.day - 1 - kEpochSinceMarchOfYearZero;
}

CivilDate DateFromEpochDays(int64_t days) {
  days += kEpochSinceMarchOfYearZero;
  const int64_t cycle = FloorDivide(days, kDaysPerCycle);
  days -= cycle * kDaysPerCycle;
  const int64_t leap_days = days / 1460 - days / 36'524 + days / (kDaysPerCycle - 1);
  const int64_t year = (days - leap_days) / 365;
  days -= DaysBeforeYearOfCycle(year);
  const int64_t month = (5 * days + 2) / 153;
  return {static_cast<int>(cycle * 400 + year + (month + 2) / 12),
          static_cast<int>((month + 2) % 12 + 1),
          static_cast<int>(days - DaysBeforeMonthFromMarch(month) + 1)};
}

int Weekday(CivilDate date) {
  constexpr int kThursday = 4;
  return static_cast<int>(FloorModulo(DaysSinceEpoch(date) + kThursday, 7));
}

int64_t DayNumber(CivilDate date) {
  if (date.year == 0 && date.month == 0) return 0;
  const bool before_missing_leap_day = date.year < 0 || (date.year == 0 && date.month <= 2);
  return DaysSinceEpoch(date) + kEpochDayNumber + (before_missing_leap_day ? 1 : 0);
}

CivilDate DateFromDayNumber(int64_t number) {
  if (number <= 365 || number >= 3'652'500) return {};
  return DateFromEpochDays(number - kEpochDayNumber);
}

int DayOfYear(CivilDate date) {
  return static_cast<int>(DayNumber(date) - DayNumber({date.year, 1, 1}) + 1);
}

YearWeek WeekOf(CivilDate date, int64_t mode) {
  const bool has_week_zero = (mode & 2) == 0;
  const int64_t day = DayNumber(date);
  int year = date.year;
  int64_t start = FirstWeekStart(year, mode);
  if (day < start) {
    if (has_week_zero) return {year, 0};
    start = FirstWeekStart(--year, mode);
  } else if (!has_week_zero && day >= FirstWeekStart(year + 1, mode)) {
    return {year + 1, 1};
  }
  return {year, static_cast<int>((day - start) / 7 + 1)};
}

}  // namespace tikv::copr
