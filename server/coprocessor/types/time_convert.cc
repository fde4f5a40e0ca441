#include "server/coprocessor/types/time_convert.h"

namespace tikv::copr {
namespace {

// How TiDB shows a value that it cannot interpret.
std::string TimeFieldList(DateTime time) {
  return fmt::format("{{{} {} {} {} {} {} {}}}", time.year(), time.month(), time.day(), time.hour(),
                     time.minute(), time.second(), time.microsecond());
}

TimeResult<DateTime> CheckTimestamp(absl::TimeZone zone, DateTime time, std::string_view text) {
  if (time.is_zero()) return time;
  const std::optional<int64_t> exact = time.ToInstant(zone);
  const std::optional<int64_t> instant = exact ? exact : time.ToInstantOrJump(zone);
  if (!instant || *instant < kMicrosPerSecond || *instant / kMicrosPerSecond > INT32_MAX) {
    return NoSuchTime(time);
  }
  if (exact) return time;
  return SqlError{ErrorCode::kTimestampInDstTransition,
                  fmt::format("Timestamp is not valid, since it is in Daylight Saving Time "
                              "transition '{}' for time zone '{}'",
                              text.empty() ? TimeFieldList(time) : text, zone.name())};
}

std::optional<SqlError> CheckDateFields(const Session& session, DateTime time) {
  const CivilDate date = time.date();
  if (time.has_zero_in_date() && !session.has_flag(Session::kIgnoreZeroInDate) &&
      !time.ToDate().is_zero()) {
    return IncorrectValue("datetime", time.ToDate().ToString());
  }
  if (time.order() > DateTime::FromFields({9999, 12, 31}, 23, 59, 59, 999'999).order()) {
    return NoSuchTime(time);
  }
  if (date.month > 12 || (date.month != 0 && date.day > DaysInMonth(date.year, date.month) &&
                          !session.ModeDecides(Session::kAllowInvalidDates))) {
    return IncorrectValue("datetime", fmt::format("{}-{}-{}", date.year, date.month, date.day));
  }
  return std::nullopt;
}

// `number` as YYYYMMDD or YYYYMMDDhhmmss, whose last digits stand for `day_unit` per day.  nullopt
// if it lies between the ranges that MySQL accepts.
std::optional<int64_t> WithCentury(int64_t number, int64_t day_unit) {
  const int64_t last_second = day_unit == 1 ? 0 : 23'59'59;
  const auto within = [&](int64_t first_day, int64_t last_day) {
    return number >= first_day * day_unit && number <= last_day * day_unit + last_second;
  };
  if (within(1'01, 69'12'31)) return number + 2000'00'00 * day_unit;
  if (within(70'01'01, 99'12'31)) return number + 1900'00'00 * day_unit;
  if (number < 70'01'01 * day_unit) return std::nullopt;
  return number;
}

}  // namespace

std::nullopt_t ReportTimeError(EvalContext& context, const SqlError& error) {
  const bool fatal =
      error.code == ErrorCode::kUnknown || error.code == ErrorCode::kTimestampInDstTransition;
  return fatal ? context.Fail(error.code, "{}", error.message)
               : context.Truncated(error.code, "{}", error.message);
}

SqlError IncorrectValue(std::string_view kind, std::string_view text) {
  return {ErrorCode::kTruncatedWrongValue,
          fmt::format("Incorrect {} value: '{:.128}'", kind, text)};
}

SqlError TruncatedValue(std::string_view kind, std::string_view text) {
  return {ErrorCode::kTruncatedWrongValue,
          fmt::format("Truncated incorrect {:.64} value: '{:.128}'", kind, text)};
}

SqlError NoSuchTime(DateTime time) { return IncorrectValue("time", TimeFieldList(time)); }

TimeResult<DateTime> CheckDateTime(const Session& session, DateTime time, std::string_view text) {
  if (time.type() == SqlType::kTimestamp) return CheckTimestamp(session.zone, time, text);
  if (std::optional<SqlError> error = CheckDateFields(session, time)) return std::move(*error);
  if (time.hour() >= 24) return IncorrectValue("time", std::to_string(time.hour()));
  if (time.minute() >= 60) return IncorrectValue("time", std::to_string(time.minute()));
  if (time.second() >= 60) return IncorrectValue("time", std::to_string(time.second()));
  return time;
}

TimeResult<DateTime> NumberToDateTime(const Session& session, int64_t number) {
  if (number == 0) return DateTime().ToDate();
  const bool has_time = number > 9999'12'31;
  const int64_t day_unit = has_time ? 1'00'00'00 : 1;
  const std::optional<int64_t> full = WithCentury(number, day_unit);
  const int64_t date = full.value_or(0) / day_unit;
  const auto clock = static_cast<int>(full.value_or(0) % day_unit);
  const DateTime time =
      DateTime::FromFields({static_cast<int>(date / 1'00'00), static_cast<int>(date / 100 % 100),
                            static_cast<int>(date % 100)},
                           clock / 1'00'00, clock / 100 % 100, clock % 100)
          .WithType(has_time ? SqlType::kDateTime : SqlType::kDate);
  // A field that was too large to hold does not come back.
  if (DateTimeToInt(time) != full) return IncorrectValue("time", std::to_string(number));
  return CheckDateTime(session, time);
}

TimeResult<SqlDuration> NumberToDuration(int64_t number) {
  constexpr int64_t kLargest = 838'59'59;
  if (number >= 1'00'00'00'00'00) {
    const std::optional<DateTime> time = NumberToDateTime({.flags = 0}, number).value;
    if (time) return DateTimeToDuration(*time, 0);
  }
  if (number > kLargest || number < -kLargest) {
    return SqlError{ErrorCode::kDataOutOfRange,
                    fmt::format("Duration value is out of range in '{}'", number)};
  }
  const int64_t digits = number < 0 ? -number : number;
  if (digits % 100 >= 60 || digits / 100 % 100 >= 60) {
    return TruncatedValue("time", std::to_string(digits));
  }
  const int64_t seconds = number / 1'00'00 * 3600 + number / 100 % 100 * 60 + number % 100;
  return SqlDuration{seconds * SqlDuration::kNanosPerSecond};
}

int64_t DateTimeToInt(DateTime time) {
  const int64_t date = time.year() * 1'00'00 + time.month() * 100 + time.day();
  if (time.type() == SqlType::kDate) return date;
  return date * 1'00'00'00 + time.hour() * 1'00'00 + time.minute() * 100 + time.second();
}

Decimal DateTimeToDecimal(DateTime time) {
  if (time.is_zero()) return Decimal::FromInt(0);
  const int width = time.type() == SqlType::kDate ? 8 : 14;
  const int fsp = time.fsp();
  if (fsp == 0) return Decimal::FromScaled(DateTimeToInt(time), 0, width);
  // Up to 20 digits, which do not fit an integer.
  return Decimal::Parse(fmt::format("{:0{}}.{:0{}}", DateTimeToInt(time), width,
                                    time.microsecond() / MicrosPerDigit(fsp), fsp))
      .value;
}

int64_t DurationToInt(SqlDuration duration) {
  const int64_t digits =
      int64_t{duration.hours()} * 1'00'00 + duration.minute() * 100 + duration.second();
  return duration.nanos < 0 ? -digits : digits;
}

Decimal DurationToDecimal(SqlDuration duration, int fsp) {
  const int64_t fraction = duration.nanos / 1000 % kMicrosPerSecond;
  const int64_t micros = DurationToInt(duration) * kMicrosPerSecond + fraction;
  return Decimal::FromScaled(micros / MicrosPerDigit(fsp), fsp, /*width=*/6);
}

SqlDuration DateTimeToDuration(DateTime time, int fsp) {
  const SqlDuration duration{time.micros_of_day() * 1000};
  return fsp == time.fsp() ? duration : duration.Round(fsp);
}

std::optional<DateTime> ChangeTimeType(EvalContext& context, DateTime time, SqlType type) {
  if (time.type() == type || time.is_zero()) return time.WithType(type);
  const TimeResult<DateTime> result = CheckDateTime(context.session(), time.WithType(type));
  if (result.value || result.error->code != ErrorCode::kTimestampInDstTransition) {
    return result.Report(context);
  }
  context.Warn(result.error->code, "{}", result.error->message);
  const absl::TimeZone zone = context.session().zone;
  return DateTime::FromInstant(*time.ToInstantOrJump(zone), zone);
}

std::optional<DateTime> RoundDateTime(EvalContext& context, DateTime time, int fsp) {
  if (time.type() == SqlType::kDate || time.is_zero() || time.fsp() == fsp) return time;
  const int64_t step = MicrosPerDigit(fsp);
  const int64_t rounded = (time.microsecond() + step / 2) / step * step;
  if (rounded < kMicrosPerSecond) return time.WithMicrosecond(rounded).WithFsp(fsp);

  const absl::TimeZone zone = context.session().zone;
  const DateTime whole = time.WithMicrosecond(0);
  if (const std::optional<int64_t> instant = whole.ToInstant(zone)) {
    return DateTime::FromInstant(*instant + kMicrosPerSecond, zone).As(time.type(), fsp);
  }
  // A day that does not exist has no next day.
  const int64_t micros = whole.micros_of_day() + kMicrosPerSecond;
  if (micros < kMicrosPerDay) {
    return DateTime::FromDayAndMicros(time.date(), micros).As(time.type(), fsp);
  }
  const SqlError error = IncorrectValue("time", time.ToString());
  return context.Fail(error.code, "{}", error.message);
}

std::optional<DateTime> DurationToDateTime(EvalContext& context, SqlDuration duration, int fsp,
                                           SqlType type) {
  const int64_t now = context.clock().Wall().nanos / 1000;
  const CivilDate today = DateTime::FromInstant(now, context.session().zone).date();
  const int64_t local = DaysSinceEpoch(today) * kMicrosPerDay + duration.nanos / 1000;
  const DateTime time = DateTime::FromInstant(local, absl::UTCTimeZone());
  return ChangeTimeType(context, time.WithFsp(fsp), type);
}

}  // namespace tikv::copr
