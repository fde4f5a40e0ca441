#include "pd/cluster/store_registry.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, FillsUpAndEmptiesStores) {
  Bootstrap();
  for (uint64_t id : {4, 5}) AddStore(id);
  Settle();
  EXPECT_EQ(Stores(), (std::set<uint64_t>{1, 4, 5}));

  AddStore(6);
  ASSERT_TRUE(
      Ask([&](auto done) { cluster_->stores().Remove(StoreId(5), false, std::move(done)); }).ok());
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->settings().Change(
                    [](Config& c) {
                      return c.Update({{"enable-joint-consensus", false}});
                    },
                    std::move(done));
              }).ok());
  Settle();
  EXPECT_EQ(Stores(), (std::set<uint64_t>{1, 4, 6}));
  sim_.RunFor(seconds(3));
  EXPECT_TRUE(
      cluster_->Read([](const ClusterState& s) { return s.stores.Find(StoreId(5))->removed(); }));
  EXPECT_TRUE(Ask([&](auto done) { cluster_->stores().ForgetTombstones(std::move(done)); }).ok());
  EXPECT_EQ(cluster_->Read([](const ClusterState& s) { return s.stores.Find(StoreId(5)); }),
            nullptr);
}

TEST_F(ClusterTest, AnOldStoreCannotOvertakeARaise) {
  Bootstrap();
  metapb::Store upgraded = StoreMeta(1), old = StoreMeta(4);
  upgraded.set_git_hash(StoreAnnouncement());
  old.set_git_hash("format-7");
  meta_.Hold();
  absl::Status answer;
  cluster_->stores().Put(upgraded, [](const absl::Status&) {});
  cluster_->stores().Put(old, [&](const absl::Status& s) { answer = s; });
  sim_.RunReady();
  EXPECT_TRUE(answer.ok()) << "refused before the raise was durable";
  meta_.Release(absl::OkStatus());
  sim_.RunReady();
  EXPECT_TRUE(IsServerTooOld(answer));
  EXPECT_EQ(meta_.Value(cluster_->keys().Format()), std::to_string(kCurrentFormat));
}

TEST_F(ClusterTest, ANewLeaderDoesNotTakeALivingStoreForDown) {
  Bootstrap();
  const auto shorten = [](Config& c) { return c.Update({{"max-store-down-time", "1m"}}); };
  ASSERT_TRUE(Ask([&](auto done) { cluster_->settings().Change(shorten, std::move(done)); }).ok());
  for (int beat = 0; beat < 20; ++beat) {
    Beat(1);
    sim_.RunFor(seconds(10));
  }
  meta_.Lead(false);
  sim_.RunReady();
  meta_.Lead(true);
  sim_.RunReady();
  const int64_t silent_ms = cluster_->ReadView([](const ClusterState& s, const ClusterView& view) {
    return s.stores.Find(StoreId(1))->silent_ms(view.now_ms);
  });
  EXPECT_LT(silent_ms, 60'000);
}

TEST_F(ClusterTest, AStoreWhoseStreamBrokeTakesNoLeaders) {
  Bootstrap();
  Settle();
  auto paused = [&] {
    sim_.RunFor(milliseconds(200));
    return cluster_->Read(
        [](const ClusterState& s) { return s.stores.Find(StoreId(1))->pause_leader_in; });
  };
  EXPECT_FALSE(paused());
  cluster_->operators().CloseStream(sink_.get());
  EXPECT_TRUE(paused());
  Beat(1);
  EXPECT_FALSE(paused());
}

TEST_F(ClusterTest, AStoreIsNotBuriedOnIncompleteReports) {
  Bootstrap();
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  ASSERT_TRUE(
      Ask([&](auto done) { cluster_->stores().Remove(StoreId(6), false, std::move(done)); }).ok());
  sim_.RunFor(seconds(5));
  auto state = [&] {
    return cluster_->Read(
        [](const ClusterState& s) { return s.stores.Find(StoreId(6))->meta.state(); });
  };
  EXPECT_EQ(state(), metapb::Offline) << "no region has reported who holds it";
  Settle();
  sim_.RunFor(seconds(3));
  EXPECT_EQ(state(), metapb::Tombstone);
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
