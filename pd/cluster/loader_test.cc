#include "pd/cluster/loader.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

// Any etcd client may write these keys.
TEST_F(ClusterTest, LoadsInSpiteOfRecordsOfAnotherType) {
  meta::Txn txn;
  txn.then.push_back(meta::Op::Put(cluster_->keys().ServiceSafePoints() + "a",
                                   R"({"safe_point":"1","expired_at":[]})"));
  meta_.Commit(std::move(txn), [](absl::StatusOr<meta::TxnResult>) {});
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->settings().Change(
                    [](Config& c) {
                      return c.Update(nlohmann::json::parse(
                          R"({"schedule.schedulers-v2":[{"type":1,"disable":"x"}]})"));
                    },
                    std::move(done));
              }).ok());
  meta_.Lead(false);
  sim_.RunReady();
  meta_.Lead(true);
  sim_.RunReady();
  EXPECT_TRUE(cluster_->serving());
}

TEST_F(ClusterTest, ARecordThatDoesNotDecodeIsNamedAndMayBePutRight) {
  std::vector<std::string> reports;
  host_.report = [&](std::string_view, std::string_view why) { reports.emplace_back(why); };
  FakeMetaStore broken(42);
  host_.meta = &broken;
  Cluster other(host_, nullptr);
  auto put = [&](std::string value) {
    meta::Txn txn;
    txn.then.push_back(meta::Op::Put("/pd/42/config", std::move(value)));
    broken.Commit(std::move(txn), [](absl::StatusOr<meta::TxnResult>) {});
  };
  put("nonsense");
  broken.AddLeaderListener(&other);
  sim_.RunFor(seconds(5));
  EXPECT_FALSE(other.serving());
  ASSERT_EQ(reports.size(), 1u);
  EXPECT_NE(reports[0].find("/pd/42/config"), std::string::npos) << reports[0];
  EXPECT_EQ(other.load_error(), reports[0]);
  put("{}");
  sim_.RunFor(seconds(2));
  EXPECT_TRUE(other.serving());
  EXPECT_EQ(other.load_error(), "");
  broken.Lead(false);
  sim_.RunReady();
}

TEST_F(ClusterTest, ANewLeaderGoesOnWithWhatWasDurable) {
  Bootstrap();
  for (uint64_t id : {4, 5}) AddStore(id);
  Settle();
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->settings().Change(
                    [](Config& c) {
                      return c.Update({{"leader-schedule-limit", 9}});
                    },
                    std::move(done));
              }).ok());
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->schedulers().Remove("balance-region-scheduler", std::move(done));
              }).ok());
  ASSERT_TRUE(AddScheduler("evict-leader-scheduler", StoreId(4)).ok());
  meta_.Lead(false);
  EXPECT_FALSE(cluster_->serving());
  sim_.RunReady();
  meta_.Lead(true);
  sim_.RunReady();
  EXPECT_TRUE(cluster_->bootstrapped());
  cluster_->Read([&](const ClusterState& s) {
    EXPECT_EQ(s.config.schedule().leader_schedule_limit, 9u);
    EXPECT_EQ(s.stores.all().size(), 3u);
    EXPECT_EQ(s.FindScheduler("balance-region-scheduler"), nullptr);
    const SchedulerEntry* evict = s.FindScheduler("evict-leader-scheduler");
    ASSERT_NE(evict, nullptr);
    EXPECT_EQ(evict->scheduler->Stores(), std::vector<StoreId>{StoreId(4)});
    RegionPtr r = s.regions.ByKey("k");
    ASSERT_NE(r, nullptr) << "out of the local cache";
    EXPECT_EQ(r->meta.peers_size(), 3);
    EXPECT_FALSE(r->reported);
    EXPECT_FALSE(s.prepared);
  });
}

