#include "e2e/sim/invariants/region_ledger.h"

#include <gtest/gtest.h>

#include "e2e/sim/invariants/witness.h"
#include "lib/sim/manual_clock.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::sim {
namespace {

class RegionLedgerTest : public testing::Test {
 protected:
  static metapb::Region Region(uint64_t id, const std::string& start, const std::string& end,
                               uint64_t version = 1, uint64_t conf_ver = 1) {
    metapb::Region region;
    region.set_id(id);
    region.set_start_key(start);
    region.set_end_key(end);
    region.mutable_region_epoch()->set_version(version);
    region.mutable_region_epoch()->set_conf_ver(conf_ver);
    region.add_peers()->set_id(id * 10);
    return region;
  }
  // `from` to `to` within the region, by one who knows it in this conf_ver.
  void Message(const std::string& store, const metapb::Region& region, uint64_t to, uint64_t from,
               uint64_t conf_ver = 1) {
    raft_serverpb::RaftMessage message;
    message.mutable_to_peer()->set_id(to);
    message.mutable_from_peer()->set_id(from);
    message.mutable_region_epoch()->set_conf_ver(conf_ver);
    ledger_.OnMessage(store, region, message);
  }
  void Lease(const std::string& store, uint64_t region, const std::string& start,
             const std::string& end, int64_t until, uint64_t version = 1) {
    server::RegionRange range;
    range.id = RegionId(region);
    range.peer = PeerId(region * 10);
    range.start = start;
    range.end = end;
    range.version = version;
    ledger_.OnLease(store, &clock_, range, until);
  }

  std::string found_;
  ManualClock clock_;
  RegionLedger ledger_{[this](std::string_view invariant, const std::string& what) {
    if (found_.empty()) found_ = invariant;
  }};
};

TEST_F(RegionLedgerTest, NeighboursMayTouch) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", "m"));
  ledger_.OnRegion("s1", PeerId(20), Region(2, "m", ""));
  ledger_.OnRegion("s1", PeerId(20), Region(2, "p", "", 2));
  ledger_.OnRegion("s1", PeerId(30), Region(3, "m", "p", 2));
  EXPECT_EQ(found_, "");
}

TEST_F(RegionLedgerTest, OverlapOnOneStore) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "a", "m"));
  ledger_.OnRegion("s2", PeerId(21), Region(2, "b", "c"));
  EXPECT_EQ(found_, "");
  ledger_.OnRegion("s1", PeerId(20), Region(2, "b", "c"));
  EXPECT_EQ(found_, "I13");
}

TEST_F(RegionLedgerTest, EpochsDoNotGoBack) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", "", 3, 3));
  ledger_.OnRecover("s1");
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", "", 2, 3));
  EXPECT_EQ(found_, "") << "what was not synced may be forgotten";
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", "", 2, 2));
  EXPECT_EQ(found_, "I15");
}

TEST_F(RegionLedgerTest, ASplitRaisesTheVersion) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", ""));
  ledger_.OnRegion("s1", PeerId(10), Region(1, "m", ""));
  EXPECT_EQ(found_, "I15");
}

TEST_F(RegionLedgerTest, ASplitRaisesTheVersionByItsNewRegions) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", "", 5));
  ledger_.OnSplit("s1", {Region(2, "", "c", 7), Region(3, "c", "m", 7), Region(1, "m", "", 7)});
  EXPECT_EQ(found_, "");
  ledger_.OnSplit("s1", {Region(2, "", "c", 6), Region(3, "c", "m", 7), Region(1, "m", "", 7)});
  EXPECT_EQ(found_, "I15") << "a child";
  found_.clear();
  ledger_.OnSplit("s1", {Region(2, "", "c", 6), Region(3, "c", "m", 6), Region(1, "m", "", 6)});
  EXPECT_EQ(found_, "I15") << "by one for two";
}

