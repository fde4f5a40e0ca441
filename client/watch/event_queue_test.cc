#include "client/watch/event_queue.h"

#include <gtest/gtest.h>

#include "client/watch/testing/describe.h"
#include "lib/base/check.h"

namespace tikv::client {
namespace {

class EventQueueTest : public testing::Test {
 protected:
  void Add(EventQueue& queue, const char* key, uint64_t commit_ts, uint64_t start_ts = 1) const {
    CHECK_OK(queue.AddRow(subscription_, live_,
                          {.key = key, .start_ts = start_ts, .commit_ts = commit_ts}));
  }

  const size_t two_rows_ = 2 * BytesOf({.key = "k"});
  RowSpace space_{1 << 20, nullptr, "", nullptr};
  uint64_t subscription_ = 1;
  bool live_ = false;
};

TEST_F(EventQueueTest, OrderedGivesNoPositionWithinATimestamp) {
  OrderedQueue queue(&space_, two_rows_);
  for (const char* key : {"c", "a", "b", "a"}) Add(queue, key, 5, 1);
  Add(queue, "z", 30);
  Add(queue, "e", 5, 2);
  Add(queue, "g", 9);
  Add(queue, "f", 9);
  EXPECT_EQ(Describe(*queue.Take()), "");
  queue.AddEvent({.kind = WatchEvent::Kind::kRangeDeleted, .timestamp = 9, .start = "a"});
  queue.Advance(20);
  EXPECT_EQ(Describe(*queue.Take()), "txn a@5 b@5...");
  EXPECT_EQ(Describe(*queue.Take()), "txn c@5; txn e@5; progress 8");
  EXPECT_EQ(Describe(*queue.Take()), "txn f@9 g@9");
  EXPECT_EQ(Describe(*queue.Take()), "deleted a-@9; progress 20");
  EXPECT_EQ(Describe(*queue.Take()), "");
}

TEST_F(EventQueueTest, ImmediateKeepsEachKeyInOrder) {
  ImmediateQueue queue(&space_, two_rows_, 1 << 10);
  Add(queue, "a", 7);
  queue.OnEnded(subscription_++);  // It never got to a@5.
  for (const uint64_t ts : {7, 8, 5}) Add(queue, "a", ts);
  EXPECT_EQ(Describe(*queue.Take()), "");
  queue.OnLive(subscription_);
  live_ = true;
  Add(queue, "a", 9);
  queue.Advance(6);
  queue.Advance(7);
  EXPECT_EQ(Describe(*queue.Take()), "rows a@5 a@7");
  EXPECT_EQ(Describe(*queue.Take()), "rows a@8; rows a@9");
  EXPECT_EQ(Describe(*queue.Take()), "progress 7");

  queue.OnEnded(subscription_++);
  live_ = false;
  for (const uint64_t ts : {10, 9, 8}) Add(queue, "a", ts);
  queue.OnLive(subscription_);
  EXPECT_EQ(Describe(*queue.Take()), "rows a@10");
  EXPECT_EQ(queue.bytes(), 0);
}

}  // namespace
}  // namespace tikv::client
