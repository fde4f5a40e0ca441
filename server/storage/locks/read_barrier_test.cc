#include "server/storage/locks/read_barrier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

namespace tikv::server {
namespace {

TEST(ReadBarrierTest, AReaderWaitsOnlyForHoldsThatMayCommitBelowIt) {
  const std::vector<TxnKey> keys = {TxnKey("b"), TxnKey("d")}, other = {TxnKey("c")};
  const KeySpan all;
  ReadBarrier barrier;
  for (uint64_t id = 1; id <= 100; ++id) {  // In every shard.
    const RegionId region(id);
    const uint64_t ts = 10 * id;
    barrier.RaiseFloor(ts);
    std::optional<ReadBarrier::Hold> hold;
    hold.emplace(&barrier, region, keys, 0, ReadBarrier::Timed::kByStore);
    EXPECT_EQ(hold->bound(), ts);
    EXPECT_THAT(barrier.Held(ts, region, keys), testing::IsEmpty());
    EXPECT_THAT(barrier.Held(ts + 1, region, keys),
                testing::ElementsAre(keys[0].encoded, keys[1].encoded));
    EXPECT_THAT(barrier.Held(ts + 1, region, other), testing::IsEmpty());
    EXPECT_THAT(barrier.Held(ts + 1, region, all), testing::ElementsAre(keys[0].encoded));
    EXPECT_THAT(barrier.Held(ts + 1, RegionId(id + 1), all), testing::IsEmpty());
    hold.reset();
    EXPECT_THAT(barrier.Held(ts + 1, region, keys), testing::IsEmpty());
  }
}

TEST(ReadBarrierTest, AHoldKnowsOnlyOfTheReadsThatMayHaveSeenItsKeys) {
  const std::vector<TxnKey> a = {TxnKey("a")}, b = {TxnKey("b")};
  ReadBarrier barrier;
  const auto read_ts = [&](uint64_t region, const std::vector<TxnKey>& keys) {
    return ReadBarrier::Hold(&barrier, RegionId(region), keys, 0, ReadBarrier::Timed::kByStore)
        .read_ts();
  };
  barrier.NoteRead(20, RegionId(1), a);
  barrier.NoteRead(kMaxTimestamp, RegionId(1), b);
  barrier.NoteRead(30, RegionId(2));
  EXPECT_EQ(read_ts(1, a), 20u);
  EXPECT_EQ(read_ts(1, b), 0u);
  EXPECT_EQ(read_ts(2, b), 30u);
  EXPECT_EQ(barrier.floor(), 0u);
  EXPECT_EQ(barrier.max_ts(), 30u);
}

TEST(ReadBarrierTest, ATwoPhasePrewriteHoldsOnlyThoseWhoCloseOrSeal) {
  const std::vector<TxnKey> keys = {TxnKey("a")};
  ReadBarrier barrier;
  const ReadBarrier::Hold hold(&barrier, RegionId(1), keys, 10, ReadBarrier::Timed::kByClient);
  barrier.RaiseFloor(20);
  EXPECT_EQ(barrier.BelowHolds(20), 10u);
  EXPECT_THAT(barrier.Held(20, RegionId(1), keys), testing::IsEmpty());
  EXPECT_THAT(barrier.Held(20, RegionId(1), KeySpan()), testing::IsEmpty());
  EXPECT_THAT(barrier.Held(20, RegionId(1), KeySpan(), /*seals=*/true), testing::SizeIs(1));
}

}  // namespace
}  // namespace tikv::server
