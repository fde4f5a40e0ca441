#include "protocol/history_epoch.h"

#include <gtest/gtest.h>

namespace tikv::protocol {
namespace {

// Cluster 1 failed over at 100, and its successor switched over at 200.
HistoryEpoch ThirdEpoch() {
  HistoryEpoch second{"b", 110}, third{"c", 210};
  second.Inherit(HistoryEpoch::Decode("", 1), 100, /*closed=*/false);
  third.Inherit(second, 200, /*closed=*/true);
  return HistoryEpoch::Decode(third.Encode(), 3);
}

TEST(HistoryEpoch, APositionResumesOnlyWithinWhatWasInherited) {
  const HistoryEpoch epoch = ThirdEpoch();
  EXPECT_EQ(epoch.Resume("1", 100).value(), 100U);
  EXPECT_FALSE(epoch.Resume("1", 101).ok());
  EXPECT_FALSE(epoch.Resume("1", 300).ok());
  EXPECT_EQ(epoch.Resume("b", 300).value(), 200U);
  EXPECT_EQ(epoch.Resume("c", 300).value(), 300U);
  EXPECT_FALSE(epoch.Resume("unrelated", 50).ok());
}

TEST(HistoryEpoch, ABareTimestampGoesByItsTime) {
  const HistoryEpoch epoch = ThirdEpoch();
  for (const uint64_t position : {50, 150, 250})
    EXPECT_EQ(epoch.Resume("", position).value(), position);
  EXPECT_FALSE(epoch.Resume("", 105).ok());
  EXPECT_EQ(epoch.Resume("", 205).value(), 200U);
}

TEST(HistoryEpoch, ARestoreToAnEarlierTimeCutsItsAncestors) {
  HistoryEpoch restored{"d", 400};
  restored.Inherit(ThirdEpoch(), 150, /*closed=*/false);
  EXPECT_TRUE(restored.Resume("b", 150).ok());
  EXPECT_FALSE(restored.Resume("b", 151).ok());
}

TEST(HistoryEpoch, AnItemOfAnEarlierReleaseTakesAllBareTimestamps) {
  EXPECT_TRUE(HistoryEpoch::Decode("restore-00ff", 1).Resume("", 1).ok());
}

}  // namespace

}  // namespace tikv::protocol
