// Casts from and to dates and times, except those from and to JSON.
#include <cmath>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/convert.h"
#include "server/coprocessor/types/time_parse.h"

namespace tikv::copr {
namespace {

// A cast to DATE drops the time of day.
std::optional<DateTime> FitDate(const Call& call, std::optional<DateTime> time) {
  return time && call.type().type == SqlType::kDate ? time->ToDate() : time;
}

std::optional<DateTime> CastIntAsTime(const Call& call, int64_t number) {
  const FieldType& type = call.type();
  if (call.arg_type(0).type == SqlType::kYear) {
    if (number == 0) return DateTime().ToDate();
    return DateTime::FromFields({static_cast<int>(number), 0, 0});
  }
  if (number == 0) return DateTime().As(type.type, 0);
  EvalContext& context = call.context();
  const std::optional<DateTime> time = NumberToDateTime(context.session(), number).Report(context);
  if (!time) return std::nullopt;
  return FitDate(call,
                 CheckDateTime(context.session(), time->As(type.type, type.fsp())).Report(context));
}

std::optional<DateTime> CastDigitsAsTime(const Call& call, std::string_view digits) {
  EvalContext& context = call.context();
  const FieldType& type = call.type();
  return FitDate(
      call, ParseNumericDateTime(context.session(), digits, type.type, type.fsp()).Report(context));
}

std::optional<DateTime> CastRealAsTime(const Call& call, double value) {
  if (value == 0 && !std::signbit(value)) return DateTime();
  return CastDigitsAsTime(call, RealToString(value));
}

std::optional<DateTime> CastDecimalAsTime(const Call& call, const Decimal& value) {
  return CastDigitsAsTime(call, value.ToString());
}

std::optional<DateTime> CastStringAsTime(const Call& call, std::string_view text) {
  EvalContext& context = call.context();
  const TimeResult<DateTime> time =
      ParseDateTime(context, text, call.type().type, call.type().fsp());
  if (time.error && IsMalformedField(*time.error)) {
    return context.Truncated(ErrorCode::kIncorrectDateTimeValue,
                             "Incorrect datetime value: '{:.512}'", text);
  }
  if (time.value && time.value->is_zero() && context.session().ModeDecides(Session::kNoZeroDate)) {
    return ReportTimeError(context, IncorrectValue("datetime", time.value->ToString()));
  }
  return FitDate(call, time.Report(context));
}

std::optional<DateTime> CastTimeAsTime(const Call& call, DateTime value) {
  const std::optional<DateTime> time = ChangeTimeType(call.context(), value, call.type().type);
  if (!time) return std::nullopt;
  return FitDate(call, RoundDateTime(call.context(), *time, call.type().fsp()));
}

// TiDB neither rounds here nor drops the time of day from a DATE.
std::optional<DateTime> CastDurationAsTime(const Call& call, SqlDuration value) {
  const std::optional<DateTime> time =
      DurationToDateTime(call.context(), value, kMaxFsp, call.type().type);
  return time ? RoundDateTime(call.context(), *time, call.type().fsp()) : std::nullopt;
}

std::optional<SqlDuration> CastIntAsDuration(const Call& call, int64_t number) {
  return NumberToDuration(number).Report(call.context());
}

std::optional<SqlDuration> CastStringAsDuration(const Call& call, std::string_view text) {
  return ParseSqlDuration(call.context(), text, call.type().fsp()).Report(call.context());
}

// Unlike a string, a number that is out of range gives NULL.
std::optional<SqlDuration> CastDigitsAsDuration(const Call& call, std::string_view digits) {
  const TimeResult<SqlDuration> result =
      ParseSqlDuration(call.context(), digits, call.type().fsp());
  return result.error ? ReportTimeError(call.context(), *result.error) : result.value;
}

std::optional<SqlDuration> CastRealAsDuration(const Call& call, double value) {
  return CastDigitsAsDuration(call, RealToString(value));
}

std::optional<SqlDuration> CastDecimalAsDuration(const Call& call, const Decimal& value) {
  return CastDigitsAsDuration(call, value.ToString());
}

std::optional<SqlDuration> CastTimeAsDuration(const Call& call, DateTime value) {
  return DateTimeToDuration(value, call.type().fsp());
}

std::optional<SqlDuration> CastDurationAsDuration(const Call& call, SqlDuration value) {
  return value.Round(call.type().fsp());
}

std::optional<int64_t> CastTimeAsInt(const Call& call, DateTime value) {
  const std::optional<DateTime> time = RoundDateTime(call.context(), value, 0);
  if (!time) return std::nullopt;
  return DateTimeToInt(*time);
}

std::optional<double> CastTimeAsReal(const Call&, DateTime value) {
  if (value.fsp() == 0) return static_cast<double>(DateTimeToInt(value));
  return DateTimeToDecimal(value).ToDouble();
}

std::optional<Decimal> CastTimeAsDecimal(const Call& call, DateTime value) {
  return FitDecimal(call.context(), DateTimeToDecimal(value), call.type());
}

std::optional<std::string_view> CastTimeAsString(const Call& call, DateTime value) {
  char* const text = call.context().Allocate(DateTime::kMaxTextBytes);
  return FitString(call.context(), std::string_view(text, value.Write(text)), call.type());
}

std::optional<int64_t> CastDurationAsInt(const Call& call, SqlDuration value) {
  if (call.type().type != SqlType::kYear) {
    return DurationToInt(call.arg_type(0).scale == 0 ? value : value.Round(0));
  }
  const std::optional<DateTime> time =
      DurationToDateTime(call.context(), value, 0, SqlType::kDateTime);
  if (!time) return std::nullopt;
  return time->year();
}

std::optional<double> CastDurationAsReal(const Call& call, SqlDuration value) {
  return DurationToDecimal(value, call.arg_type(0).fsp()).ToDouble();
}

std::optional<Decimal> CastDurationAsDecimal(const Call& call, SqlDuration value) {
  return FitDecimal(call.context(), DurationToDecimal(value, call.arg_type(0).fsp()), call.type());
}

std::optional<std::string_view> CastDurationAsString(const Call& call, SqlDuration value) {
  const std::string_view text = call.context().Keep(value.ToString(call.arg_type(0).fsp()));
  return FitString(call.context(), text, call.type());
}

}  // namespace

Signatures TimeCastSignatures() {
  return {
      Scalar("CastIntAsTime", CastIntAsTime),
      Scalar("CastRealAsTime", CastRealAsTime),
      Scalar("CastDecimalAsTime", CastDecimalAsTime),
      Scalar("CastStringAsTime", CastStringAsTime),
      Scalar("CastTimeAsTime", CastTimeAsTime),
      Scalar("CastDurationAsTime", CastDurationAsTime),
      Scalar("CastIntAsDuration", CastIntAsDuration),
      Scalar("CastRealAsDuration", CastRealAsDuration),
      Scalar("CastDecimalAsDuration", CastDecimalAsDuration),
      Scalar("CastStringAsDuration", CastStringAsDuration),
      Scalar("CastTimeAsDuration", CastTimeAsDuration),
      Scalar("CastDurationAsDuration", CastDurationAsDuration),
      Scalar("CastTimeAsInt", CastTimeAsInt),
      Scalar("CastTimeAsReal", CastTimeAsReal),
      Scalar("CastTimeAsDecimal", CastTimeAsDecimal),
      Scalar("CastTimeAsString", CastTimeAsString),
      Scalar("CastDurationAsInt", CastDurationAsInt),
      Scalar("CastDurationAsReal", CastDurationAsReal),
      Scalar("CastDurationAsDecimal", CastDurationAsDecimal),
      Scalar("CastDurationAsString", CastDurationAsString),
  };
}

}  // namespace tikv::copr
