#include "server/storage/scheduler/latches.h"

#include <gtest/gtest.h>

#include <array>
#include <optional>
#include <string>
#include <thread>

namespace tikv::server {
namespace {

TEST(Latches, CommandsThatShareAKeyRunInTheOrderTheyCame) {
  std::vector<std::string> names(200);  // Some in every shard.
  for (size_t i = 0; i < names.size(); ++i) names[i] = std::to_string(i);
  Latches latches;
  std::optional<Latches::Guard> first;
  ASSERT_TRUE(latches.Acquire({names[0]}, [&](Latches::Guard g) { first = std::move(g); }));
  std::vector<size_t> order, want;
  // Each one's second key is free when it comes, and it must not be overtaken there.
  for (size_t i = 1; i < names.size(); ++i) {
    ASSERT_TRUE(latches.Acquire({names[i], names[i - 1]}, [&, i](Latches::Guard guard) {
      EXPECT_TRUE(guard.waited());
      order.push_back(i);
    }));
    want.push_back(i);
  }
  EXPECT_TRUE(order.empty());
  first.reset();
  EXPECT_EQ(order, want);
}

TEST(Latches, ThreadsExcludeEachOtherAndDoNotDeadlock) {
  constexpr size_t kThreads = 4, kCommands = 2'000, kKeys = 7;
  const std::array<std::string, kKeys> names = {"a", "b", "c", "d", "e", "f", "g"};
  std::array<size_t, kKeys> uses{};  // Protected by the latches alone.
  std::array<std::atomic<bool>, kKeys> in_use{};
  Latches latches;
  const auto run = [&](size_t thread) {
    for (size_t i = 0; i < kCommands; ++i) {
      const size_t a = (i + thread) % kKeys, b = (a + 1 + i % (kKeys - 1)) % kKeys;
      EXPECT_TRUE(latches.Acquire({names[a], names[b]}, [&, a, b](Latches::Guard) {
        for (const size_t key : {a, b}) EXPECT_FALSE(in_use[key].exchange(true));
        for (const size_t key : {a, b}) ++uses[key];
        for (const size_t key : {a, b}) in_use[key] = false;
      }));
    }
  };
  std::array<std::thread, kThreads> threads;
  for (size_t i = 0; i < kThreads; ++i) threads[i] = std::thread(run, i);
  for (std::thread& thread : threads) thread.join();
  size_t total = 0;
  for (const size_t count : uses) total += count;
  EXPECT_EQ(total, 2 * kThreads * kCommands);
}

TEST(Latches, LongQueueIsNoDeepStack) {
  Latches latches(200'000);
  std::optional<Latches::Guard> first;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard g) { first = std::move(g); }));
  int ran = 0;
  for (int i = 0; i < 100'000; ++i) {
    ASSERT_TRUE(latches.Acquire({"a", "b"}, [&](Latches::Guard) { ++ran; }));
  }
  first.reset();
  EXPECT_EQ(ran, 100'000);
}

// As at shutdown, when a stopped pool drops the work of a command that has just got its latches.
TEST(Latches, ACallbackMayBeTheLastOwnerOfItsGuard) {
  Latches latches;
  std::optional<Latches::Guard> first;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard g) { first = std::move(g); }));
  ASSERT_TRUE(latches.Acquire(
      {"a"}, [kept = Latches::Guard()](Latches::Guard g) mutable { kept = std::move(g); }));
  bool ran = false;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard) { ran = true; }));
  first.reset();
  EXPECT_TRUE(ran);
}

TEST(Latches, WaitersAreBounded) {
  Latches latches(1);
  std::optional<Latches::Guard> first;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard g) { first = std::move(g); }));
  EXPECT_TRUE(latches.Acquire({"a"}, [](Latches::Guard) {}));
  EXPECT_FALSE(latches.Acquire({"a"}, [](Latches::Guard) {}));
}

TEST(Latches, AfterHoldersWaitsOnlyForEarlierCommands) {
  Latches latches;
  Latches::Guard holder, waiter, later;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard g) { holder = std::move(g); }));
  ASSERT_TRUE(latches.Acquire({"a", "b"}, [&](Latches::Guard g) { waiter = std::move(g); }));
  bool ran = false;
  latches.AfterHolders([&] { ran = true; });
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard g) { later = std::move(g); }));
  holder.Release();
  EXPECT_FALSE(ran);
  waiter.Release();
  EXPECT_TRUE(ran);
}

}  // namespace
}  // namespace tikv::server
