#include <cmath>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/expr/time_testing.h"

namespace tikv::copr {
namespace {

TEST(TimeFunctions, Parts) {
  ExpectTimeCases({
      {"Year", {}, {Time("2024-12-31 23:59:59.56")}, "2024"},
      {"Month", {}, {Time("2024-12-31 23:59:59.56")}, "12"},
      {"DayOfMonth", {}, {Time("2024-12-31 23:59:59.56")}, "31"},
      {"DayOfWeek", {}, {Time("2024-12-31 23:59:59.56")}, "3"},
      {"DayOfWeek", {}, {Time("2024-03-00")}, "NULL warning 1292"},
      {"DayOfWeek", {}, {Time("0000-00-00")}, "NULL warning 1292"},
      {"DayOfYear", {}, {Time("2024-12-31 23:59:59.56")}, "366"},
      {"DayOfYear", {}, {Time("2024-03-00")}, "NULL warning 1292"},
      {"DayOfYear", {}, {Time("0000-00-00")}, "NULL warning 1292"},
      {"WeekWithoutMode", {}, {Time("2024-12-31 23:59:59.56")}, "52"},
      {"WeekWithoutMode", {}, {Time("2024-03-00")}, "0"},
      {"WeekWithoutMode", {}, {Time("0000-00-00")}, "NULL warning 1292"},
      {"WeekOfYear", {}, {Time("2024-12-31 23:59:59.56")}, "1"},
      {"WeekOfYear", {}, {Time("2024-03-00")}, "0"},
      {"WeekOfYear", {}, {Time("0000-00-00")}, "NULL warning 1292"},
      {"MonthName", {}, {Time("2024-12-31 23:59:59.56")}, "December"},
      {"MonthName", {}, {Time("2024-03-00")}, "March"},
      {"MonthName", {}, {Time("0000-00-00")}, "NULL warning 1292"},
      {"Date", {}, {Time("2024-12-31 23:59:59.56")}, "2024-12-31"},
      {"Date", {}, {Time("2024-03-00")}, "NULL warning 1292"},
      {"Date", {}, {Time("0000-00-00")}, "NULL warning 1292"},
      {"WeekWithMode", {}, {Time("2024-12-31 23:59:59.56"), Null()}, "52"},
      {"WeekWithMode", {}, {Time("2020-01-01"), Int(0)}, "0"},
      {"WeekWithMode", {}, {Time("2020-01-01"), Int(1)}, "1"},
      {"WeekWithMode", {}, {Time("2020-01-01"), Int(2)}, "52"},
      {"WeekWithMode", {}, {Time("2020-01-01"), Int(3)}, "1"},
      {"WeekWithMode", {}, {Time("2020-01-01"), Int(4)}, "1"},
      {"WeekWithMode", {}, {Time("2020-01-01"), Int(5)}, "0"},
      {"WeekWithMode", {}, {Time("2020-01-01"), Int(6)}, "1"},
      {"WeekWithMode", {}, {Time("2020-01-01"), Int(7)}, "52"},
      {"Hour", {}, {TimeOfDay("-100:02:59.50")}, "100"},
      {"Minute", {}, {TimeOfDay("-100:02:59.50")}, "2"},
      {"Second", {}, {TimeOfDay("-100:02:59.50")}, "59"},
      {"MicroSecond", {}, {TimeOfDay("-100:02:59.50")}, "500000"},
      {"TimeToSec", {}, {TimeOfDay("-100:02:59.50")}, "-360179"},
  });
}

TEST(TimeFunctions, Formats) {
  ExpectTimeCases({
      {"DateFormatSig",
       {},
       {Time("2021-01-02 00:04:05.06"), Text("%Y %y %M %b %m %c %D %d %e %j")},
       "2021 21 January Jan 01 1 2nd 02 2 002"},
      {"DateFormatSig",
       {},
       {Time("2021-01-02 00:04:05.06"), Text("%W %a %w %U %u %V %v %X %x")},
       "Saturday Sat 6 00 00 52 53 2020 2020"},
      {"DateFormatSig",
       {},
       {Time("2021-01-02 00:04:05.06"), Text("%H %k %h %I %l %p %i %S %s %f %T %r")},
       "00 0 12 12 12 AM 04 05 05 060000 00:04:05 12:04:05 AM"},
      {"DateFormatSig", {}, {Time("2021-01-02 00:04:05.06"), Text("%% %q é%")}, "% q é"},
      {"DateFormatSig", {}, {Time("0000-01-01"), Text("%x %v %W")}, "4294967295 52 Saturday"},
      {"DateFormatSig", {}, {Time("2021-01-12 12:00:00"), Text("%D %r")}, "12th 12:00:00 PM"},
      {"DateFormatSig", {}, {Time("2021-01-23 13:00:00"), Text("%D %r")}, "23rd 01:00:00 PM"},
      {"DateFormatSig", {}, {Time("0000-00-00"), Text("%Y")}, "NULL"},
      {"DateFormatSig", {}, {Time("2024-03-00"), Text("%Y")}, "NULL warning 1292"},
      {"DateFormatSig", {}, {Time("2024-03-00"), Text("0")}, "0"},
  });
}

TEST(TimeFunctions, Differences) {
  ExpectTimeCases({
      {"DateDiff", {}, {Time("2024-12-31 23:59:59.56"), Time("2021-01-02 00:04:05.06")}, "1459"},
      {"DateDiff", {}, {Time("0000-00-00"), Time("2024-03-00")}, "NULL warning 1292 warning 1292"},
      {"TimestampDiff",
       {},
       {Text("YEAR"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "2"},
      {"TimestampDiff",
       {},
       {Text("QUARTER"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "11"},
      {"TimestampDiff",
       {},
       {Text("MONTH"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "35"},
      {"TimestampDiff",
       {},
       {Text("WEEK"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "156"},
      {"TimestampDiff",
       {},
       {Text("DAY"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "1094"},
      {"TimestampDiff",
       {},
       {Text("HOUR"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "26279"},
      {"TimestampDiff",
       {},
       {Text("MINUTE"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "1576799"},
      {"TimestampDiff",
       {},
       {Text("SECOND"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "94607999"},
      {"TimestampDiff",
       {},
       {Text("MICROSECOND"), Time("2021-01-02 00:04:05.06"), Time("2024-01-02 00:04:05.05")},
       "94607999990000"},
      {"TimestampDiff",
       {},
       {Text("MONTH"), Time("2024-01-02 00:04:05.05"), Time("2021-01-02 00:04:05.06")},
       "-35"},
  });
}

TEST(TimeFunctions, Constructors) {
  ExpectTimeCases({
      {"FromDays", {}, {Int(365)}, "0000-00-00"},
      {"FromDays", {}, {Int(366)}, "0001-01-01"},
      {"FromDays", {}, {Int(739310)}, "2024-02-29"},
      {"FromDays", {}, {Int(3652500)}, "0000-00-00"},
      {"FromDays", {}, {Int(-1)}, "0000-00-00"},
      {"MakeDate", {}, {Int(24), Int(60)}, "2024-02-29"},
      {"MakeDate", {}, {Int(70), Int(366)}, "1971-01-01"},
      {"MakeDate", {}, {Int(2024), Int(0)}, "NULL"},
      {"MakeDate", {}, {Int(9999), Int(366)}, "NULL"},
      {"MakeDate", {}, {Int(1), Int(9223372036854775807)}, "NULL"},
      {"MakeTime", DurationType(6), {Int(-5), Int(6), Real(7.25)}, "-05:06:07.250000"},
      {"MakeTime", DurationType(6), {Int(839), Int(0), Real(0)}, "838:59:59.000000"},
      {"MakeTime", DurationType(6), {Int(838), Int(59), Real(59.5)}, "838:59:59.000000"},
      {"MakeTime", DurationType(6), {Int(1), Int(60), Real(0)}, "NULL"},
      {"MakeTime", DurationType(6), {Int(1), Int(59), Real(59.9999999)}, "02:00:00.000000"},
      {"MakeTime", DurationType(6), {Int(1), Int(1), Real(1e-5)}, "error 1292"},
  });
}

TEST(TimeFunctions, UnixTime) {
  ExpectTimeCases({
      {"FromUnixTime1Arg", DateTimeType(2), {Dec("1700000000.25")}, "2023-11-14 22:13:20.25"},
      {"FromUnixTime1Arg", DateTimeType(6), {Dec("0.9999996")}, "1970-01-01 00:00:01.000000"},
      {"FromUnixTime1Arg", DateTimeType(0), {Dec("-1")}, "NULL"},
      {"FromUnixTime1Arg", DateTimeType(0), {Dec("32536771199")}, "3001-01-18 23:59:59"},
      {"FromUnixTime1Arg", DateTimeType(0), {Dec("32536771200")}, "NULL"},
      {"FromUnixTime2Arg",
       TextType(),
       {Dec("1700000000.5"), Text("%T.%f")},
       "23:13:20.500000",
       "Europe/Berlin"},
      {"UnixTimestampInt", {}, {Time("1970-01-01 00:00:00")}, "0"},
      {"UnixTimestampInt", {}, {Time("3001-01-18 23:59:59")}, "32536771199"},
      {"UnixTimestampInt", {}, {Time("3001-01-19 00:00:00")}, "0"},
      {"UnixTimestampInt", {}, {Time("2024-00-01")}, "0"},
      {"UnixTimestampInt", {}, {Time("2024-03-10 02:30:00")}, "1710054000", "America/New_York"},
      {"UnixTimestampInt", {}, {Time("2024-11-03 01:30:00")}, "1730611800", "America/New_York"},
      {"UnixTimestampInt", {}, {Time("2024-03-31 02:30:00")}, "1711846800", "Europe/Berlin"},
      {"UnixTimestampInt", {}, {Time("2024-10-27 02:30:00")}, "1729992600", "Europe/Berlin"},
      {"UnixTimestampDec",
       {.type = SqlType::kDecimal, .scale = 2},
       {Time("2024-12-31 23:59:59.56")},
       "1735689599.56"},
      {"UnixTimestampDec",
       {.type = SqlType::kDecimal, .scale = 2},
       {Time("2024-03-31 02:30:00.25")},
       "0",
       "Europe/Berlin"},
  });
}

TEST(TimeFunctions, SysDateReadsTheClock) {
  ExpectTimeCases({
      {"SysDateWithoutFsp", {}, {}, "2023-11-14 22:13:20"},
      {"SysDateWithFsp", {}, {Int(2)}, "2023-11-15 07:13:20.00", "Asia/Tokyo"},
      {"SysDateWithFsp", {}, {Int(-7)}, "error 1105"},
  });
}

// One column of strings.
class TimeTextBatch final : public Batch {
 public:
  explicit TimeTextBatch(const std::vector<std::string_view>& texts) {
    size = texts.size();
    texts_.Reserve(size);
    for (uint16_t row = 0; row < size; ++row) {
      texts_.Set(row, texts[row]);
      selected.push_back(row);
    }
  }
  const Column& column(size_t) override { return texts_; }

 private:
  Column texts_{EvalType::kString};
};

// The results of function(cast(text)) in an UPDATE, or the error.
std::string AfterStrictCast(std::string_view function, std::string_view cast,
                            const std::vector<std::string_view>& texts) {
  sim::ManualClock clock;
  EvalContext context({.flags = Session::kInUpdateOrDelete}, &clock, 1, 1 << 20);
  ExpressionPtr call = MakeColumnRef(0, TextType());
  for (const std::string_view name : {cast, function}) {
    std::vector<ExpressionPtr> args;
    args.push_back(std::move(call));
    call = MakeCall(&context, *FindSignature(name), {}, std::move(args));
  }
  TimeTextBatch batch(texts);
  const Column& results = call->Eval(batch, batch.selected);
  if (context.failed()) return context.error().message;
  std::string outcome;
  for (const uint16_t row : batch.selected) {
    outcome += results.null(row) ? "NULL;" : fmt::format("{};", results.get<int64_t>(row));
  }
  return outcome;
}

TEST(TimeFunctions, SomeSurviveAnArgumentThatFails) {
  EXPECT_EQ(AfterStrictCast("Hour", "CastStringAsDuration", {"7:00", "noon", "9:00"}), "7;NULL;9;");
  EXPECT_EQ(AfterStrictCast("UnixTimestampInt", "CastStringAsTime", {"noon", "700102x", "700102"}),
            "0;NULL;86400;");
  EXPECT_EQ(AfterStrictCast("TimeToSec", "CastStringAsDuration", {"noon"}),
            "Truncated incorrect time value: 'noon'");
}

// Evaluate checks that columns and literals agree, and the sanitizers check the arithmetic.
TEST(TimeFunctions, SurviveValuesThatOnlyAMalformedPlanHolds) {
  const auto extremes = [](EvalType type) -> std::vector<TestArg> {
    switch (type) {
      case EvalType::kInt:
        return {Int(INT64_MIN), Int(INT64_MAX), Uint(UINT64_MAX)};
      case EvalType::kReal:
        return {Real(NAN), Real(-INFINITY),
                Value(1e308, {.type = SqlType::kDouble, .scale = INT32_MAX})};
      case EvalType::kDecimal:
        return {Dec(std::string(81, '9')), Dec("-0." + std::string(72, '9'))};
      case EvalType::kDateTime:
        return {Value(DateTime::FromChunkBits(UINT64_MAX - 2), DateTimeType(INT32_MAX)),
                Value(DateTime::FromPacked(UINT64_MAX, SqlType::kTimestamp, 6), DateTimeType(-9))};
      case EvalType::kDuration:
        return {Value(SqlDuration{INT64_MIN}, DurationType(99)),
                Value(SqlDuration{INT64_MAX}, DurationType(-1))};
      default:
        return {Text("HOUR"), Text("DAY_MICROSECOND"), Text("%r%j%x%y%D%W\xff%"),
                Text("-9223372036854775807 9223372036854775807:1:1.9223372036854775808")};
    }
  };
  const Session session = SessionIn("America/New_York");
  for (const Signatures& family :
       {TimeSignatures(), TimeCastSignatures(), DateArithmeticSignatures()}) {
    for (const Signature& signature : family) {
      std::vector<std::vector<TestArg>> calls = {{}};
      for (const EvalType type : signature.parameters.required) {
        for (const std::vector<TestArg>& shorter : std::exchange(calls, {})) {
          for (const TestArg& arg : extremes(type)) calls.emplace_back(shorter).push_back(arg);
        }
      }
      for (const auto& args : calls) Evaluate(signature.name, {.scale = 3}, args, session);
    }
  }
}

}  // namespace
}  // namespace tikv::copr
