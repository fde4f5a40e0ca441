#include "pd/cluster/replication_mode.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

class ReplicationModeTest : public ClusterTest {
 protected:
  using Phase = DrAutoSync::Phase;

  ReplicationModeTest() { Bootstrap(); }

  static absl::Status Enable(Config& config) {
    return config.Update({{"replication-mode.replication-mode", "dr-auto-sync"},
                          {"replication-mode.dr-auto-sync.label-key", "dc"},
                          {"replication-mode.dr-auto-sync.primary", "east"},
                          {"replication-mode.dr-auto-sync.dr", "west"}});
  }
  void EnableDurably() {
    ASSERT_TRUE(Ask([&](auto done) { cluster_->settings().Change(Enable, std::move(done)); }).ok());
  }
  void PutInSite(uint64_t id, const char* site) {
    metapb::Store store = StoreMeta(id);
    store.add_labels()->set_key("dc");
    store.mutable_labels(0)->set_value(site);
    ASSERT_TRUE(Ask([&](auto done) { cluster_->stores().Put(store, std::move(done)); }).ok());
  }
  DrAutoSync Dr() {
    return cluster_->Read([](const ClusterState& s) { return s.dr; });
  }
};

TEST_F(ReplicationModeTest, BeginsWithTheConfigurationOrNotAtAll) {
  LoseWriteOf([&] { cluster_->settings().Change(Enable, [](absl::Status) {}); });
  EXPECT_EQ(Dr().phase(), Phase::kOff);
  EnableDurably();
  Reelect();
  EXPECT_EQ(Dr().phase(), Phase::kPlacing);
  pdpb::StoreHeartbeatRequest request;
  request.mutable_stats()->set_store_id(1);
  pdpb::StoreHeartbeatResponse reply;
  ASSERT_TRUE(cluster_->heartbeats().FromStore(request, &reply).ok());
  EXPECT_EQ(reply.replication_status().mode(), replication_modepb::DR_AUTO_SYNC);
  EXPECT_EQ(reply.replication_status().dr_auto_sync().state_id(), Dr().state_id());
}

TEST_F(ReplicationModeTest, AStoreThatChangesItsSiteStartsANewDurableState) {
  PutInSite(1, "east");
  EnableDurably();
  const uint64_t first = Dr().state_id();
  PutInSite(1, "east");
  EXPECT_EQ(Dr().state_id(), first);
  PutInSite(1, "west");
  Reelect();
  EXPECT_EQ(Dr().state_id(), first + 1);
}

TEST_F(ReplicationModeTest, AnEmptyStoreJoinsTheDrSiteWithoutANewState) {
  Settle();
  AddStore(4);
  EnableDurably();
  const uint64_t first = Dr().state_id();
  PutInSite(4, "west");
  EXPECT_EQ(Dr().state_id(), first);
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
