#include "server/resolved_ts/closed_timestamps.h"

#include <gtest/gtest.h>

#include <set>

#include "lib/env/random.h"

namespace tikv::server {
namespace {

// Stores 1 to 3 vote and store 4 is a learner.  Store s has peer 10 + s of every region.
class ClosedTimestampsTest : public testing::Test {
 protected:
  ClosedTimestampsTest() {
    for (uint64_t store = 1; store <= 4; ++store) {
      stores_.try_emplace(store, StoreId(store));
      metapb::Peer* peer = region_->add_peers();
      peer->set_id(10 + store);
      peer->set_store_id(store);
      if (store == 4) peer->set_role(metapb::PeerRole::Learner);
    }
    SetAll(5);
    Rounds(4);
  }

  void Set(uint64_t store, uint64_t term, uint64_t applied, bool leads, uint64_t region = 1) {
    positions_[store].push_back({RegionId(region), region_, term, applied, leads});
  }
  void SetAll(uint64_t applied, uint64_t region = 1) {
    for (uint64_t store = 1; store <= 4; ++store) Set(store, 1, applied, store == 1, region);
  }
  // Messages arrive in the next round.
  void Rounds(int count) {
    for (; count > 0; --count) {
      now_ += kStep;
      bytes_ = 0;
      std::vector<std::pair<uint64_t, StoreMessage>> sent;
      for (auto& [id, store] : stores_) {
        for (StoreMessage& m : store.Advance(now_, now_, std::exchange(positions_[id], {}))) {
          sent.emplace_back(id, std::move(m));
        }
      }
      for (const auto& [from, m] : sent) {
        bytes_ += m.bytes.size();
        if (cut_.contains(from) != cut_.contains(m.to.value)) continue;
        stores_.at(m.to.value).Receive(StoreId(from), m.bytes);
      }
    }
  }
  uint64_t Closed(uint64_t store, uint64_t region = 1) {
    return stores_.at(store).Of(RegionId(region), PeerId(10 + store));
  }

  static constexpr uint64_t kStep = 1000;
  std::shared_ptr<metapb::Region> region_ = std::make_shared<metapb::Region>();
  std::map<uint64_t, ClosedTimestamps> stores_;
  std::map<uint64_t, std::vector<ReplicaPosition>> positions_;
  std::set<uint64_t> cut_;  // From the others.
  uint64_t now_ = 0;
  size_t bytes_ = 0;  // Sent in the last round.
};

TEST_F(ClosedTimestampsTest, IdleRegionsAdvanceWithoutBeingMentioned) {
  constexpr uint64_t kRegions = StoreLink::kClaimsPerMessage + 10;
  for (uint64_t region = 2; region <= kRegions; ++region) SetAll(5, region);
  Rounds(3);
  EXPECT_LT(bytes_, 200U);
  for (uint64_t store = 1; store <= 4; ++store) {
    EXPECT_EQ(Closed(store, kRegions), now_ - kStep);
    EXPECT_EQ(stores_.at(store).lowest(), now_ - kStep);
  }
  EXPECT_EQ(stores_.at(2).Of(RegionId(1), PeerId(99)), 0U);
}

TEST_F(ClosedTimestampsTest, AReplicaWaitsForItsLeadersEntries) {
  const uint64_t before = now_;
  Set(1, 1, 6, true);
  Rounds(5);
  EXPECT_EQ(Closed(2), before);
  EXPECT_EQ(stores_.at(2).lowest(), before);
  EXPECT_EQ(stores_.at(2).FindLaggard().region, RegionId(1));
  Set(2, 1, 6, false);
  Rounds(1);
  EXPECT_EQ(Closed(2), now_ - kStep);
}

TEST_F(ClosedTimestampsTest, AReplicaThatIsAlwaysBehindStillAdvances) {
  for (uint64_t index = 7; index < 20; ++index) {
    Set(1, 1, index, true);
    Set(2, 1, index - 2, false);
    Rounds(1);
  }
  EXPECT_EQ(Closed(2), now_ - 2 * kStep);
}

TEST_F(ClosedTimestampsTest, NeedsTheLeaderAndAQuorum) {
  cut_ = {3};
  Rounds(3);
  EXPECT_EQ(Closed(4), now_ - kStep);
  cut_ = {1, 4};
  const uint64_t before = now_;
  Rounds(5);
  for (uint64_t store = 1; store <= 4; ++store) EXPECT_LE(Closed(store), before) << store;
  EXPECT_EQ(stores_.at(2).FindLaggard().store, StoreId(1));
}

TEST_F(ClosedTimestampsTest, ALeaderThatSleptThroughAnElectionClosesNothing) {
  const uint64_t before = now_;
  Set(2, 2, 5, false);
  Set(3, 2, 5, false);
  Rounds(5);
  EXPECT_EQ(Closed(1), before);
  EXPECT_EQ(Closed(4), before);
}

TEST_F(ClosedTimestampsTest, ALostMessageDoesNotPassForIdleness) {
  const uint64_t before = now_;
  cut_ = {2};
  Set(1, 1, 6, true);
  Rounds(1);
  cut_.clear();
  Rounds(6);
  EXPECT_EQ(Closed(2), before);
  Set(2, 1, 6, false);
  Rounds(1);
  EXPECT_EQ(Closed(2), now_ - kStep);
}

TEST_F(ClosedTimestampsTest, RecoversFromARestartAndALongSilence) {
  stores_.erase(1);
  stores_.try_emplace(1, StoreId(1));
  Set(1, 1, 5, true);
  cut_ = {4};
  Rounds(2 * StoreLink::kSilentRounds);
  cut_.clear();
  Rounds(6);
  for (uint64_t store = 1; store <= 4; ++store) EXPECT_EQ(Closed(store), now_ - kStep) << store;
}

TEST_F(ClosedTimestampsTest, ARemovedLeaderTakesItsClaimBack) {
  const uint64_t before = now_;
  SetAll(5, /*region=*/2);
  positions_[1].push_back({RegionId(1)});
  Rounds(5);
  EXPECT_EQ(Closed(1), 0U);
  EXPECT_EQ(Closed(2), before);
}

TEST_F(ClosedTimestampsTest, ConstantSplitsDoNotFreezeTheLowest) {
  for (uint64_t region = 2; region < 20; ++region) {
    SetAll(5, region);
    Rounds(1);
  }
  EXPECT_GE(stores_.at(2).lowest(), now_ - 2 * kStep);
}

TEST_F(ClosedTimestampsTest, DamagedMessagesCloseNothingInTheFuture) {
  Random random(1, "damage");
  for (uint64_t index = 6; index < 500; ++index) {
    now_ += kStep;
    for (StoreMessage& m :
         stores_.at(1).Advance(now_, now_, {{RegionId(1), region_, 1, index, true}})) {
      m.bytes[random.Uniform(m.bytes.size())] = static_cast<char>(random.Next());
      stores_.at(m.to.value).Receive(StoreId(1), m.bytes.substr(0, random.Uniform(40)));
    }
    SetAll(index);
    Rounds(5);
    ASSERT_LE(Closed(4), now_);
  }
}

}  // namespace
}  // namespace tikv::server
