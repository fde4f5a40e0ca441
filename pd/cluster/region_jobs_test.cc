#include "pd/cluster/region_jobs.h"

#include "lib/base/memcomparable.h"
#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, SplitJobReportsTheRegionsAsTheyAreInTheEnd) {
  Bootstrap();
  Settle();
  std::optional<absl::StatusOr<SplitResult>> result;
  const std::string key = EncodeMemcomparable("m");
  cluster_->jobs().Split({"", key + "version!"}, 0, [&](auto r) { result = std::move(r); });
  EXPECT_THAT(sink_->commands.at(0).split_region().keys(), testing::ElementsAre(key));
  region_.set_start_key(key);
  region_.mutable_region_epoch()->set_version(2);
  Settle();
  sim_.RunFor(seconds(20));
  // The left part has not reported, and the id now belongs to the right one.
  ASSERT_TRUE(result.has_value() && result->ok());
  EXPECT_EQ((*result)->percentage, 50u);
  EXPECT_EQ((*result)->regions, std::vector<uint64_t>{2});
}

TEST_F(ClusterTest, SplitJobWaitsForTheNewRegionsOrItsDeadline) {
  Bootstrap();
  Settle();
  std::optional<absl::StatusOr<SplitResult>> result;
  const auto keep = [&](absl::StatusOr<SplitResult> r) { result = std::move(r); };
  cluster_->jobs().Split({"t", "m", "t"}, 0, keep);
  ASSERT_EQ(sink_->commands.size(), 1u);
  EXPECT_THAT(sink_->commands[0].split_region().keys(), testing::ElementsAre("m", "t"));

  // The store splits at the first key only.
  region_.set_start_key("m");
  region_.mutable_region_epoch()->set_version(2);
  Settle();
  EXPECT_FALSE(result.has_value());
  sim_.RunFor(seconds(20));
  ASSERT_TRUE(result.has_value() && result->ok());
  EXPECT_EQ((*result)->percentage, 50u);
  EXPECT_EQ((*result)->regions, std::vector<uint64_t>{2});

  cluster_->jobs().Split(std::vector<std::string>(RegionJobs::kMaxSplitKeys + 1), 0, keep);
  EXPECT_TRUE(absl::IsInvalidArgument(result->status()));
  cluster_->jobs().Split({"x"}, 0, keep);
  meta_.Lead(false);
  sim_.RunFor(seconds(1));
  EXPECT_TRUE(absl::IsUnavailable(result->status()));
}

TEST_F(ClusterTest, ScatterJobRetriesUntilTheRegionHasALeader) {
  Bootstrap();
  std::optional<ScatterResult> result;
  const auto keep = [&](absl::StatusOr<ScatterResult> r) { result = *std::move(r); };
  cluster_->jobs().Scatter({2, 99}, {}, 0, keep);
  EXPECT_EQ(result->percentage, 0u);
  result.reset();
  cluster_->jobs().Scatter({2, 99}, {}, 3, keep);
  EXPECT_FALSE(result.has_value());
  Settle();
  ASSERT_TRUE(result.has_value());
  EXPECT_EQ(result->percentage, 50u);
  EXPECT_TRUE(absl::IsNotFound(result->failures.at(99)));
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
