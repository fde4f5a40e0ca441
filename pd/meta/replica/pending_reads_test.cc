#include "pd/meta/replica/pending_reads.h"

#include <gtest/gtest.h>

#include "pd/meta/errors.h"

namespace tikv::pd::meta {
namespace {

class PendingReadsTest : public testing::Test {
 protected:
  void Add() {
    reads_.Add(now_, [this](absl::Status status) { answers_.push_back(std::move(status)); });
  }
  void Confirm(size_t request, uint64_t index) {
    raft::ReadState state;
    state.index = index;
    state.context = requests_.at(request);
    reads_.OnReadState(state);
  }
  std::vector<std::string> requests_;
  PendingReads reads_{1, [this](std::string context) { requests_.push_back(std::move(context)); }};
  MonotonicTime now_;
  std::vector<absl::Status> answers_;
};

TEST_F(PendingReadsTest, AReadNeverUsesAnEarlierRequest) {
  for (int i = 0; i < 3; ++i) Add();
  ASSERT_EQ(requests_.size(), 1u);
  Confirm(0, 5);
  Confirm(0, 5);
  reads_.OnApplied(4);
  EXPECT_TRUE(answers_.empty());
  reads_.OnApplied(9);
  EXPECT_EQ(answers_.size(), 1u);
  Confirm(1, 9);
  reads_.OnApplied(9);
  EXPECT_EQ(answers_, std::vector(3, absl::OkStatus()));
  EXPECT_EQ(requests_.size(), 2u);
}

TEST_F(PendingReadsTest, AnAnswerToTheLastProcessConfirmsNothing) {
  PendingReads last(2, [this](std::string context) { requests_.push_back(std::move(context)); });
  last.Add(now_, [](const absl::Status&) {});
  Add();
  Confirm(0, 5);
  reads_.OnApplied(9);
  EXPECT_TRUE(answers_.empty());
}

TEST_F(PendingReadsTest, AsksAgainAndExpiresAtEveryStage) {
  Add();
  for (int tick = 0; tick < 5; ++tick) reads_.Tick(now_);
  ASSERT_EQ(requests_.size(), 2u);
  Confirm(1, 5);
  Add();
  Add();
  reads_.Tick(now_ + kRequestTimeout);
  EXPECT_EQ(answers_, std::vector(3, ErrTimeout()));
}

}  // namespace
}  // namespace tikv::pd::meta
