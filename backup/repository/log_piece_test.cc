#include "backup/repository/log_piece.h"

#include <gtest/gtest.h>

#include "lib/base/bytes.h"

namespace tikv::client {
namespace {

TEST(LogRowTest, HasTheDocumentedBytes) {
  const std::pair<LogRow, const char*> cases[] = {{{"k", "v", 7, 9}, "090201026B76"},
                                                  {{"k", "", 9, 9}, "090001016B"},
                                                  {{"k", std::nullopt, 7, 9}, "090201006B"}};
  for (const auto& [row, hex] : cases) {
    std::string bytes;
    row.AppendTo(&bytes);
    EXPECT_EQ(Hex(bytes), hex);
    for (size_t size = 0; size <= bytes.size(); ++size) {
      std::string_view part(bytes.data(), size);
      EXPECT_EQ(LogRow::Take(&part).value_or(LogRow()), size == bytes.size() ? row : LogRow());
    }
  }
}

TEST(LogPieceTest, DecodesOnlyWhatIsWhole) {
  LogPiece piece{10, 20, {{}}, {{25, {1, 2}, {{"a", "\n"}}}}, {"file"}, "rows\n"};
  piece.ranges[0].details.changes.push_back({"\xff", "", true, 21, 22});
  const std::string bytes = piece.Encode();
  const LogPiece decoded = LogPiece::Decode(bytes).value();
  EXPECT_EQ(decoded.rows, piece.rows);
  EXPECT_EQ(decoded.ranges.at(0).details.changes, piece.ranges[0].details.changes);
  EXPECT_EQ(decoded.Encode(), bytes);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_TRUE(absl::IsDataLoss(LogPiece::Decode(bytes.substr(0, size)).status())) << size;
  piece.ranges[0].details.copied = RangeSet::All();  // Without the parts of a copy.
  EXPECT_TRUE(absl::IsDataLoss(LogPiece::Decode(piece.Encode()).status()));
}

}  // namespace
}  // namespace tikv::client
