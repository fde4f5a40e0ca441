#include "server/coprocessor/types/interval.h"

#include <absl/strings/match.h>

#include <algorithm>
#include <array>

#include "server/coprocessor/types/convert.h"
#include "server/coprocessor/types/number_text.h"
#include "server/coprocessor/types/time_text.h"

namespace tikv::copr {
namespace {

constexpr int64_t kNanosPerDay = kMicrosPerDay * 1000;

// REQUIRES: field >= kDay.
int64_t MicrosPerField(IntervalUnit::Field field) {
  constexpr int64_t kMicros[] = {kMicrosPerDay, 3600 * kMicrosPerSecond, 60 * kMicrosPerSecond,
                                 kMicrosPerSecond, 1};
  return kMicros[field - IntervalUnit::kDay];
}

// a * b + c, modulo 2^64.
int64_t WrappingMultiplyAdd(int64_t a, int64_t b, int64_t c = 0) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) * static_cast<uint64_t>(b) +
                              static_cast<uint64_t>(c));
}

// Like TiDB's check, this lets the smallest integer through.
bool MagnitudeAtMost(int64_t value, int64_t limit) {
  return WrappingMultiplyAdd(value, value < 0 ? -1 : 1) <= limit;
}

SqlError TimeFieldOverflow(std::string_view kind) {
  return {ErrorCode::kDateTimeFunctionOverflow,
          fmt::format("Datetime function: {} field overflow", kind)};
}

// The value of some digits.  If there are none or too many, clears `ok` and gives the nearest.
int64_t SaturatedAmount(std::string_view digits, bool negative, bool* ok) {
  if (const std::optional<int64_t> value = DigitRunValue(digits))
    return negative ? -*value : *value;
  const std::string_view significant =
      digits.substr(std::min(digits.size(), digits.find_first_not_of('0')));
  if (!negative || significant != "9223372036854775808") *ok = false;
  return digits.empty() ? 0 : negative ? INT64_MIN : INT64_MAX;
}

IntervalReading CountOfUnits(int64_t count, const IntervalUnit& unit) {
  IntervalReading reading;
  Interval& value = reading.value;
  if (!unit.has_clock()) {
    int64_t* const amounts[] = {&value.years, &value.months, &value.days};
    *amounts[unit.last] = WrappingMultiplyAdd(count, unit.multiple);
    return reading;
  }
  const int64_t micros = MicrosPerField(unit.last);
  value.days = count / (kMicrosPerDay / micros);
  value.nanos = count % (kMicrosPerDay / micros) * micros * 1000;
  // TiDB's limit for microseconds is a thousand times too low.
  const int64_t limit = SqlDuration::kMaxSeconds * (micros == 1 ? 1000 : kMicrosPerSecond) / micros;
  reading.fits_duration = MagnitudeAtMost(count, limit);
  return reading;
}

// "[sign]digits[.digits]".  Only seconds keep their fraction; other units are rounded.
IntervalReading ReadSimpleInterval(std::string_view text, const IntervalUnit& unit) {
  std::string_view rest = text;
  const bool negative = TakeNumberSign(&rest);
  const int64_t sign = negative ? -1 : 1;
  bool ok = true;
  const int64_t count = SaturatedAmount(TakeDigitRun(&rest), negative, &ok);
  const bool has_fraction = rest.starts_with('.');
  const int64_t micros = has_fraction ? FractionToMicros(rest.substr(1, kMaxFsp), kMaxFsp) : 0;

  const bool is_seconds = unit.last == IntervalUnit::kSecond;
  const int64_t carry = !is_seconds && micros >= kMicrosPerSecond / 2 ? 1 : 0;
  IntervalReading reading = CountOfUnits(WrappingMultiplyAdd(carry, sign, count), unit);
  if (is_seconds) reading.value.nanos += sign * micros * 1000;
  if (!ok) {
    reading.error = IncorrectValue("datetime", text);
  } else if (has_fraction && !is_seconds) {
    reading.error = TruncatedValue(text, "%!s(MISSING)");  // TiDB's own words.
  }
  return reading;
}

