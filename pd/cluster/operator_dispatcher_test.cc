#include "pd/cluster/operator_dispatcher.h"

#include "pd/cluster/testing/cluster_fixture.h"
#include "pd/schedule/builder.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, ACommandIsRepeatedUntilItsOperatorIsCancelled) {
  Bootstrap();
  Settle();
  const auto split = [](const ClusterView& view) -> absl::StatusOr<Operator> {
    return SplitAt(view, *view.regions.ByKey(""), pdpb::USEKEY, {"m"}, "test", kOpAdmin);
  };
  ASSERT_TRUE(cluster_->operators().Add(split).ok());
  EXPECT_FALSE(cluster_->operators().Add(split).ok()) << "one operator for each region";
  EXPECT_EQ(sink_->commands.size(), 1u);
  sim_.RunFor(seconds(3));
  EXPECT_EQ(sink_->commands.size(), 2u);
  ASSERT_TRUE(cluster_->operators().Cancel(RegionId(2), "test").ok());
  sim_.RunFor(seconds(5));
  EXPECT_EQ(sink_->commands.size(), 2u);
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