TEST_F(RegionLedgerTest, EveryChangeOfAMemberRaisesConfVer) {
  metapb::Region region = Region(1, "", "", 1, 5);
  ledger_.OnRegion("s1", PeerId(10), region);
  region.add_peers()->set_id(11);
  region.mutable_peers(0)->set_role(metapb::PeerRole::DemotingVoter);
  region.mutable_region_epoch()->set_conf_ver(7);
  ledger_.OnRegion("s1", PeerId(10), region);
  EXPECT_EQ(found_, "");
  region.mutable_peers(0)->set_role(metapb::PeerRole::Learner);
  region.mutable_region_epoch()->set_conf_ver(9);
  ledger_.OnRegion("s1", PeerId(10), region);
  EXPECT_EQ(found_, "I15");
}

TEST_F(RegionLedgerTest, NobodyIsElectedUnderALease) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", ""));
  Lease("s1", 1, "", "", 100);
  ledger_.OnLeads(RegionId(1), PeerId(10), 5);
  ledger_.OnLeads(RegionId(2), PeerId(21), 6);
  EXPECT_EQ(found_, "");
  ledger_.OnLeads(RegionId(1), PeerId(11), 6);
  EXPECT_EQ(found_, "I22");
}

TEST_F(RegionLedgerTest, WhenTheLeaseIsOverSomebodyIs) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", ""));
  Lease("s1", 1, "", "", 100);
  clock_.Advance(Duration(100));
  ledger_.OnLeads(RegionId(1), PeerId(11), 6);
  EXPECT_EQ(found_, "");
}

TEST_F(RegionLedgerTest, ALeaseTellsThatARegionIsLed) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", ""));
  EXPECT_NE(ledger_.Leaderless(), "");
  Lease("s1", 1, "", "", 100);
  EXPECT_EQ(ledger_.Leaderless(), "");
  ledger_.ForgetLeaders();
  clock_.Advance(Duration(100));
  Lease("s1", 1, "", "", 100);
  EXPECT_NE(ledger_.Leaderless(), "") << "a lease that is over";
  clock_.Advance(Duration(100));
  Lease("s1", 1, "", "", 150);
  EXPECT_EQ(ledger_.Leaderless(), "") << "a renewal that is too short to use";
}

TEST_F(RegionLedgerTest, TheDeadStayDead) {
  metapb::Region without = Region(1, "", "", 1, 2);
  without.mutable_peers(0)->set_id(11);
  ledger_.OnDestroyed("s1", PeerId(10), without);
  ledger_.OnRecover("s1");
  ledger_.OnRegion("s1", PeerId(11), Region(1, "", ""));
  EXPECT_EQ(found_, "");
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", ""));
  EXPECT_EQ(found_, "I17");
}

TEST_F(RegionLedgerTest, IdsAreNotGivenTwice) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", "m"));
  ledger_.OnRecover("s1");
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", "m"));
  EXPECT_EQ(found_, "");
  ledger_.OnRegion("s2", PeerId(10), Region(1, "", "m"));
  EXPECT_EQ(found_, "I16") << "on another store";
  found_.clear();
  ledger_.OnRegion("s1", PeerId(10), Region(2, "m", ""));
  EXPECT_EQ(found_, "I16") << "of another region";
}

TEST_F(RegionLedgerTest, MessagesAreForThoseWhoAreHere) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", "m"));
  ledger_.OnRegion("s2", PeerId(11), Region(1, "", "m"));
  ledger_.OnRegion("s2", PeerId(20), Region(2, "m", ""));
  metapb::Region region = Region(1, "", "m");
  region.add_peers()->set_id(11);
  Message("s1", region, 10, 11);
  EXPECT_EQ(found_, "");
  Message("s1", region, 11, 10);
  EXPECT_EQ(found_, "I12") << "for a replica on another store";
  found_.clear();
  Message("s1", region, 10, 20);
  EXPECT_EQ(found_, "I12") << "from a replica of another region";
  found_.clear();
  ledger_.OnDestroyed("s1", PeerId(10), Region(1, "", "m", 1, 2));
  found_.clear();
  Message("s1", region, 10, 11);
  EXPECT_EQ(found_, "I12") << "for one that has gone";
}

