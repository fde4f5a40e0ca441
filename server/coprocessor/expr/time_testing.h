// For the unit tests of the functions on dates and times.
#pragma once

#include <cstdio>
#include <initializer_list>
#include <string>

#include "server/coprocessor/expr/testing.h"

namespace tikv::copr {

inline FieldType DateType() { return {.type = SqlType::kDate}; }
inline FieldType DateTimeType(int fsp) { return {.type = SqlType::kDateTime, .scale = fsp}; }
inline FieldType DurationType(int fsp) { return {.type = SqlType::kDuration, .scale = fsp}; }

// The number of digits after the point.
inline int FspOf(const std::string& text) {
  const size_t point = text.find('.');
  return point == std::string::npos ? 0 : static_cast<int>(text.size() - point - 1);
}

// A DATE or a DATETIME from "YYYY-MM-DD[ hh:mm:ss[.f]]".  It need not be valid.
inline TestArg Time(const std::string& text) {
  CivilDate date;
  int hour = 0, minute = 0, second = 0, fraction = 0;
  const int fields = std::sscanf(text.c_str(), "%d-%d-%d %d:%d:%d.%d", &date.year, &date.month,
                                 &date.day, &hour, &minute, &second, &fraction);
  const FieldType type = fields == 3 ? DateType() : DateTimeType(FspOf(text));
  const DateTime time = DateTime::FromFields(date, hour, minute, second)
                            .WithMicrosecond(fraction * MicrosPerDigit(type.fsp()));
  return Value(time.As(type.type, type.fsp()), type);
}

// A TIME from "[-]hh:mm:ss[.f]".
inline TestArg TimeOfDay(const std::string& text) {
  const bool negative = text.starts_with('-');
  int hours = 0, minute = 0, second = 0, fraction = 0;
  std::sscanf(text.c_str() + negative, "%d:%d:%d.%d", &hours, &minute, &second, &fraction);
  const int64_t micros = (hours * 3600 + minute * 60 + second) * kMicrosPerSecond +
                         fraction * MicrosPerDigit(FspOf(text));
  return Value(SqlDuration{micros * (negative ? -1000 : 1000)}, DurationType(FspOf(text)));
}

inline Session SessionIn(const char* zone) {
  Session session;
  EXPECT_TRUE(absl::LoadTimeZone(zone, &session.zone)) << zone;
  return session;
}

// A call in a SELECT, and its outcome as Evaluate describes it.
struct TimeCase {
  std::string_view signature;
  FieldType type;
  std::vector<TestArg> args;
  std::string_view outcome;
  const char* zone = "UTC";
};

inline void ExpectTimeCases(std::initializer_list<TimeCase> cases) {
  for (const TimeCase& test : cases) {
    std::string call(test.signature);
    for (const TestArg& arg : test.args) call += " '" + arg->Describe() + "'";
    EXPECT_EQ(Evaluate(test.signature, test.type, test.args, SessionIn(test.zone)), test.outcome)
        << call;
  }
}

}  // namespace tikv::copr
