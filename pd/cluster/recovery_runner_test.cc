#include "pd/cluster/recovery_runner.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

// A sleeping region's next heartbeat may be minutes away.
TEST_F(ClusterTest, StoresReportAgainAfterARecovery) {
  Bootstrap();
  Settle();
  metapb::Store store = StoreMeta(1);
  store.set_git_hash("format-7");
  ASSERT_TRUE(Ask([&](auto done) { cluster_->stores().Put(store, std::move(done)); }).ok());
  ASSERT_TRUE(Ask([&](auto done) { cluster_->recovery().Start({}, std::move(done)); }).ok());
  pdpb::StoreHeartbeatRequest beat;
  beat.mutable_stats()->set_store_id(1);
  pdpb::StoreHeartbeatResponse reply;
  ASSERT_TRUE(cluster_->heartbeats().FromStore(beat, &reply).ok());
  EXPECT_FALSE(sink_->ended);
  beat.mutable_store_report()->set_step(reply.recovery_plan().step());
  pdpb::PeerReport* replica = beat.mutable_store_report()->add_peer_reports();
  *replica->mutable_region_state()->mutable_region() = region_;
  replica->set_is_force_leader(true);
  beat.mutable_store_report()->add_peer_reports();
  ASSERT_TRUE(cluster_->heartbeats().FromStore(beat, &reply).ok());
  EXPECT_TRUE(sink_->ended);
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
