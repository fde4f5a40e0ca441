#include "pd/meta/replica/leader_calls.h"

#include <gtest/gtest.h>

#include "pd/meta/errors.h"
#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

class LeaderCallsTest : public testing::Test {
 protected:
  LeaderCallsTest() {
    network_.on_lost = [this](uint64_t, const Frame& frame) { frames_.push_back(frame); };
  }
  void Send(uint64_t leader) {
    calls_.Send(leader, {CallMethod::kPropose, "request", deadline_,
                         [this](absl::StatusOr<std::string> r) { replies_.push_back(r); }});
  }
  using Replies = std::vector<absl::StatusOr<std::string>>;
  Network network_;
  Network::Port port_{&network_, 1};
  LeaderCalls calls_{1, &port_, [](CallMethod, const std::string&, LeaderCalls::Done done) {
                       std::move(done)("local");
                     }};
  const MonotonicTime deadline_{100};
  std::vector<Frame> frames_;
  Replies replies_;
};

TEST_F(LeaderCallsTest, WaitsForALeaderAndTakesOneReply) {
  Send(1);
  Send(0);
  EXPECT_FALSE(calls_.Flush(0));
  EXPECT_TRUE(calls_.Flush(2));
  EXPECT_FALSE(calls_.Flush(3));
  ASSERT_EQ(frames_.size(), 1u);
  EXPECT_EQ(frames_[0].payload, "request");
  for (int i = 0; i < 2; ++i) {
    calls_.OnReply({.type = FrameType::kReply, .id = frames_[0].id, .payload = "remote"});
  }
  EXPECT_EQ(replies_, (Replies{"local", "remote"}));
}

TEST_F(LeaderCallsTest, TellsWhetherAnExpiredCallWasSent) {
  Send(2);
  Send(0);
  calls_.Expire({99});
  EXPECT_TRUE(replies_.empty());
  calls_.Expire(deadline_);
  EXPECT_EQ(replies_, (Replies{ErrTimeout(), ErrNoLeader()}));
}

}  // namespace
}  // namespace tikv::pd::meta
