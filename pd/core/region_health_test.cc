#include "pd/core/region_health.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

namespace tikv::pd {
namespace {

class RegionHealthTest : public ::testing::Test {
 protected:
  using Entries = std::vector<RegionHealth::Colocated>;

  void PutStore(uint64_t id, const std::string& host) {
    metapb::Store store;
    store.set_id(id);
    store.set_address(fmt::format("s{}", id));
    store.set_version("8.5.0");
    if (!host.empty()) {
      store.add_labels()->set_key("host");
      store.mutable_labels(0)->set_value(host);
    }
    ASSERT_TRUE(stores_.Put(store, {}, now_ms_).ok());
  }

  metapb::Store& Meta(uint64_t id) { return stores_.FindMutable(StoreId(id))->meta; }
  void SilentFor(uint64_t id, int64_t ms) {
    Meta(id).set_last_heartbeat((now_ms_ - ms) * 1'000'000);
  }

  void PutRegion(uint64_t id, const std::vector<uint64_t>& stores,
                 const std::map<uint64_t, metapb::PeerRole>& roles = {}, uint64_t size_mib = 1) {
    auto region = std::make_shared<RegionInfo>();
    region->meta.set_id(id);
    region->meta.set_start_key(fmt::format("{:05}", id));
    region->meta.set_end_key(fmt::format("{:05}", id + 1));
    region->approximate_size_mib = size_mib;
    for (const uint64_t store : stores) {
      metapb::Peer* peer = region->meta.add_peers();
      peer->set_id(id * 100 + store);
      peer->set_store_id(store);
      if (roles.contains(store)) peer->set_role(roles.at(store));
    }
    regions_.Put(std::move(region));
  }

