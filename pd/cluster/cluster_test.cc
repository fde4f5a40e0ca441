#include "pd/cluster/cluster.h"

#include <thread>

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, BootstrapsOnce) {
  EXPECT_TRUE(cluster_->serving());
  EXPECT_FALSE(cluster_->bootstrapped());
  Bootstrap();
  EXPECT_TRUE(cluster_->bootstrapped());
  EXPECT_TRUE(absl::IsAlreadyExists(Ask(
      [&](auto done) { cluster_->bootstrapper().Run(StoreMeta(9), region_, std::move(done)); })));
  EXPECT_NE(cluster_->Read([](const ClusterState& s) { return s.regions.ByKey("x"); }), nullptr);
}

// What a reader is shown must not be taken back by a failover.
TEST_F(ClusterTest, ReadersWaitUntilWhatTheySawIsDurable) {
  auto set = [&](int limit, absl::Status* out) {
    cluster_->settings().Change(
        [=](Config& c) {
          return c.Update({{"leader-schedule-limit", limit}});
        },
        [out](absl::Status s) { *out = std::move(s); });
  };
  auto read = [&](absl::Status* out) {
    *out = absl::UnknownError("waits");
    cluster_->WhenDurable([out](absl::Status s) { *out = std::move(s); });
  };
  absl::Status first, second, late;
  read(&first);
  EXPECT_TRUE(first.ok()) << "nothing is being written";

  meta_.Hold();
  set(9, &late);
  read(&first);
  sim_.RunReady();
  read(&second);
  EXPECT_TRUE(absl::IsUnknown(first));
  EXPECT_TRUE(absl::IsUnknown(second));
  meta_.Release(absl::OkStatus());
  sim_.RunReady();
  EXPECT_TRUE(first.ok());
  EXPECT_TRUE(second.ok());
  EXPECT_TRUE(late.ok());

  // One that fails while this member goes on leading is taken back, with what came behind it.
  meta_.Hold();
  absl::Status lost, behind;
  set(10, &lost);
  sim_.RunReady();
  set(11, &behind);
  read(&second);
  meta_.Release(absl::DeadlineExceededError("etcdserver: request timed out"));
  EXPECT_TRUE(absl::IsDeadlineExceeded(lost));
  EXPECT_TRUE(absl::IsUnavailable(behind));
  EXPECT_TRUE(absl::IsUnavailable(second)) << second;
  sim_.RunReady();
  read(&second);
  EXPECT_TRUE(second.ok());
  cluster_->Read(
      [](const ClusterState& s) { EXPECT_EQ(s.config.schedule().leader_schedule_limit, 9u); });
  set(12, &late);
  sim_.RunReady();
  EXPECT_TRUE(late.ok());
}

TEST_F(ClusterTest, LookupsDoNotNeedTheLockOfTheSchedulers) {
  Bootstrap();
  EXPECT_FALSE(cluster_->Busy());
  cluster_->Read([&](const ClusterState&) {
    std::thread([&] {
      EXPECT_TRUE(cluster_->Busy());
      auto heartbeat = HeartbeatOf(0, 2);
      EXPECT_TRUE(cluster_->heartbeats().FromRegion(&heartbeat, sink_, /*wait=*/false).busy);
      EXPECT_NE(cluster_->regions().Lookup([](const RegionTable& t) { return t.ByKey("k"); }),
                nullptr);
      EXPECT_EQ(cluster_->regions().Scan("", "", 0).size(), 1u);
    }).join();
  });
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
