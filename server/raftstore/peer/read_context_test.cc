#include "server/raftstore/peer/read_context.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

TEST(ReadContext, TheFenceCoversAllReads) {
  ReadContext context;
  context.Include({5, "c", "d"});
  context.Include({3, "a", "b"});
  EXPECT_EQ(context.fence, (ReadFence{5, "a", "d"}));
  context.Include({9, "x", ""});
  context.Include({0, "x", "y"});
  EXPECT_EQ(context.fence, (ReadFence{9, "a", ""}));
}

TEST(ReadContext, LongBoundsAreWidenedAndSurviveEncoding) {
  const std::string key(5000, 'k');
  ReadContext context{1, 2, 3};
  EXPECT_EQ(ReadContext::Decode(context.Encode()), context);
  context.Include({7, key, key + "z"});
  context.fenced = true;
  EXPECT_LE(context.fence->lower, key);
  EXPECT_GE(context.fence->upper, key + "z");
  EXPECT_EQ(ReadContext::Decode(context.Encode()), context);
  for (const size_t size : {0, 16, 25, 33, 40}) {
    EXPECT_FALSE(ReadContext::Decode(context.Encode().substr(0, size))) << size;
  }
}

}  // namespace
}  // namespace tikv::server
