#include "backup/repository/succession.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

// Cluster 2 has replaced cluster 1 at 20, and has handed over to it at 40.
Succession ThereAndBack() { return {{{2, 20, "second"}, {1, 40, "third", "attempt"}}}; }

TEST(Succession, EachTimeHasOnePrimary) {
  const Succession succession = ThereAndBack();
  EXPECT_EQ(succession.GenerationAt(20), 0U);
  EXPECT_EQ(succession.GenerationAt(21), 1U);
  EXPECT_EQ(succession.Primary(1), 1U);
  EXPECT_EQ(succession.LastTenureOf(1, 1), 2U);
  EXPECT_EQ(succession.LastTenureOf(3, 1), std::nullopt);
}

TEST(Succession, WhatAnOldPrimaryWritesLateDoesNotCount) {
  const Succession succession = ThereAndBack();
  EXPECT_EQ(succession.Cut({10, 30}), (PieceId{.from_ts = 10, .to_ts = 20, .uncut_ts = 30}));
  EXPECT_EQ(succession.Cut({20, 30}), std::nullopt);
  Manifest backup{.ts = 20};
  backup.parts[kTxnPart].size = 1;
  EXPECT_TRUE(succession.Includes(backup));
  backup.last_deletion_ts = 21;
  EXPECT_FALSE(succession.Includes(backup));
}

}  // namespace

}  // namespace tikv::client
