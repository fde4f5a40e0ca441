#include "pd/cluster/label_registry.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, MoreLabelRulesThanFitOneWriteAreStoredAndExpire) {
  Bootstrap();
  std::vector<RegionLabelRule> rules;
  for (size_t i = 0; i < 3 * MetaWriter::kMaxOpsPerWrite; ++i) {
    auto json = nlohmann::ordered_json::parse(R"({"rule_type": "key-range",
        "labels": [{"key": "k", "value": "v", "ttl": "1m"}], "data": [{"start_key": "", "end_key": ""}]})");
    json["id"] = std::to_string(i);
    rules.push_back(ParseNewLabelRule(json, cluster_->NowMs()).value());
  }
  ASSERT_TRUE(Ask([&](auto done) { cluster_->labels().Patch(rules, {}, std::move(done)); }).ok());
  Reelect();
  EXPECT_EQ(cluster_->Read([](const ClusterState& s) { return s.labels.All().size(); }),
            rules.size());
  sim_.RunFor(seconds(62));
  for (const RegionLabelRule& rule : rules) {
    EXPECT_EQ(meta_.Value(cluster_->keys().LabelRules() + rule.id), "");
  }
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
