// What a store does so that new regions get a leader, and PD knows them, right after a split.
#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/raftstore/shard/early_messages.h"
#include "server/raftstore/store/region_reporter.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

std::vector<metapb::Region> RegionsWithIds(std::initializer_list<uint64_t> ids) {
  std::vector<metapb::Region> regions;
  for (const uint64_t id : ids) regions.emplace_back().set_id(id);
  return regions;
}

raft_serverpb::RaftMessage MessageToRegion(uint64_t region) {
  raft_serverpb::RaftMessage message;
  message.set_region_id(region);
  return message;
}

TEST(EarlyMessages, ASplitTakesOnlyTheMessagesOfItsRegion) {
  EarlyMessages early;
  for (const uint64_t region : {7, 8, 7}) early.Add(MessageToRegion(region));
  EXPECT_EQ(early.Take(7).size(), 2u);
  EXPECT_EQ(early.Take(8).size(), 1u);
}

TEST(EarlyMessages, AMessageSurvivesOneExpiry) {
  EarlyMessages early;
  early.Add(MessageToRegion(7));
  early.Expire();
  early.Add(MessageToRegion(8));
  early.Expire();
  EXPECT_FALSE(early.HasFrom(7, 0));
  EXPECT_TRUE(early.HasFrom(8, 0));
}

TEST(EarlyMessages, OldMessagesMakeRoomForNewOnes) {
  EarlyMessages early;
  for (size_t i = 0; i < EarlyMessages::kCapacity; ++i) early.Add(MessageToRegion(7));
  early.Add(MessageToRegion(8));
  EXPECT_TRUE(early.HasFrom(8, 0));
  EXPECT_EQ(early.Take(7).size(), EarlyMessages::kCapacity - 1);
}

TEST(Split, WaitsForTheHandoverCheckButNotForever) {
  for (const bool agrees : {true, false}) {
    TestCluster c(3, 3);
    bool ready = false;
    c.handover_check = [&](const RegionRange&) { return ready; };
    size_t regions = 0;
    c.at(c.Leader()).store().SplitRegion(c.Header(c.Leader()), {"m"}, [&](SplitResult result) {
      regions = result.regions.size();
    });
    c.Settle();
    c.Tick(2);
    EXPECT_EQ(regions, 0u);
    ready = agrees;
    c.Tick(agrees ? 1 : 5);
    EXPECT_EQ(regions, 2u);
  }
}

TEST(Split, ANewReplicaIsNotSentASnapshotFromBeforeTheSplit) {
  TestCluster c(4, 3);
  c.Leader();
  ASSERT_EQ(c.Put("a", "1"), "");
  ASSERT_EQ(c.Put("z", "2"), "");
  c.drop = [](const raft_serverpb::RaftMessage& m) {
    return m.region_id() == 1 && m.message().msg_type() == eraftpb::MsgSnapshot;
  };
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 4), "");
  c.Tick(10);
  ASSERT_EQ(c.Split({"m"}).size(), 2u);
  ASSERT_TRUE(c.Until([&] { return c.Stored(4, "a") == "1"; }));
  c.Heal();
  EXPECT_TRUE(c.Until([&] { return c.Stored(4, "z") == "2"; }));
}

TEST(Split, ChildrenOfConcurrentSplitsElectTheirLeadersWithoutATimeout) {
  TestCluster c(3, 3);
  const uint64_t leader = c.Leader();
  const std::vector<metapb::Region> parents = c.Split({"f", "m", "t"});
  ASSERT_EQ(parents.size(), 4u);
  std::vector<metapb::Region> regions;
  for (const metapb::Region& parent : parents) {
    ASSERT_EQ(c.Leader(parent.id()), leader);
  }
  for (const metapb::Region& parent : parents) {
    c.at(leader).store().SplitRegion(
        c.Header(leader, parent.id()), {parent.start_key() + "5"}, [&](SplitResult result) {
          regions.insert(regions.end(), result.regions.begin(), result.regions.end());
        });
  }
  c.Settle();  // No time passes.
  ASSERT_EQ(regions.size(), 8u);
  for (const metapb::Region& region : regions) {
    EXPECT_TRUE(c.at(leader).store().FindPeer(RegionId(region.id()))->IsLeader()) << region.id();
  }
}

TEST(Split, AnIdThatIsInUseIsRefused) {
  TestCluster c(3, 3);
  const uint64_t leader = c.Leader();
  c.next_id = c.Split({"c"}).front().id();
  std::string error;
  c.at(leader).store().SplitRegion(c.Header(leader, 1), {"p"},
                                   [&](SplitResult result) { error = result.error.message(); });
  c.Settle();
  EXPECT_THAT(error, testing::HasSubstr("a second time"));
  EXPECT_EQ(c.Split({"p"}).size(), 2u);
}

class RegionReporterTest : public testing::Test {
 protected:
  void Heartbeat(uint64_t region) {
    pdpb::RegionHeartbeatRequest heartbeat;
    heartbeat.mutable_region()->set_id(region);
    reporter_.Heartbeat(std::move(heartbeat));
  }

  std::vector<std::string> sent_;
  RegionReporter reporter_{{
      [this](pdpb::RegionHeartbeatRequest heartbeat) {
        sent_.push_back(fmt::format("heartbeat {}", heartbeat.region().id()));
      },
      [this](const std::vector<metapb::Region>& regions) {
        sent_.push_back(fmt::format("split {}", regions.front().id()));
      },
  }};
};

TEST_F(RegionReporterTest, HeartbeatsWaitForEverySplitOfTheirRegion) {
  reporter_.Split(RegionsWithIds({2, 1}));
  reporter_.Split(RegionsWithIds({3, 1}));
  for (const uint64_t region : {1, 2, 3, 9}) Heartbeat(region);
  EXPECT_THAT(sent_, testing::ElementsAre("split 2", "heartbeat 9"));
  sent_.clear();
  reporter_.OnSplitAnswered(absl::OkStatus());
  EXPECT_THAT(sent_, testing::ElementsAre("heartbeat 2", "split 3"));
  sent_.clear();
  reporter_.OnSplitAnswered(absl::OkStatus());
  EXPECT_THAT(sent_, testing::ElementsAre("heartbeat 3", "heartbeat 1"));
}

TEST_F(RegionReporterTest, AFailedReportReleasesAllHeartbeats) {
  reporter_.Split(RegionsWithIds({2, 1}));
  reporter_.Split(RegionsWithIds({3, 1}));
  Heartbeat(1);
  reporter_.OnSplitAnswered(absl::UnavailableError("not leader"));
  Heartbeat(3);
  EXPECT_THAT(sent_, testing::ElementsAre("split 2", "heartbeat 1", "heartbeat 3"));
}

}  // namespace
}  // namespace tikv::server
