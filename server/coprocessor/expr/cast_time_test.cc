#include "server/coprocessor/expr/time_testing.h"

namespace tikv::copr {
namespace {

TEST(TimeCast, FromText) {
  ExpectTimeCases({
      {"CastStringAsTime",
       DateTimeType(1),
       {Text("2024-02-29 13:05:09.25")},
       "2024-02-29 13:05:09.3"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text(" 24/2/9T3.5.9 ")},
       "2024-02-09 03:05:09 warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("69-1-1")}, "2069-01-01 00:00:00"},
      {"CastStringAsTime", DateTimeType(0), {Text("70@1@1 7")}, "1970-01-01 07:00:00"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024.02-29")}, "2024-02-29 00:00:00"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-02-29-13:05")}, "2024-02-29 13:05:00"},
      {"CastStringAsTime", DateTimeType(0), {Text("20240229130509.5")}, "2024-02-29 13:05:10"},
      {"CastStringAsTime", DateTimeType(0), {Text("2402291305.7")}, "2024-02-29 13:05:07"},
      {"CastStringAsTime", DateTimeType(0), {Text("240229.1305")}, "2024-02-29 13:05:00"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("240229.1305091")},
       "2024-02-29 13:05:09 warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("24029")}, "2024-02-09 00:00:00"},
      {"CastStringAsTime", DateTimeType(0), {Text("2402x")}, "2024-02-00 00:00:00 warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2402291")}, "2024-02-29 01:00:00"},
      {"CastStringAsTime", DateTimeType(0), {Text("240229x")}, "error 1105"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024")}, "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-02")}, "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("")}, "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2023-02-29")}, "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-13-01")}, "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-01-32")}, "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-01-01 24:00:00")}, "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-00-00")}, "2024-00-00 00:00:00"},
      {"CastStringAsTime", DateTimeType(0), {Text("00-00-00")}, "NULL warning 1292"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("2024-01-01 1:2:3 4")},
       "2024-01-01 01:02:03 warning 1292"},
      {"CastStringAsTime",
       DateTimeType(1),
       {Text("2024-01-01 1:2:3.4x")},
       "2024-01-01 01:02:03.4 warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-01-1x")}, "NULL warning 8034"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("2024-01-99999999999999999999")},
       "NULL warning 8034"},
      {"CastStringAsTime",
       DateTimeType(3),
       {Text("2024-12-31 23:59:59.9996")},
       "2025-01-01 00:00:00.000"},
      {"CastStringAsTime", DateTimeType(0), {Text("9999-12-31 23:59:59.5")}, "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-00-01 1:1:1.5")}, "NULL warning 1292"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("2024-03-01T00:30:00+01:00")},
       "2024-02-29 23:30:00"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("2024-03-01 00:30:00-0230")},
       "2024-03-01 03:00:00"},
      {"CastStringAsTime",
       DateTimeType(1),
       {Text("2024-03-01 00:30:00.5Z")},
       "2024-03-01 00:30:00.5"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("2024-03-01 00:30:00+14:01")},
       "NULL warning 1292"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("2024-03-01 00:30:00-00:00")},
       "NULL warning 1292"},
      {"CastStringAsTime", DateTimeType(0), {Text("2024-03-01Z")}, "NULL warning 1292"},
      {"CastStringAsTime", DateType(), {Text("2024-02-29 23:59:59.5")}, "2024-03-01"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("2024-03-10 01:59:59.5")},
       "2024-03-10 03:00:00",
       "America/New_York"},
      {"CastStringAsTime",
       DateTimeType(0),
       {Text("2024-07-01 12:00:00Z")},
       "2024-07-01 14:00:00",
       "Europe/Berlin"},
      {"CastStringAsDuration", DurationType(2), {Text("-2 03:04:05.678")}, "-51:04:05.68"},
      {"CastStringAsDuration", DurationType(0), {Text("3 : 4")}, "03:04:00"},
      {"CastStringAsDuration", DurationType(0), {Text("1 2")}, "26:00:00"},
      {"CastStringAsDuration", DurationType(0), {Text("30405.5")}, "03:04:06"},
      {"CastStringAsDuration", DurationType(0), {Text("7")}, "00:00:07"},
      {"CastStringAsDuration", DurationType(1), {Text("0:59:59.96")}, "01:00:00.0"},
      {"CastStringAsDuration", DurationType(0), {Text("0:60:00")}, "NULL warning 1292"},
      {"CastStringAsDuration", DurationType(1), {Text("838:59:59.1")}, "838:59:59.0 warning 1292"},
      {"CastStringAsDuration", DurationType(0), {Text("-900:00:00")}, "-838:59:59 warning 1292"},
      {"CastStringAsDuration", DurationType(0), {Text("99999999999 1")}, "838:59:59 warning 1292"},
      {"CastStringAsDuration", DurationType(0), {Text("1:2x")}, "01:02:00 warning 1292"},
      {"CastStringAsDuration", DurationType(0), {Text("1:2:3 and more")}, "NULL warning 1292"},
      {"CastStringAsDuration", DurationType(0), {Text("x")}, "NULL warning 1292"},
      {"CastStringAsDuration", DurationType(0), {Text("")}, "NULL warning 1292"},
      {"CastStringAsDuration", DurationType(1), {Text("2024-02-29 13:05:09.55")}, "13:05:09.6"},
      {"CastStringAsDuration", DurationType(0), {Text("240229130509")}, "13:05:09"},
      {"CastStringAsDuration", DurationType(0), {Text("2024-02-30 13:05:09")}, "NULL warning 1292"},
  });
}

