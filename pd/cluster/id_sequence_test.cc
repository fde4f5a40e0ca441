#include "pd/cluster/id_sequence.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, IdsNeverRepeat) {
  uint64_t last = 0;
  for (uint64_t n : {1, 10, 999, 2500, 1}) {
    const uint64_t id = Alloc(n);
    EXPECT_GE(id, last + n);
    last = id;
  }
  meta_.Lead(false);
  EXPECT_EQ(Alloc(1), 0u) << "a follower gives none";
  meta_.Lead(true);
  sim_.RunReady();
  EXPECT_GT(Alloc(1), last);
}

TEST_F(ClusterTest, ManyIdsAreWaitedForWhileAWindowIsSaved) {
  ASSERT_NE(Alloc(1), 0u);
  uint64_t few = 0, many = 0;
  // The first begins to save a window, which is too small for the second.
  cluster_->ids().Allocate(600, [&](absl::StatusOr<uint64_t> last) { few = last.value_or(0); });
  cluster_->ids().Allocate(5'000, [&](absl::StatusOr<uint64_t> last) { many = last.value_or(0); });
  sim_.RunReady();
  EXPECT_NE(few, 0u);
  EXPECT_GE(many, few + 5'000);
}

TEST_F(ClusterTest, RaisedIdsOutliveTheLeader) {
  ASSERT_TRUE(Ask([&](auto done) { cluster_->ids().RaiseTo(1'000'000, std::move(done)); }).ok());
  Reelect();
  EXPECT_GT(Alloc(1), 1'000'000u);
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
