#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "server/codec/keys.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

class ReplicaCheckTest : public testing::Test {
 protected:
  ReplicaCheckTest() {
    EXPECT_EQ(c_.Put("a", "1"), "");
    c_.Tick(3);
    check().Allow();
  }
  ReplicaCheck& check() { return c_.at(leader_).store().replica_check(); }
  void Alter(uint64_t store, const std::string& value) {
    engine::WriteBatch batch;
    batch.Put(engine::Cf::kDefault, DataKey("a"), value);
    ASSERT_TRUE(c_.at(store).engine().Write(&batch).ok());
  }
  void Start() {
    check().Start(RegionId(1), [this](const absl::StatusOr<replicapb::CheckResponse>& outcome) {
      if (!outcome.ok()) return void(verdicts_ = Message(outcome.status()));
      for (const auto& replica : outcome->replicas()) verdicts_ += "?=~!"[replica.verdict()];
    });
    c_.Tick(2);
  }
  // One character for each store.
  std::string Verdicts() {
    c_.Until([&] { return !verdicts_.empty(); });
    return std::exchange(verdicts_, "");
  }

  std::string verdicts_;
  TestCluster c_{3, 3};
  const uint64_t leader_ = c_.Leader(), follower_ = leader_ % 3 + 1;
};

TEST_F(ReplicaCheckTest, ComparesAtOneIndexWhileWritesGoOnAndAnswersGetLost) {
  c_.at(follower_).hold_background = true;
  c_.drop = [](const auto& m) { return m.has_extra_msg(); };
  Start();
  ASSERT_EQ(c_.Put("a", "2"), "");
  c_.Tick(3);
  c_.at(follower_).hold_background = false;
  c_.Heal();
  c_.Tick(11);
  EXPECT_EQ(verdicts_, "===");
}

TEST_F(ReplicaCheckTest, NamesTheMinority) {
  Alter(2, "odd");
  Start();
  EXPECT_EQ(Verdicts(), "=~=");
  Alter(3, "odder");
  Start();
  EXPECT_EQ(Verdicts(), "~~~");
}

TEST_F(ReplicaCheckTest, IgnoresADifferenceThatPasses) {
  Alter(2, "odd");
  Start();
  Alter(2, "1");
  EXPECT_EQ(Verdicts(), "===");
}

TEST_F(ReplicaCheckTest, DoesNotCallADeadReplicaEqual) {
  c_.at(follower_).Stop();
  Start();
  EXPECT_EQ(Verdicts(), std::string("===").replace(follower_ - 1, 1, "?"));
}

TEST_F(ReplicaCheckTest, TheBackgroundPassKeepsItsInterval) {
  c_.config.consistency_check_interval = std::chrono::seconds(10);
  const uint64_t before = c_.at(leader_).log().LastIndex(1);
  c_.Tick(350);
  EXPECT_EQ(c_.at(leader_).log().LastIndex(1), before + 3);
}

}  // namespace
}  // namespace tikv::server
