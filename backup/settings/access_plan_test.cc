#include "backup/settings/access_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::client {
namespace {

using testing::ElementsAre;
using testing::Key;

AccessRecord WithRoles(const std::map<std::string, std::string>& roles) {
  AccessRecord record;
  for (const auto& [name, role] : roles) record.grants[name]["role"] = role;
  return record;
}

TEST(AccessRecord, AReusedNameDoesNotInheritAGrant) {
  AccessRecord record = AccessRecord::OfCluster(
      R"({"grants": [{"name": "a", "grant": {"role": "tenant", "keyspaces": ["shop", 9]}}]})"_json,
      R"([{"id": 1, "name": "shop"}])"_json);
  EXPECT_EQ(record.grants["a"]["keyspaces"].dump(), "[1,9]");
  record.LimitTo(R"([{"id": 2, "name": "shop"}])"_json);
  EXPECT_TRUE(record.grants.empty());
}

TEST(AccessRecord, OldBackupsHaveNoneAndUnknownModesEnforce) {
  EXPECT_TRUE(AccessRecord::OfSettings(nlohmann::json::object()).empty());
  EXPECT_STREQ(AccessRecord::OfSettings(R"({"access": {"mode": 7, "grants": 1}})"_json).ModeName(),
               "enforce");
}

TEST(AccessBetween, TakesTheStricterModeAndNoRevokedGrant) {
  AccessRecord earlier = WithRoles({{"demoted", "admin"}, {"revoked", "admin"}, {"same", "admin"}});
  earlier.mode = AccessRecord::Mode::kEnforce;
  const auto between =
      AccessBetween::Of(earlier, WithRoles({{"demoted", "monitor"}, {"same", "admin"}}));
  EXPECT_STREQ(between.record.ModeName(), "enforce");
  EXPECT_FALSE(between.record.HasAdmin("demoted") || between.record.HasAdmin("revoked"));
  EXPECT_THAT(between.outdated, ElementsAre(Key("demoted"), Key("revoked")));
}

TEST(GrantChanges, LeaveTheTargetsOwnGrantsAlone) {
  const auto changes =
      GrantChanges::Of(WithRoles({{"a", "monitor"}, {"b", "admin"}, {"c", "admin"}}),
                       WithRoles({{"a", "admin"}, {"b", "monitor"}, {"d", "admin"}}), {}, "");
  EXPECT_THAT(changes.set, ElementsAre(Key("d")));
  EXPECT_THAT(changes.kept, ElementsAre("a", "b"));
  EXPECT_TRUE(changes.revoke.empty());
}

TEST(GrantChanges, FollowThePrimaryButKeepTheCaller) {
  const auto changes =
      GrantChanges::Of(WithRoles({{"a", "admin"}, {"b", "admin"}, {"me", "admin"}}),
                       WithRoles({{"a", "monitor"}}), {"a", "b", "me"}, "me");
  EXPECT_THAT(changes.set, ElementsAre(Key("a")));
  EXPECT_THAT(changes.revoke, ElementsAre("b"));
  EXPECT_THAT(changes.kept, ElementsAre("me"));
}

}  // namespace
}  // namespace tikv::client
