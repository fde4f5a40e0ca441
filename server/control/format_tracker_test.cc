#include "server/control/format_tracker.h"

#include <gtest/gtest.h>

#include "lib/base/cluster_format.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/sim/scheduler.h"

namespace tikv::server {
namespace {

class FormatTrackerTest : public ::testing::Test {
 protected:
  // Answers the call to PD that is under way.
  void Answer(const std::string& git_hash) {
    std::vector<metapb::Store> stores(2);
    stores[0].set_state(metapb::Tombstone);
    stores[1].set_git_hash(git_hash);
    ASSERT_EQ(calls_.size(), 1U);
    std::move(std::exchange(calls_, {})[0])(stores);
  }
  void Tick() { sim_.RunFor(std::chrono::milliseconds(1'001)); }

  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "store"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("pd");
  std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(nullptr);
  std::vector<Callback<FormatTracker::Stores>> calls_;
  std::vector<int> changes_;
  FormatTracker tracker_{engine_.get(), strand_.get(),
                         [this](auto done) { calls_.push_back(std::move(done)); },
                         [this](int format) { changes_.push_back(format); }};
};

TEST_F(FormatTrackerTest, RecordsTheHighestFormatButWaitsForPdAfterARestart) {
  ASSERT_TRUE(tracker_.OnReply(kCurrentFormat).ok());
  ASSERT_TRUE(tracker_.OnReply(1).ok());
  EXPECT_TRUE(IsServerTooOld(tracker_.OnReply(kCurrentFormat + 1)));
  EXPECT_EQ(changes_, (std::vector{kCurrentFormat, 1}));
  const FormatTracker restarted(engine_.get(), strand_.get(), nullptr, nullptr);
  EXPECT_EQ(restarted.recorded(), kCurrentFormat);
  EXPECT_EQ(restarted.usable(), 0);
  EXPECT_EQ(restarted.in_force(), kCurrentFormat);
  EXPECT_EQ(tracker_.in_force(), 1);
}

TEST_F(FormatTrackerTest, FollowsTheOldestStoreUnderALegacyLeader) {
  ASSERT_TRUE(tracker_.OnReply(0).ok());
  Answer(StoreAnnouncement());
  Tick();
  Answer("");
  Tick();
  Tick();  // PD is silent.
  EXPECT_EQ(changes_, (std::vector{kLegacyFormat, 1, 0}));
  EXPECT_EQ(tracker_.recorded(), 0);

  ASSERT_TRUE(tracker_.OnReply(kCurrentFormat).ok());
  Answer("");  // Late, from the previous leader.
  Tick();
  EXPECT_EQ(tracker_.usable(), kCurrentFormat);
  EXPECT_TRUE(calls_.empty());
}

TEST_F(FormatTrackerTest, HeedsAnOldPeerThatTheListLacks) {
  ASSERT_TRUE(tracker_.OnReply(0).ok());
  Answer(StoreAnnouncement());
  Tick();
  tracker_.OnPeer({});
  EXPECT_EQ(tracker_.usable(), 1);
  Answer(StoreAnnouncement());  // From before it joined.
  EXPECT_EQ(tracker_.usable(), 1);
  Tick();
  Answer(StoreAnnouncement());  // It has been upgraded.
  EXPECT_EQ(tracker_.usable(), kLegacyFormat);
}

}  // namespace
}  // namespace tikv::server
