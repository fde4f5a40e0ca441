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
    barrier.Raise(ts);
    std::optional<ReadBarrier::Hold> hold;
    hold.emplace(&barrier, region, keys);
    EXPECT_EQ(hold->max_ts(), ts);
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

}  // namespace
}  // namespace tikv::server
