// The date and time functions, except DATE_ADD and DATE_SUB.
#include <algorithm>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/convert.h"
#include "server/coprocessor/types/interval.h"
#include "server/coprocessor/types/time_format.h"
#include "server/coprocessor/types/time_parse.h"

namespace tikv::copr {
namespace {

// 3001-01-18 23:59:59 UTC, the end of MySQL's Unix timestamps.
constexpr int64_t kLastUnixSecond = 32'536'771'199;

std::nullopt_t RejectDate(const Call& call, DateTime time) {
  return ReportTimeError(call.context(), IncorrectValue("datetime", time.ToString()));
}

// Reports each date that has a zero month or day.  If that is an error, the second one's counts.
bool BothHaveMonthAndDay(const Call& call, DateTime a, DateTime b) {
  if (a.has_zero_in_date() && !(b.has_zero_in_date() && TruncationIsError(call.context()))) {
    RejectDate(call, a);
  }
  if (b.has_zero_in_date()) RejectDate(call, b);
  return !a.has_zero_in_date() && !b.has_zero_in_date();
}

std::optional<int64_t> YearOfDate(const Call&, DateTime time) { return time.year(); }
std::optional<int64_t> MonthOfDate(const Call&, DateTime time) { return time.month(); }
std::optional<int64_t> DayOfMonthOfDate(const Call&, DateTime time) { return time.day(); }

std::optional<int64_t> DayOfWeekOfDate(const Call& call, DateTime time) {
  if (time.has_zero_in_date()) return RejectDate(call, time);
  return Weekday(time.date()) + 1;
}

std::optional<int64_t> DayOfYearOfDate(const Call& call, DateTime time) {
  if (time.has_zero_in_date()) return RejectDate(call, time);
  return DayOfYear(time.date());
}

std::optional<int64_t> WeekWithMode(const Call& call, DateTime time, std::optional<int64_t> mode) {
  if (time.is_zero()) return RejectDate(call, time);
  return time.has_zero_in_date() ? 0 : WeekOf(time.date(), mode.value_or(0)).week;
}

std::optional<int64_t> WeekWithoutMode(const Call& call, DateTime time) {
  return WeekWithMode(call, time, call.context().session().week_format);
}

std::optional<int64_t> IsoWeek(const Call& call, DateTime time) {
  return WeekWithMode(call, time, 3);
}

std::optional<std::string_view> MonthName(const Call& call, DateTime time) {
  const bool no_zero_date = call.context().session().has_mode(Session::kNoZeroDate);
  if ((time.is_zero() && no_zero_date) || time.month() > 12) return RejectDate(call, time);
  if (time.month() == 0) return std::nullopt;
  return EnglishMonthName(time.month());
}

std::optional<DateTime> DateOfTime(const Call& call, DateTime time) {
  const uint64_t mode = time.is_zero() ? Session::kNoZeroDate : Session::kNoZeroInDate;
  if (time.has_zero_in_date() && call.context().session().ModeDecides(mode)) {
    return RejectDate(call, time);
  }
  return time.ToDate();
}

std::optional<std::string_view> DateFormat(const Call& call, DateTime time,
                                           std::string_view format) {
  if (format == "0") return format;
  if (!time.has_zero_in_date()) return FormatDateTime(call.context(), time, format);
  // The number 0 gives no warning.  A zero that was a string has fractional digits.
  if (DateTimeToInt(time) == 0 && time.fsp() == 0) return std::nullopt;
  return RejectDate(call, time);
}

std::optional<int64_t> DateDiff(const Call& call, DateTime end, DateTime start) {
  if (!BothHaveMonthAndDay(call, end, start)) return std::nullopt;
  return DayNumber(end.date()) - DayNumber(start.date());
}

std::optional<int64_t> TimestampDiff(const Call& call, std::string_view unit_name, DateTime start,
                                     DateTime end) {
  if (!BothHaveMonthAndDay(call, start, end)) return std::nullopt;
  const IntervalUnit* unit = IntervalUnit::Find(unit_name);
  if (unit == nullptr || unit->is_compound()) {
    return call.context().Fail(ErrorCode::kUnknown, "invalid time unit '{:.64}'", unit_name);
  }
  return WholeUnitsBetween(start, end, *unit);
}

std::optional<DateTime> FromDays(const Call&, int64_t number) {
  return DateTime::FromFields(DateFromDayNumber(number)).ToDate();
}

std::optional<DateTime> MakeDate(const Call&, int64_t year, int64_t day_of_year) {
  if (year < 0 || year > 9999 || day_of_year < 1 || day_of_year > INT32_MAX) return std::nullopt;
  const int64_t new_year = DayNumber({static_cast<int>(ExpandTwoDigitYear(year)), 1, 1});
  const CivilDate date = DateFromDayNumber(new_year + day_of_year - 1);
  if (date.year == 0 || date.year > 9999) return std::nullopt;
  return DateTime::FromFields(date).ToDate();
}

std::optional<SqlDuration> MakeTime(const Call& call, int64_t hour, int64_t minute, double second) {
  if (minute < 0 || minute >= 60 || second < 0 || second >= 60) return std::nullopt;
  constexpr int64_t kMaxHours = SqlDuration::kMaxHours;
  const bool negative = hour < 0 && !call.arg_type(0).is_unsigned();
  const uint64_t hours = negative ? -static_cast<uint64_t>(hour) : static_cast<uint64_t>(hour);
  if (hours > kMaxHours || (hours == kMaxHours && minute == 59 && second > 59)) {
    return SqlDuration{negative ? -SqlDuration::kMaxNanos : SqlDuration::kMaxNanos};
  }
  // The seconds round as they print, and TiDB fails on those that print with an exponent.
  const TimeResult<SqlDuration> time = ParseSqlDuration(
      call.context(), fmt::format("{:02}:{:02}:{}", hour, minute, second), call.type().fsp());
  if (time.error) return call.context().Fail(time.error->code, "{}", time.error->message);
  return time.value;
}

std::optional<int64_t> TimeToSec(const Call&, SqlDuration time) {
  return time.nanos / SqlDuration::kNanosPerSecond;
}

std::optional<DateTime> SysDateWithFsp(const Call& call, int64_t digits) {
  EvalContext& context = call.context();
  if (digits < 0) return context.Fail(ErrorCode::kUnknown, "Invalid fsp {}", digits);
  const auto fsp = static_cast<int>(std::min<int64_t>(digits, kMaxFsp));
  const SqlDuration since_epoch = SqlDuration{context.clock().Wall().nanos}.Round(fsp);
  return DateTime::FromInstant(since_epoch.nanos / 1000, context.session().zone).WithFsp(fsp);
}

std::optional<DateTime> SysDateWithoutFsp(const Call& call) { return SysDateWithFsp(call, 0); }

std::optional<DateTime> FromUnixTime(const Call& call, const Decimal& seconds) {
  if (seconds.is_negative() || seconds.ToInt().value > kLastUnixSecond) return std::nullopt;
  const int fsp = call.type().scale < 0 ? kMaxFsp : call.type().fsp();
  const Decimal micros =
      seconds.Round(fsp).value.Multiply(Decimal::FromInt(kMicrosPerSecond)).value;
  return DateTime::FromInstant(micros.ToInt().value, call.context().session().zone).WithFsp(fsp);
}

std::optional<std::string_view> FormatUnixTime(const Call& call, const Decimal& seconds,
                                               std::string_view format) {
  const std::optional<DateTime> time = FromUnixTime(call, seconds);
  return time ? FormatDateTime(call.context(), *time, format) : std::nullopt;
}

// A function of one argument that gives NULL where that argument fails, even in a strict statement.
class ForgivingCall : public Call {
 public:
  using Call::Call;