TEST(TimeCast, FromNumbers) {
  ExpectTimeCases({
      {"CastIntAsTime", DateTimeType(0), {Int(0)}, "0000-00-00 00:00:00"},
      {"CastIntAsTime", DateTimeType(0), {Int(100)}, "NULL warning 1292"},
      {"CastIntAsTime", DateTimeType(0), {Int(101)}, "2000-01-01 00:00:00"},
      {"CastIntAsTime", DateTimeType(0), {Int(691231)}, "2069-12-31 00:00:00"},
      {"CastIntAsTime", DateTimeType(0), {Int(691232)}, "NULL warning 1292"},
      {"CastIntAsTime", DateTimeType(0), {Int(700101)}, "1970-01-01 00:00:00"},
      {"CastIntAsTime", DateTimeType(0), {Int(20240229)}, "2024-02-29 00:00:00"},
      {"CastIntAsTime", DateTimeType(0), {Int(20230229)}, "NULL warning 1292"},
      {"CastIntAsTime", DateTimeType(0), {Int(100000000)}, "NULL warning 1292"},
      {"CastIntAsTime", DateTimeType(0), {Int(240229130509)}, "2024-02-29 13:05:09"},
      {"CastIntAsTime", DateTimeType(0), {Int(700101000000)}, "1970-01-01 00:00:00"},
      {"CastIntAsTime", DateTimeType(0), {Int(20240229136009)}, "NULL warning 1292"},
      {"CastIntAsTime", DateTimeType(0), {Int(99999999999999999)}, "NULL warning 1292"},
      {"CastIntAsTime", DateTimeType(0), {Int(-1)}, "NULL warning 1292"},
      {"CastIntAsTime", DateType(), {Int(20240229130509)}, "2024-02-29"},
      {"CastDecimalAsTime", DateTimeType(1), {Dec("20240229.75")}, "2024-02-29 00:00:00.0"},
      {"CastDecimalAsTime", DateTimeType(1), {Dec("20240229235959.75")}, "2024-02-29 23:59:59.8"},
      {"CastDecimalAsTime", DateTimeType(1), {Dec("0.04")}, "0000-00-00 00:00:00"},
      {"CastDecimalAsTime", DateTimeType(1), {Dec("0.5")}, "0000-00-00 00:00:00.5"},
      {"CastDecimalAsTime", DateTimeType(1), {Dec("-1.5")}, "NULL warning 1292"},
      {"CastRealAsTime", DateTimeType(0), {Real(240229130509.5)}, "2024-02-29 13:05:10"},
      {"CastRealAsTime", DateTimeType(0), {Real(0)}, "0000-00-00 00:00:00"},
      {"CastRealAsTime", DateTimeType(0), {Real(1e30)}, "NULL warning 1292"},
      {"CastIntAsDuration", DurationType(0), {Int(-8385959)}, "-838:59:59"},
      {"CastIntAsDuration", DurationType(0), {Int(8385960)}, "NULL warning 1690"},
      {"CastIntAsDuration", DurationType(0), {Int(160)}, "NULL warning 1292"},
      {"CastIntAsDuration", DurationType(0), {Int(20240229130509)}, "13:05:09"},
      {"CastRealAsDuration", DurationType(1), {Real(-10203.25)}, "-01:02:03.3"},
      {"CastRealAsDuration", DurationType(1), {Real(9000000)}, "NULL warning 1292"},
      {"CastDecimalAsDuration", DurationType(0), {Dec("5959.5")}, "01:00:00"},
  });
}

