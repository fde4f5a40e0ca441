#include "pd/cluster/settings.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

class SettingsTest : public ClusterTest {
 protected:
  static auto SetDefaultRule(int count) {
    const RulePtr rule =
        ParseRule({{"group_id", "pd"}, {"id", "default"}, {"role", "voter"}, {"count", count}}, "")
            .value();
    return [rule](RulePatch& patch) { patch.Set(rule); };
  }

  // max-replicas, the default rule's count and the cluster's max_peer_count, under a new leader.
  std::vector<uint64_t> StoredReplicas() {
    Reelect();
    return cluster_->Read([](const ClusterState& s) -> std::vector<uint64_t> {
      return {s.config.replication().max_replicas, s.rules.index().At("").Voters(),
              s.meta.max_peer_count()};
    });
  }
};

TEST_F(SettingsTest, TheDefaultRuleFollowsMaxReplicas) {
  Bootstrap();
  const auto set = [](Config& c) { return c.Update({{"max-replicas", 5}}); };
  ASSERT_TRUE(Ask([&](auto done) { cluster_->settings().Change(set, std::move(done)); }).ok());
  EXPECT_THAT(StoredReplicas(), testing::ElementsAre(5, 5, 5));
}

TEST_F(SettingsTest, MaxReplicasFollowsTheDefaultRuleOnlyOnRequest) {
  Bootstrap();
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->settings().ChangeRulesAndReplicas(SetDefaultRule(5), std::move(done));
              }).ok());
  EXPECT_THAT(StoredReplicas(), testing::ElementsAre(5, 5, 5));
  ASSERT_TRUE(
      Ask([&](auto done) { cluster_->rules().Change(SetDefaultRule(7), std::move(done)); }).ok());
  EXPECT_THAT(StoredReplicas(), testing::ElementsAre(5, 7, 5));
}

TEST_F(SettingsTest, ARefusedEditChangesNothing) {
  Bootstrap();
  const auto set = [](Config& c) {
    EXPECT_TRUE(c.Update({{"max-replicas", 5}}).ok());
    return absl::InvalidArgumentError("refused");
  };
  EXPECT_FALSE(Ask([&](auto done) { cluster_->settings().Change(set, std::move(done)); }).ok());
  cluster_->Read([](const ClusterState& s) { EXPECT_EQ(s.config.replication().max_replicas, 3u); });
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
