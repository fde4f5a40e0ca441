#include "pd/cluster/checkers.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, NoRegionIsRepairedWhileSchedulingIsHalted) {
  Bootstrap();
  for (uint64_t id : {4, 5}) AddStore(id);
  for (const bool halted : {true, false}) {
    const auto set = [&](Config& c) { return c.Update({{"halt-scheduling", halted}}); };
    ASSERT_TRUE(Ask([&](auto done) { cluster_->settings().Change(set, std::move(done)); }).ok());
    Settle();
    EXPECT_EQ(Stores().size(), halted ? 1u : 3u);
  }
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