TEST(TimeCast, FromTimes) {
  ExpectTimeCases({
      {"CastTimeAsTime", DateTimeType(0), {Time("2024-12-31 23:59:59.56")}, "2025-01-01 00:00:00"},
      {"CastTimeAsTime",
       DateTimeType(1),
       {Time("2024-12-31 23:59:59.56")},
       "2024-12-31 23:59:59.6"},
      {"CastTimeAsTime", DateType(), {Time("2024-12-31 23:59:59.56")}, "2024-12-31"},
      {"CastTimeAsTime", DateTimeType(2), {Time("2024-02-29")}, "2024-02-29 00:00:00.00"},
      {"CastTimeAsTime", DateTimeType(0), {Time("2024-00-00 10:59:59.5")}, "2024-00-00 11:00:00"},
      {"CastTimeAsTime", DateTimeType(0), {Time("2024-00-00 23:59:59.5")}, "error 1292"},
      {"CastTimeAsInt", {}, {Time("2024-12-31 23:59:59.56")}, "20250101000000"},
      {"CastTimeAsInt", {}, {Time("2024-02-29")}, "20240229"},
      {"CastTimeAsReal", {}, {Time("2024-12-31 23:59:59.5")}, "20241231235959.5"},
      {"CastTimeAsDecimal",
       {.type = SqlType::kDecimal, .length = 20, .scale = 3},
       {Time("2024-12-31 23:59:59.56")},
       "20241231235959.560"},
      {"CastTimeAsString", TextType(), {Time("2024-12-31 23:59:59.56")}, "2024-12-31 23:59:59.56"},
      {"CastTimeAsDuration", DurationType(0), {Time("2024-12-31 23:59:59.56")}, "24:00:00"},
      {"CastDurationAsDuration", DurationType(0), {TimeOfDay("-100:02:59.50")}, "-100:02:59"},
      {"CastDurationAsInt", {}, {TimeOfDay("01:59:59.5")}, "20000"},
      {"CastDurationAsReal", {}, {TimeOfDay("-100:02:59.50")}, "-1000259.5"},
      {"CastDurationAsDecimal",
       {.type = SqlType::kDecimal, .length = 20, .scale = 3},
       {TimeOfDay("-100:02:59.50")},
       "-1000259.500"},
      {"CastDurationAsString", TextType(), {TimeOfDay("-100:02:59.50")}, "-100:02:59.50"},
  });
}

TEST(TimeCast, YearsAndToday) {
  const FieldType year{.type = SqlType::kYear};
  // The test's clock shows 2023-11-14 22:13:20 UTC.
  ExpectTimeCases({
      {"CastIntAsTime", DateTimeType(0), {Value(int64_t{2024}, year)}, "2024-00-00 00:00:00"},
      {"CastDurationAsInt", year, {TimeOfDay("10:00:00")}, "2023"},
      {"CastDurationAsTime", DateTimeType(0), {TimeOfDay("-01:00:00")}, "2023-11-13 23:00:00"},
      {"CastDurationAsTime", DateTimeType(0), {TimeOfDay("-00:00:00.5")}, "2023-11-14 00:00:00"},
      {"CastDurationAsTime", DateType(), {TimeOfDay("25:00:00")}, "2023-11-16", "Asia/Tokyo"},
  });
}

TEST(TimeCast, TimestampsMustExistInTheZone) {
  const FieldType timestamp{.type = SqlType::kTimestamp};
  const char* const zone = "Europe/Berlin";
  ExpectTimeCases({
      {"CastStringAsTime", timestamp, {Text("1970-01-01 01:00:01")}, "1970-01-01 01:00:01", zone},
      {"CastStringAsTime", timestamp, {Text("1970-01-01 01:00:00")}, "NULL warning 1292", zone},
      {"CastStringAsTime", timestamp, {Text("2038-01-19 03:14:08")}, "NULL warning 1292"},
      {"CastStringAsTime", timestamp, {Text("2024-03-31 02:30:00")}, "error 8179", zone},
      {"CastTimeAsTime",
       timestamp,
       {Time("2024-03-31 02:30:00")},
       "2024-03-31 03:00:00 warning 8179",
       zone},
  });
}

TEST(TimeCast, StrictStatementsFail) {
  const Session strict{.flags = Session::kInUpdateOrDelete};
  EXPECT_EQ(Evaluate("CastStringAsTime", DateType(), {Text("2024-00-01")}, strict), "error 1292");
  EXPECT_EQ(Evaluate("CastIntAsDuration", DurationType(0), {Int(1 << 30)}, strict), "error 1690");
}

}  // namespace
}  // namespace tikv::copr
