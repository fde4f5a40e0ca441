#include "backup/cluster/restore_state.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

TEST(RestoreState, EveryPhaseOfAStandbySurvivesEncoding) {
  using enum RestorePhase;
  RestoreState state{.phase = kClearing, .job = "job", .standby = StandbyState()};
  for (const RestorePhase next :
       {kClearing, kLoading, kFollowing, kPromoting, kFollowing, kPromoting, kOpening, kFinished}) {
    if (next == kFollowing) state.standby.value().position = 7;
    state.MoveTo(next);
    EXPECT_EQ(RestoreState::Decode(state.Encode()).value().phase, next);
  }
}

TEST(RestoreState, ReadsTheFlagsOfEarlierReleases) {
  using enum RestorePhase;
  EXPECT_EQ(RestoreState::Decode(R"({"job":"j","standby":true,"position":7})").value().phase,
            kFollowing);
  EXPECT_EQ(RestoreState::Decode(R"({"job":"j","standby":false,"position":0})").value().phase,
            kLoading);
  EXPECT_EQ(RestoreState::Decode(R"({"job":"j","aborted":true,"sealed":true})").value().phase,
            kAborted);
}

TEST(RestoreState, RefusesARecordThatMakesNoSense) {
  for (const char* text : {"[", R"({"job":1})", R"({"job":"j","promoting":true})",
                           R"({"job":"j","standby":true,"sealed":true})"})
    EXPECT_TRUE(absl::IsDataLoss(RestoreState::Decode(text).status())) << text;
}

TEST(RestoreStateDeathTest, AnOpenClusterCannotBeAborted) {
  using enum RestorePhase;
  RestoreState state{.phase = kOpening, .job = "job"};
  EXPECT_DEATH(state.MoveTo(kAborting), "from phase");
}

TEST(RestoreState, EarlierReleasesCannotPromoteALaterGeneration) {
  const RestoreState state{.phase = RestorePhase::kFollowing,
                           .job = "job",
                           .generation = 1,
                           .standby = StandbyState{.position = 7}};
  EXPECT_EQ(nlohmann::json::parse(state.Encode())["aborted"], true);
  EXPECT_TRUE(RestoreState::Decode(state.Encode()).value().follows());
}

}  // namespace

}  // namespace tikv::client