TEST_F(RegionLedgerTest, MessagesAreFromMembersOrNewerEpochs) {
  ledger_.OnRegion("s1", PeerId(10), Region(1, "", ""));
  ledger_.OnRegion("s2", PeerId(11), Region(1, "", ""));
  metapb::Region name_only;
  name_only.set_id(1);
  Message("s1", name_only, 10, 11);
  Message("s1", Region(1, "", "", 1, 4), 10, 11, 5);
  EXPECT_EQ(found_, "") << "a member that it has yet to hear of";
  Message("s1", Region(1, "", "", 1, 5), 10, 11, 4);
  EXPECT_EQ(found_, "I12") << "one that was removed";
}

TEST_F(RegionLedgerTest, NoMemberIsDestroyed) {
  ledger_.OnRegion("s2", PeerId(10), Region(1, "", "", 1, 3));
  ledger_.OnDestroyed("s1", PeerId(11), metapb::Region());
  EXPECT_EQ(found_, "");
  ledger_.OnDestroyed("s1", PeerId(10), Region(1, "", "", 1, 2));
  EXPECT_EQ(found_, "I17");
}

TEST_F(RegionLedgerTest, OneReadsAlone) {
  const int64_t now = clock_.Now().nanos;
  Lease("s1", 1, "", "", now + 100);
  Lease("s1", 1, "", "", now + 200);
  clock_.Advance(std::chrono::nanoseconds(200));
  Lease("s2", 1, "", "", now + 400);
  EXPECT_EQ(found_, "") << "the first has ended";
  Lease("s1", 1, "", "", now + 300);
  EXPECT_EQ(found_, "I22") << "and comes back";
}

TEST_F(RegionLedgerTest, AParentDoesNotReadItsChild) {
  const int64_t now = clock_.Now().nanos;
  Lease("s1", 1, "a", "z", now + 100);
  Lease("s2", 2, "m", "z", now + 100, 2);
  EXPECT_EQ(found_, "I22");
  found_.clear();
  Lease("s1", 1, "a", "m", now + 100, 2);
  EXPECT_EQ(found_, "");
}

// Stores at work give no cause for complaint.
TEST(Witness, FindsNothingInStores) {
  std::string found;
  const Violate violate = [&](std::string_view invariant, const std::string& what) {
    if (found.empty()) found = std::string(invariant) + ": " + what;
  };
  RaftLedger raft(violate);
  RegionLedger regions(violate);
  ManualClock clock;
  const bool rotten = false;
  std::map<uint64_t, std::unique_ptr<StoreWitness>> witnesses;
  server::TestCluster c(4, 3);
  c.observe = [&](uint64_t store) {
    auto& witness = witnesses[store];
    witness = std::make_unique<StoreWitness>("s" + std::to_string(store), &clock, &raft, &regions,
                                             &rotten);
    return witness.get();
  };
  for (uint64_t s = 1; s <= 4; ++s) {
    c.at(s).Stop();
    c.at(s).Start();
  }
  for (int i = 0; i < 30; ++i) ASSERT_EQ(c.Put("k" + std::to_string(i), "v"), "");
  ASSERT_EQ(c.Split({"k2"}).size(), 2u);
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 4), "");
  c.Tick(20);
  ASSERT_EQ(c.Change(eraftpb::AddNode, 4), "");
  const uint64_t leader = c.Leader();
  c.at(leader).Stop();
  EXPECT_NE(c.Leader(), leader);
  EXPECT_EQ(c.Put("k3", "w"), "");
  c.at(leader).Start();
  c.Tick(30);
  EXPECT_EQ(found, "");
  EXPECT_GT(raft.committed(), 30u);
}

}  // namespace
}  // namespace tikv::sim
