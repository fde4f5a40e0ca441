#include "pd/service/grpc/stream_backlog.h"

#include <gtest/gtest.h>

#include <vector>

#include "lib/sim/scheduler.h"

namespace tikv::pd {
namespace {

class StreamBacklogTest : public testing::Test {
 protected:
  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "pd"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("pd");
  std::vector<bool> pauses_;
  bool deferred_ = false;
  std::shared_ptr<StreamBacklog> backlog_ = std::make_shared<StreamBacklog>(
      strand_.get(), [this](bool pause) { pauses_.push_back(pause); },
      [this] { return deferred_; });
};

TEST_F(StreamBacklogTest, KeepsTheOrderAndIsNotEmptyUntilTheLastTaskHasRun) {
  EXPECT_TRUE(backlog_->empty());
  std::vector<int> ran;
  for (int i = 0; i < 3; ++i) {
    backlog_->Push(100, [&, i] {
      EXPECT_FALSE(backlog_->empty());
      ran.push_back(i);
    });
  }
  EXPECT_TRUE(ran.empty());
  sim_.RunReady();
  EXPECT_EQ(ran, (std::vector<int>{0, 1, 2}));
  EXPECT_TRUE(backlog_->empty());
  EXPECT_TRUE(pauses_.empty());
}

TEST_F(StreamBacklogTest, PausesTheStreamWhileItIsFull) {
  for (const size_t bytes : {size_t{0}, size_t{1'000}}) {
    pauses_.clear();
    for (int i = 0; i < 200; ++i) backlog_->Push(bytes, [] {});
    EXPECT_EQ(pauses_, std::vector<bool>{true});
    sim_.RunReady();
    EXPECT_EQ(pauses_, (std::vector<bool>{true, false}));
  }
}

TEST_F(StreamBacklogTest, RunsNothingWhileItIsDeferred) {
  deferred_ = true;
  backlog_->Push(1, [] {});
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(backlog_->empty());
  deferred_ = false;
  sim_.RunFor(std::chrono::milliseconds(100));
  EXPECT_TRUE(backlog_->empty());
}

TEST_F(StreamBacklogTest, OtherWorkWaitsForOneTurnOnly) {
  size_t ran = 0, ran_before = 0;
  for (int i = 0; i < 200; ++i) backlog_->Push(1, [&] { ++ran; });
  strand_->Post([&] { ran_before = ran; });
  sim_.RunReady();
  EXPECT_EQ(ran_before, StreamBacklog::kTasksPerTurn);
  EXPECT_EQ(ran, 200u);
}

}  // namespace
}  // namespace tikv::pd
