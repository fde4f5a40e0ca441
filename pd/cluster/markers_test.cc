#include "pd/cluster/markers.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, MarkersOutliveTheLeader) {
  for (const bool marked : {true, false}) {
    ASSERT_TRUE(
        Ask([&](auto done) { cluster_->markers().Set("flag", marked, std::move(done)); }).ok());
    Reelect();
    EXPECT_EQ(cluster_->Read([](const ClusterState& s) { return s.markers.contains("flag"); }),
              marked);
  }
}

TEST_F(ClusterTest, TheExternalTimestampRisesUpToThePresent) {
  const auto set = [&](uint64_t ts) {
    return Ask(
        [&](auto done) { cluster_->markers().SetExternalTimestamp(ts, 100, std::move(done)); });
  };
  ASSERT_TRUE(set(50).ok());
  Reelect();
  EXPECT_FALSE(set(50).ok());
  EXPECT_FALSE(set(101).ok());
  EXPECT_TRUE(set(100).ok());
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
