#include "pd/cluster/rule_registry.h"

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

RulePtr LearnerRule(const std::string& group, const std::string& extra = "") {
  return ParseRule(nlohmann::ordered_json::parse(fmt::format(
                       R"({{"group_id": "{}", "id": "a", "role": "learner", "count": 1{}}})", group,
                       extra)),
                   "")
      .value();
}

TEST_F(ClusterTest, MoreRuleGroupsThanFitOneWriteAreStored) {
  Bootstrap();
  const auto edit = [](RulePatch& patch) {
    for (size_t i = 0; i < MetaWriter::kMaxOpsPerWrite; ++i) {
      const auto bound = [](size_t n) { return Hex(EncodeMemcomparable(fmt::format("{:03}", n))); };
      patch.Set(LearnerRule(
          std::to_string(i),
          fmt::format(R"(, "start_key": "{}", "end_key": "{}")", bound(i), bound(i + 1))));
    }
  };
  ASSERT_TRUE(Ask([&](auto done) { cluster_->rules().Change(edit, std::move(done)); }).ok());
  Reelect();
  cluster_->Read([](const ClusterState& s) {
    EXPECT_EQ(s.rules.rule_count(), MetaWriter::kMaxOpsPerWrite + 1);
  });
}

TEST_F(ClusterTest, ARuleThatMatchesNoStoreRefusesTheWholePatch) {
  Bootstrap();
  const auto edit = [](RulePatch& patch) {
    patch.Set(LearnerRule("fine"));
    patch.Set(LearnerRule(
        "far", R"(, "label_constraints": [{"key": "zone", "op": "in", "values": ["z"]}])"));
  };
  const absl::Status refused =
      Ask([&](auto done) { cluster_->rules().Change(edit, std::move(done)); });
  EXPECT_THAT(std::string(Message(refused)), testing::HasSubstr("can not match any store"));
  cluster_->Read([](const ClusterState& s) { EXPECT_EQ(s.rules.rule_count(), 1u); });
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