  const Column& Eval(Batch& batch, Rows rows) final {
    Column& result = ResultFor(batch);
    if (context().failed()) {
      for (const uint16_t row : rows) result.SetNull(row);
      return result;
    }
    const Column& input = arg(0).Eval(batch, rows);
    if (!context().failed()) {
      for (const uint16_t row : rows) {
        input.null(row) ? result.SetNull(row) : Compute(input, result, row);
      }
      return result;
    }
    const ErrorCode code = context().error().code;
    for (const uint16_t row : rows) result.SetNull(row);
    if (!IsAboutAValue(context().error())) return result;
    context().ForgetError();
    if (rows.size() == 1) {
      Forgive(code, result, rows[0]);
    } else {
      // Which rows fail is not known, so each is tried alone.
      for (size_t i = 0; i < rows.size(); ++i) Eval(batch, rows.subspan(i, 1));
    }
    return result;
  }

 protected:
  // Sets `result` at `row`, where `input` is not NULL.
  virtual void Compute(const Column& input, Column& result, size_t row) const = 0;
  // May replace the NULL at a row whose argument failed.
  virtual void Forgive(ErrorCode code, Column& result, size_t row) const {}

 private:
  // A corrupt row or an exhausted limit must still fail the request.
  static bool IsAboutAValue(const SqlError& error) {
    if (error.code == ErrorCode::kUnknown) return IsDateSyntaxError(error);
    return error.code != ErrorCode::kOutOfResources && error.code != ErrorCode::kQueryTimeout;
  }
};

template <int (SqlDuration::*kField)() const>
class DurationField final : public ForgivingCall {
 public:
  using ForgivingCall::ForgivingCall;