// Runs of digits with anything between them.  If there are too few, the first fields are zero.
IntervalReading ReadCompoundInterval(std::string_view text, const IntervalUnit& unit) {
  using enum IntervalUnit::Field;
  IntervalReading reading;
  std::string_view rest = TrimUnicodeSpace(text);
  const bool negative = rest.starts_with('-');
  std::array<std::string_view, IntervalUnit::kMicrosecond + 1> runs;
  int count = 0;
  for (size_t next; (next = rest.find_first_of("0123456789")) != std::string_view::npos;) {
    if (count > unit.last - unit.first) {
      reading.error = IncorrectValue("datetime", text);
      return reading;
    }
    rest.remove_prefix(next);
    runs[count++] = TakeDigitRun(&rest);
  }

  std::array<int64_t, IntervalUnit::kMicrosecond + 1> amounts = {};
  bool ok = true;
  for (int i = 0, field = unit.last + 1 - count; i < count; ++i, ++field) {
    amounts[field] = SaturatedAmount(runs[i], negative, &ok);
    if (field == kMicrosecond && runs[i].size() < kMaxFsp) {
      amounts[field] *= MicrosPerDigit(static_cast<int>(runs[i].size()));
    }
  }
  if (!ok) reading.error = IncorrectValue("datetime", text);

  const int64_t minutes = WrappingMultiplyAdd(amounts[kHour], 60, amounts[kMinute]);
  const int64_t seconds = WrappingMultiplyAdd(minutes, 60, amounts[kSecond]);
  const int64_t days = WrappingMultiplyAdd(seconds / kSecondsPerDay, 1, amounts[kDay]);
  const int64_t nanos = WrappingMultiplyAdd(
      amounts[kMicrosecond], 1000, seconds % kSecondsPerDay * SqlDuration::kNanosPerSecond);
  reading.value = {amounts[kYear], amounts[kMonth], days, nanos};
  reading.fits_duration =
      unit.has_clock() && MagnitudeAtMost(days, SqlDuration::kMaxHours / 24) &&
      MagnitudeAtMost(WrappingMultiplyAdd(days, kNanosPerDay, nanos), SqlDuration::kMaxNanos);
  return reading;
}

IntervalReading ReadInterval(std::string_view text, const IntervalUnit& unit) {
  return unit.is_compound() ? ReadCompoundInterval(text, unit) : ReadSimpleInterval(text, unit);
}

CivilDate AddMonths(CivilDate date, int64_t months) {
  const int64_t total = date.year * 12 + date.month - 1 + months;
  const auto year = static_cast<int>(FloorDivide(total, 12));
  const auto month = static_cast<int>(total - year * 12 + 1);
  return {year, month, std::min(date.day, DaysInMonth(year, month))};
}

int64_t WholeMonthsBetween(DateTime earlier, DateTime later) {
  const auto within_month = [](DateTime time) {
    return time.day() * kMicrosPerDay + time.micros_of_day();
  };
  const int months = (later.year() - earlier.year()) * 12 + later.month() - earlier.month();
  return months - (within_month(later) < within_month(earlier) ? 1 : 0);
}

}  // namespace

const IntervalUnit* IntervalUnit::Find(std::string_view name) {
  static constexpr IntervalUnit kUnits[] = {
      {"DAY", kDay, kDay},
      {"MONTH", kMonth, kMonth},
      {"YEAR", kYear, kYear},
      {"HOUR", kHour, kHour},
      {"MINUTE", kMinute, kMinute},
      {"SECOND", kSecond, kSecond},
      {"MICROSECOND", kMicrosecond, kMicrosecond},
      {"WEEK", kDay, kDay, 7},
      {"QUARTER", kMonth, kMonth, 3},
      {"YEAR_MONTH", kYear, kMonth, 1, "", '-'},
      {"DAY_HOUR", kDay, kHour, 1, "", ' '},
      {"DAY_MINUTE", kDay, kMinute, 1, "0 ", ':'},
      {"DAY_SECOND", kDay, kSecond, 1, "0 00:", ':'},
      {"DAY_MICROSECOND", kDay, kMicrosecond, 1, "0 00:00:"},
      {"HOUR_MINUTE", kHour, kMinute, 1, "", ':'},
      {"HOUR_SECOND", kHour, kSecond, 1, "00:", ':'},
      {"HOUR_MICROSECOND", kHour, kMicrosecond, 1, "00:00:"},
      {"MINUTE_SECOND", kMinute, kSecond, 1, "", ':'},
      {"MINUTE_MICROSECOND", kMinute, kMicrosecond, 1, "00:"},
      {"SECOND_MICROSECOND", kSecond, kMicrosecond},
  };
  for (const IntervalUnit& unit : kUnits) {
    if (absl::EqualsIgnoreCase({unit.name.data(), unit.name.size()}, {name.data(), name.size()})) {
      return &unit;
    }
  }
  return nullptr;
}

IntervalReading IntervalFromInt(int64_t value, bool is_unsigned, const IntervalUnit& unit) {
  if (is_unsigned && value < 0) {
    return ReadInterval(std::to_string(static_cast<uint64_t>(value)), unit);
  }
  return unit.is_compound() ? ReadInterval(std::to_string(value), unit) : CountOfUnits(value, unit);
}

