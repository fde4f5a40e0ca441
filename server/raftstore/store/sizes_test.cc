// What a leader tells the placement driver about how much its region holds.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/boundaries.h"
#include "server/codec/keys.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

std::string Key(int i) { return fmt::format("k{:03}", i); }

// A full region has a thousand keys of a hundred bytes.
class SizesTest : public testing::Test {
 protected:
  SizesTest() {
    cluster_.config.region_split_bytes = 100'000;
    cluster_.config.region_max_bytes = 150'000;
    cluster_.config.region_split_keys = 1'000;
    cluster_.config.region_max_keys = 1'500;
    cluster_.config.split_check_interval = std::chrono::seconds(1);
    cluster_.config.region_heartbeat_interval = std::chrono::seconds(1);
  }
  void Fill(int keys) {
    for (int i = 0; i < keys; ++i) ASSERT_EQ(cluster_.Put(Key(i), std::string(100, 'v')), "");
  }
  // Until that is what the last heartbeat said.
  bool Reported(uint64_t region, uint64_t keys) {
    return cluster_.Until([&] {
      const auto& heartbeat = cluster_.at(1).heartbeats[region];
      return heartbeat.approximate_size() > 0 && heartbeat.approximate_keys() == keys;
    });
  }
  TestCluster cluster_{1, 1};
};

TEST_F(SizesTest, AnEmptyRegionIsKnownToBeEmpty) {
  cluster_.Leader();
  EXPECT_TRUE(Reported(1, 0));
}

TEST_F(SizesTest, OfUnequalPartsAreMeasured) {
  Fill(100);
  ASSERT_TRUE(Reported(1, 100));
  const std::vector<metapb::Region> parts = cluster_.Split({Key(90)});
  ASSERT_EQ(parts.size(), 2u);
  for (const metapb::Region& part : parts) {
    EXPECT_TRUE(Reported(part.id(), part.end_key().empty() ? 10 : 90)) << part.ShortDebugString();
  }
}

// PD would charge it to whichever tenant gets the part.
TEST_F(SizesTest, NoPartReportsAShareOfItsParent) {
  Fill(100);
  ASSERT_TRUE(Reported(1, 100));
  const uint64_t empty = cluster_.Split({"!"}).front().id();
  EXPECT_TRUE(cluster_.Until([&] {
    const auto& heartbeat = cluster_.at(1).heartbeats[empty];
    EXPECT_EQ(heartbeat.approximate_keys(), 0U);
    return heartbeat.approximate_size() > 0;
  }));
}

// Clients wait for the repair of that boundary, and the repair for these sizes.
TEST_F(SizesTest, NewRegionsNextToARawBoundaryAreMeasuredAtOnce) {
  Fill(100);
  ASSERT_TRUE(Reported(1, 100));
  cluster_.config.split_check_interval = std::chrono::hours(1);
  const std::string raw = "tenants/a";
  const auto parts = cluster_.Split({DecodableBefore(raw), raw, DecodableAfter(raw)});
  ASSERT_EQ(parts.size(), 4U);
  cluster_.Tick(5);
  const auto size = [&](size_t part) {
    return cluster_.at(1).heartbeats[parts[part].id()].approximate_size();
  };
  EXPECT_GT(size(1), 0U);
  EXPECT_GT(size(2), 0U);
  EXPECT_EQ(size(0), 0U) << "the others wait for the pass";
}

TEST_F(SizesTest, FollowWhatCompactionsRemove) {
  Fill(100);
  ASSERT_TRUE(Reported(1, 100));
  ASSERT_TRUE(
      cluster_.at(1).engine().DeleteFilesInRange(engine::Cf::kDefault, DataKey(Key(10)), "").ok());
  cluster_.at(1).store().OnDataShrunk(DataKey(Key(10)), DataKey(Key(100)));
  EXPECT_TRUE(Reported(1, 10));
}

TEST_F(SizesTest, AreKnownAgainAfterARestart) {
  Fill(100);
  cluster_.at(1).Stop();
  cluster_.at(1).heartbeats.clear();
  cluster_.at(1).Start();
  EXPECT_TRUE(Reported(1, 100));
}

}  // namespace
}  // namespace tikv::server
