// spec.placement, on a cluster with one store in each of the zones a, b and c.
#include "operator/spec/rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/pass.h"
#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kThreeZones[] = R"({"placement": {"zones": ["a", "b", "c"], "leaderZone": "a"}})";

class PlacementRules : public testing::Test {
 protected:
  void SetUp() override {
    world_.scheduler().nodes = {{"1", {"a"}}, {"2", {"b"}}, {"3", {"c"}}};
    pd_.placement.emplace().satisfied = true;
    ASSERT_TRUE(world_.Settle());
  }
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()) << world_.Log(); }

  // Returns the condition.
  std::string Apply(const std::string& spec = "{}") {
    world_.EditSpec(spec);
    EXPECT_TRUE(world_.Settle()) << world_.Log();
    return world_.Condition("PlacementMet");
  }
  std::string Why() { return world_.Message("PlacementMet"); }
  void AddStoreInZoneD() {
    world_.scheduler().nodes["4"] = {"d"};
    Apply(R"({"tikv": [{"replicas": 4}]})");
  }

  World world_{R"({"version": "1", "pd": {"replicas": 1}})"};
  FakePd& pd_ = world_.pd();
};

TEST_F(PlacementRules, ComeAndGoWithTheField) {
  pd_.rules["TiDB_DDL_7"] = {.group = "TiDB_DDL_7", .index = 40, .rules = {{.id = "table"}}};
  const auto before = pd_.rules;
  const std::string pods = world_.PodUids();
  EXPECT_EQ(Apply(), "");
  EXPECT_EQ(pd_.rules, before);

  world_.CrashAlways();
  EXPECT_EQ(Apply(kThreeZones), "True: Satisfied");
  pd_.rules.at(spec::kRuleGroup).rules.pop_back();
  Apply();
  EXPECT_EQ(pd_.rules.at(spec::kRuleGroup).rules.size(), 3u);

  EXPECT_EQ(Apply(R"({"placement": null})"), "");
  EXPECT_EQ(pd_.rules, before);
  EXPECT_EQ(world_.PodUids(), pods);
}

TEST(LeftoverRules, OfAnEarlierSpecAreRemoved) {
  World world(R"({"version": "1", "pd": {"replicas": 1}})");
  world.pd().placement.emplace().satisfied = true;
  world.pd().rules[spec::kRuleGroup] = {.group = spec::kRuleGroup, .rules = {{.id = "voters"}}};
  ASSERT_TRUE(world.Settle());
  EXPECT_FALSE(world.pd().rules.contains(spec::kRuleGroup));
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
}

TEST_F(PlacementRules, ReportWhatPdSays) {
  pd_.placement.reset();
  EXPECT_EQ(Apply(kThreeZones), "False: Unsupported");
  pd_.placement = {.violating_regions = 4, .examples = {{7, "no leader in a"}}};
  EXPECT_EQ(Apply(), "False: RegionsMisplaced");
  EXPECT_EQ(Why(), "4 regions break a rule; region 7: no leader in a");
  pd_.placement->unsatisfiable = {{"g", "r", "no store is up"}};
  EXPECT_EQ(Apply(), "False: Unsatisfiable");
  EXPECT_EQ(Why(), "rule g/r: no store is up");
}

TEST_F(PlacementRules, DoNotHideOtherRules) {
  pd_.rules["app"] = {.group = "app", .rules = {{.id = "learner"}}};
  EXPECT_EQ(Apply(kThreeZones), "False: ConflictingRules");
  EXPECT_FALSE(pd_.rules.contains(spec::kRuleGroup));
  pd_.rules["app"].index = 2;
  EXPECT_EQ(Apply(), "True: Satisfied");
}

TEST_F(PlacementRules, StayAsTheyAreAfterAMistake) {
  Apply(kThreeZones);
  const auto before = pd_.rules;
  EXPECT_EQ(Apply(R"({"placement": {"zones": ["b", "c"]}})"), "False: Pending");
  EXPECT_EQ(world_.Condition("Blocked"), "True: ConfigurationInvalid");
  EXPECT_EQ(Apply(R"({"placement": {"zones": ["a", "b", "d", "e"]}})"), "False: NotEnoughStores");
  EXPECT_EQ(Apply(R"({"placement": {"zones": ["a", "b", "d"]}})"), "False: NotEnoughStores");
  EXPECT_EQ(Why(), "spec.placement needs 1 more store in zone d");
  EXPECT_EQ(pd_.rules, before);
}

TEST_F(PlacementRules, ScaleInTakesAStoreThatTheyCanSpare) {
  AddStoreInZoneD();
  Apply(R"({"placement": {"zones": ["b", "c", "d"]}})");
  EXPECT_EQ(Apply(R"({"tikv": [{"replicas": 3}]})"), "True: Satisfied");
  EXPECT_EQ(world_.Instances("TikvStore"), "basic-tikv-1 basic-tikv-2 basic-tikv-3");
}

TEST_F(PlacementRules, ScaleInWaitsWhileTheyNeedEveryStore) {
  AddStoreInZoneD();
  Apply(R"({"placement": {"zones": ["a", "b", "c"], "learners": [{"zone": "d"}]}})");
  Apply(R"({"tikv": [{"replicas": 3}]})");
  EXPECT_THAT(
      world_.Message("Blocked"),
      testing::StartsWith("basic-tikv-3: the placement rules would lack a store in zone d. "));
  Apply(R"({"placement": {"learners": null, "ranges": [
      {"name": "r", "startKey": "61", "replicas": 4, "zones": ["a", "b", "c", "d"]}]}})");
  EXPECT_EQ(world_.Condition("Blocked"), "True: CannotRemoveStore");
  Apply(R"({"placement": {"ranges": null}})");
  EXPECT_EQ(world_.Instances("TikvStore"), "basic-tikv-0 basic-tikv-1 basic-tikv-2");
}

TEST_F(PlacementRules, RestartsWaitForTheVotersOfEachRange) {
  Apply(R"({"maxReplicas": 1, "placement": {"ranges": [
      {"name": "r", "startKey": "61", "replicas": 3, "zones": ["a", "b", "c"]}]}})");
  Observed seen = world_.Look();
  seen.pd->health->fewest_voters = 1;
  EXPECT_EQ(Pass(seen).WhyNotDisturb(nullptr), "");
  seen.pd->placement = {.violating_regions = 1, .regions_missing_voters = 1};
  EXPECT_EQ(Pass(seen).WhyNotDisturb(nullptr), "regions to get their missing replicas");
  seen.pd->evicting = {seen.pd->stores[0].id};
  EXPECT_TRUE(Pass(seen).IsReplicating());
  seen.pd->placement->regions_missing_voters = 0;  // As when only a leader is misplaced.
  EXPECT_FALSE(Pass(seen).IsReplicating());
  seen.pd->placement->checking = true;
  EXPECT_TRUE(Pass(seen).IsReplicating());
}

}  // namespace
}  // namespace tikv_operator::reconcile
