#include "pd/cluster/rollbacks.h"

#include <gmock/gmock.h>

#include "pd/cluster/testing/cluster_fixture.h"
#include "proto/extension_fields.h"
#include "protocol/backup.h"
#include "protocol/history_epoch.h"

namespace tikv::pd::cluster_testing {
namespace {

class RollbacksTest : public ClusterTest {
 protected:
  std::string Epoch() {
    sim_.RunReady();
    return meta_.Value(std::string(protocol::kBackupConfigPath).append(protocol::kHistoryItem));
  }
  // Returns the position that PD has then.
  uint64_t Register(uint64_t id, uint64_t position, uint64_t rollback_id) {
    replicapb::RollbackFields fields;
    fields.set_log_position(position);
    fields.set_rollback_id(rollback_id);
    metapb::Store store = StoreMeta(id);
    Extend(&store, fields);
    EXPECT_TRUE(Ask([&](auto done) { cluster_->stores().Put(store, std::move(done)); }).ok());
    EXPECT_TRUE(store.ParseFromString(meta_.Value(cluster_->keys().Store(id))));
    return ExtensionOf<replicapb::RollbackFields>(store).log_position();
  }
};

TEST_F(RollbacksTest, OnlyThatOfAMajorityBeginsAnEpoch) {
  Bootstrap();
  Settle();
  EXPECT_EQ(Register(9, 500, 0), 500u);
  EXPECT_EQ(Register(9, 0, 0), 500u);
  EXPECT_EQ(Register(9, 100, 70), 100u);
  EXPECT_EQ(Register(9, 600, 0), 100u) << "a late report";
  EXPECT_EQ(Epoch(), "");
  for (const metapb::Peer& peer : region_.peers()) Register(peer.store_id(), 100, 8'000'000);
  const std::string begun = Epoch();
  EXPECT_NE(begun, "");
  EXPECT_THAT(cluster_->regions().Scan("", "", 0), testing::IsEmpty());
  Register(1, 200, 8'000'000);
  EXPECT_EQ(Epoch(), begun);
}

TEST_F(RollbacksTest, AStoreWithALaterEpochMakesPdBeginOneOnce) {
  Bootstrap();
  replicapb::EpochFields saved;
  saved.set_epoch(protocol::HistoryEpoch{"later", uint64_t{1} << 62}.Encode());
  saved.set_revision(1'000'000);
  const auto answer = [&] {
    pdpb::StoreHeartbeatRequest beat;
    beat.mutable_stats()->set_store_id(1);
    Extend(&beat, saved);
    pdpb::StoreHeartbeatResponse reply;
    EXPECT_TRUE(cluster_->heartbeats().FromStore(beat, &reply).ok());
    return ExtensionOf<replicapb::EpochFields>(reply).epoch();
  };
  EXPECT_EQ(answer(), "");
  const std::string begun = Epoch();
  EXPECT_NE(begun, "");
  EXPECT_EQ(answer(), begun);
  EXPECT_EQ(Epoch(), begun);
}

}  // namespace

}  // namespace tikv::pd::cluster_testing