  RegionHealth After(int64_t ms = 1'000) {
    now_ms_ += ms;
    const std::vector<std::string> labels = {"zone", "host"};
    regions_.SetStores(DescribeStores(stores_, labels, 60'000, now_ms_, leader_since_ms_), 2);
    return SummarizeHealth(regions_, labels);
  }

  int64_t now_ms_ = 100'000'000;
  int64_t leader_since_ms_ = 0;
  RegionTable regions_;
  StoreTable stores_;
};

TEST_F(RegionHealthTest, OnlyVotersOnStoresThatSendHeartbeatsMakeAQuorum) {
  for (uint64_t id : {1, 2, 3, 4}) PutStore(id, "");
  PutRegion(1, {1, 2, 3, 4}, {{4, metapb::Learner}});
  PutRegion(2, {1, 3, 4});
  PutRegion(3, {1, 2});
  Meta(1).set_state(metapb::Offline);
  EXPECT_EQ(After().without_quorum, 0u);
  EXPECT_EQ(After().fewest_voters, 2u);
  SilentFor(2, 30'000);
  EXPECT_EQ(After().without_quorum, 1u);
  Meta(3).set_state(metapb::Tombstone);
  EXPECT_EQ(After().without_quorum, 2u);
  regions_.Remove(RegionId(3));
  EXPECT_EQ(After().without_quorum, 1u);
  EXPECT_EQ(After().regions, 2u);
  regions_ = RegionTable();
  EXPECT_EQ(After().regions, 0u);
}

TEST_F(RegionHealthTest, AJointConfigurationNeedsBothMajorities) {
  for (uint64_t id : {1, 2, 3, 4}) PutStore(id, id == 1 || id == 3 ? "a" : "");
  PutRegion(1, {1, 2, 3, 4}, {{3, metapb::DemotingVoter}, {4, metapb::IncomingVoter}});
  SilentFor(2, 30'000);
  SilentFor(3, 30'000);
  EXPECT_EQ(After().without_quorum, 1u);
  EXPECT_EQ(After().colocated, (Entries{{"host", "a", 1}}));
  PutRegion(1, {1, 2, 3, 4}, {{3, metapb::Learner}});
  EXPECT_EQ(After().without_quorum, 0u);
  EXPECT_EQ(After().colocated, Entries{});
}

TEST_F(RegionHealthTest, ANewLeaderWaitsForStoresThatWereLiveBefore) {
  for (uint64_t id : {1, 2}) PutStore(id, "");
  PutRegion(1, {1});
  PutRegion(2, {2});
  SilentFor(1, kPersistHeartbeatMs);
  SilentFor(2, 2 * kPersistHeartbeatMs);
  leader_since_ms_ = now_ms_;
  EXPECT_EQ(After().without_quorum, 1u);
  EXPECT_EQ(After(kDisconnectedMs).without_quorum, 2u);
}

TEST_F(RegionHealthTest, CountsMajoritiesByLabelValue) {
  PutStore(1, "a");
  PutStore(2, "a");
  PutStore(3, "b");
  PutStore(4, "");
  PutStore(5, "");
  PutRegion(1, {1, 2, 3});
  PutRegion(2, {2, 1});
  PutRegion(3, {1});
  PutRegion(4, {1, 3});
  PutRegion(5, {1, 4, 5});
  PutRegion(6, {1, 2, 3, 4});
  EXPECT_EQ(After().colocated, (Entries{{"host", "a", 2}}));
  EXPECT_EQ(After().colocated_by_label,
            (std::map<std::string, uint64_t>{{"host", 2}, {"zone", 0}}));
  PutStore(2, "c");
  EXPECT_EQ(After().colocated, Entries{});
}

TEST_F(RegionHealthTest, ListsOnlyTheLargestEntries) {
  for (uint64_t host = 1; host <= 25; ++host) {
    for (uint64_t id : {2 * host, 2 * host + 1}) PutStore(id, fmt::format("h{}", host));
    for (uint64_t n = 0; n < host; ++n) PutRegion(100 * host + n, {2 * host, 2 * host + 1});
  }
  const RegionHealth health = After();
  ASSERT_EQ(health.colocated.size(), 20u);
  EXPECT_EQ(health.colocated.front().value, "h25");
  EXPECT_EQ(health.colocated.back().value, "h6");
  EXPECT_EQ(health.colocated_by_label.at("host"), 325u);
}

TEST_F(RegionHealthTest, PeersAreDownWhenTheirStoreIsSilentUnlessTheLeaderIsNew) {
  for (uint64_t id : {1, 2, 3}) PutStore(id, "");
  PutRegion(1, {1, 2, 3});
  PutRegion(2, {1, 2});
  SilentFor(3, 50'000);
  After();
  EXPECT_EQ(regions_.counts().with_down_peer, 0u);
  After(10'000);
  EXPECT_EQ(regions_.counts().with_down_peer, 1u);
  leader_since_ms_ = now_ms_;
  After();
  EXPECT_EQ(regions_.counts().with_down_peer, 0u);
}

TEST_F(RegionHealthTest, CountsTheFirstLabelInWhichAllReplicasDiffer) {
  PutStore(1, "a");
  PutStore(2, "a");
  PutStore(3, "b");
  PutRegion(1, {1, 3});
  PutRegion(2, {1, 2, 3});
  After();
  EXPECT_EQ(regions_.counts().levels[0].isolated, 0u);
  EXPECT_EQ(regions_.counts().levels[1].isolated, 1u);
}

TEST_F(RegionHealthTest, FreeSpaceIsLevelledAmongSimilarStores) {
  const auto set = [&](uint64_t id, uint64_t capacity, uint64_t available) {
    PutStore(id, "");
    stores_.FindMutable(StoreId(id))->stats.set_capacity(capacity);
    stores_.FindMutable(StoreId(id))->stats.set_available(available);
  };
  const auto level = [&](uint64_t id) {
    return stores_.LevelAvailable(*stores_.Find(StoreId(id)));
  };
  set(1, 1'000, 500);
  set(2, 1'000, 510);
  set(3, 1'000, 521);
  set(4, 2'000, 505);
  set(5, UINT64_MAX, UINT64_MAX);
  EXPECT_EQ(level(1), 505);
  EXPECT_EQ(level(2), 505);
  EXPECT_EQ(level(3), 521);
  EXPECT_EQ(level(4), 505);
  set(2, 1'000, 0);
  EXPECT_EQ(level(1), 500);
  EXPECT_EQ(level(2), 0);
}

}  // namespace
}  // namespace tikv::pd
