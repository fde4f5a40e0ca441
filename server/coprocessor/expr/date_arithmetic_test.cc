#include "server/coprocessor/expr/time_testing.h"

namespace tikv::copr {
namespace {

TEST(DateArithmetic, Dates) {
  ExpectTimeCases({
      {"AddDateDatetimeInt", DateType(), {Time("2024-01-31"), Int(1), Text("MONTH")}, "2024-02-29"},
      {"AddDateDatetimeInt",
       DateType(),
       {Time("2024-01-31"), Int(-3), Text("QUARTER")},
       "2023-04-30"},
      {"AddDateDatetimeInt", DateType(), {Time("2024-01-31"), Int(5), Text("WEEK")}, "2024-03-06"},
      {"AddDateDatetimeInt",
       DateType(),
       {Time("2024-01-31"), Int(7976), Text("YEAR")},
       "NULL warning 1441"},
      {"AddDateDatetimeInt",
       DateType(),
       {Time("2024-01-31"), Int(-2024), Text("YEAR")},
       "0000-00-00"},
      {"AddDateDatetimeInt",
       DateType(),
       {Time("2024-01-31"), Int(9223372036854775807), Text("DAY")},
       "NULL warning 1441"},
      {"AddDateDatetimeInt",
       DateType(),
       {Time("2024-01-31"), Int(13), Text("YEAR_MONTH")},
       "2025-02-28"},
      {"SubDateDatetimeInt",
       DateTimeType(6),
       {Time("2024-01-31"), Int(1), Text("MICROSECOND")},
       "2024-01-30 23:59:59.999999"},
      {"SubDateDatetimeInt", DateType(), {Time("2024-02-29"), Int(1), Text("YEAR")}, "2023-02-28"},
      {"AddDateDatetimeInt",
       DateType(),
       {Time("2024-00-31"), Int(1), Text("DAY")},
       "NULL warning 1292"},
  });
}

TEST(DateArithmetic, Amounts) {
  ExpectTimeCases({
      {"AddDateDatetimeString",
       DateTimeType(6),
       {Time("2024-01-31"), Text("1 2:3:4.5"), Text("DAY_MICROSECOND")},
       "2024-02-01 02:03:04.500000"},
      {"AddDateDatetimeString",
       DateTimeType(0),
       {Time("2024-01-31"), Text("-1:30"), Text("DAY_SECOND")},
       "2024-01-30 23:58:30"},
      {"AddDateDatetimeString",
       DateTimeType(0),
       {Time("2024-01-31"), Text("1:2:3"), Text("HOUR_MINUTE")},
       "2024-01-31 00:00:00 warning 1292"},
      {"AddDateDatetimeString",
       DateTimeType(0),
       {Time("2024-01-31"), Text("1.9"), Text("HOUR")},
       "2024-01-31 01:00:00 warning 1292"},
      {"AddDateDatetimeString",
       DateTimeType(6),
       {Time("2024-01-31"), Text("1e2"), Text("SECOND")},
       "2024-01-31 00:01:40.000000"},
      {"AddDateDatetimeString",
       DateTimeType(6),
       {Time("2024-01-31"), Text("x"), Text("SECOND")},
       "2024-01-31 00:00:00.000000 warning 1292"},
      {"AddDateDatetimeString",
       DateTimeType(0),
       {Time("2024-01-31"), Text("99999999999999999999"), Text("MINUTE")},
       "NULL warning 1292 warning 1441"},
      {"SubDateDatetimeDecimal",
       DateTimeType(0),
       {Time("2024-01-31"), Dec("1.5"), Text("HOUR")},
       "2024-01-30 22:00:00"},
      {"SubDateDatetimeDecimal",
       DateTimeType(2),
       {Time("2024-01-31"), Dec("-1.25"), Text("SECOND")},
       "2024-01-31 00:00:01.25"},
      {"SubDateDatetimeDecimal",
       DateTimeType(0),
       {Time("2024-01-31"), Dec("1.50"), Text("HOUR_MINUTE")},
       "2024-01-30 22:10:00"},
      {"AddDateDatetimeReal",
       DateTimeType(0),
       {Time("2024-01-31"), Real(1.5), Text("HOUR")},
       "2024-01-31 02:00:00 warning 1292"},
      {"AddDateDatetimeReal",
       DateTimeType(6),
       {Time("2024-01-31"), Real(0.25), Text("SECOND")},
       "2024-01-31 00:00:00.250000"},
  });
}

TEST(DateArithmetic, Operands) {
  ExpectTimeCases({
      {"AddDateStringInt", TextType(), {Text("2024-02-28"), Int(1), Text("DAY")}, "2024-02-29"},
      {"AddDateStringInt",
       TextType(),
       {Text("2024-02-28"), Int(1), Text("HOUR")},
       "2024-02-28 01:00:00"},
      {"AddDateStringInt", TextType(), {Text("240228 "), Int(1), Text("DAY")}, "2024-02-29"},
      {"AddDateStringInt",
       TextType(),
       {Text("2024-02-28 1:2:3.4"), Int(1), Text("DAY")},
       "2024-02-29 01:02:03.400000"},
      {"AddDateStringInt",
       TextType(),
       {Text("2024-00-28"), Int(1), Text("DAY")},
       "NULL warning 1292"},
      {"AddDateStringInt", TextType(), {Text("2024-02-2x"), Int(1), Text("DAY")}, "error 1105"},
      {"AddDateStringInt", TextType(), {Text("x"), Null(), Text("DAY")}, "NULL warning 1292"},
      {"SubDateIntInt", TextType(), {Int(240301), Int(1), Text("DAY")}, "2024-02-29"},
      {"SubDateIntInt",
       TextType(),
       {Int(20240301000000), Int(1), Text("DAY")},
       "2024-02-29 00:00:00"},
      {"SubDateIntInt", TextType(), {Int(0), Int(1), Text("DAY")}, "NULL warning 1292"},
      {"SubDateIntInt", TextType(), {Int(7), Int(1), Text("DAY")}, "NULL warning 1292"},
      {"AddDateRealInt",
       TextType(),
       {Real(240301000000.5), Int(1), Text("DAY")},
       "2024-03-02 00:00:00.500000"},
      {"AddDateRealInt", TextType(), {Real(1e300), Int(1), Text("DAY")}, "NULL warning 1292"},
      {"AddDateDecimalInt",
       TextType(),
       {Dec("20240301000000.1234567"), Int(1), Text("DAY")},
       "2024-03-02 00:00:00.123456"},
      {"AddDateDecimalInt", TextType(), {Dec("20240301.5"), Int(1), Text("DAY")}, "2024-03-02"},
      {"AddDateDecimalInt",
       TextType(),
       {Dec("99999999999999999999"), Int(1), Text("DAY")},
       "error 1690"},
  });
}

TEST(DateArithmetic, Durations) {
  ExpectTimeCases({
      {"SubDateDurationInt",
       DurationType(0),
       {TimeOfDay("10:00:00"), Int(11), Text("HOUR")},
       "-01:00:00"},
      {"AddDateDurationInt",
       DurationType(0),
       {TimeOfDay("10:00:00"), Int(838), Text("HOUR")},
       "848:00:00"},
      {"AddDateDurationInt",
       DurationType(0),
       {TimeOfDay("10:00:00"), Int(839), Text("HOUR")},
       "NULL warning 1441"},
      {"AddDateDurationString",
       DurationType(6),
       {TimeOfDay("10:00:00"), Text("1 0:0:0.5"), Text("DAY_MICROSECOND")},
       "34:00:00.500000"},
      {"AddDateDurationString",
       DurationType(0),
       {TimeOfDay("10:00:00"), Text("1:2:3"), Text("MINUTE_SECOND")},
       "NULL warning 1292"},
      {"AddDateDurationReal",
       DurationType(0),
       {TimeOfDay("10:00:00"), Real(1.5), Text("MINUTE")},
       "NULL warning 1292"},
  });
}

TEST(DateArithmetic, DaysTurnATimeIntoADateTime) {
  // The test's clock shows 2023-11-14.
  ExpectTimeCases({
      {"SubDateDurationIntDatetime",
       DateTimeType(0),
       {TimeOfDay("10:00:00"), Int(14), Text("DAY")},
       "2023-10-31 10:00:00"},
  });
}

TEST(DateArithmetic, RejectsAnUnknownUnit) {
  ExpectTimeCases({
      {"AddDateIntInt", TextType(), {Int(240229), Int(1), Text("FORTNIGHT")}, "error 1105"},
      {"AddDateIntInt", TextType(), {Int(240229), Int(1), Null()}, "NULL"},
  });
}

}  // namespace
}  // namespace tikv::copr
