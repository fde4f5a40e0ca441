// Full disks, autoscaling and the Raft log's volume.
#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

class Capacity : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(world_.Settle()); }
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()) << world_.Log(); }

  void SetGroup(const std::string& group) {
    world_.EditSpec(R"({"tikv": [)" + group + "]}");
    ASSERT_TRUE(world_.Settle()) << world_.Log();
  }
  // With a fifth reserved.
  void Report(const std::string& store, int64_t gib, int64_t used_percent,
              const char* disk = pdapi::kDataDisk) {
    const int64_t bytes = gib << 30;
    world_.pd().disks["basic-" + store][disk] = {bytes, bytes * (100 - used_percent) / 100,
                                                 bytes / 5};
    ASSERT_TRUE(world_.Settle()) << world_.Log();
  }
  std::string Size(const std::string& claim) {
    return (
        *world_.Find("PersistentVolumeClaim", claim))["spec"]["resources"]["requests"]["storage"];
  }
  size_t Count(const char* kind) { return world_.kube().List(kind).size(); }

  World world_{R"({"version": "1", "pd": {"replicas": 1}})"};
};

TEST_F(Capacity, IsReportedBeforeWritesStop) {
  for (const auto& [used, shown] :
       {std::pair(72, "True: DiskAlmostFull"), {81, "True: DiskFull"}, {68, "False: Healthy"}}) {
    Report("tikv-1", 10, used);
    EXPECT_EQ(world_.Condition("Degraded"), shown);
  }
  EXPECT_EQ(Size("data-basic-tikv-1"), "10Gi");
}

TEST_F(Capacity, GrowsVolumesOneStepAtATimeAndThenAddsStores) {
  SetGroup(R"({"name": "tikv", "autoscaling": {"maxVolumeSize": "20Gi", "maxStores": 4}})");
  for (const char* store : {"tikv-0", "tikv-1", "tikv-2"}) Report(store, 10, 60);
  EXPECT_EQ(Size("data-basic-tikv-0"), "10Gi");
  Report("tikv-0", 10, 66);
  EXPECT_EQ(Size("data-basic-tikv-0"), "15Gi") << "its file system has not grown yet";
  Report("tikv-0", 15, 66);
  EXPECT_EQ(Size("data-basic-tikv-0"), "20Gi");
  EXPECT_EQ(Size("data-basic-tikv-1"), "10Gi");
  EXPECT_EQ(Count("TikvStore"), 3u);
  Report("tikv-0", 20, 66);
  EXPECT_EQ(Size("data-basic-tikv-3"), "20Gi");
  EXPECT_EQ(Count("TikvStore"), 4u);
  for (const char* store : {"tikv-0", "tikv-1", "tikv-2", "tikv-3"}) Report(store, 20, 79);
  EXPECT_EQ(Size("data-basic-tikv-0"), "20Gi");
  world_.Delete("TiKVGroup", "basic-tikv");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Instances("TikvStore"), "basic-tikv-0 basic-tikv-1 basic-tikv-2 basic-tikv-3");
}

TEST_F(Capacity, AddsAStoreIfTheClassCannotGrow) {
  SetGroup(
      R"({"name": "b", "storage": {"className": "fixed"}, "autoscaling": {"maxVolumeSize": "1Ti", "maxStores": 9}})");
  for (const char* store : {"b-0", "b-1", "b-2"}) Report(store, 10, 66);
  Report("b-3", 10, 0);
  EXPECT_EQ(Count("TikvStore"), 4u);
  EXPECT_THAT(world_.Message("Blocked"), testing::HasSubstr("must support resize"));
}

TEST_F(Capacity, RefusesBoundsBelowTheSpec) {
  for (const char* bound : {R"("maxStores": 2)", R"("maxVolumeSize": "20")"}) {
    SetGroup(fmt::format(R"({{"name": "tikv", "autoscaling": {{{}}}}})", bound));
    EXPECT_THAT(world_.Message("Blocked"), testing::HasSubstr("is below"));
  }
}

TEST_F(Capacity, OfTheRaftLogComesAndGoesWithItsStore) {
  SetGroup(R"({"name": "tikv", "raftLogStorage": {}})");
  EXPECT_THAT(world_.Message("Blocked"), testing::HasSubstr("rename the group"));
  SetGroup(
      R"({"name": "b", "raftLogStorage": {"size": "2Gi"}, "autoscaling": {"maxVolumeSize": "1Ti"}})");
  Report("b-0", 2, 75, pdapi::kRaftLogDisk);
  EXPECT_THAT(world_.Message("Degraded"), testing::HasSubstr("raft-basic-b-0"));
  EXPECT_EQ(Size("raft-basic-b-0"), "3Gi");

  world_.Delete("PersistentVolumeClaim", "raft-basic-b-0");
  world_.Run(1);
  EXPECT_EQ(world_.Condition("Degraded"), "True: VolumeBeingDeleted");
  ASSERT_TRUE(world_.Settle());
  world_.Delete("PersistentVolumeClaim", "raft-basic-b-1");
  world_.KillPod("basic-b-1");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Instances("TikvStore"), "basic-b-2 basic-b-3 basic-b-4");
  EXPECT_EQ(Count("PersistentVolumeClaim"), 7u);

  world_.EditSpec(R"({"deletionPolicy": "Delete"})");
  world_.Delete("TikvCluster", "basic");
  ASSERT_TRUE(world_.Settle());
  world_.Create(R"({"version": "1", "pd": {"replicas": 1}, "tikv": [{"name": "b"}]})");
  ASSERT_TRUE(world_.Settle());
  EXPECT_THAT(world_.Message("Blocked"), testing::HasSubstr("raftLogStorage"));
  EXPECT_EQ(Count("Pod"), 0u);
}

}  // namespace
}  // namespace tikv_operator::reconcile
