#include "server/raftstore/shard/store_liveness.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

constexpr StoreId kStore(7);
constexpr int kTimeout = 3;

TEST(StoreLiveness, ReportsEachChangeOnce) {
  StoreLiveness liveness;
  EXPECT_FALSE(liveness.IsLive(kStore));
  liveness.OnPing(kStore, 1, {10});
  EXPECT_EQ(liveness.Tick(kTimeout), std::vector{kStore});
  EXPECT_TRUE(liveness.Tick(kTimeout).empty());
  EXPECT_TRUE(liveness.IsLive(kStore));
  EXPECT_EQ(liveness.Tick(kTimeout), std::vector{kStore});
  EXPECT_FALSE(liveness.IsLive(kStore));
  EXPECT_TRUE(liveness.Tick(kTimeout).empty());
}

TEST(StoreLiveness, ANewProcessDoesNotVouchForTheOldOne) {
  StoreLiveness liveness;
  liveness.OnPing(kStore, 1, {10});
  liveness.OnPing(kStore, 1, {30});
  liveness.Tick(kTimeout);
  EXPECT_EQ(liveness.AliveUntil(kStore, {20}).nanos, 30);
  liveness.OnPing(kStore, 2, {40});
  EXPECT_EQ(liveness.Tick(kTimeout), std::vector{kStore});
  EXPECT_EQ(liveness.AliveUntil(kStore, {20}).nanos, 20);
}

}  // namespace
}  // namespace tikv::server
