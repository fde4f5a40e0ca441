#include "backup/log/demotion_state.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

using enum DemotionPhase;
using enum DemotionStep;
using enum TenureEnd;

DemotionStep Next(DemotionPhase phase, TenureEnd end, const char* epoch = "first") {
  return NextDemotionStep({.phase = phase, .epoch = "first"}, end, epoch);
}

TEST(Demotion, ACancelledHandoverLetsWritesInAgain) {
  EXPECT_EQ(Next(kNone, kNotEnded), kServe);
  for (const DemotionPhase phase : {kFencing, kOffered, kReopening})
    EXPECT_EQ(Next(phase, kNotEnded), kReopen);
}

TEST(Demotion, OnlyAnIntactPrimaryFollowsWithItsOwnData) {
  EXPECT_EQ(Next(kOffered, kHandedOver), kBecomeStandby);
  EXPECT_EQ(Next(kOffered, kHandedOver, "recovered"), kDepose);
  EXPECT_EQ(Next(kNone, kHandedOver), kDepose);
  EXPECT_EQ(Next(kOffered, kReplaced), kDepose);
}

TEST(Demotion, ABucketThatForgetsThePromotionChangesNothing) {
  EXPECT_EQ(Next(kDeposed, kForgotten), kStayDeposed);
  EXPECT_EQ(Next(kOverridden, kForgotten), kLeaveOpen);
}

TEST(Demotion, AClusterThatTheUserHasOpenedStaysOpen) {
  EXPECT_EQ(Next(kOverridden, kDetached), kLeaveOpen);
  EXPECT_EQ(Next(kNone, kDetached), kLeaveOpen);
  EXPECT_FALSE(DemotionState{kOverridden}.MayMoveTo(kDeposed));
}

TEST(Demotion, AnOverrideDoesNotCoverALaterPromotion) {
  EXPECT_EQ(Next(kOverridden, kReplaced), kReopen);
  EXPECT_EQ(Next(kNone, kReplaced), kDepose);
}

}  // namespace

}  // namespace tikv::client
