#include "backup/standby/standby_step.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

using enum StandbyStep::Kind;

class StandbyStepTest : public testing::Test {
 protected:
  static constexpr uint64_t kSelf = 2, kOther = 3;

  StandbyStep At(uint64_t position, uint64_t pending_ts = 0) const {
    return NextStandbyStep(
        {.phase = RestorePhase::kFollowing, .standby = StandbyState{position, pending_ts}}, kSelf,
        succession_, log_);
  }

  Succession succession_;
  const LogIndex log_{std::vector<PieceId>{{10, 20}, {20, 30}, {40, 50}}};
};

TEST_F(StandbyStepTest, FollowsTheLogUpToEachGap) {
  EXPECT_EQ(At(15), (StandbyStep{kApplyLog, 30}));
  EXPECT_EQ(At(30).kind, kCrossGap);
  EXPECT_EQ(At(50).kind, kWait);
}

TEST_F(StandbyStepTest, FinishesAnIncrementEvenIfTheLogHasCaughtUp) {
  const RestoreState state{
      .phase = RestorePhase::kFollowing,
      .standby = StandbyState{.position = 15, .pending_ts = 25, .increment_ts = 25}};
  EXPECT_EQ(NextStandbyStep(state, kSelf, succession_, log_).kind, kCrossGap);
}

TEST_F(StandbyStepTest, StopsWhereAnotherWasPromoted) {
  succession_.promotions = {{kOther, 25, "epoch"}};
  EXPECT_EQ(At(15), (StandbyStep{kApplyLog, 25}));
  EXPECT_EQ(At(25), (StandbyStep{kNextGeneration, 25}));
  EXPECT_EQ(At(30, 20), (StandbyStep{kRewind, 25}));
  EXPECT_EQ(At(20, 30), (StandbyStep{kDiverged, 25}));
}

TEST_F(StandbyStepTest, AFailoverDuringARangeDeletionMayLeaveOtherRemains) {
  RestoreState state{.phase = RestorePhase::kFollowing, .standby = StandbyState{25, 25}};
  state.inexact.Add({"a", "b"});
  succession_.promotions = {{kOther, 25, "epoch"}};
  EXPECT_EQ(NextStandbyStep(state, kSelf, succession_, log_).kind, kDiverged);
}

TEST_F(StandbyStepTest, AfterAHandshakeThereAreNoLaterCommits) {
  succession_.promotions = {{kOther, 25, "epoch", "attempt"}};
  EXPECT_EQ(At(30, 30), (StandbyStep{kRewind, 25}));
}

TEST_F(StandbyStepTest, FollowsNeitherItselfNorASuccessorOfAnEarlierRelease) {
  succession_.promotions = {{kSelf, 25, "epoch"}};
  EXPECT_EQ(At(25).kind, kWait);
  succession_.promotions = {{kOther, 25}};
  EXPECT_EQ(At(25).kind, kEnded);
}

}  // namespace

}  // namespace tikv::client
