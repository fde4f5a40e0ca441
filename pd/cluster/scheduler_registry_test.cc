#include "pd/cluster/scheduler_registry.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

constexpr char kEvict[] = "evict-leader-scheduler";

TEST_F(ClusterTest, ASchedulerOfStoresLivesFromItsFirstStoreToItsLast) {
  Bootstrap();
  AddStore(4);
  EXPECT_TRUE(absl::IsInternal(AddScheduler(kEvict, StoreId(9)).status()));
  EXPECT_TRUE(AddScheduler(kEvict, StoreId(1)).value());
  EXPECT_FALSE(AddScheduler(kEvict, StoreId(4)).value());
  const auto remove = [&](uint64_t store) {
    return Ask([&](auto done) {
      cluster_->schedulers().RemoveStore(kEvict, StoreId(store), std::move(done));
    });
  };
  ASSERT_TRUE(remove(1).ok());
  EXPECT_TRUE(absl::IsNotFound(remove(1)));
  cluster_->Read([](const ClusterState& s) {
    EXPECT_FALSE(s.stores.Find(StoreId(1))->pause_leader_in);
    EXPECT_TRUE(s.stores.Find(StoreId(4))->pause_leader_in);
  });
  EXPECT_NE(meta_.Value(cluster_->keys().Scheduler(kEvict)), "");
  ASSERT_TRUE(remove(4).ok());
  EXPECT_EQ(meta_.Value(cluster_->keys().Scheduler(kEvict)), "");
  Reelect();
  EXPECT_FALSE(
      cluster_->Read([](const ClusterState& s) { return s.FindScheduler(kEvict) != nullptr; }));
}

TEST_F(ClusterTest, ASchedulersSettingsOutliveTheLeader) {
  Bootstrap();
  const std::string name = "balance-leader-scheduler";
  EXPECT_TRUE(absl::IsAlreadyExists(AddScheduler(name, std::nullopt).status()));
  const auto configure = [&](const std::string& scheduler) {
    return AskFor<Config::Notes>([&](auto done) {
      cluster_->schedulers().Configure(scheduler, {{"batch", 7}}, std::move(done));
    });
  };
  EXPECT_TRUE(absl::IsNotFound(configure(kEvict).status()));
  ASSERT_TRUE(configure(name).ok());
  Reelect();
  cluster_->Read([&](const ClusterState& s) {
    EXPECT_EQ(s.FindScheduler(name)->scheduler->ConfigJson().at("batch"), 7);
  });
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