IntervalReading IntervalFromReal(double value, int scale, const IntervalUnit& unit) {
  if (scale < 0) return ReadInterval(RealToString(value), unit);
  return ReadInterval(fmt::format("{:.{}f}", value, std::min(scale, Decimal::kMaxDigits)), unit);
}

IntervalReading IntervalFromDecimal(const Decimal& value, const IntervalUnit& unit) {
  if (unit.is_compound() || unit.last == IntervalUnit::kSecond) {
    std::string text = value.ToResultString();
    std::ranges::replace(text, '.', unit.decimal_point);
    text.insert(text.starts_with('-') ? 1 : 0, unit.decimal_prefix);
    return ReadInterval(text, unit);
  }
  const Checked<int64_t> count = value.Round(0).value.ToInt();
  IntervalReading reading = CountOfUnits(count.value, unit);
  if (count.loss != Loss::kNone) {
    reading.truncation = TruncatedValue("DECIMAL", value.ToResultString());
  }
  return reading;
}

IntervalReading IntervalFromString(std::string_view text, const IntervalUnit& unit) {
  if (unit.is_compound()) return ReadCompoundInterval(text, unit);
  if (unit.last == IntervalUnit::kSecond) {
    const Checked<Decimal> seconds = Decimal::Parse(text);
    IntervalReading reading = ReadSimpleInterval(seconds.value.ToString(), unit);
    if (seconds.loss != Loss::kNone) reading.truncation = TruncatedValue("DECIMAL", text);
    return reading;
  }
  // The other units take a leading integer only.
  text = TrimUnicodeSpace(text);
  std::string_view rest = text;
  TakeNumberSign(&rest);
  const bool has_digits = !TakeDigitRun(&rest).empty();
  const std::string_view integer = has_digits ? text.substr(0, text.size() - rest.size()) : "0";
  IntervalReading reading = ReadSimpleInterval(integer, unit);
  if (integer != text) reading.truncation = TruncatedValue("DECIMAL", text);
  return reading;
}

TimeResult<DateTime> ShiftDateTime(DateTime time, Interval interval, bool subtract) {
  if (!time.exists()) return NoSuchTime(time);
  constexpr int64_t kTooFar = 10'000 * 365;
  for (const int64_t amount : {interval.years, interval.months, interval.days}) {
    if (amount > kTooFar || amount < -kTooFar) return TimeFieldOverflow("datetime");
  }
  const int64_t sign = subtract ? -1 : 1;
  const int64_t nanos = WrappingMultiplyAdd(interval.nanos, sign);
  const int64_t micros = time.micros_of_day() + FloorDivide(FloorDivide(nanos, 500) + 1, 2);
  const int64_t carried_days = FloorDivide(micros, kMicrosPerDay);

  CivilDate date = time.date();
  if (const int64_t months = sign * (interval.years * 12 + interval.months); months != 0) {
    date = AddMonths(date, months);
  }
  if (const int64_t days = sign * interval.days + carried_days; days != 0) {
    date = DateFromEpochDays(DaysSinceEpoch(date) + days);
  }
  if (date.year < 0 || date.year > 9999) return TimeFieldOverflow("datetime");
  if (date.year == 0) date = {};  // As in MySQL.
  return DateTime::FromDayAndMicros(date, micros - carried_days * kMicrosPerDay)
      .As(time.type(), time.fsp());
}

TimeResult<SqlDuration> IntervalToDuration(const IntervalReading& reading,
                                           const IntervalUnit& unit) {
  if (reading.error && (reading.fits_duration || unit.is_compound())) return *reading.error;
  if (!reading.fits_duration) return TimeFieldOverflow("time");
  return SqlDuration{WrappingMultiplyAdd(reading.value.days, kNanosPerDay, reading.value.nanos)};
}

int64_t WholeUnitsBetween(DateTime from, DateTime to, const IntervalUnit& unit) {
  const int64_t micros = (DayNumber(to.date()) - DayNumber(from.date())) * kMicrosPerDay +
                         to.micros_of_day() - from.micros_of_day();
  if (unit.last >= IntervalUnit::kDay) return micros / (MicrosPerField(unit.last) * unit.multiple);
  const int64_t months = micros < 0 ? -WholeMonthsBetween(to, from) : WholeMonthsBetween(from, to);
  return months / (unit.last == IntervalUnit::kYear ? 12 : unit.multiple);
}

}  // namespace tikv::copr
