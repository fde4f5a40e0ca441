#include "pd/core/rule_table.h"

#include <gtest/gtest.h>

#include "lib/base/boundaries.h"
#include "lib/base/status.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

class RuleTableTest : public testing::Test {
 protected:
  // One voter, g/r, unless `fields` say otherwise.
  static absl::StatusOr<RulePtr> Parse(const std::string& fields) {
    return ParseRule(
        *ParseJson(R"({"group_id":"g","id":"r","role":"voter","count":1,)" + fields + "}"), "");
  }
  absl::Status Edit(const std::function<void(RulePatch&)>& edit) {
    RulePatch patch(&table_.groups());
    edit(patch);
    return table_.Apply(std::move(patch)).status();
  }
  absl::Status Set(const std::string& fields) {
    return Edit([&](RulePatch& patch) { patch.Set(Parse(fields).value()); });
  }
  std::string InForce(std::string_view key) const {
    std::string ids;
    for (const RulePtr& rule : table_.index().At(key).rules) ids += rule->id + " ";
    return ids;
  }

  ReplicationConfig config_;
  RuleTable table_;
};

TEST_F(RuleTableTest, RefusesMalformedRules) {
  for (const char* fields :
       {R"("count":101)", R"("count":1e300)", R"("count":"3")", R"("role":"leader","count":2)",
        R"("index":18446744073709551615)", R"("is_witness":true)", R"("label_constraint":[])",
        R"("label_constraints":[3])", R"("label_constraints":[{"op":"in"}])", R"("id":"")",
        R"("location_labels":[1])", R"("isolation_level":"zone")", R"("end_key":"6")"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(Parse(fields).status())) << fields;
  }
  EXPECT_FALSE(CheckGroupId("\xff").ok());
  EXPECT_TRUE(CheckRuleKeys(**Parse(R"("end_key":"61")"), "raw").ok());
  EXPECT_FALSE(CheckRuleKeys(**Parse(R"("end_key":"6100000000000000f801")"), "txn").ok());
}

TEST_F(RuleTableTest, RawKeysAreRoundedWhereBoundariesMustBeDecodable) {
  ASSERT_TRUE(Set(R"("id":"short","start_key":"62","end_key":"63")").ok());
  table_.SetDecodable(true);
  ASSERT_TRUE(
      Set(R"("id":"long","start_key":"656565656565656561","end_key":"656565656565656562")").ok());
  ASSERT_EQ(table_.index().ranges().size(), 3U);
  for (const RuleRange& range : table_.index().ranges()) EXPECT_TRUE(IsDecodable(range.end));
  EXPECT_EQ(InForce("az") + InForce("b") + InForce("bz") + InForce("c"),
            "default short default short default default ");
}

TEST_F(RuleTableTest, OverridesHideEarlierRulesAndGroups) {
  ASSERT_TRUE(Set(R"("id":"wide","start_key":"62","end_key":"66")").ok());
  ASSERT_TRUE(
      Set(R"("id":"narrow","index":1,"override":true,"start_key":"63","end_key":"64")").ok());
  EXPECT_EQ(InForce("b"), "wide default ");
  EXPECT_EQ(InForce("c"), "narrow default ");
  ASSERT_TRUE(Edit([](RulePatch& p) { p.Edit("g") = {1, true, true, p.Edit("g").rules}; }).ok());
  EXPECT_EQ(InForce("a") + InForce("c") + InForce("d") + InForce("f"),
            "default narrow wide default ");
  config_.placement_rules = false;
  ASSERT_TRUE(table_.Follow(config_).ok());
  EXPECT_EQ(InForce("c"), "default ");
}

TEST_F(RuleTableTest, ARefusedPatchChangesNothing) {
  ASSERT_TRUE(Set(R"("role":"leader","start_key":"62")").ok());
  EXPECT_FALSE(Set(R"("group_id":"h","role":"leader")").ok());
  EXPECT_FALSE(Set(R"("count":30)").ok());
  EXPECT_FALSE(Edit([](RulePatch& patch) { patch.Edit("pd") = {}; }).ok());
  EXPECT_FALSE(Edit([](RulePatch& patch) {
                 for (size_t i = 0; i < RuleIndex::kMaxOverlap; ++i) {
                   patch.Set(*Parse(fmt::format(R"("id":"{}","override":true)", i)));
                 }
               }).ok());
  EXPECT_EQ(InForce("b"), "r default ");
  EXPECT_EQ(OrderRules(table_.groups()).size(), 2u);
}

TEST_F(RuleTableTest, TheDefaultRuleFollowsTheSettingsUntilItDiffers) {
  config_.max_replicas = 5;
  EXPECT_TRUE(table_.Follow(config_)->empty());
  EXPECT_EQ(table_.index().At("").Voters(), 5u);
  EXPECT_FALSE(table_.customized() || table_.Record("pd"));
  ASSERT_TRUE(Set(R"("group_id":"pd","id":"default")").ok());
  config_.location_labels = {"zone"};
  ASSERT_TRUE(table_.Follow(config_).ok());
  EXPECT_EQ(table_.Find("pd", "default")->location_labels, config_.location_labels);
  config_.max_replicas = 3;
  EXPECT_FALSE(table_.Follow(config_).ok());
}

TEST_F(RuleTableTest, LoadsWhatItStores) {
  ASSERT_TRUE(
      Set(R"("role":"learner","label_constraints":[{"key":"z","op":"notIn","values":["a"]}])")
          .ok());
  config_.max_replicas = 5;  // As an older leader may have set it.
  auto loaded =
      RuleTable::Load(config_, {}, {{"g", *table_.Record("g")}, {"pd", *table_.Record("pd")}});
  ASSERT_TRUE(loaded.ok() && loaded->customized());
  EXPECT_TRUE(*loaded->Find("g", "r") == *table_.Find("g", "r"));
  EXPECT_EQ(loaded->index().At("").Voters(), 5u);

  loaded = RuleTable::Load(config_, {{"old", R"({"index":7,"override":true})"}}, {});
  EXPECT_FALSE(loaded->customized());
  EXPECT_EQ(loaded->index().At("").Voters(), 5u);
  loaded = RuleTable::Load(config_, {}, {{"pd", "[]"}});
  EXPECT_FALSE(loaded->index().status().ok());
  EXPECT_EQ(loaded->index().At("").Voters(), 5u);
  EXPECT_FALSE(RuleTable::Load(config_, {}, {{"g", "[{"}}).ok());
}

}  // namespace
}  // namespace tikv::pd
