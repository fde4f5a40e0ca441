#include "server/coprocessor/types/date_time.h"

#include <gtest/gtest.h>

namespace tikv::copr {
namespace {

absl::TimeZone NamedZone(const char* name) {
  absl::TimeZone zone;
  EXPECT_TRUE(absl::LoadTimeZone(name, &zone)) << name;
  return zone;
}

TEST(Calendar, AgreesWithAbseil) {
  const absl::CivilDay epoch(1970, 1, 1);
  for (absl::CivilDay day(-3, 1, 1); day.year() <= 10'000; day += 97) {
    const CivilDate date = DateFromEpochDays(day - epoch);
    ASSERT_TRUE(date.year == day.year() && date.month == day.month() && date.day == day.day())
        << day;
    ASSERT_EQ(DaysSinceEpoch(date), day - epoch);
    ASSERT_EQ(Weekday(date), (static_cast<int>(absl::GetWeekday(day)) + 1) % 7);
    ASSERT_EQ(DaysInMonth(date.year, date.month),
              (absl::CivilDay(absl::CivilMonth(day) + 1) - 1).day());
    if (date.year < 2) continue;
    ASSERT_EQ(DayOfYear(date), absl::GetYearDay(day));
    // An ISO week belongs to the year of its Thursday.
    const absl::CivilDay thursday = absl::NextWeekday(day - 4, absl::Weekday::thursday);
    const YearWeek week = WeekOf(date, 3);
    ASSERT_EQ(week.year, thursday.year()) << day;
    ASSERT_EQ(week.week, (absl::GetYearDay(thursday) + 6) / 7) << day;
  }
}

TEST(DateTime, PackedFormKeepsFieldsAndOrder) {
  const uint64_t packed =
      (uint64_t{(2024 * 13 + 2) << 5 | 29} << 17 | 13 << 12 | 5 << 6 | 9) << 24 | 250'000;
  const DateTime time = DateTime::FromPacked(packed, SqlType::kTimestamp, 3);
  EXPECT_EQ(time.ToString(), "2024-02-29 13:05:09.250");
  EXPECT_EQ(time.type(), SqlType::kTimestamp);
  EXPECT_EQ(time.Packed(), packed);
  EXPECT_EQ(time.ToDate().ToString(), "2024-02-29");
  EXPECT_LT(time.ToDate().order(), time.order());
  EXPECT_EQ(time.order(), time.As(SqlType::kDateTime, 6).order());
  EXPECT_TRUE(DateTime::FromPacked(0, SqlType::kDate, 0).is_zero());
}

TEST(DateTime, ConvertsZonesAcrossDaylightSaving) {
  const absl::TimeZone utc = absl::UTCTimeZone();
  const absl::TimeZone berlin = NamedZone("Europe/Berlin");
  const absl::TimeZone new_york = NamedZone("America/New_York");
  const auto convert = [](CivilDate date, int hour, absl::TimeZone from, absl::TimeZone to) {
    return DateTime::FromFields(date, hour, 30).ConvertZone(from, to).ToString();
  };
  EXPECT_EQ(convert({2024, 3, 31}, 0, utc, berlin), "2024-03-31 01:30:00");
  EXPECT_EQ(convert({2024, 3, 31}, 1, utc, berlin), "2024-03-31 03:30:00");
  // These two local times repeat.
  EXPECT_EQ(convert({2024, 10, 27}, 2, berlin, utc), "2024-10-27 01:30:00");
  EXPECT_EQ(convert({2024, 11, 3}, 1, new_york, utc), "2024-11-03 05:30:00");
  EXPECT_TRUE(DateTime().ConvertZone(utc, berlin).is_zero());

  const DateTime skipped = DateTime::FromFields({2024, 3, 10}, 2, 30);
  EXPECT_EQ(skipped.ToInstant(new_york), std::nullopt);
  EXPECT_EQ(
      DateTime::FromInstant(skipped.ToInstantOrJump(new_york).value_or(0), new_york).ToString(),
      "2024-03-10 03:00:00");
}

TEST(SqlDuration, RoundsTiesUpwards) {
  EXPECT_EQ(SqlDuration{1'500'000'000}.Round(0).ToString(0), "00:00:02");
  EXPECT_EQ(SqlDuration{-1'500'000'000}.Round(0).ToString(1), "-00:00:01.0");
  EXPECT_EQ(SqlDuration{INT64_MIN}.ToString(6), "-2562047:47:16.854775");
}

}  // namespace
}  // namespace tikv::copr