 private:
  void Compute(const Column& input, Column& result, size_t row) const override {
    result.Set(row, int64_t{(input.get<SqlDuration>(row).*kField)()});
  }
};

// Zero for a time that does not exist or is out of range.
class UnixTimestamp final : public ForgivingCall {
 public:
  using ForgivingCall::ForgivingCall;

 private:
  void Compute(const Column& input, Column& result, size_t row) const override {
    const DateTime time = input.get<DateTime>(row);
    const absl::TimeZone zone = context().session().zone;
    const bool whole = eval_type() == EvalType::kInt;
    // Only the integer form of TiDB's function accepts a time that the clock skips.
    int64_t instant = (whole ? time.ToInstantOrJump(zone) : time.ToInstant(zone)).value_or(0);
    if (instant < kMicrosPerSecond || instant / kMicrosPerSecond > kLastUnixSecond) instant = 0;
    if (whole) return result.Set(row, instant / kMicrosPerSecond);
    const int fsp = instant == 0 ? 0 : type().fsp();
    result.Set(row, Decimal::FromScaled(instant / MicrosPerDigit(fsp), fsp));
  }

  void Forgive(ErrorCode code, Column& result, size_t row) const override {
    if (eval_type() == EvalType::kInt && code == ErrorCode::kTruncatedWrongValue) {
      result.Set(row, int64_t{0});
    }
  }
};

}  // namespace

Signatures TimeSignatures() {
  using enum EvalType;
  return {
      Scalar("Year", YearOfDate),
      Scalar("Month", MonthOfDate),
      Scalar("MonthName", MonthName),
      Scalar("DayOfMonth", DayOfMonthOfDate),
      Scalar("DayOfWeek", DayOfWeekOfDate),
      Scalar("DayOfYear", DayOfYearOfDate),
      Scalar("WeekWithMode", WeekWithMode),
      Scalar("WeekWithoutMode", WeekWithoutMode),
      Scalar("WeekOfYear", IsoWeek),
      Scalar("Date", DateOfTime),
      Scalar("DateFormatSig", DateFormat),
      Scalar("DateDiff", DateDiff),
      Scalar("TimestampDiff", TimestampDiff),
      Scalar("FromDays", FromDays),
      Scalar("MakeDate", MakeDate),
      Scalar("MakeTime", MakeTime),
      Scalar("TimeToSec", TimeToSec),
      Scalar("SysDateWithFsp", SysDateWithFsp),
      Scalar("SysDateWithoutFsp", SysDateWithoutFsp),
      Scalar("FromUnixTime1Arg", FromUnixTime),
      Scalar("FromUnixTime2Arg", FormatUnixTime),
      Custom<DurationField<&SqlDuration::hours>>("Hour", kInt, {{kDuration}}),
      Custom<DurationField<&SqlDuration::minute>>("Minute", kInt, {{kDuration}}),
      Custom<DurationField<&SqlDuration::second>>("Second", kInt, {{kDuration}}),
      Custom<DurationField<&SqlDuration::microsecond>>("MicroSecond", kInt, {{kDuration}}),
      Custom<UnixTimestamp>("UnixTimestampInt", kInt, {{kDateTime}}),
      Custom<UnixTimestamp>("UnixTimestampDec", kDecimal, {{kDateTime}}),
  };
}

}  // namespace tikv::copr
