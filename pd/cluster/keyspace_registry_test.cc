#include "pd/cluster/keyspace_registry.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, KeyspacesAndTheApiVersionOutliveTheLeader) {
  Bootstrap();
  cluster_->keyspaces().NoteApiV2();
  absl::StatusOr<Keyspace> created;
  cluster_->keyspaces().Create("a", {}, std::nullopt,
                               [&](absl::StatusOr<Keyspace> made) { created = std::move(made); });
  sim_.RunReady();
  ASSERT_TRUE(created.ok()) << created.status();
  cluster_->OnLoseLeadership(meta_.leader_term());
  sim_.RunReady();
  cluster_->OnBecomeLeader(meta_.leader_term());
  sim_.RunReady();
  EXPECT_TRUE(cluster_->Read([](const ClusterState& s) { return s.api_v2(); }));
  EXPECT_EQ(cluster_->Read([](const ClusterState& s) { return s.keyspaces.ByName("a"); })->id(),
            1u);

  std::optional<bool> split;
  cluster_->keyspaces().AwaitRegions(1, seconds(1), [&](bool done) { split = done; });
  sim_.RunFor(milliseconds(900));
  EXPECT_FALSE(split.has_value());
  sim_.RunFor(milliseconds(200));
  EXPECT_EQ(split, false) << "no store carries the split out";
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