// As when a member last led, or the cluster was bootstrapped, before all stores were replaced.
TEST_F(ClusterTest, ANewLeaderServesNoRegionWhoseStoresAreAllGone) {
  Bootstrap();
  Settle();
  sim_.RunFor(seconds(5));
  Reelect();
  ASSERT_EQ(cluster_->regions().Scan("", "", 0).size(), 1u);
  metapb::Store removed = StoreMeta(1);
  removed.set_state(metapb::Tombstone);
  meta::Txn txn;
  txn.then.push_back(meta::Op::Put(cluster_->keys().Store(1), removed.SerializeAsString()));
  meta_.Commit(std::move(txn), [](absl::StatusOr<meta::TxnResult>) {});
  Reelect();
  EXPECT_TRUE(cluster_->regions().Scan("", "", 0).empty());
}

TEST_F(ClusterTest, TheConfigurationFileCountsUntilChanged) {
  cluster_.reset();
  FakeMetaStore fresh(43);
  host_.meta = &fresh;
  host_.config_text = "[replication]\nmax-replicas = 1\nlocation-labels = [\"zone\"]\n";
  Cluster other(host_, nullptr);
  fresh.AddLeaderListener(&other);
  sim_.RunReady();
  other.Read([](const ClusterState& s) {
    EXPECT_EQ(s.config.replication().max_replicas, 1u);
    EXPECT_EQ(s.config.replication().location_labels, std::vector<std::string>{"zone"});
  });
  fresh.Lead(false);
  sim_.RunReady();
}

TEST_F(ClusterTest, AFailedWriteTakesBackOnlyWhatIsPersisted) {
  Bootstrap();
  Settle();
  cluster_->safe_points().RequestRun(kNullKeyspace, 7);
  ASSERT_TRUE(cluster_->schedulers().Pause("all", 60'000));
  LoseWriteOf([&] {
    const auto ignore = [](const auto&) {};
    cluster_->markers().Set("flag", true, ignore);
    cluster_->keyspaces().Create("lost", {}, std::nullopt, ignore);
    cluster_->stores().SetWeight(StoreId(1), 5, 5, ignore);
    cluster_->safe_points().StartHistoryAt(500, ignore);
    cluster_->schedulers().Remove("balance-leader-scheduler", ignore);
  });
  cluster_->ReadView([](const ClusterState& s, const ClusterView& view) {
    EXPECT_FALSE(s.markers.contains("flag"));
    EXPECT_FALSE(s.keyspaces.ByName("lost").ok());
    EXPECT_EQ(s.stores.Find(StoreId(1))->leader_weight, 1);
    EXPECT_EQ(s.gc.unified().gc_safe_point(), 0u);
    EXPECT_NE(s.FindScheduler("balance-leader-scheduler"), nullptr);

    EXPECT_TRUE(s.FindScheduler("balance-region-scheduler")->Paused(view.now_ms));
    EXPECT_EQ(s.gc.Get(kNullKeyspace).run.requested, 7u);
    EXPECT_GT(s.stores.Find(StoreId(1))->stats.capacity(), 0u);
    EXPECT_TRUE(s.regions.ByKey("k")->reported);
  });
}

TEST_F(ClusterTest, ANewTermForgetsWhatIsNotPersisted) {
  Bootstrap();
  Settle();
  cluster_->safe_points().RequestRun(kNullKeyspace, 7);
  cluster_->checkers().Pause("merge", INT64_MAX);
  ASSERT_TRUE(cluster_->schedulers().Pause("all", 60'000));
  Reelect();
  cluster_->ReadView([](const ClusterState& s, const ClusterView& view) {
    EXPECT_FALSE(s.FindScheduler("balance-region-scheduler")->Paused(view.now_ms));
    EXPECT_FALSE(s.checker.Paused("merge", view.now_ms));
    EXPECT_EQ(s.gc.Get(kNullKeyspace).run.requested, 0u);
    EXPECT_EQ(s.stores.Find(StoreId(1))->stats.capacity(), 0u);
  });
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
