// Interval: the INTERVAL operand of DATE_ADD and DATE_SUB.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/coprocessor/types/time_convert.h"

namespace tikv::copr {

// DAY, HOUR_MINUTE and the like: the fields that an interval's text can have.
struct IntervalUnit {
  enum Field : uint8_t { kYear, kMonth, kDay, kHour, kMinute, kSecond, kMicrosecond };

  // Ignores case.  Null if there is no such unit.
  static const IntervalUnit* Find(std::string_view name);

  bool is_compound() const { return first != last; }
  bool has_clock() const { return last >= kHour; }

  std::string_view name;
  Field first;
  Field last;
  int multiple = 1;  // Of the field: 3 for QUARTER, 7 for WEEK.
  // How TiDB spells a DECIMAL as text of a compound unit, which shows in error messages.
  std::string_view decimal_prefix = {};
  char decimal_point = '.';
};

// The amounts wrap around on overflow, as TiDB's do.
struct Interval {
  int64_t years = 0;
  int64_t months = 0;
  int64_t days = 0;
  int64_t nanos = 0;
};

// An interval and what was wrong with its operand.  Nothing has been reported yet.
struct IntervalReading {
  Interval value;
  bool fits_duration = false;  // Whether it can be added to a TIME.
  // To report even if the other operand is NULL.
  std::optional<SqlError> truncation;
  // To report when the interval is used.  A date is moved by `value` all the same.
  std::optional<SqlError> error;
};

IntervalReading IntervalFromInt(int64_t value, bool is_unsigned, const IntervalUnit& unit);
// Reads the value as it prints with `scale` digits, or with the shortest if that is negative.
IntervalReading IntervalFromReal(double value, int scale, const IntervalUnit& unit);
IntervalReading IntervalFromDecimal(const Decimal& value, const IntervalUnit& unit);
IntervalReading IntervalFromString(std::string_view text, const IntervalUnit& unit);

// Moves a date on the calendar, without regard to time zones.  A day that the new month lacks
// becomes its last.  The type and the precision stay.
TimeResult<DateTime> ShiftDateTime(DateTime time, Interval interval, bool subtract);
// The interval as a TIME.
TimeResult<SqlDuration> IntervalToDuration(const IntervalReading& reading,
                                           const IntervalUnit& unit);

// How many whole units lie between two dates; negative if `to` is the earlier one.
// REQUIRES: !unit.is_compound().
int64_t WholeUnitsBetween(DateTime from, DateTime to, const IntervalUnit& unit);

}  // namespace tikv::copr
