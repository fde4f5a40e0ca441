// Checks and conversions of dates and times, by the rules of the session.  Every `fsp` must be from
// 0 to 6.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "server/coprocessor/types/date_time.h"
#include "server/coprocessor/types/decimal.h"
#include "server/coprocessor/types/eval_context.h"

namespace tikv::copr {

// Reports an invalid time as a warning or an error, as the statement decides.  A few kinds of
// problem are errors in every statement.
std::nullopt_t ReportTimeError(EvalContext& context, const SqlError& error);

// A value or a problem that has not been reported yet.  Only a TIME can have both.
template <class T>
struct TimeResult {
  TimeResult(T result) : value(result) {}
  TimeResult(SqlError problem) : error(std::move(problem)) {}

  // The value, or nullopt for NULL, after reporting the problem.
  std::optional<T> Report(EvalContext& context) const {
    if (error) ReportTimeError(context, *error);
    return value;
  }

  std::optional<T> value;
  std::optional<SqlError> error;
};

// "Incorrect datetime value: '...'" and "Truncated incorrect time value: '...'".
SqlError IncorrectValue(std::string_view kind, std::string_view text);
SqlError TruncatedValue(std::string_view kind, std::string_view text);
// For a value that is not on the calendar or the clock.
SqlError NoSuchTime(DateTime time);

// The value, if the session allows it for its type.  `text` is what it was parsed from, if any.
TimeResult<DateTime> CheckDateTime(const Session& session, DateTime time,
                                   std::string_view text = {});

// Reads [YY]YYMMDD as a DATE and [YY]YYMMDDhhmmss as a DATETIME.  Zero is the zero DATE.
TimeResult<DateTime> NumberToDateTime(const Session& session, int64_t number);
// Reads hhmmss, or the time of day of [YY]YYMMDDhhmmss.
TimeResult<SqlDuration> NumberToDuration(int64_t number);

// YYYYMMDD[hhmmss] and [-]hhmmss.  The decimals add the fractional digits; nothing is rounded.
int64_t DateTimeToInt(DateTime time);
Decimal DateTimeToDecimal(DateTime time);
int64_t DurationToInt(SqlDuration duration);
Decimal DurationToDecimal(SqlDuration duration, int fsp);

// The time of day, rounded unless the value already has that precision.
SqlDuration DateTimeToDuration(DateTime time, int fsp);

// These report to the context, and return nullopt for NULL.
//
// Gives the value another type, if it is valid for that.  A DATE keeps its hidden time of day.
std::optional<DateTime> ChangeTimeType(EvalContext& context, DateTime time, SqlType type);
// Rounds half up.  A DATE and the zero value stay as they are.
std::optional<DateTime> RoundDateTime(EvalContext& context, DateTime time, int fsp);
// Today's midnight plus `duration`, labelled with `fsp` but not rounded.
std::optional<DateTime> DurationToDateTime(EvalContext& context, SqlDuration duration, int fsp,
                                           SqlType type);

}  // namespace tikv::copr
