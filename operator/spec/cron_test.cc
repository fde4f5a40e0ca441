#include "operator/spec/cron.h"

#include <gtest/gtest.h>

#include "operator/api/fields.h"

namespace tikv_operator::spec {
namespace {

std::string AfterMondayNoon(const std::string& schedule, const std::string& zone = "") {
  const auto next = NextCronTime(
      schedule, zone, absl::FromCivil(absl::CivilHour(2026, 1, 5, 12), absl::UTCTimeZone()));
  return next.ok() ? api::FormatTime(*next).substr(0, 16) : "invalid";
}

TEST(CronTest, FindsTheNextTime) {
  EXPECT_EQ(AfterMondayNoon("* * * * *"), "2026-01-05T12:01");
  EXPECT_EQ(AfterMondayNoon(" 0\t12 * * *\n"), "2026-01-06T12:00");
  EXPECT_EQ(AfterMondayNoon("10,40 */5 * * *"), "2026-01-05T15:10");
  EXPECT_EQ(AfterMondayNoon("0 2/6 * * MON-fri"), "2026-01-05T14:00");
  EXPECT_EQ(AfterMondayNoon("0 0 * * 0"), "2026-01-11T00:00");
  EXPECT_EQ(AfterMondayNoon("0 0 * * 7"), "2026-01-11T00:00");
  EXPECT_EQ(AfterMondayNoon("0 0 7 * sun"), "2026-01-07T00:00");
  EXPECT_EQ(AfterMondayNoon("0 0 29 feb *"), "2028-02-29T00:00");
  EXPECT_EQ(AfterMondayNoon("@daily"), "2026-01-06T00:00");
  EXPECT_EQ(AfterMondayNoon("@weekly"), "2026-01-11T00:00");
  EXPECT_EQ(AfterMondayNoon("0 0 ? * sun"), "2026-01-11T00:00");
}

TEST(CronTest, RefusesWhatNeverRuns) {
  for (const char* bad : {"", "@reboot", "* * * *", "60 * * * *", "*/0 * * * *", "5-1 * * * *",
                          "1, * * * *", "0 0 30 2 *", "1/2147483647 * * * *", "* * 0 * *"}) {
    EXPECT_EQ(AfterMondayNoon(bad), "invalid") << bad;
  }
}

TEST(CronTest, FollowsTheTimeZone) {
  EXPECT_EQ(AfterMondayNoon("@daily", "Europe/Berlin"), "2026-01-05T23:00");
  EXPECT_EQ(AfterMondayNoon("30 2 29 3 *", "Europe/Berlin"), "2026-03-29T01:00") << "skipped";
  EXPECT_EQ(AfterMondayNoon("0 12 29 3 *", "Europe/Berlin"), "2026-03-29T10:00");
  for (const char* bad : {"Europe/Atlantis", "Europe", "localtime", "Europe/../UTC"}) {
    EXPECT_EQ(AfterMondayNoon("@daily", bad), "invalid") << bad;
  }
}

}  // namespace
}  // namespace tikv_operator::spec
