#include "lib/rpc/read_size.h"

#include <gtest/gtest.h>

namespace tikv::rpc {
namespace {

// A peer that always has more to read, in frames of 1 KiB that cost so much.
size_t Settle(ReadSize* size, int64_t frame_ns, bool crowded = false) {
  for (int turn = 0; turn < 20; ++turn) {
    const size_t read = size->bytes(), frames = read >> 10;
    const bool timed = size->IsTimed(read);
    size->OnFrames(frames, read);
    if (timed) size->OnTimed(static_cast<int64_t>(frames) * frame_ns, crowded);
  }
  return size->bytes();
}

TEST(ReadSize, IsCutToWhatNeighboursCanWaitFor) {
  ReadSize size;
  EXPECT_EQ(Settle(&size, 100), 128U << 10);
  EXPECT_EQ(Settle(&size, 10'000), 16U << 10);
  EXPECT_EQ(Settle(&size, 1'000'000), 1U << 10);
}

TEST(ReadSize, IsLargerButBoundedOnACrowdedLoop) {
  ReadSize size;
  Settle(&size, 100);
  EXPECT_EQ(Settle(&size, 100'000, /*crowded=*/true), 32U << 10);
}

// Reads below 4 KiB were never timed, so a connection that had come down to them stayed there.
TEST(ReadSize, GrowsAgainAfterSlowReads) {
  ReadSize size;
  Settle(&size, 1'000'000);
  EXPECT_EQ(Settle(&size, 100), 128U << 10);
}

TEST(ReadSize, HoldsFewTinyFrames) {
  ReadSize size;
  size.OnFrames(10'000, 90'000);
  EXPECT_EQ(size.bytes(), 4U << 10);
}

}  // namespace
}  // namespace tikv::rpc
