#include "pd/meta/store/fair_queue.h"

#include <gtest/gtest.h>

#include "lib/sim/scheduler.h"

namespace tikv::pd::meta {
namespace {

class FairQueueTest : public testing::Test {
 protected:
  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "pd"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("jobs");
};

TEST_F(FairQueueTest, OwnersTakeTurns) {
  FairQueue queue(strand_.get(), 1, 1);
  std::string order;
  for (const std::string owner : {"a", "a", "a", "a", "b", "b", "c"}) {
    queue.Add(owner, 0, [&, owner] {
      order += owner;
      queue.Finish(owner);
    });
  }
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(order, "abcabaa");
}

TEST_F(FairQueueTest, OneOwnerFillsOnlyItsShare) {
  FairQueue queue(strand_.get(), SIZE_MAX, 3);
  size_t accepted = 0, started = 0;
  while (queue.Add("flood", 0, [&] { ++started; })) ++accepted;
  EXPECT_EQ(accepted, 3 + FairQueue::kMaxOwnerBytes / 1024);
  EXPECT_TRUE(queue.Add("other", 0, [&] { ++started; }));
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(started, 4u);
}

}  // namespace
}  // namespace tikv::pd::meta
