#include "pd/recovery/planner.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::pd {
namespace {

using testing::ElementsAre;

class RecoveryPlannerTest : public testing::Test {
 protected:
  struct Held {
    uint64_t store, region;
    std::string start, end;
    uint64_t version = 1;
    std::vector<uint64_t> voters = {1, 2, 7, 8, 9};  // Stores from 7 on are lost.
  };

  pdpb::PeerReport& Add(const Held& held) {
    pdpb::PeerReport& replica = reports_[held.store][held.region];
    metapb::Region& region = *replica.mutable_region_state()->mutable_region();
    region.set_id(held.region);
    region.set_start_key(held.start);
    region.set_end_key(held.end);
    region.mutable_region_epoch()->set_version(held.version);
    for (const uint64_t store : held.voters) region.add_peers()->set_store_id(store);
    replica.set_applied_index(held.version);
    replica.mutable_raft_state()->set_last_index(held.version);
    return replica;
  }
  // "START-END REGION@STORE"
  std::vector<std::string> Damage(int64_t now_ms = 0) {
    round_ =
        planner_.Plan(reports_, now_ms,
                      {[this] { return ++last_id_; }, [](const DamagedRange&) { return 5000; }});
    std::vector<std::string> ranges;
    ranges.reserve(round_.damaged.size());
    for (const DamagedRange& r : round_.damaged)
      ranges.push_back(fmt::format("{}-{} {}@{}", r.start, r.end, r.region, r.store));
    return ranges;
  }

  RecoveryPlanner planner_;
  ReplicaReports reports_;
  RecoveryRound round_;
  uint64_t last_id_ = 100;
};

TEST_F(RecoveryPlannerTest, TheLongestLogIsAppliedThenReplacedAndTheRestGoesLast) {
  Add({1, 10});
  Add({2, 10}).mutable_raft_state()->set_last_index(9);
  EXPECT_THAT(Damage(), ElementsAre("- 10@2"));
  EXPECT_THAT(round_.orders[2].force_leader().enter_force_leaders(), ElementsAre(10));
  EXPECT_TRUE(round_.orders[2].creates().empty());

  reports_[2][10].set_applied_index(9);
  Damage();
  EXPECT_GT(round_.orders[2].creates().at(0).region_epoch().version(), 5000u);
  EXPECT_FALSE(round_.orders.contains(1));

  reports_[2].clear();
  Add({2, 101, "", "", 6000, {2}}).set_is_force_leader(true);
  EXPECT_THAT(Damage(), ElementsAre());
  EXPECT_THAT(round_.orders[1].tombstones(), ElementsAre(10));
}

TEST_F(RecoveryPlannerTest, OnlyKeysThatNobodyHasBecomeEmpty) {
  Add({1, 10, "c", ""});  // It has missed a split.
  Add({2, 10, "m", "", 2});
  EXPECT_THAT(Damage(), ElementsAre("-c 0@1", "c-m 10@1", "m- 10@2"));
  reports_[2][10].set_applied_index(9);
  Add({3, 10, "c", ""}).set_applied_index(2);
  EXPECT_EQ(Damage().at(1), "c-m 10@3");
}

TEST_F(RecoveryPlannerTest, AForcedSplitTakesNothingFromAServingRegion) {
  Add({1, 10, "", "", 15});
  Add({2, 11, "c", "m", 6, {2}}).set_is_force_leader(true);
  EXPECT_THAT(Damage(), ElementsAre("-c 10@1", "m- 10@1"));
  EXPECT_EQ(round_.orders[1].updates_size(), 1);
}

TEST_F(RecoveryPlannerTest, AStaleLogIsAppliedOnlyOnceNewerRegionsServe) {
  Add({1, 10}).mutable_raft_state()->set_last_index(9);  // It may end in a split that never was.
  Add({2, 12, "", "m", 2});
  EXPECT_THAT(Damage(), ElementsAre("-m 12@2", "m- 10@1"));
  EXPECT_EQ(round_.orders[2].creates_size(), 1);
  EXPECT_FALSE(round_.orders.contains(1));

  reports_[2].clear();
  pdpb::PeerReport& successor = Add({2, 101, "", "m", 6000, {2}});
  Damage();
  EXPECT_TRUE(round_.orders.empty());
  successor.set_is_force_leader(true);
  Damage();
  EXPECT_THAT(round_.orders[1].force_leader().enter_force_leaders(), ElementsAre(10));
}

TEST_F(RecoveryPlannerTest, ASourceStaysUntilItsTargetHasAppliedItsLog) {
  Add({1, 10, "", "m", 3}).mutable_raft_state()->set_last_index(9);
  Add({1, 11, "m", "p", 3})
      .mutable_region_state()
      ->mutable_merge_state()
      ->mutable_target()
      ->set_id(10);
  Add({2, 12, "", "c", 5});
  Add({2, 13, "m", ""}).mutable_raft_state()->set_last_index(9);
  Damage();
  EXPECT_FALSE(round_.orders.contains(1));
  EXPECT_EQ(round_.orders[2].creates_size(), 1);
}

TEST_F(RecoveryPlannerTest, AnEarlierAttemptsForcedSplitWaitsForAnElection) {
  Add({1, 10, "", "", 15});
  Add({2, 11, "c", "m", 6, {2}});
  Damage();
  EXPECT_THAT(round_.electing, ElementsAre(11));
  EXPECT_TRUE(round_.orders.empty());
  Damage(RecoveryPlanner::kElectionPatienceMs);
  EXPECT_EQ(round_.orders[1].creates_size(), 1);
}

TEST_F(RecoveryPlannerTest, AJointStateNeedsBothMajorities) {
  metapb::Region& region =
      *Add({1, 10, "", "", 1, {1, 2, 7, 8}}).mutable_region_state()->mutable_region();
  reports_[2];
  region.mutable_peers(1)->set_role(metapb::DemotingVoter);
  region.mutable_peers(2)->set_role(metapb::IncomingVoter);
  EXPECT_THAT(Damage(), ElementsAre("- 10@1"));
}

TEST_F(RecoveryPlannerTest, AQuorumOnPaperGetsTimeToElect) {
  Add({1, 10, "", "", 1, {1, 2, 7}});
  reports_[2];
  Damage();
  EXPECT_THAT(round_.electing, ElementsAre(10));
  EXPECT_TRUE(round_.orders.empty());
  Damage(RecoveryPlanner::kElectionPatienceMs);
  EXPECT_EQ(round_.orders[1].creates_size(), 1);
}

}  // namespace
}  // namespace tikv::pd
