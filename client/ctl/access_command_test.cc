#include "client/ctl/access_command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace tikv::client {
namespace {

TEST(GrantOf, EncodesBytesAndReadsSizes) {
  AccessCommand command;
  command.prefixes = {"a/\xfd", "b%00"};
  command.quota = "2KiB";
  const nlohmann::json grant = *GrantOf(command);
  EXPECT_EQ(grant["prefixes"].dump(), R"(["a/%FD","b%00"])");
  EXPECT_EQ(NumberAt(grant, "quota_bytes"), 2048u);
}

TEST(GrantOf, RefusesMalformedValues) {
  for (const char* text : {"100%", "-1%4", "%zz"}) {
    AccessCommand prefix, rate, quota;
    prefix.raw_prefixes = {text};
    rate.rate = quota.quota = text;
    for (const AccessCommand& command : {prefix, rate, quota}) {
      EXPECT_TRUE(absl::IsInvalidArgument(GrantOf(command).status())) << text;
    }
  }
}

TEST(FormatAccess, ShowsUseAgainstLimits) {
  const std::string text = FormatAccess(nlohmann::json::parse(R"({
    "mode": "enforce", "stores_unreachable": [4, 5], "grants": [null, {"name": "shop",
      "grant": {"role": "tenant", "prefixes": ["shop/"], "rate": 100, "quota_bytes": 1024},
      "usage": {"bytes": 2048, "units_per_second": 41.7, "over_quota": true,
                "regions": 7, "region_limit": 1024, "debt_ms": 8500,
                "refused": {"rights": 3, "rate": 0, "quota": 9}}}]})"));
  for (const char* part : {"4, 5", "over quota", "2KiB of 1KiB", "42 of 100", "7 of 1024", "8.5s",
                           "rights 3, quota 9", "txn:shop/"}) {
    EXPECT_THAT(text, testing::HasSubstr(part));
  }
}

TEST(FormatAccess, SaysThatLoggedRequestsAreServed) {
  EXPECT_THAT(
      FormatAccess(nlohmann::json::parse(R"({"mode": "log", "grants": [{"name": "shop"}]})")),
      testing::HasSubstr("count as refused are served"));
}

}  // namespace
}  // namespace tikv::client
