#include "protocol/fence.h"

#include <gtest/gtest.h>

#include "proto/errorpb.pb.h"
#include "proto/metapb.pb.h"

namespace tikv::protocol {
namespace {

using enum FenceKind;

metapb::Region FencedAt(FenceKind kind, uint64_t ts) {
  metapb::Region region;
  region.set_flashback_start_ts(FenceToken(kind, ts));
  return region;
}

TEST(Fence, GivesWayOnlyToLaterRuns) {
  for (const FenceKind kind : {kRestore, kStandby, kReadOnly}) {
    EXPECT_TRUE(Outranks(FenceToken(kind, 8), FencedAt(kind, 7)));
    EXPECT_TRUE(Outranks(FenceToken(kStandby, 8), FencedAt(kind, 7)));
    EXPECT_FALSE(Outranks(FenceToken(kind, 7), FencedAt(kind, 7)));
    EXPECT_FALSE(Outranks(FenceToken(kStandby, 6), FencedAt(kind, 7)));
  }
  EXPECT_FALSE(Outranks(FenceToken(kRestore, 8), FencedAt(kStandby, 7)));
}

TEST(Fence, ItsDeclaredKindCountsBeforeItsToken) {
  errorpb::FlashbackInProgress error;
  error.set_flashback_start_ts(7);
  EXPECT_EQ(FenceOf(error), kNone);
  error.set_flashback_start_ts(FenceToken(kStandby, 7));
  EXPECT_EQ(FenceOf(error), kStandby);
  error.set_flashback_start_ts(FenceToken(kReadOnly, 7));
  EXPECT_EQ(FenceOf(error), kRestore);
  DeclareFence(&error, kReadOnly);
  EXPECT_EQ(FenceOf(error), kReadOnly);
}

}  // namespace
}  // namespace tikv::protocol
