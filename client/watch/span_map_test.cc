#include "client/watch/span_map.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::client {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(SpanMap, ClaimsOnlyWhatIsUnclaimedAndInRange) {
  SpanMap map({{"b", ""}, 5});
  EXPECT_THAT(map.Claim({"d", "f"}), ElementsAre(Span{{"d", "f"}, 5}));
  EXPECT_THAT(map.Claim({"d", "e"}), IsEmpty());
  EXPECT_THAT(map.Claim({"h", "g"}), IsEmpty());
  EXPECT_EQ(map.Unclaimed("e"), (KeyRange{"f", ""}));
  EXPECT_THAT(map.Claim({"", "g"}), ElementsAre(Span{{"b", "d"}, 5}, Span{{"f", "g"}, 5}));
  EXPECT_EQ(map.Unclaimed("x"), (KeyRange{"x", ""}));
  EXPECT_THAT(map.Claim({"", ""}), ElementsAre(Span{{"g", ""}, 5}));
  EXPECT_TRUE(map.all_claimed());
  EXPECT_EQ(map.Unclaimed(""), std::nullopt);
}

TEST(SpanMap, IsResolvedAsFarAsItsLowestSpan) {
  SpanMap map({{"", ""}, 5});
  Span left = map.Claim({"", "m"})[0];
  EXPECT_TRUE(map.Advance(&left, 9));
  EXPECT_FALSE(map.Advance(&left, 8));
  EXPECT_EQ(map.resolved_ts(), 5);  // Nobody has claimed the right half.
  Span right = map.Claim({"m", ""})[0];
  map.Advance(&right, 7);
  EXPECT_EQ(map.resolved_ts(), 7);

  map.Release(left);
  map.Release(right);
  Span merged = map.Claim({"c", ""})[0];
  EXPECT_EQ(merged, (Span{{"c", ""}, 7}));
  map.Advance(&merged, 20);
  EXPECT_EQ(map.resolved_ts(), 9);
}

}  // namespace
}  // namespace tikv::client
