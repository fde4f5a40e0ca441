#include "backup/repository/log_index.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/random.h"

namespace tikv::client {
namespace {

TEST(PieceIdTest, ParsesOnlyItsOwnNames) {
  const PieceId id{10, 20, 1, 300, "AB01"};
  EXPECT_EQ(id.Name(), "10-20-1-300-AB01.log");
  EXPECT_EQ(PieceId::Parse(id.Name()), id);
  EXPECT_EQ(PieceId::Parse("10-20-0-0-.log"), (PieceId{10, 20}));
  for (const char* name : {"", "writer", "20-10-0-0-.log", "010-20-0-0-.log", "10-20-0-0-.log.tmp"})
    EXPECT_EQ(PieceId::Parse(name), std::nullopt) << name;
}

TEST(LogIndexTest, HasOverlapsGapsAndALimit) {
  const LogIndex index({{10, 20}, {10, 30, 1}, {10, 30, 1}, {25, 40}, {50, 60}, {60, 70}}, 55);
  EXPECT_THAT(index.Windows(), testing::ElementsAre(Window{10, 40}, Window{50, 55}));
  EXPECT_THAT(index.redundant(), testing::ElementsAre(PieceId{10, 20}));
  EXPECT_THAT(index.Within(15, 28), testing::ElementsAre(PieceId{10, 30, 1}));
  EXPECT_THAT(index.Within(30, 40), testing::ElementsAre(PieceId{25, 40}));
  EXPECT_TRUE(index.Within(28, 28).empty());
  EXPECT_EQ(index.Reach(10), 40U);
  EXPECT_EQ(index.Reach(41), 0U);
  EXPECT_EQ(index.End(), 55U);
}

TEST(LogIndexTest, ADayOfPiecesBecomesFewFiles) {
  for (const uint64_t most_bytes : {1, 10'000}) {
    Random random(most_bytes);
    LogIndex index;
    uint64_t added = 0, rewritten = 0;
    for (uint64_t ts = 1; ts <= 43'200;) {
      std::vector<PieceId> pieces = index.pieces();
      for (size_t i = 0; i < LogIndex::kFanIn; ++i, ++ts)
        added += pieces.emplace_back(PieceId{ts, ts + 1, 0, random.Next() % most_bytes}).bytes;
      for (const std::vector<PieceId>& run : index.PlanMerges("")) {
        PieceId merged{run.front().from_ts, run.back().to_ts, run.front().level + 1};
        for (const PieceId& piece : run) merged.bytes += piece.bytes;
        ASSERT_LT(merged.bytes, 2 * PieceId::kLargeBytes);
        rewritten += pieces.emplace_back(merged).bytes;
      }
      index = LogIndex(pieces);
    }
    EXPECT_THAT(index.Windows(), testing::ElementsAre(Window{1, 43'201}));
    EXPECT_LT(index.pieces().size(), 100U);
    EXPECT_LE(rewritten, 3 * added);
  }
}

TEST(LogIndexTest, MergesNeitherAcrossAGapNorWithAnotherKey) {
  std::vector<PieceId> pieces = {{1, 2}, {2, 3}, {4, 5}, {5, 6}};
  for (uint64_t ts = 6; ts < 60; ++ts) pieces.push_back({ts, ts + 1, 0, 0, "AB"});
  EXPECT_EQ(LogIndex(pieces).PlanMerges(""),
            (std::vector<std::vector<PieceId>>{{pieces[0], pieces[1]}, {pieces[2], pieces[3]}}));
}

}  // namespace
}  // namespace tikv::client
